/**
 * Applies the event stream to a cluster model until stopped. The initial snapshot is subject to the command's timeout.
 * After that, a lost connection is reported on stderr and the stream reconnects.
 */
import { clampTimerDelay } from '../../../base/timer-delay.js';
import type { ClusterModel } from '../../../views/model/cluster-model.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import type { Event, Kind } from '../../../wire/gen/mesoctl-api.js';
import type { Console } from '../output/console.js';
import { type ClusterSession, responseTimeoutError } from '../sessions/session.js';

export interface FollowOptions {
  readonly kinds: readonly Kind[];
  /** Names the data in the timeout error, such as "the list of tasks". */
  readonly what: string;
  /** Stops watching without an error. */
  readonly signal: AbortSignal;
  /** Called before the event is applied, so that it can be compared with the previous state. */
  beforeEvent?(event: Event, model: ClusterModel, isLive: boolean): void;
  /** Called after the event is applied. `isLive` is true once the initial snapshot is complete. */
  onEvent(event: Event, model: ClusterModel, isLive: boolean): Promise<void> | void;
  /** Called when the initial snapshot is complete. All later events are live changes. */
  onLive?(): void;
  /** Called when the connection is lost, before reconnecting. */
  onLost(reason: string, retryInMs: number): void;
}

export async function followClusterEvents(
  { client, timeoutMs, nowMs }: Pick<ClusterSession, 'client' | 'timeoutMs' | 'nowMs'>,
  options: FollowOptions,
): Promise<void> {
  const model = createClusterModel();
  const deadline = new AbortController();
  const timer = setTimeout(
    () => deadline.abort(responseTimeoutError(options.what, timeoutMs)),
    clampTimerDelay(timeoutMs),
  );
  let isLive = false;
  try {
    const signal = AbortSignal.any([options.signal, deadline.signal]);
    for await (const event of client.watch({ kinds: [...options.kinds] }, signal)) {
      if (event.type === 'DISCONNECTED') {
        model.disconnected({ reason: event.error.message, retryAtUnixMs: nowMs() + event.retryInMs }, nowMs());
        options.onLost(event.error.message, event.retryInMs);
        continue;
      }
      options.beforeEvent?.(event, model, isLive);
      model.apply(event, nowMs());
      // Some objects become problems through age alone. The stream sends an event at least once a second.
      model.tick(nowMs());
      await options.onEvent(event, model, isLive);
      if (event.type !== 'SNAPSHOT_END') continue;
      if (!isLive) options.onLive?.();
      isLive = true;
      clearTimeout(timer);
    }
    deadline.signal.throwIfAborted();
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Shows an interactive user that the command is waiting for `what`, such as "changes", since output may take a long
 * time.
 */
export function printListeningNotice(
  console: Pick<Console, 'canAnimate' | 'canPrompt' | 'printMessage'>,
  what: string,
): void {
  if (console.canAnimate || console.canPrompt)
    console.printMessage(`mesoctl: listening for ${what}; press Ctrl-C to stop`);
}

/** Formats a reconnection notice, such as `mesoctl: lost the master (...); retrying in 3s`. */
export function formatReconnectNotice(reason: string, retryInMs: number): string {
  return `mesoctl: ${reason.replace(/\.$/, '')}; retrying in ${Math.max(1, Math.round(retryInMs / 1000))}s`;
}
