/** Connects the user's standard streams to a program in a container, with backpressure in both directions. */
import { MesoError } from '../../../base/error.js';
import { deferred } from '../../../base/system/deferred.js';
import { pause } from '../../../base/system/pause.js';
import {
  type OutputStreamingCall,
  openSessionOutput,
  type SessionEndpoint,
  SessionInput,
  type SessionOutput,
} from '../../../client/container-session.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { TaskOutputWriter } from '../../shared/logs/task-output.js';
import { DetachKeyDetector } from './detach-keys.js';
import { startTerminalPassthrough } from './local-terminal.js';
import { TerminalModeTracker } from './terminal-modes.js';

export interface RelaySessionOptions {
  readonly address: SessionEndpoint;
  readonly containerId: mesos.ContainerID;
  /** The agent call that launches the program or attaches to a running one. */
  readonly call: OutputStreamingCall;
  /** Whether the remote program has a terminal. */
  readonly hasTerminal: boolean;
  /**
   * What to do with the program's stdin: forward the user's (`forwarded`), close it at once, or leave it untouched
   * (`none`).
   */
  readonly input: 'forwarded' | 'closed' | 'none';
  /** Whether to force a redraw, because the program may have drawn its screen earlier. Defaults to false. */
  readonly forcesRedraw?: boolean | undefined;
  /** Whether Ctrl-p Ctrl-q detaches. Defaults to true. */
  readonly canDetach?: boolean | undefined;
  readonly write: TaskOutputWriter['write'];
  /** Called when the output stream is connected. */
  readonly onJoined?: (() => void) | undefined;
  /** Called if another client holds the program's stdin, so this client's input is discarded. */
  readonly onInputBusy?: (() => void) | undefined;
  /** Aborted when the user interrupts the session. */
  readonly leave: AbortSignal;
}

export type SessionOutcome = 'ended' | 'detached' | 'left';

/** The terminal's end-of-file character. */
const CTRL_D = Buffer.of(4);
/** The input's connection can also break when the program exits, so the output gets this long to end. */
const INPUT_LOSS_GRACE_MS = 3_000;

/** Runs the session. Throws the agent's rejection, or CONNECTION_LOST. */
export async function relaySession(job: RelaySessionOptions): Promise<SessionOutcome> {
  const finished = new AbortController();
  const signal = AbortSignal.any([job.leave, finished.signal]);
  const output = await openSessionOutput(job.address, job.call, signal).catch((error: unknown) => {
    if (job.leave.aborted) return undefined;
    throw error;
  });
  if (output === undefined) return 'left';
  job.onJoined?.();
  const keys = new AbortController();
  const inputLost = deferred<void>();
  const input =
    job.input === 'none'
      ? undefined
      : new SessionInput(job.address, job.containerId, (why) =>
          why === 'taken' ? job.onInputBusy?.() : inputLost.resolve(),
        );
  const passthrough = { hasKeys: job.input === 'forwarded', forcesRedraw: job.forcesRedraw === true };
  const restoreTerminal =
    input === undefined || !job.hasTerminal ? undefined : await startTerminalPassthrough(input, passthrough);
  const detachKeys =
    job.hasTerminal && process.stdin.isTTY && job.canDetach !== false ? new DetachKeyDetector() : undefined;
  const stopReading = input === undefined ? undefined : feed(input, job, detachKeys, () => keys.abort());
  const modes = job.hasTerminal ? new TerminalModeTracker() : undefined;
  try {
    return await copyOutput(output, job, modes, {
      detach: keys.signal,
      finished: signal,
      inputLost: inputLost.promise,
    });
  } finally {
    stopReading?.();
    const undo = modes?.undo() ?? '';
    if (undo !== '') await job.write('stdout', Buffer.from(undo));
    restoreTerminal?.();
    input?.close();
    finished.abort();
  }
}

/** Copies output until the stream closes, the user detaches or interrupts, or the running program loses its input. */
async function copyOutput(
  output: AsyncGenerator<SessionOutput>,
  { leave, write }: RelaySessionOptions,
  modes: TerminalModeTracker | undefined,
  { detach, finished, inputLost }: { detach: AbortSignal; finished: AbortSignal; inputLost: Promise<void> },
): Promise<SessionOutcome> {
  const left = new Promise<SessionOutcome>((resolve) => {
    detach.addEventListener('abort', () => resolve('detached'), { once: true });
    leave.addEventListener('abort', () => resolve('left'), { once: true });
    if (leave.aborted) resolve('left');
  });
  let isWriting = false;
  const copied = (async (): Promise<SessionOutcome> => {
    for await (const { data, name } of output) {
      modes?.push(data);
      isWriting = true;
      await write(name, data);
      isWriting = false;
    }
    return 'ended';
  })();
  // Ignore the error caused by closing the connection after the user has left.
  copied.catch(() => undefined);
  const broken = inputLost.then(async (): Promise<never> => {
    // A slow reader may still be receiving the output of a program that has exited.
    do await pause(INPUT_LOSS_GRACE_MS, finished);
    while (isWriting && !finished.aborted);
    throw new MesoError('CONNECTION_LOST', 'lost the connection to the agent; some input was not delivered');
  });
  return Promise.race([left, copied, broken]);
}

/**
 * Forwards only stdin, for a program whose output is read elsewhere. Calls `onFailure` if input is lost. Returns a stop
 * function.
 */
export function forwardStdin(
  address: SessionEndpoint,
  containerId: mesos.ContainerID,
  onFailure: () => void,
): () => void {
  const input = new SessionInput(address, containerId, onFailure);
  const stopReading = feed(input, { hasTerminal: false, input: 'forwarded' });
  return () => {
    stopReading();
    input.close();
  };
}

/** Forwards stdin to `input` and returns a stop function. */
function feed(
  input: SessionInput,
  { hasTerminal, input: kind }: Pick<RelaySessionOptions, 'hasTerminal' | 'input'>,
  keys?: DetachKeyDetector,
  onDetach: () => void = () => undefined,
): () => void {
  const end = () => {
    if (hasTerminal) void input.write(CTRL_D);
    else void input.endInput().then(() => input.close());
  };
  if (kind === 'closed') {
    if (!hasTerminal) end();
    return () => undefined;
  }
  const { stdin } = process;
  const onData = (chunk: Buffer) => {
    const { data, leaves } = keys?.push(chunk) ?? { data: chunk, leaves: false };
    stdin.pause();
    void input.write(data).then(() => (leaves ? onDetach() : stdin.resume()));
  };
  stdin.on('data', onData).on('end', end).resume();
  return () => {
    stdin.off('data', onData).off('end', end);
    stdin.pause();
  };
}
