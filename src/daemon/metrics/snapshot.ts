/** `/metrics/snapshot`: one object of names and doubles. A master of 20,000 frameworks has more than 100,000, so it is written in slices. */
import { setImmediate } from 'node:timers/promises';
import { BodyPart } from '../../http/body-parts.js';
import { formatDouble } from '../../wire/json.js';

export type Metric = readonly [name: string, value: number];

/** Names are written for so long before others have a turn. */
const SLICE_MS = 5;
const METRICS_BETWEEN_LOOKS = 500;
/** Names that are the same in JSON, as nearly all are: to look costs less than to write them anew. */
const PLAIN = /^[\w/%.*:-]*$/;

export function sortByName(metrics: Iterable<Metric>): readonly Metric[] {
  return [...metrics].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Reads on between other events: what comes late is as it is then. */
export async function writeSnapshot(metrics: Iterable<Metric>): Promise<readonly BodyPart[]> {
  const parts: BodyPart[] = [];
  let text = '{';
  let separator = '';
  let count = 0;
  let endsAtMs = performance.now() + SLICE_MS;
  for (const [name, value] of metrics) {
    text += `${separator}${PLAIN.test(name) ? `"${name}"` : JSON.stringify(name)}:${formatDouble(value)}`;
    separator = ',';
    count += 1;
    if (count % METRICS_BETWEEN_LOOKS !== 0 || performance.now() < endsAtMs) continue;
    parts.push(BodyPart.of(text));
    text = '';
    await setImmediate();
    endsAtMs = performance.now() + SLICE_MS;
  }
  parts.push(BodyPart.of(`${text}}`));
  return parts;
}
