/** Implements `task get`: downloads files and directories from a sandbox, leaving no partial files. */
import { mkdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { isNotFound, MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { removeListenerLimit } from '../../../base/system/shared-signal.js';
import { formatBytes, formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { createTaskOutputWriter, type TaskOutputWriter } from '../../shared/logs/task-output.js';
import { Progress } from '../../shared/output/progress.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { openSandbox, type Sandbox, translateSandboxReadError } from '../../shared/tasks/open-sandbox.js';
import { downloadFileWithRetry } from './copy-file.js';
import { type CopyPlan, type PlannedFileCopy, planCopies, safeLocalName } from './plan-copies.js';
import { agentFilePath, parseSandboxPath, sandboxFileNotFoundError } from './sandbox-entry.js';
import { type ChunkWriter, fileExistsError, saveFile, toFileWriteError } from './save-file.js';

export interface SandboxDownloadOptions {
  readonly reference: string;
  readonly framework: string | undefined;
  /** Sandbox paths as the user typed them. */
  readonly paths: readonly string[];
  /** Destination file or directory, or `-` for stdout. Defaults to the current directory. */
  readonly output: string | undefined;
  readonly force: boolean;
  readonly json: boolean;
}

/** A downloaded file, as specified by docs/schemas/task-get.json. */
interface DownloadedFile {
  readonly path: string;
  readonly file: string;
  readonly size_bytes: number;
}

interface Targets {
  readonly into: string | undefined;
  readonly targets: readonly string[];
}

const FILES_AT_ONCE = 4;

/** Downloads files from a task's sandbox and returns the exit status. */
export async function downloadSandboxFiles(options: SandboxDownloadOptions, session: ClusterSession): Promise<number> {
  const paths = options.paths.map((text) => {
    const path = parseSandboxPath(text);
    if (isRejection(path)) throw new MesoError('BAD_INPUT', path.message);
    return path;
  });
  const { framework, reference } = options;
  const sandbox = await openSandbox({ reference, framework, subject: 'files', canWait: false }, session);
  const interrupts = new InterruptSignalListener(1);
  const job = new GetJob(sandbox, options, session, interrupts.stage(0));
  try {
    await (options.output === '-' ? job.print(paths, createTaskOutputWriter(interrupts)) : job.save(paths));
    return 0;
  } catch (error) {
    if (interrupts.first === undefined)
      throw isNotFound(error) ? error : translateSandboxReadError(error, sandbox, session);
    job.close();
    if (options.output !== '-') session.console.printMessage('mesoctl: stopped; incomplete files were removed');
    return 128 + interrupts.first.signal;
  } finally {
    job.close();
    interrupts.close();
    sandbox.agent.close();
  }
}

class GetJob {
  readonly #progress: Progress;
  readonly #finished = new AbortController();
  readonly #signal: AbortSignal;
  #bytes = 0;
  #wantedBytes = 0;
  #files = 0;
  #wantedFiles = 0;

  constructor(
    private readonly sandbox: Sandbox,
    private readonly options: SandboxDownloadOptions,
    private readonly session: ClusterSession,
    stopped: AbortSignal,
  ) {
    this.#signal = removeListenerLimit(AbortSignal.any([stopped, this.#finished.signal]));
    this.#progress = new Progress(session.console, 'Listing files', session.nowMs);
  }

  close(): void {
    this.#finished.abort();
    this.#progress.end();
  }

  /** Concatenates the files to stdout, like `cat`. */
  async print(paths: readonly string[], output: TaskOutputWriter): Promise<void> {
    const plans = await Promise.all(paths.map((path) => this.#plan(path, '-')));
    if (plans.some(({ directories }) => directories.length > 0))
      throw new MesoError('BAD_INPUT', 'cannot write a directory to stdout', { suggestions: ['-o DIR'] });
    this.#expect(plans);
    const write: ChunkWriter = (data) => output.write('stdout', data);
    for (const copy of plans.flatMap(({ files }) => files))
      await this.#copy(copy, write).catch((error: unknown) => {
        throw this.#reasonOf(copy, error);
      });
  }

  async save(paths: readonly string[]): Promise<void> {
    const { console } = this.session;
    const { into, targets } = await this.#targetsOf(paths);
    const plans = await Promise.all(paths.map((path, i) => this.#plan(path, targets[i] ?? '')));
    this.#expect(plans);
    if (!this.options.force) for (const { directories } of plans) await rejectExisting(directories[0]);
    if (into !== undefined) await makeDirectory(into);
    for (const directory of plans.flatMap(({ directories }) => directories)) await makeDirectory(directory);
    const skipped = plans.flatMap((plan) => plan.skipped);
    const got = await this.#saveAll(
      plans.flatMap(({ files }) => files),
      skipped,
    );
    this.#progress.end();
    for (const line of skipped) console.printMessage(`skipped ${replaceControlChars(line)}`);
    await console.print(this.options.json ? `${JSON.stringify(got, null, 2)}\n` : textOf(got, plans));
  }

  /**
   * Returns each path's destination: its base name in the directory `into`, which may not exist yet, or the output name
   * for a single path.
   */
  async #targetsOf(paths: readonly string[]): Promise<Targets> {
    const { output = '.' } = this.options;
    const isDirectory = output.endsWith('/') || (await stat(output).catch(() => undefined))?.isDirectory() === true;
    if (!isDirectory && paths.length === 1) return { into: undefined, targets: [output] };
    const targets = paths.map((path) =>
      join(output, safeLocalName(path === '' ? this.sandbox.task.task_id.value : basename(path))),
    );
    const twice = targets.find((target, i) => targets.indexOf(target) !== i);
    if (twice === undefined) return { into: output, targets };
    throw new MesoError('BAD_INPUT', `two paths would be saved as ${replaceControlChars(twice)}`, {
      suggestions: ['download them separately, each with -o'],
    });
  }

  async #plan(path: string, target: string): Promise<CopyPlan> {
    try {
      return await planCopies(this.sandbox, path, target, this.#signal);
    } catch (error) {
      throw path !== '' && isNotFound(error) ? sandboxFileNotFoundError(this.sandbox, path) : error;
    }
  }

  async #saveAll(files: readonly PlannedFileCopy[], skipped: string[]): Promise<readonly DownloadedFile[]> {
    const got: DownloadedFile[] = [];
    const queue = [...files];
    const worker = async (): Promise<void> => {
      for (let copy = queue.shift(); copy !== undefined; copy = queue.shift()) {
        const { isLink, path, target } = copy;
        try {
          const size_bytes = await saveFile(target, { ...copy, force: this.options.force }, (write) =>
            this.#copy(copy, write),
          );
          got.push({ path, file: target, size_bytes });
          this.#files++;
          this.#progress.update(this.#progressText());
        } catch (error) {
          // Fail for a single requested file, but skip vanished files and bad links within a directory.
          const isOne = files.length === 1;
          const isNoFile = isNotFound(error) || (isLink && error instanceof MesoError && error.code === 'BAD_INPUT');
          if (isOne || !isNoFile) throw this.#reasonOf(copy, error);
          skipped.push(`${path}: ${isLink ? 'the link does not point to a file in the sandbox' : 'no longer exists'}`);
        }
      }
    };
    const workers = Array.from({ length: FILES_AT_ONCE }, worker);
    try {
      await Promise.all(workers);
    } catch (error) {
      // Stop the other workers and let them delete their partial files before reporting the error.
      this.#finished.abort();
      await Promise.allSettled(workers);
      throw error;
    }
    return got.sort((left, right) => (left.path < right.path ? -1 : 1));
  }

  /** Converts a download error into one that names the missing file or the bad link. */
  #reasonOf({ isLink, path }: PlannedFileCopy, error: unknown): unknown {
    if (isLink && error instanceof MesoError && (error.code === 'NOT_FOUND' || error.code === 'BAD_INPUT'))
      return new MesoError(
        'NOT_FOUND',
        replaceControlChars(`the link ${path} does not point to a file in the sandbox`),
        {
          cause: error,
        },
      );
    return isNotFound(error) ? sandboxFileNotFoundError(this.sandbox, path) : error;
  }

  #copy({ path }: PlannedFileCopy, write: ChunkWriter): Promise<number> {
    const { agent, path: root } = this.sandbox;
    return downloadFileWithRetry({
      open: (signal) => agent.openFile(agentFilePath(root, path), signal),
      write: async (data) => {
        await write(data);
        this.#bytes += data.length;
        this.#progress.update(this.#progressText());
      },
      signal: this.#signal,
      retryTimeoutMs: this.session.timeoutMs,
    });
  }

  #expect(plans: readonly CopyPlan[]): void {
    const files = plans.flatMap((plan) => plan.files);
    this.#wantedFiles = files.length;
    this.#wantedBytes = files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    this.#progress.update(this.#progressText());
  }

  #progressText(): string {
    const host = replaceControlChars(this.sandbox.match.agent?.hostname ?? 'its agent');
    const files =
      this.#wantedFiles > 1 ? `${formatCount(this.#files)} of ${formatCountWithNoun(this.#wantedFiles, 'file')}, ` : '';
    return `Downloading from ${host}: ${files}${formatBytes(this.#bytes)} of ${formatBytes(this.#wantedBytes)}`;
  }
}

/** Refuses an existing directory, whose contents would be mixed with the download. */
async function rejectExisting(directory: string | undefined): Promise<void> {
  if (directory !== undefined && (await stat(directory).catch(() => undefined)) !== undefined)
    throw fileExistsError(directory);
}

async function makeDirectory(path: string): Promise<void> {
  await mkdir(path, { recursive: true }).catch((error: unknown) => {
    throw toFileWriteError(path, error);
  });
}

function textOf(got: readonly DownloadedFile[], plans: readonly CopyPlan[]): string {
  const bytes = formatBytes(got.reduce((sum, { size_bytes }) => sum + size_bytes, 0));
  const directories = plans.flatMap(({ directories }) => directories.slice(0, 1));
  const [only] = got;
  if (got.length === 1 && only !== undefined && directories.length === 0)
    return `${replaceControlChars(only.file)}: ${bytes}\n`;
  const places = directories.length === 0 ? '' : ` in ${directories.map(replaceControlChars).join(', ')}`;
  return `${formatCountWithNoun(got.length, 'file')}${places}: ${bytes}\n`;
}
