/** Reads the stored history of problems and changes for the Events page. */

import { formatAge } from '../../../base/text/format.js';
import type { History } from '../../../wire/gen/mesoctl-history.js';
import { subjectLink, toProblem, withNames } from '../../fields/health/problems.js';
import { replaceControlChars } from '../../text/width.js';
import type { TimelineResponse, TimelineRow } from '../../web/operations-protocol.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';

const DAY_SECONDS = 86_400;
const MAX_ENTRIES = 200;

/**
 * Fetches the problems and changes of the 24 hours before `at`, or of a shorter period if there are too many. `at` is
 * in Unix seconds and defaults to now.
 */
export async function fetchTimeline(
  { client, clock, model }: Pick<BrowserClientContext, 'client' | 'clock' | 'model'>,
  at: number | undefined,
  signal: AbortSignal,
): Promise<TimelineResponse> {
  const until = Math.min(at ?? Number.POSITIVE_INFINITY, model.masterTime(clock.unixMs()));
  const read = async (since: number, limit?: number) =>
    (await client.callExtension({ type: 'GET_HISTORY', get_history: { since, until, limit } }, { signal })).history ??
    {};
  const dayBefore = Math.max(0, until - DAY_SECONDS);
  const [day, instant] = await Promise.all([read(dayBefore, MAX_ENTRIES), at === undefined ? undefined : read(until)]);
  const since = Math.max(
    dayBefore,
    (day.omitted_changes && day.changes?.at(-1)?.time) || 0,
    (day.omitted_problems && day.problems?.at(-1)?.opened_at) || 0,
  );
  return {
    since,
    open: instant?.problems?.map(({ problem }) => toProblem(problem)) ?? [],
    gap: instant?.gaps?.[0]?.reason ?? '',
    rows: toRows(day, until)
      .filter(({ time }) => time >= since && time <= until)
      .sort((a, b) => b.time - a.time),
  };
}

function toRows({ changes = [], gaps = [], problems = [] }: History, until: number): readonly TimelineRow[] {
  return [
    ...problems.flatMap(({ opened_at, problem, resolved_at }): TimelineRow[] => {
      const { impact, link, severity, text } = toProblem(problem);
      const note = [impact, resolved_at === undefined && 'still open'].filter(Boolean).join(', ');
      const opened = { time: opened_at, kind: 'problem', link, severity, text, note };
      if (resolved_at === undefined) return [opened];
      return [
        {
          ...opened,
          time: resolved_at,
          kind: 'resolved',
          severity: 'normal',
          note: `after ${formatAge(resolved_at - opened_at)}`,
        },
        opened,
      ];
    }),
    ...changes.map(
      (change): TimelineRow => ({
        time: change.time,
        kind: change.kind,
        link: subjectLink(change),
        severity: 'normal',
        text: replaceControlChars(withNames(change).title),
        note: change.author === undefined ? '' : `by ${replaceControlChars(change.author)}`,
      }),
    ),
    ...gaps.map(
      (gap): TimelineRow => ({
        time: Math.min(gap.until, until),
        kind: 'unknown',
        link: undefined,
        severity: 'unknown',
        text: gap.reason,
        note: `the preceding ${formatAge(Math.min(gap.until, until) - gap.since)}`,
      }),
    ),
  ];
}
