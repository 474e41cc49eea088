/** Subscriptions that poll for data that no stream provides. A failed poll keeps the last value and adds the error. */
import { failureText } from '../control/failure-text.js';
import type { ViewClock } from '../control/wish.js';
import { sameValue } from '../model/same-value.js';
import { askedPart } from './asked-part.js';
import type { LivePart } from './live-part.js';

export interface Polled {
  /** Error message of the latest poll. Empty if it succeeded. */
  readonly error: string;
}

/** The pause is at least this multiple of the last poll's duration, so polling takes at most a tenth of the time. */
const PAUSE_SHARE = 10;

/** Creates a polling subscription. `ask` receives the previous value. `nothing` is used if the first poll fails. */
export function polledPart<Value extends Polled>(
  { clock, everyMs }: { readonly clock: ViewClock; readonly everyMs: number },
  ask: (before: Value | undefined, signal: AbortSignal) => Promise<Value>,
  nothing: Value,
): LivePart {
  return askedPart<Value>(async (show, signal) => {
    let last: Value | undefined;
    while (!signal.aborted) {
      const askedAtMs = clock.unixMs();
      try {
        const value = await ask(last, signal);
        if (!sameValue(last, value)) last = value;
      } catch (error) {
        if (signal.aborted) return;
        last = { ...(last ?? nothing), error: failureText(error) };
      }
      if (last !== undefined) show(last);
      await clock.pause(Math.max(everyMs, PAUSE_SHARE * (clock.unixMs() - askedAtMs)), signal);
    }
  });
}
