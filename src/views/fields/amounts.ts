/**
 * The four resource kinds that all views show, with their display order and formatting. Kinds are never summed. Pure.
 */
import { formatMegabytes, formatScalar } from '../../base/text/format.js';
import type * as api from '../../wire/gen/mesoctl-api.js';

export interface Amounts {
  readonly cpus: number;
  readonly gpus: number;
  readonly mem_mb: number;
  readonly disk_mb: number;
}

export interface ResourceKind {
  readonly name: keyof Amounts;
  readonly heading: string;
  /** The resource's name for use in sentences. */
  readonly word: string;
  readonly format: (value: number) => string;
}

export const RESOURCE_KINDS: readonly ResourceKind[] = [
  { name: 'cpus', heading: 'CPU', word: 'cpus', format: formatScalar },
  { name: 'mem_mb', heading: 'MEM', word: 'memory', format: formatMegabytes },
  { name: 'disk_mb', heading: 'DISK', word: 'disk', format: formatMegabytes },
  { name: 'gpus', heading: 'GPU', word: 'gpus', format: formatScalar },
];

export const RESOURCE_DISPLAY_NAMES: Readonly<Record<ResourceKind['name'], string>> = {
  cpus: 'CPU',
  mem_mb: 'Memory',
  disk_mb: 'Disk',
  gpus: 'GPU',
};

/** Subtracts all `taken` amounts from `total`, clamping each resource at 0. */
export function freeAmounts(total: api.Amounts, ...taken: readonly (api.Amounts | undefined)[]): Amounts {
  const left = (name: keyof Amounts) =>
    Math.max(
      0,
      taken.reduce((rest, amounts) => rest - (amounts?.[name] ?? 0), total[name] ?? 0),
    );
  return { cpus: left('cpus'), gpus: left('gpus'), mem_mb: left('mem_mb'), disk_mb: left('disk_mb') };
}

export function hasNonZeroAmount(amounts: api.Amounts): boolean {
  return RESOURCE_KINDS.some(({ name }) => (amounts[name] ?? 0) > 0);
}

/** Formats the non-zero amounts as `4 cpu 8G mem`, or `-` if all are zero. */
export function formatAmountList(amounts: api.Amounts = {}): string {
  const parts = RESOURCE_KINDS.flatMap(({ name, heading, format }) =>
    (amounts[name] ?? 0) > 0 ? [`${format(amounts[name] ?? 0)} ${heading.toLowerCase()}`] : [],
  );
  return parts.join(' ') || '-';
}

/** Formats a size as `8G`, or `-` if it is zero. */
export function formatSizeOrDash(mb = 0): string {
  return mb <= 0 ? '-' : formatMegabytes(mb);
}

/** The sums over a cluster that `top` and the web UI show. */
export interface ClusterSums {
  /** Total resources of the agents that are ACTIVE, DRAINING, DRAINED, DEACTIVATED or DISCONNECTED. */
  readonly total: Amounts;
  readonly allocated: Amounts;
  readonly offered: Amounts;
  /** Resources allocated or offered to frameworks that the user may not see. Zero if all are visible. */
  readonly others: Amounts;
  /** `total - allocated - offered - others`. Never negative, and the five values always add up. */
  readonly free: Amounts;
  /** The part of `free` that is held for claims. */
  readonly held: Amounts;
  readonly agentCount: number;
  readonly frameworkCount: number;
  /** Total number of LIVE and UNREACHABLE tasks. */
  readonly taskCount: number;
  readonly offerCount: number;
  readonly roleCount: number;
}
