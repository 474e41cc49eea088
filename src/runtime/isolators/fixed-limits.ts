/**
 * Operator-defined limits for every container, as cgroup writes. They are computed at agent startup, so unsupported
 * settings fail early and launches need no lookups.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { MesoError } from '../../base/error.js';
import type { CgroupWrite } from '../cgroups/cgroup.js';
import { type HugetlbLimits, hugetlbWrites, pageSizeName } from '../cgroups/hugetlb.js';
import { type IoLimits, ioWrites } from '../cgroups/io.js';
import type { ContainerSpec } from '../containerizer.js';
import { splitDeviceNumber } from '../devices/device-number.js';
import { commonCpus, countCpus, parseCpuList } from '../fingerprint/cpu-list.js';
import type { LaunchContribution } from './isolator.js';
import type { IsolatorName } from './names.js';

export interface FixedLimitSettings {
  /** CPU list in kernel syntax; undefined means all. Requires cgroups/cpuset. */
  readonly cpusetCpus?: string | undefined;
  /** Limits for the disk that holds `limitedDir`. Requires cgroups/io. */
  readonly ioLimits?: IoLimits | undefined;
  readonly limitedDir?: string | undefined;
  /** With cgroups/hugetlb only. */
  readonly hugetlbLimits?: HugetlbLimits | undefined;
}

export type FixedLimits = Readonly<Partial<Record<IsolatorName, readonly CgroupWrite[]>>>;

const ONLINE_CPUS = '/sys/devices/system/cpu/online';
const PAGE_SIZES = '/sys/kernel/mm/hugepages';

/** Throws BAD_INPUT for what this machine does not have. */
export function readFixedLimits(isolation: readonly IsolatorName[], settings: FixedLimitSettings): FixedLimits {
  const { cpusetCpus, hugetlbLimits, ioLimits, limitedDir = '/' } = settings;
  return {
    ...(cpusetCpus !== undefined && isolation.includes('cgroups/cpuset')
      ? { 'cgroups/cpuset': [{ file: 'cpuset.cpus', value: requireCpus(cpusetCpus) }] }
      : {}),
    ...(ioLimits !== undefined && isolation.includes('cgroups/io')
      ? { 'cgroups/io': ioWrites(findDisk(limitedDir), ioLimits) }
      : {}),
    ...(hugetlbLimits !== undefined && isolation.includes('cgroups/hugetlb')
      ? { 'cgroups/hugetlb': hugetlbWrites(requirePageSizes(hugetlbLimits)) }
      : {}),
  };
}

/** Applies the writes to the task group's cgroup if there is one, otherwise to the container's. */
export function groupWideLimits({ within }: ContainerSpec, writes: readonly CgroupWrite[] = []): LaunchContribution {
  return within?.size === undefined ? { cgroupWrites: writes } : { outerCgroupWrites: writes };
}

function requireCpus(text: string): string {
  const online = readFileSync(ONLINE_CPUS, 'utf8').trim();
  const [asked, there] = [parseCpuList(text) ?? [], parseCpuList(online) ?? []];
  if (countCpus(asked) === countCpus(commonCpus(asked, there))) return text;
  throw new MesoError('BAD_INPUT', `--cpuset-cpus=${text}: this machine has the cpus ${online}`);
}

/** Returns MAJOR:MINOR of the whole disk, because the kernel cannot limit partitions. */
function findDisk(directory: string): string {
  const { major, minor } = splitDeviceNumber(statSync(directory).dev);
  const device = `/sys/dev/block/${major}:${minor}`;
  // `join` would collapse `..` before the symbolic link is resolved.
  if (existsSync(`${device}/partition`)) return readFileSync(`${device}/../dev`, 'utf8').trim();
  if (existsSync(device)) return `${major}:${minor}`;
  throw new MesoError('BAD_INPUT', `--io-limits: ${directory} is on no disk of its own that the kernel could limit`, {
    suggestions: ['--work-dir on ext4 or xfs'],
  });
}

function requirePageSizes(limits: HugetlbLimits): HugetlbLimits {
  const sizes = existsSync(PAGE_SIZES)
    ? readdirSync(PAGE_SIZES).map((name) => 1024 * Number(/^hugepages-(\d+)kB$/.exec(name)?.[1]))
    : [];
  const other = [...limits.keys()].find((bytes) => !sizes.includes(bytes));
  if (other === undefined) return limits;
  const known = sizes.length === 0 ? 'none' : sizes.map(pageSizeName).join(' and ');
  throw new MesoError('BAD_INPUT', `--hugetlb-limits: there are no pages of ${pageSizeName(other)} here, but ${known}`);
}
