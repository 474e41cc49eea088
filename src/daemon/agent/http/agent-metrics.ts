/**
 * Collects the agent's `/metrics/snapshot`, with the names and meanings of Mesos (docs/reference/protocol.md#metrics). Only the
 * system metrics perform I/O.
 */

import type { Resources } from '../../../offers/resources/resources.js';
import type { Containerizer } from '../../../runtime/containerizer.js';
import type { FetcherMetrics } from '../../../runtime/fetcher/fetcher.js';
import type { SandboxGcMetrics } from '../../../runtime/sandbox/collector.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { collectSystemMetrics } from '../../metrics/system-metrics.js';
import type { CommitCounts } from '../checkpoint/checkpoint-store.js';
import type { AgentView, ExecutorView } from '../core/model/view.js';
import type { ContainerImages } from '../images/container-images.js';
import { sumAllocatedResources } from './legacy-state.js';

export interface MetricSources {
  readonly uptimeMs: number;
  readonly recoveryMs: number | undefined;
  readonly view: AgentView | undefined;
  readonly collector: SandboxGcMetrics;
  readonly commits: CommitCounts;
  readonly destroyErrors: number;
  readonly fetches: FetcherMetrics;
  readonly images: Pick<ContainerImages, 'collect' | 'find' | 'pullTimes'>;
  readonly projects: Containerizer['projects'];
}

const KINDS = ['cpus', 'gpus', 'mem', 'disk'] as const;
const LIVE_STATES: readonly mesos.TaskState[] = ['TASK_STAGING', 'TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING'];
const ENDED_STATES = ['finished', 'failed', 'killed', 'lost', 'gone'] as const;

export function collectMetrics(sources: MetricSources): Map<string, number> {
  const { collector, commits, fetches, view } = sources;
  const metrics = new Map<string, number>([
    ['slave/uptime_secs', sources.uptimeMs / 1000],
    ['slave/registered', view?.registered === true ? 1 : 0],
    ['slave/recovery_errors', 0],
    ['slave/executor_directory_max_allowed_age_secs', collector.maxAllowedAgeMs / 1000],
    ['gc/path_removals_pending', collector.pending],
    ['gc/path_removals_succeeded', collector.succeeded],
    ['gc/path_removals_failed', collector.failed],
    ['containerizer/mesos/container_destroy_errors', sources.destroyErrors],
    ['containerizer/fetcher/task_fetches_succeeded', fetches.succeeded],
    ['containerizer/fetcher/task_fetches_failed', fetches.failed],
    ['containerizer/fetcher/cache_size_total_bytes', fetches.cacheTotalBytes],
    ['containerizer/fetcher/cache_size_used_bytes', fetches.cacheUsedBytes],
    ['checkpoint/commits', commits.calls],
    ['checkpoint/transactions', commits.transactions],
    ['checkpoint/syncs', commits.syncs],
  ]);
  sources.images.collect(metrics);
  if (sources.recoveryMs !== undefined) metrics.set('slave/recovery_time_secs', sources.recoveryMs / 1000);
  if (sources.projects !== undefined) {
    metrics.set('containerizer/mesos/disk/project_ids_total', sources.projects.total);
    metrics.set('containerizer/mesos/disk/project_ids_free', sources.projects.free);
  }
  if (view !== undefined) {
    collectState(view, metrics);
    metrics.set('containerizer/mesos/filesystem/containers_new_rootfs', countImages(view, sources.images));
  }
  collectSystemMetrics(metrics);
  return metrics;
}

/** Counts the containers that have their own root file system. */
function countImages({ frameworks }: AgentView, images: Pick<ContainerImages, 'find'>): number {
  const containers = new Set<string>();
  for (const { executors, tasks } of frameworks.values())
    for (const { container } of [...executors.values(), ...tasks.values()]) containers.add(container.id);
  return [...containers].filter((id) => images.find(id) !== undefined).length;
}

function collectState(view: AgentView, metrics: Map<string, number>): void {
  const live = [...view.frameworks.values()].flatMap((framework) => [...framework.tasks.values()]);
  const executors = [...view.frameworks.values()].flatMap((framework) => [...framework.executors.values()]);
  const executorStates = executors.map(executorState);
  const countOf = (state: mesos.TaskState) => live.filter((task) => task.state === state).length;
  for (const state of LIVE_STATES)
    metrics.set(`slave/tasks_${state.slice('TASK_'.length).toLowerCase()}`, countOf(state));
  for (const state of ENDED_STATES) metrics.set(`slave/tasks_${state}`, view.endedTasks.get(state) ?? 0);
  metrics.set('slave/frameworks_active', view.frameworks.size);
  for (const state of ['registering', 'running', 'terminating'])
    metrics.set(`slave/executors_${state}`, executorStates.filter((one) => one === state).length);
  metrics.set('slave/executors_terminated', view.endedExecutors);
  metrics.set('slave/executors_preempted', view.preemptions);
  metrics.set('slave/container_launch_errors', view.launchErrors);
  metrics.set('slave/valid_status_updates', view.reportedUpdates);
  metrics.set('slave/invalid_status_updates', view.droppedUpdates);
  metrics.set('slave/valid_framework_messages', view.forwardedMessages);
  metrics.set('slave/invalid_framework_messages', view.ignoredMessages);
  collectResources(view.total, sumAllocatedResources(view), metrics);
}

/**
 * Kill causes that target a command task rather than its executor. In Mesos, the executor keeps running during these
 * kills.
 */
const TASK_KILLS: ReadonlySet<string> = new Set(['SCHEDULER', 'MAX_COMPLETION_TIME', 'AGENT_DRAINING']);

function executorState({ container: { kill, phase }, info, program }: ExecutorView): string {
  if (phase === 'over') return 'terminated';
  const killsOnlyTask = info === undefined && phase === 'running' && TASK_KILLS.has(kill?.cause ?? '');
  if (kill !== undefined && !killsOnlyTask) return 'terminating';
  return phase === 'launching' || program?.hasSubscribed === false ? 'registering' : 'running';
}

function collectResources(total: Resources, used: Resources, metrics: Map<string, number>): void {
  for (const kind of KINDS) {
    setShare(metrics, `slave/${kind}`, total.nonRevocable().scalar(kind), used.nonRevocable().scalar(kind));
    setShare(metrics, `slave/${kind}_revocable`, total.revocable().scalar(kind), used.revocable().scalar(kind));
  }
}

function setShare(metrics: Map<string, number>, name: string, total: number, used: number): void {
  metrics.set(`${name}_total`, total);
  metrics.set(`${name}_used`, used);
  metrics.set(`${name}_percent`, total > 0 ? used / total : 0);
}
