/** Runs the user's docker, podman or buildah. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, delimiter, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { startProcess } from '../../../runtime/process/start-process.js';
import type { BuildKeys } from '../../../services/formats/native/document-schema.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { type BuilderKind, toBuilderOptions } from './build-arguments.js';
import { inspectDockerfile } from './dockerfile.js';

export interface BuilderFlags {
  readonly builder?: string | undefined;
  readonly quiet?: boolean | undefined;
}

const KINDS = ['docker', 'podman', 'buildah'] as const;
const COMMAND_TIMEOUT_MS = 6 * 3_600_000;
/**
 * Environment variables for every builder. They select Docker's image format (OCI has no HEALTHCHECK) and disable
 * buildx attestations. Unlike options, variables also reach a podman that is installed as `docker`.
 * `--timestamp` is avoided: fixed file times would break ETags and Python's bytecode caches.
 */
const ENVIRONMENT = { BUILDAH_FORMAT: 'docker', BUILDX_NO_DEFAULT_ATTESTATIONS: '1' };

/**
 * Calls `use` with the local image builder, or throws BAD_INPUT if none is installed. Afterwards, or on a signal, stops
 * the builder and removes the exported files.
 */
export async function withBuilder<T>(flags: BuilderFlags, use: (builder: Builder) => Promise<T>): Promise<T> {
  const builder = new Builder(findProgram(flags.builder), flags.quiet === true);
  const interrupts = new InterruptSignalListener(0);
  process.on('exit', builder.close);
  try {
    return await use(builder);
  } finally {
    interrupts.close();
    process.off('exit', builder.close);
    builder.close();
  }
}

function findProgram(given: string | undefined): string {
  const directories = given?.includes('/') ? ['.'] : (process.env.PATH ?? '').split(delimiter).filter(Boolean);
  const names = (given ? [given] : KINDS).flatMap((name) =>
    process.platform === 'win32' ? [`${name}.exe`, name] : name,
  );
  const program = names.flatMap((name) => directories.map((directory) => resolve(directory, name))).find(existsSync);
  if (program !== undefined) return program;
  throw new MesoError(
    'BAD_INPUT',
    `cannot find ${given || 'docker, podman or buildah'}: install a builder, or name its path with --builder`,
  );
}

/** Finds an ignore file that this kind of builder does not read. Building anyway could copy secrets. */
function findUnreadIgnoreFile(
  kind: BuilderKind,
  { additional_contexts = {}, context }: BuildKeys & { readonly context: string },
  dockerfile: string | undefined,
): { readonly file: string; readonly fix: string } | undefined {
  if (kind !== 'docker') {
    const files = Object.values(additional_contexts).map((one) => join(one, '.dockerignore'));
    const file = files.find(existsSync);
    const fix = 'Use --builder docker, or an additional context without that file';
    return file === undefined ? undefined : { file, fix };
  }
  const file = join(context, '.containerignore');
  const dockerFiles = [join(context, '.dockerignore'), ...(dockerfile ? [`${dockerfile}.dockerignore`] : [])];
  const fix = 'Rename it to .dockerignore, or use --builder podman';
  return existsSync(file) && !dockerFiles.some(existsSync) ? { file, fix } : undefined;
}

export class Builder {
  readonly kind: BuilderKind;
  readonly #directory = mkdtempSync(join(tmpdir(), 'mesoctl-build-'));
  readonly #closed = new AbortController();

  constructor(
    private readonly program: string,
    private readonly isQuiet: boolean,
  ) {
    this.kind = KINDS.find((kind) => basename(program).includes(kind)) ?? 'docker';
  }

