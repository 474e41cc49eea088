/** A task that tells whether it has noticed anything. */

/** Writes a line at its start, the seconds since boot ten times a second, and reads a file in /tmp. */
export const CLOCK =
  'echo kept >/tmp/of-task; echo started >>/srv/starts; while test -s /tmp/of-task; do read -r now _ </proc/uptime; echo $now >>/srv/ticks; sleep 0.1; done';

/** `text`: of /srv/ticks. */
export function describeTicks(text: string): string {
  const ticks = text.split('\n').map(Number);
  if (ticks.length < 2) throw new Error('the task has stopped ticking');
  const gap = Math.max(...ticks.slice(1).map((tick, at) => tick - (ticks[at] as number)));
  return `${ticks.length} ticks of 0.1 s, the longest took ${gap.toFixed(2)} s`;
}
