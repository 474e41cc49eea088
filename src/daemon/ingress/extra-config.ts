/**
 * Copies the files of `--extra-config` into the directory that Traefik watches. One invalid file there would block all
 * routes, so a file replaces its previous copy only after a separate Traefik has accepted it.
 */
import { existsSync } from 'node:fs';
import { readdir, rm, writeFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { isRejection } from '../../base/rejection.js';
import type { Logger } from '../../base/system/logger.js';
import { publishFile } from './ingress-files.js';
import type { IngressOptions } from './ingress-options.js';
import { PolledDirectory } from './polled-directory.js';
import { checkDynamicFile } from './traefik-process.js';

const COPY_PREFIX = 'extra-';

export class ExtraConfig {
  /** The HTTP middlewares that the copies define. */
  middlewares: readonly string[] = [];
  readonly #directory: PolledDirectory | undefined;
  readonly #workDir: string;

  constructor(
    { extraConfigDir, workDir }: IngressOptions,
    private readonly configDir: string,
    private readonly traefik: string,
    private readonly logger: Logger,
  ) {
    this.#workDir = workDir;
    if (extraConfigDir !== undefined) this.#directory = new PolledDirectory(extraConfigDir, /\.(ya?ml|toml)$/i, logger);
  }

  /** Without `--extra-config`, this only deletes the copies of an earlier run. */
  async refresh(): Promise<void> {
    if (this.#directory === undefined) await this.#load(new Map());
    else await this.#directory.loadIfChanged((files) => this.#load(files));
  }

  async #load(files: ReadonlyMap<string, string | undefined>): Promise<void> {
    const middlewares: string[] = [];
    for (const [file, text] of files) {
      const accepted = text === undefined ? undefined : await this.#copyIfValid(file, text);
      middlewares.push(...(accepted ?? (await this.#checkPreviousCopy(file))));
    }
    const copies = new Set([...files.keys()].map(copyNameOf));
    for (const name of await readdir(this.configDir))
      if (name.startsWith(COPY_PREFIX) && !copies.has(name)) await rm(join(this.configDir, name));
    this.middlewares = middlewares;
  }

  /** Returns the file's middlewares, or undefined if Traefik rejects it. */
  async #copyIfValid(file: string, text: string): Promise<readonly string[] | undefined> {
    const candidate = join(this.#workDir, `candidate${extname(file)}`);
    await writeFile(candidate, text, { mode: 0o600 });
    const result = await checkDynamicFile(this.traefik, candidate).finally(() => rm(candidate));
    if (isRejection(result)) {
      const message = 'Traefik rejects a file of --extra-config; its last valid version, if any, stays in use';
      this.logger.error({ file, error: result.message }, message);
      return undefined;
    }
    await publishFile(this.configDir, copyNameOf(file), text, 0o600);
    return result;
  }

  /** Returns the copy's middlewares. An upgraded Traefik may reject the copy too, which is then deleted. */
  async #checkPreviousCopy(file: string): Promise<readonly string[]> {
    const copy = join(this.configDir, copyNameOf(file));
    const result = existsSync(copy) ? await checkDynamicFile(this.traefik, copy) : [];
    if (!isRejection(result)) return result;
    await rm(copy);
    return [];
  }
}

function copyNameOf(file: string): string {
  return `${COPY_PREFIX}${encodeURIComponent(file)}`;
}
