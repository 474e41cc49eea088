/** The bounded list of an app's recent events, which `app show` prints. Pure. */

import { truncateMiddle } from '../../../base/text/truncate.js';
import type { AppEvent, AppEventType } from '../../records/apps.js';

/** Together, these limits keep the list at a few kilobytes in the store. */
const MAX_EVENTS = 30;
const MAX_MESSAGE_CHARS = 240;
/** Longer than the default maximum launch backoff, so that a crash loop is one event. */
const REPEAT_WINDOW_MS = 15 * 60_000;

/** Returns the list with `added`, newest first. A repeated task event updates its earlier entry. */
export function withAppEvent(events: readonly AppEvent[], added: AppEvent): readonly AppEvent[] {
  const event = { ...added, message: truncateMiddle(added.message, MAX_MESSAGE_CHARS) };
  const earlier = event.taskId === undefined ? undefined : findEarlierOccurrence(events, event);
  if (earlier === undefined) return withinLimit([event, ...events]);
  const { count, firstAt } = earlier.repeats ?? { count: 1, firstAt: earlier.at };
  return [{ ...event, repeats: { count: count + 1, firstAt } }, ...events.filter((other) => other !== earlier)];
}

/** Searches back to the latest change only, so that the list shows whether a failure began before or after it. */
function findEarlierOccurrence(events: readonly AppEvent[], { at, message, type }: AppEvent): AppEvent | undefined {
  for (const event of events) {
    if (event.type === 'changed' || at - event.at > REPEAT_WINDOW_MS) return undefined;
    if (event.type === type && event.message === message) return event;
  }
  return undefined;
}

/** Evicts the oldest event of the most frequent type, so that a day of deployments does not evict the only crash. */
function withinLimit(events: readonly AppEvent[]): readonly AppEvent[] {
  if (events.length <= MAX_EVENTS) return events;
  const counts = new Map<AppEventType, number>();
  for (const { type } of events) counts.set(type, (counts.get(type) ?? 0) + 1);
  const maxCount = Math.max(...counts.values());
  const evicted = events.findLast(({ type }) => counts.get(type) === maxCount);
  return events.filter((event) => event !== evicted);
}
