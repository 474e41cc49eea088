/** A task that records restarts and pauses, to show whether an operation disturbed it. */

/** Logs each start, then logs the uptime ten times per second for as long as its file in /tmp exists. */
export const CLOCK =
  'echo kept >/tmp/of-task; echo started >>/srv/starts; while test -s /tmp/of-task; do read -r now _ </proc/uptime; echo $now >>/srv/ticks; sleep 0.1; done';

/** Summarizes the contents of /srv/ticks. Throws if the task has stopped ticking. */
export function describeTicks(text: string): string {
  const ticks = text.split('\n').map(Number);
  if (ticks.length < 2) throw new Error('the task has stopped ticking');
  const gap = Math.max(...ticks.slice(1).map((tick, at) => tick - (ticks[at] as number)));
  return `${ticks.length} ticks of 0.1 s, the longest took ${gap.toFixed(2)} s`;
}
