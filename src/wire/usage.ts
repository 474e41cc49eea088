/** How usage is attributed, summed and queried (docs/operate/usage.md). Pure. */
import { type Rejection, reject } from '../base/rejection.js';
import type { Amounts, GetUsage, Load } from './gen/mesoctl-usage.js';
import type * as mesos from './gen/mesos.js';
import { isJobLabel, JOB_LABEL_KEY } from './job-label.js';

/** The task label with the account that is charged. The leader honours it only for the built-in scheduler. */
export const ACCOUNT_LABEL = 'mesoctl.account';
export const USAGE_DIMENSIONS = ['team', 'role', 'account', 'project', 'workload', 'day'] as const;
export const USAGE_RETENTION_DAYS = 400;
export const MIN_USAGE_INTERVAL_MS = 15_000;
export const STEADY_AFTER_SECS = 60;
export const DAY_MS = 86_400_000;

const CPU_LABEL = 'mesoctl.cpu_seconds';
const PEAK_LABEL = 'mesoctl.peak_mem_mb';
const KILL_LABEL = 'mesoctl.cpus_before_kill';
const WORKING_SET_LABEL = 'mesoctl.peak_working_set_mb';
const GPU_INDEXES_LABEL = 'mesoctl.gpu_indexes';
const MAX_ACCOUNT_LENGTH = 256;
/** Patterns for the task ids of apps and jobs, as built in services/records/instance-id.ts and run-id.ts. */
const APP_TASK = /^(.+)\.instance-[^.]+\.(_app|[a-z0-9-]+)\.\d+$/;
const JOB_TASK = /^(.+)\.\d{8}T\d{6}Z(?:-[a-z0-9]+)?(?:_\d+)?\.\d+$/;

/** What the task of a run has used. */
export interface RunUsage {
  readonly cpuSeconds: number;
  readonly peakMemMb?: number | undefined;
  /** The peak without the inactive page cache. Undefined if the agent did not measure that cache. */
  readonly peakWorkingSetMb?: number | undefined;
}

/**
 * Returns the key under which a task's usage is summed in a report. The workload is derived from the task id, which a
 * definition cannot forge.
 */
export function formatUsageKey(
  frameworkId: string,
  taskId: string,
  { labels, resources }: Pick<mesos.TaskInfo, 'labels' | 'resources'>,
): string {
  const app = APP_TASK.exec(taskId)?.[1];
  const workload = app === undefined ? (JOB_TASK.exec(taskId)?.[1] ?? '') : `/${app.replaceAll('_', '/')}`;
  const account = workload && (labelValue(labels, ACCOUNT_LABEL) ?? '').slice(0, MAX_ACCOUNT_LENGTH);
  const key = [frameworkId, resources?.[0]?.allocation_info?.role ?? '*', workload, account].join('\n');
  const label = app === undefined && workload !== '' ? (labelValue(labels, JOB_LABEL_KEY) ?? '') : '';
  return isJobLabel(label) ? `${key}\n${label}` : key;
}

/** Returns a key that all tasks of an app, or of one container of a pod, share. Undefined for other tasks. */
export function appContainerOf(taskId: string): string | undefined {
  return APP_TASK.exec(taskId)?.slice(1).join(' ');
}

/** Returns the id of the job whose run has this task of the built-in scheduler. Undefined for other tasks. */
export function jobIdOfTask(taskId: string): string | undefined {
  return JOB_TASK.exec(taskId)?.[1];
}

export function parseUsageKey(key: string) {
  const [frameworkId = '', role = '', workload = '', account = '', label] = key.split('\n');
  return { frameworkId, role, workload, account, label };
}

export function sumScalar(resources: readonly mesos.Resource[] | undefined, name: string): number {
  return resources?.reduce((sum, one) => (one.name === name ? sum + (one.scalar?.value ?? 0) : sum), 0) ?? 0;
}

export function emptyAmounts(): Amounts {
  return {
    allocated_cpu_seconds: 0,
    used_cpu_seconds: 0,
    allocated_mem_mb_seconds: 0,
    used_mem_mb_seconds: 0,
    gpu_seconds: 0,
  };
}

export function emptyLoad(): Load {
  return { cpus: 0, mem_mb: 0, instances: 0, steady_instances: 0, steady_cpus: 0, steady_requested_cpus: 0 };
}

/** Returns the memory in use without the inactive page cache, which agents of earlier releases do not report. */
export function workingSetMbOf({ inactive_file_mb = 0, mem_mb }: Load): number {
  return Math.max(0, mem_mb - inactive_file_mb);
}

