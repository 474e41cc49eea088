/** Number formatting for the reports of `mesoctl emulate`. Null means not measured. */
import { formatCount } from '../../../base/text/format.js';
import type { LeaderGcAndLoopPauses } from '../../../daemon/emulator/pauses.js';

export function roundSignificant(value: number | undefined): number | null {
  return value === undefined ? null : Number(value.toPrecision(4));
}

export function toRoundedSeconds(ms: number | undefined): number | null {
  return roundSignificant(ms && ms / 1000);
}

export function leaderPausesToJson({ collectorMs, eventLoopMs, hasGap = false }: LeaderGcAndLoopPauses = {}) {
  return { collector: toRoundedSeconds(collectorMs), event_loop: toRoundedSeconds(eventLoopMs), has_gap: hasGap };
}

/** Formats the longest event loop pause and the longest garbage collection pause. */
export function formatEventLoopAndGcPauses({
  collector,
  event_loop,
  has_gap,
}: ReturnType<typeof leaderPausesToJson>): readonly string[] {
  return [event_loop, collector].map((one) =>
    has_gap && one !== null ? `>=${formatMeasuredSeconds(one)}` : formatMeasuredSeconds(one),
  );
}

/** Formats a duration given in seconds, such as `38ms`, `2.4s` or `104s`. */
export function formatMeasuredSeconds(given: number | null): string {
  if (given === null) return '-';
  if (given < 1) return `${Math.round(given * 1000)}ms`;
  return `${given < 100 ? Number(given.toFixed(1)) : formatCount(given)}s`;
}
