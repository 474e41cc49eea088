/** Streams a file from an HTTP server, the local file system or the output of a configured command. */
import { closeSync, constants, fstatSync, openSync, read, readlinkSync } from 'node:fs';
import { promisify } from 'node:util';
import { grantsHostPath } from '../../security/rules/team-policy.js';
import type { ByteStream } from '../archive/byte-reader.js';
import { captureStderrTail, startProcess } from '../process/start-process.js';
import { describeSystemError } from '../util/system-error.js';
import { FetchFailure } from './fetch-failure.js';
import type { FetchItem } from './fetch-plan.js';
import { hintGarbageCollection } from './gc-hint.js';
import { type DownloadOptions, download } from './http-download.js';

const CHUNK_BYTES = 256 * 1024;
const MAX_STDERR_CHARS = 300;
const readPart = promisify(read);

export interface SourceOptions extends DownloadOptions {
  /** Called with the mode of a local file before its first byte. */
  onMode?(mode: number): void;
}

export function openSource(
  { source, teamPolicy, uri }: Pick<FetchItem, 'source' | 'teamPolicy' | 'uri'>,
  options: SourceOptions,
): ByteStream {
  switch (source.kind) {
    case 'http':
      return download(source.url, {
        ...options,
        refusesLoopback: teamPolicy && !teamPolicy.networks?.includes('host'),
      });
    case 'file':
      return readLocalFile(source.path, teamPolicy, options);
    default:
      return runCommand(source.command, uri, options.signal);
  }
}

/**
 * Streams a range of an open file without moving its offset. A ReadStream would close the descriptor when its reader
 * stops.
 */
export async function* readFileRange(
  descriptor: number,
  start = 0,
  end = Number.POSITIVE_INFINITY,
): AsyncGenerator<Buffer> {
  for (let position = start; position < end;) {
    const wanted = Math.min(CHUNK_BYTES, end - position);
    const { buffer, bytesRead } = await readPart(descriptor, Buffer.allocUnsafe(wanted), 0, wanted, position);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
    position += bytesRead;
    hintGarbageCollection(wanted);
  }
}

async function* readLocalFile(
  path: string,
  teamPolicy: FetchItem['teamPolicy'],
  { onMode, onSize }: SourceOptions,
): AsyncGenerator<Buffer> {
  const descriptor = openLocalFile(path);
  try {
    // Check the path of the open descriptor, so that swapping a symlink cannot bypass the check.
    if (teamPolicy !== undefined && !grantsHostPath(teamPolicy, readlinkSync(`/proc/self/fd/${descriptor}`), false))
      throw new FetchFailure(`the path resolves to a file that the team's "host_paths" do not grant`);
    const stat = fstatSync(descriptor);
    if (!stat.isFile()) throw new FetchFailure('not a regular file');
    onSize(stat.size);
    onMode?.(stat.mode);
    yield* readFileRange(descriptor);
  } finally {
    closeSync(descriptor);
  }
}

/** Opens a file with O_NONBLOCK, so that a FIFO cannot block the call. */
function openLocalFile(path: string): number {
  try {
    return openSync(path, constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    throw new FetchFailure(describeSystemError(error), error);
  }
}

/** Streams a command's stdout. The URI is passed in the environment to prevent shell injection. */
async function* runCommand(command: string, uri: string, signal: AbortSignal): AsyncGenerator<Buffer> {
  const environment = { ...(process.env as Record<string, string>), URI: uri };
  const child = startProcess('/bin/sh', ['-c', command], { stdio: ['ignore', 'pipe', 'pipe'], environment });
  const ended = new Promise<string | undefined>((resolve) => {
    child.once('error', (error) => resolve(describeSystemError(error)));
    // Background processes of the command may keep stderr open.
    child.once('exit', (status) => status === 0 && resolve(undefined));
    child.once('close', (status, by) => resolve(`failed with ${by ?? `status ${status}`}`));
  });
  // Other processes of the pipeline may keep the output open. They are killed with this worker.
  const onAbort = () => {
    child.kill('SIGKILL');
    child.stdout?.destroy(signal.reason as Error);
    child.stderr?.destroy();
  };
  signal.addEventListener('abort', onAbort, { once: true });
  const stderrTail = captureStderrTail(child, MAX_STDERR_CHARS);
  try {
    if (child.stdout !== null) yield* child.stdout as ByteStream;
    const failure = await ended;
    const output = stderrTail();
    if (failure !== undefined)
      throw new FetchFailure(`the fetch command ${failure}${output === '' ? '' : `: ${output}`}`);
  } finally {
    signal.removeEventListener('abort', onAbort);
    child.kill('SIGKILL');
  }
}
