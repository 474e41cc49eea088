/**
 * One run of fetch-worker.ts, as the agent sees it: started within the limits of its task, listened to, and ended at once when nobody
 * wants it any more. Invariant: when it is told to be over, nothing of it is left that could write.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { MesoError, messageOf } from '../../base/error.js';
import type { Confinement } from '../containerizer.js';
import { type ChildProcess, killGroup, lastWordsOf, startWorkerProcess } from '../process/start-process.js';
import type { FetchJob, FetchOrder, FetchProgress, FetchReport } from './messages.js';

/** It reports twice a second, but for the time that a single call of the system takes. */
const SILENCE_MS = 120_000;
/** After that a process that the kernel cannot kill is waited for no more. */
const DEATH_DEADLINE_MS = 5_000;
/** Of what it says about itself; its task's user may have had a hand in it. */
const MAX_COMPLAINT_CHARS = 500;
/** What of the agent's environment concerns whoever fetches. */
const PASSED_ON =
  /^(PATH|LANG|LC_.*|TZ|JAVA_HOME|HADOOP_.*|(https?|ftp|no|all)_proxy|SSL_CERT_(FILE|DIR)|NODE_EXTRA_CA_CERTS)$/i;

export interface FetchListener {
  /** Called before it does anything. */
  confine(pid: number): Promise<Confinement | undefined>;
  onProgress(progress: FetchProgress): void;
  mayCache(path: string, bytes: number): boolean;
  /** Whether there is more room on the disk now. Never rejects. */
  makeRoom(): Promise<boolean>;
  onCached(path: string, mode: number | undefined): void;
  onNote(text: string): void;
}

/** Resolves when all files are there; rejects with LAUNCH_FAILED, soon after `signal` is aborted, too. */
export async function runFetchProcess(job: FetchJob, listener: FetchListener, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  const child = startWorkerProcess(import.meta.url, 'fetch-worker', {
    environment: environmentOf(process.env),
    flags: ['--expose-gc'],
  });
  const ended = endOf(child);
  let confinement: Confinement | undefined;
  let failure: string | undefined;
  try {
    failure = await untilReady(child, ended, signal);
    if (failure === undefined) {
      confinement = child.pid === undefined ? undefined : await listener.confine(child.pid);
      failure = await converse(child, ended, { job, listener, signal });
    }
  } catch (error) {
    failure = `cannot fetch its files within its limits: ${messageOf(error)}`;
  }
  killGroup(child);
  await Promise.race([ended, delay(DEATH_DEADLINE_MS, undefined, { ref: false })]);
  const excess = await confinement?.end();
  if (failure !== undefined)
    throw new MesoError('LAUNCH_FAILED', excess === undefined ? failure : `cannot fetch its files: ${excess}`);
}

/**
 * Until it waits for its job (undefined), or with why it does not. The memory that Node takes before that does not count as the task's, who
 * may have little more.
 */
function untilReady(child: ChildProcess, ended: Promise<string>, signal: AbortSignal): Promise<string | undefined> {
  return new Promise((resolve) => {
    const go = () => resolve(undefined);
    void ended.then(resolve);
    child.once('message', go);
    signal.addEventListener('abort', go, { once: true });
  });
}

/** Never rejects. */
function endOf(child: ChildProcess): Promise<string> {
  const complaint = lastWordsOf(child, MAX_COMPLAINT_CHARS);
  return new Promise((resolve) => {
    child.once('error', (error) => resolve(`cannot fetch its files: ${error.message}`));
    child.once('close', (status, by) =>
      resolve(`the process that fetches its files ended with ${by ?? `status ${status}`}: ${complaint()}`),
    );
  });
}

interface Conversation {
  readonly job: FetchJob;
  readonly listener: FetchListener;
  readonly signal: AbortSignal;
}

/** Until all is done (undefined), or with why it is not. Nothing is heard of it afterwards. */
function converse(
  child: ChildProcess,
  ended: Promise<string>,
  { job, listener, signal }: Conversation,
): Promise<string | undefined> {
  return new Promise((resolve) => {
    const end = (failure?: string) => {
      clearTimeout(silence);
      child.removeAllListeners('message');
      signal.removeEventListener('abort', onAbort);
      resolve(failure);
    };
    const onAbort = () => end('the fetch was given up');
    const silence = setTimeout(() => end('the process that fetches its files does not answer'), SILENCE_MS);
    void ended.then(end);
    if (signal.aborted) return onAbort();
    signal.addEventListener('abort', onAbort, { once: true });
    child.on('message', (report: FetchReport) => {
      silence.refresh();
      if (report.kind === 'done') end();
      else if (report.kind === 'failed') end(report.message);
      else if (report.kind === 'progress') listener.onProgress(report.progress);
      else if (report.kind === 'cached') listener.onCached(report.path, report.mode);
      else if (report.kind === 'note') listener.onNote(report.text);
      else if (report.kind === 'may-cache')
        tell(child, { kind: 'answer', isYes: listener.mayCache(report.path, report.bytes) });
      else if (report.kind === 'no-room')
        void listener.makeRoom().then((isYes) => tell(child, { kind: 'answer', isYes }));
    });
    tell(child, { kind: 'fetch', job });
  });
}

function tell(child: ChildProcess, order: FetchOrder): void {
  // One that cannot be told has ended, and its end is told by itself.
  child.send(order, () => undefined);
}

function environmentOf(own: NodeJS.ProcessEnv): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(own).flatMap(([name, value]) =>
      value !== undefined && PASSED_ON.test(name) ? [[name, value]] : [],
    ),
  );
}
