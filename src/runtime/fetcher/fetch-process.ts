/**
 * Runs fetch-worker.ts under the task's resource limits, handles its reports and kills it on cancellation. Invariant:
 * when the run settles, none of its processes can still write.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../base/error.js';
import type { HelperProcessCgroup } from '../containerizer.js';
import { type ChildProcess, captureStderrTail, killGroup, startWorkerProcess } from '../process/start-process.js';
import type { FetchJob, FetchProgress, FetchWorkerCommand, FetchWorkerMessage } from './messages.js';

/** Timeout for a silent worker. It reports twice a second unless a system call blocks. */
const IDLE_TIMEOUT_MS = 120_000;
/** How long to wait for a killed worker that the kernel cannot terminate. */
const EXIT_TIMEOUT_MS = 5_000;
/** Limit on the worker's stderr in error messages. The task's user may control that text. */
const MAX_STDERR_CHARS = 500;
/** The agent's environment variables that the worker inherits. */
const INHERITED_VARIABLES =
  /^(PATH|LANG|LC_.*|TZ|JAVA_HOME|HADOOP_.*|(https?|ftp|no|all)_proxy|SSL_CERT_(FILE|DIR)|NODE_EXTRA_CA_CERTS)$/i;

export interface FetchListener {
  /** Applies the task's resource limits before the worker receives its job. */
  confine(pid: number): Promise<HelperProcessCgroup | undefined>;
  onProgress(progress: FetchProgress): void;
  mayCache(path: string, bytes: number): boolean;
  /** Tries to free disk space. Resolves to true if it freed any; never rejects. */
  freeDiskSpace(): Promise<boolean>;
  onCached(path: string, mode: number | undefined): void;
  onNote(text: string): void;
}

/** Resolves when all files are fetched. Rejects with LAUNCH_FAILED on failure or soon after `signal` aborts. */
export async function runFetchProcess(job: FetchJob, listener: FetchListener, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const child = startWorkerProcess(import.meta.url, 'fetch-worker', {
    environment: environmentOf(process.env),
    flags: ['--expose-gc'],
  });
  const ended = endOf(child);
  let confinement: HelperProcessCgroup | undefined;
  let failure: string | undefined;
  try {
    failure = await untilReady(child, ended, signal);
    if (failure === undefined) {
      confinement = child.pid === undefined ? undefined : await listener.confine(child.pid);
      failure = await superviseJob(child, ended, { job, listener, signal });
    }
  } catch (error) {
    failure = `cannot apply the task's resource limits to the fetcher: ${getErrorMessage(error)}`;
  }
  killGroup(child);
  await Promise.race([ended, delay(EXIT_TIMEOUT_MS, undefined, { ref: false })]);
  const excess = await confinement?.end();
  if (failure !== undefined)
    throw new MesoError('LAUNCH_FAILED', excess === undefined ? failure : `cannot fetch the task's files: ${excess}`);
}

/**
 * Resolves to undefined when the worker is ready, or to a failure message. Limits are applied afterwards, so that
 * Node's startup memory is not charged to a small task.
 */
function untilReady(child: ChildProcess, ended: Promise<string>, signal: AbortSignal): Promise<string | undefined> {
  return new Promise((resolve) => {
    const go = () => resolve(undefined);
    void ended.then(resolve);
    child.once('message', go);
    signal.addEventListener('abort', go, { once: true });
  });
}

/** Resolves to a failure message when the worker exits. Never rejects. */
function endOf(child: ChildProcess): Promise<string> {
  const stderrTail = captureStderrTail(child, MAX_STDERR_CHARS);
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`cannot fetch the task's files: ${error.message}`));
    child.once('close', (status, exitSignal) =>
      resolve(`the fetcher process failed with ${exitSignal ?? `status ${status}`}: ${stderrTail()}`),
    );
  });
}

interface JobContext {
  readonly job: FetchJob;
  readonly listener: FetchListener;
  readonly signal: AbortSignal;
}

/** Sends the job and handles reports until it finishes. Resolves to undefined on success, or to a failure message. */
function superviseJob(
  child: ChildProcess,
  ended: Promise<string>,
  { job, listener, signal }: JobContext,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const end = (failure?: string) => {
      clearTimeout(idleTimer);
      child.removeAllListeners('message');
      signal.removeEventListener('abort', onAbort);
      resolve(failure);
    };
    const onAbort = () => end('the fetch was cancelled');
    const idleTimer = setTimeout(() => end('the fetcher process is not responding'), IDLE_TIMEOUT_MS);
    void ended.then(end);
    if (signal.aborted) return onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    child.on('message', (report: FetchWorkerMessage) => {
      idleTimer.refresh();
      if (report.kind === 'done') end();
      else if (report.kind === 'failed') end(report.message);
      else if (report.kind === 'progress') listener.onProgress(report.progress);
      else if (report.kind === 'cached') listener.onCached(report.path, report.mode);
      else if (report.kind === 'note') listener.onNote(report.text);
      else if (report.kind === 'may-cache')
        sendToWorker(child, { kind: 'answer', isYes: listener.mayCache(report.path, report.bytes) });
      else if (report.kind === 'no-room')
        void listener.freeDiskSpace().then((isYes) => sendToWorker(child, { kind: 'answer', isYes }));
    });
    sendToWorker(child, { kind: 'fetch', job });
  });
}

function sendToWorker(child: ChildProcess, command: FetchWorkerCommand): void {
  // A failed send means that the worker has exited, which is reported separately.
  child.send(command, () => undefined);
}

function environmentOf(own: NodeJS.ProcessEnv): Readonly<Record<string, string>> {
  const names = Object.keys(own).filter((name) => INHERITED_VARIABLES.test(name));
  return Object.fromEntries(names.map((name) => [name, own[name] ?? '']));
}
