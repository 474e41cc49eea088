/** Tables with a row per resource. Different resources are never summed. Pure. */
import type { Amounts, Task } from '../../../wire/gen/mesoctl-api.js';
import { RESOURCE_DISPLAY_NAMES, RESOURCE_KINDS, type ResourceKind } from '../amounts.js';
import { type DetailBar, type DetailRow, type DetailSection, type DetailSpan, tableSection } from './details.js';

interface ResourceTableOptions {
  readonly note?: string;
  readonly barOf?: (name: keyof Amounts) => DetailBar | undefined;
  /** The columns in which a missing amount means "not set" instead of zero. */
  readonly optional?: readonly string[];
}

/** Builds a table with a column per heading. Omits undefined columns, and resources that no column has. */
export function resourceSection(
  byHeading: Readonly<Record<string, Amounts | undefined>>,
  { note, barOf, optional = [] }: ResourceTableOptions = {},
): DetailSection {
  const headings = Object.keys(byHeading).filter((heading) => byHeading[heading] !== undefined);
  const unset = headings.map((heading) => (optional.includes(heading) ? undefined : 0));
  const rows = RESOURCE_KINDS.flatMap((kind) => {
    const values = headings.map((heading, i) => byHeading[heading]?.[kind.name] ?? unset[i]);
    if (values.every((value, i) => value === unset[i])) return [];
    return { cells: [nameOf(kind), ...values.map((value) => amountText(kind, value))], bar: barOf?.(kind.name) };
  });
  return tableOf(headings, rows, note);
}

type MeasuredUsage = Partial<
  Record<'cpus' | 'memMb' | 'workingSetMb' | 'diskMb' | 'cpusLimit' | 'memLimitMb', number | null | undefined>
>;

/** The fraction of a limit at which usage is flagged. */
const NEAR_LIMIT = 0.98;

/** Compares a task's allocation and limits with the usage that its agent has measured, if any. */
export function taskUsageSection(
  { resources, limits }: Pick<Task, 'resources' | 'limits'>,
  usage: MeasuredUsage | undefined,
): DetailSection {
  const measured = {
    cpus: usage?.cpus,
    mem_mb: usage?.workingSetMb ?? usage?.memMb,
    disk_mb: usage?.diskMb,
    gpus: undefined,
  };
  const defaultLimits = { ...resources, cpus: usage?.cpusLimit, mem_mb: usage?.memLimitMb ?? resources?.mem_mb };
  const rows = RESOURCE_KINDS.flatMap((kind): DetailRow[] => {
    const { name } = kind;
    const used = measured[name] ?? undefined;
    const allocated = resources?.[name] ?? 0;
    if (allocated === 0 && used === undefined) return [];
    const limit = limits?.[name] || defaultLimits[name] || undefined;
    const scale = limit !== undefined && Number.isFinite(limit) ? limit : allocated;
    const text = amountText(kind, used);
    // Without an explicit limit, a task may use idle CPUs beyond its allocation.
    const isEnforced = name !== 'cpus' || Boolean(limits?.cpus);
    const isFull = isEnforced && limit !== undefined && (used ?? 0) >= NEAR_LIMIT * limit;
    const cells: DetailSpan[] = [
      nameOf(kind),
      isFull ? { text, severity: 'bad' } : text,
      kind.format(allocated),
      amountText(kind, limit),
    ];
    return [{ cells, bar: used === undefined || scale === 0 ? undefined : { allocated: used / scale } }];
  });
  return tableOf(
    ['Used', 'Allocated', 'Limit'],
    rows,
    usage ? undefined : 'usage is measured only while the task runs',
  );
}

function tableOf(headings: readonly string[], rows: readonly DetailRow[], note: string | undefined): DetailSection {
  return tableSection(
    'Resources',
    ['', ...headings.map((heading) => ({ heading, align: 'right' as const }))],
    rows,
    note,
  );
}

function nameOf({ heading, name }: ResourceKind): DetailSpan {
  return { text: heading, webText: RESOURCE_DISPLAY_NAMES[name] };
}

function amountText({ format }: ResourceKind, value: number | undefined): string {
  if (value === undefined) return '-';
  return Number.isFinite(value) ? format(value) : 'none';
}
