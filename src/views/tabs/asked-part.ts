/** Helper for subscriptions whose data is not in the model and is fetched in the background while they are open. */
import type { LivePart } from './live-part.js';
import type { PartValue } from './part-changes.js';

/** Creates a subscription fed by `ask`, which is started once, runs until its signal aborts, and must not reject. */
export function askedPart<Value extends object>(
  ask: (show: (value: Value) => void, signal: AbortSignal) => Promise<void>,
): LivePart {
  const over = new AbortController();
  let value: Value | undefined;
  const show = (next: Value) => {
    value = next;
  };
  void ask(show, over.signal);
  return { value: () => value as PartValue | undefined, close: () => over.abort() };
}