/** Adds `more` to `sum` in place, and returns `sum`. */
export function addAmounts(sum: Amounts, more: Amounts): Amounts {
  sum.allocated_cpu_seconds += more.allocated_cpu_seconds;
  sum.used_cpu_seconds += more.used_cpu_seconds;
  sum.allocated_mem_mb_seconds += more.allocated_mem_mb_seconds;
  sum.used_mem_mb_seconds += more.used_mem_mb_seconds;
  sum.gpu_seconds += more.gpu_seconds;
  if (more.used_gpu_seconds !== undefined) sum.used_gpu_seconds = (sum.used_gpu_seconds ?? 0) + more.used_gpu_seconds;
  return sum;
}

export function addAllocation(sum: Amounts, resources: readonly mesos.Resource[] | undefined, seconds: number): void {
  sum.allocated_cpu_seconds += sumScalar(resources, 'cpus') * seconds;
  sum.allocated_mem_mb_seconds += sumScalar(resources, 'mem') * seconds;
  sum.gpu_seconds += sumScalar(resources, 'gpus') * seconds;
}

/** Returns the usage labels for a terminal status. Only job tasks get them, so that other statuses match Mesos. */
export function buildRunUsageLabels(taskId: string, usage: RunUsage | undefined): mesos.Label[] {
  if (usage === undefined || !JOB_TASK.test(taskId)) return [];
  const peak = (key: string, mb: number | undefined) =>
    mb === undefined ? [] : [{ key, value: String(Math.ceil(mb)) }];
  return [
    { key: CPU_LABEL, value: usage.cpuSeconds.toFixed(2) },
    ...peak(PEAK_LABEL, usage.peakMemMb),
    ...peak(WORKING_SET_LABEL, usage.peakWorkingSetMb),
  ];
}

export function parseRunUsageLabels(labels: mesos.Labels | undefined): RunUsage | undefined {
  const cpuSeconds = Number(labelValue(labels, CPU_LABEL));
  if (!Number.isFinite(cpuSeconds)) return undefined;
  const peak = (key: string) => Number(labelValue(labels, key)) || undefined;
  return { cpuSeconds, peakMemMb: peak(PEAK_LABEL), peakWorkingSetMb: peak(WORKING_SET_LABEL) };
}

/** Returns the label with the cores that a task was using when its kill began. Only the tasks of apps get it. */
export function buildKillUsageLabels(taskId: string, cpus: number | undefined): mesos.Label[] {
  return cpus === undefined || !APP_TASK.test(taskId) ? [] : [{ key: KILL_LABEL, value: cpus.toFixed(3) }];
}

export function parseKillUsageLabel(labels: mesos.Labels | undefined): number | undefined {
  const cpus = Number(labelValue(labels, KILL_LABEL));
  return Number.isFinite(cpus) ? cpus : undefined;
}

/** Returns the label that names the GPUs of a task that has ended. Only job tasks get it. */
export function buildGpuIndexesLabels(taskId: string, indexes: readonly number[] | undefined): mesos.Label[] {
  return indexes === undefined || !JOB_TASK.test(taskId) ? [] : [{ key: GPU_INDEXES_LABEL, value: indexes.join() }];
}

export function parseGpuIndexesLabel(labels: mesos.Labels | undefined): number[] {
  return labelValue(labels, GPU_INDEXES_LABEL)?.match(/\d+/g)?.map(Number) ?? [];
}

export function labelValue(labels: mesos.Labels | undefined, wanted: string): string | undefined {
  return labels?.labels?.find(({ key }) => key === wanted)?.value;
}

/** Returns the day in UTC, as YYYY-MM-DD. */
export function formatDay(unixMs: number): string {
  return new Date(unixMs).toISOString().slice(0, 10);
}

export function isDay(text: string): boolean {
  return Number.isFinite(Date.parse(text)) && formatDay(Date.parse(text)) === text;
}

export function validateUsageQuery({ by = [], since, until }: GetUsage): Rejection | undefined {
  if ([since, until].some((day) => day !== undefined && !isDay(day)))
    return reject('invalid', "'since' and 'until' must be days such as 2026-01-31");
  if (since !== undefined && until !== undefined && until < since)
    return reject('invalid', `the period ends on ${until}, before its start on ${since}`);
  if (USAGE_DIMENSIONS.filter((name) => by.includes(name)).length < by.length)
    return reject('invalid', `usage can be grouped by ${USAGE_DIMENSIONS.join(', ')}, each at most once`);
  return undefined;
}
