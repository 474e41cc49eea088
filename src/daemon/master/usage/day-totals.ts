/** One day's usage by role, account, project and workload, within a size limit that the teams share. */
import { groupBy } from '../../../base/group-by.js';
import type { Amounts } from '../../../wire/gen/mesoctl-usage.js';
import { addAmounts, emptyAmounts } from '../../../wire/usage.js';
import { topLevelRole } from '../../../wire/validation/roles.js';

/** One day's usage amounts. The key is the role, account, project and workload, separated by newlines. */
export type DayTotals = Map<string, Amounts>;

const MAX_DAY_BYTES = 128 * 1024;
const AMOUNTS_BYTES = 32;
const OTHER = '(other)';
/** The weight of one GPU, in CPUs, when rows are ranked by usage to decide which to merge first. */
const CPUS_PER_GPU = 16;

/**
 * Increasingly coarse rewrites of a row's key, applied in order to merge rows. All but the last preserve the top-level
 * role, and thus the team.
 */
const GENERALIZATIONS: readonly ((names: readonly string[]) => readonly (string | undefined)[])[] = [
  ([role, account, project]) => [role, account, project, OTHER],
  ([role, account]) => [role, account, OTHER, OTHER],
  ([role]) => [role, OTHER, OTHER, OTHER],
  ([role = '']) => [`${topLevelRole(role)}/${OTHER}`, OTHER, OTHER, OTHER],
  () => [OTHER, OTHER, OTHER, OTHER],
];

export function addTotal(totals: DayTotals, key: string, amounts: Amounts): void {
  totals.set(key, addAmounts(totals.get(key) ?? emptyAmounts(), amounts));
}

/**
 * Fits the totals into `MAX_DAY_BYTES` by merging the smallest rows of each team that exceeds its max-min fair share of
 * that limit. No amount is dropped.
 */
export function limitTotals(totals: DayTotals): DayTotals {
  if (bytesOf(totals) <= MAX_DAY_BYTES) return totals;
  const byTeam = groupBy([...totals], ([key]) => topLevelRole(key.split('\n', 1)[0] ?? ''));
  const teams = Array.from(byTeam.values(), (rows) => ({ rows: new Map(rows), bytes: bytesOf(rows) }));
  const limited: DayTotals = new Map();
  let free = MAX_DAY_BYTES;
  for (const [index, { rows }] of teams.sort((a, b) => a.bytes - b.bytes).entries()) {
    shrink(rows, free / (teams.length - index));
    for (const [key, amounts] of rows) {
      if (!limited.has(key)) free -= rowBytes(key);
      addTotal(limited, key, amounts);
    }
  }
  return limited;
}

function shrink(rows: DayTotals, maxBytes: number): void {
  const rank = (amounts: Amounts) => amounts.allocated_cpu_seconds + CPUS_PER_GPU * amounts.gpu_seconds;
  let bytes = bytesOf(rows);
  for (const generalize of GENERALIZATIONS)
    for (const [key, amounts] of [...rows].sort((a, b) => rank(a[1]) - rank(b[1]))) {
      if (bytes <= maxBytes) return;
      const general = generalize(key.split('\n')).join('\n');
      if (general === key) continue;
      bytes += (rows.has(general) ? 0 : rowBytes(general)) - rowBytes(key);
      rows.delete(key);
      addTotal(rows, general, amounts);
    }
}

function rowBytes(key: string): number {
  return Buffer.byteLength(key) + AMOUNTS_BYTES;
}

function bytesOf(rows: Iterable<readonly [string, Amounts]>): number {
  let bytes = 0;
  for (const [key] of rows) bytes += rowBytes(key);
  return bytes;
}
