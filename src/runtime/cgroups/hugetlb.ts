/**
 * The hugetlb controller: huge page limits for each page size. Pure. Source: cgroup-v2.rst, "HugeTLB Interface Files".
 */
import type { CgroupWrite } from './cgroup.js';

const UNITS = ['KB', 'MB', 'GB'] as const;

/** Limit in bytes, keyed by page size in bytes. */
export type HugetlbLimits = ReadonlyMap<number, number>;

/**
 * Also limits reservations, so that an excessive allocation fails at once instead of killing the process on first use.
 */
export function hugetlbWrites(limits: HugetlbLimits): readonly CgroupWrite[] {
  return [...limits].flatMap(([pageBytes, bytes]) =>
    ['rsvd.max', 'max'].map((file) => ({ file: `hugetlb.${pageSizeName(pageBytes)}.${file}`, value: String(bytes) })),
  );
}

/** Formats a page size as in cgroup file names, such as `2MB`. */
export function pageSizeName(bytes: number): string {
  const unit = Math.min(Math.floor(Math.log2(bytes) / 10), UNITS.length) - 1;
  return `${bytes / 1024 ** (unit + 1)}${UNITS[unit]}`;
}