  readonly close = () => {
    this.#closed.abort();
    rmSync(this.#directory, { recursive: true, force: true });
  };

  /**
   * Builds and tags an image, then calls `use` with a reference that is unaffected by concurrent builds of the same
   * name.
   */
  async build(
    name: string,
    keys: BuildKeys & { readonly context: string },
    secrets: NodeJS.ProcessEnv,
    use: (image: string) => Promise<void>,
  ): Promise<void> {
    const [idFile, inlineFile] = [join(this.#directory, 'id'), join(this.#directory, 'Dockerfile')];
    if (keys.dockerfile_inline !== undefined) writeFileSync(inlineFile, keys.dockerfile_inline);
    const { isCacheSafe, needsBuildKit, path = keys.dockerfile } = inspectDockerfile(keys);
    const unread = findUnreadIgnoreFile(this.kind, keys, path);
    if (unread !== undefined)
      throw new MesoError(
        'BAD_INPUT',
        `cannot build ${name}: ${this.kind} would copy the files that ${unread.file} excludes. ${unread.fix}`,
      );
    const options = toBuilderOptions({ ...keys, dockerfile: keys.dockerfile_inline ? inlineFile : path }, this.kind);
    const variables = { ...secrets, BUILDAH_LAYERS: `${isCacheSafe}`, ...(needsBuildKit && { DOCKER_BUILDKIT: '1' }) };
    // Docker gets a unique temporary tag, because the id in its --iidfile depends on its image store.
    const tag = this.kind === 'docker' ? `${name}:${randomUUID()}` : undefined;
    options.push(`--tag=${name}`, tag ? `--tag=${tag}` : `--iidfile=${idFile}`, ...(this.isQuiet ? ['--quiet'] : []));
    await this.#run(`build ${name}`, ['build', ...options, keys.context], { variables, showsOutput: !this.isQuiet });
    try {
      await use(tag ?? readFileSync(idFile, 'utf8').trim().replace('sha256:', ''));
    } finally {
      if (tag !== undefined) await this.#run(`remove the tag ${tag}`, ['rmi', tag]).catch(() => undefined);
    }
  }

  /** Returns the image's configuration, or undefined if it can be read only by exporting the whole image. */
  async inspect(image: string): Promise<unknown> {
    if (this.kind === 'docker') return undefined;
    const output = JSON.parse(await this.#run(`read ${image}`, ['inspect', '--type=image', image]));
    if (this.kind === 'buildah') return JSON.parse(output.Config);
    const [{ Architecture, Config, Healthcheck, History, Os, RootFS }] = output;
    // Gives up if the image sets a custom SHELL: the health check needs that setting, and `podman inspect` omits it.
    if (JSON.stringify(History ?? []).includes('SHELL [')) return undefined;
    return {
      architecture: Architecture,
      os: Os,
      config: { ...Config, Healthcheck },
      rootfs: { diff_ids: RootFS.Layers },
    };
  }

  /**
   * Exports an image, overwriting the previous export, and returns the path. With `omitted`, which needs podman or
   * buildah, the export is an OCI layout in which those layers are empty files.
   */
  async export(image: string, omitted?: readonly string[]): Promise<string> {
    const path = join(this.#directory, 'image');
    rmSync(path, { recursive: true, force: true });
    if (omitted !== undefined) mkdirSync(join(path, 'blobs/sha256'), { recursive: true });
    // Creates an empty file for each omitted layer, because podman and buildah do not export a blob whose file exists.
    for (const digest of omitted ?? []) writeFileSync(join(path, 'blobs', ...digest.split(':')), '');
    const args = {
      docker: ['save', `--output=${path}`, image],
      podman: ['save', '--quiet', '--format=oci-dir', '--uncompressed', `--output=${path}`, image],
      buildah: ['push', '--quiet', image, `oci:${path}`],
    };
    await this.#run(`export ${image}`, args[omitted === undefined ? 'docker' : this.kind]);
    return path;
  }

  /** Runs the builder and returns its stdout. With `showsOutput`, that output goes to stderr instead. */
  async #run(
    operation: string,
    args: readonly string[],
    { showsOutput = false, variables = {} } = {},
  ): Promise<string> {
    const child = startProcess(this.program, args, {
      cwd: '.',
      environment: { ...process.env, ...variables, ...ENVIRONMENT },
      stdio: ['ignore', showsOutput ? 2 : 'pipe', 2],
      signal: this.#closed.signal,
      timeout: COMMAND_TIMEOUT_MS,
    });
    const output = child.stdout === null ? '' : text(child.stdout).catch(() => '');
    const failure = await once(child, 'close').then(
      ([status, signal]) => status !== 0 && `${this.program} ended with ${signal ?? `status ${status}`}`,
      getErrorMessage,
    );
    if (failure === false) return output;
    throw new MesoError(
      'TASK_FAILED',
      `cannot ${operation}: ${failure}. Correct the error above, or choose another --builder`,
    );
  }
}
