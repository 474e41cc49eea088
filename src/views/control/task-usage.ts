/** Polls an agent for the resource usage of a task's container. */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import type { AgentClient } from '../../client/agent-client.js';
import type { AgentEndpoint } from '../../client/agent-endpoint.js';
import type { IoRates, UsagePoint } from '../../wire/gen/mesoctl-agent.js';
import type * as api from '../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { isTerminal } from '../../wire/task-state.js';
import { taskContainerId } from '../fields/entities/task-detail.js';
import type { ClusterModel } from '../model/cluster-model.js';
import { findSandbox } from './sandbox-location.js';
import type { ContainerUsage, ViewClock } from './ui-commands.js';

/** The dependencies needed to locate and poll a task's agent. */
export interface AgentAccessDeps {
  readonly model: ClusterModel;
  readonly connect: (agent: AgentEndpoint) => AgentClient;
  readonly clock: ViewClock;
}

export interface SamplingOptions {
  readonly intervalMs: number;
  /** Maximum number of samples to take. */
  readonly samples: number;
}

/**
 * Polls a container's usage until all samples are taken, the container is gone, or `signal` aborts. CPU usage is
 * available from the second sample. Propagates client errors.
 */
export async function pollTaskUsage(
  { model, connect, clock }: AgentAccessDeps,
  { key, match }: { readonly key: string; readonly match: api.Response_Match },
  { intervalMs, samples }: SamplingOptions,
  publish: (usage: ContainerUsage) => void,
  signal: AbortSignal,
): Promise<void> {
  const row = model.tables.tasks.get(key);
  if (row === undefined || isTerminal(row.task.state)) return;
  const { agent, executorId } = findSandbox(model, row);
  const subject = { task: row.task, executorId, containerId: taskContainerId(match) };
  const client = connect(agent);
  try {
    let before: mesos.ResourceStatistics | undefined;
    for (let taken = 0; taken < samples && !signal.aborted; taken++) {
      if (taken > 0) await clock.pause(intervalMs, signal);
      const now = await sample(client, subject, signal);
      if (now === undefined) return;
      const extra = subject.containerId && (await fetchExtraUsage(client, subject.containerId, signal));
      const workingSetMb = (now.mem_file_bytes && extra?.workingSetMb) || undefined;
      publish({ ...computeContainerUsage(now, before), workingSetMb, io: extra?.io });
      before = now;
    }
  } finally {
    client.close();
  }
}

/**
 * Fetches a container's usage history, oldest first. Also works for a recently terminated task. Propagates client
 * errors, including REFUSED from an agent too old to support the call.
 */
export async function fetchUsageHistory(
  { model, connect }: AgentAccessDeps,
  { key, match }: { readonly key: string; readonly match: api.Response_Match },
  signal: AbortSignal,
): Promise<readonly UsagePoint[]> {
  const row = model.tables.tasks.get(key);
  const container_id = taskContainerId(match);
  if (row === undefined || container_id === undefined) return [];
  const client = connect(findSandbox(model, row).agent);
  try {
    const { usage = [] } = await client.callExtension(
      { type: 'CONTAINER_USAGE', container_usage: { container_id } },
      signal,
    );
    return usage;
  } finally {
    client.close();
  }
}

/**
 * Fetches what Mesos's statistics lack: the memory without the inactive page cache, and the network and disk rates.
 * Each is undefined if the agent does not report it. Never rejects.
 */
export async function fetchExtraUsage(
  client: AgentClient,
  container_id: mesos.ContainerID,
  signal: AbortSignal,
): Promise<{ readonly workingSetMb: number | undefined; readonly io: IoRates | undefined }> {
  const call = client.callExtension({ type: 'CONTAINER_USAGE', container_usage: { container_id } }, signal);
  const response = await call.catch(() => undefined);
  return { workingSetMb: megabytes(response?.working_set_bytes), io: response?.io };
}

interface TaskContainerRef {
  readonly task: api.Task;
  readonly executorId: string;
  readonly containerId: mesos.ContainerID | undefined;
}

/** Fetches the statistics of the executor's container, or of the task's nested container if it is in a task group. */
async function sample(
  client: AgentClient,
  { containerId, executorId, task }: TaskContainerRef,
  signal: AbortSignal,
): Promise<mesos.ResourceStatistics | undefined> {
  const isNested = task.in_group === true;
  const containers = await client.getContainers(signal, isNested ? { show_nested: true } : {});
  return containers.find(({ container_id, framework_id, executor_id }) =>
    isNested
      ? container_id.value === containerId?.value
      : framework_id?.value === task.framework_id.value && executor_id?.value === executorId,
  )?.resource_statistics;
}

/** Converts a statistics sample to usage. CPU usage needs two samples, so it is undefined without `earlier`. */
function computeContainerUsage(
  sample: mesos.ResourceStatistics,
  earlier: mesos.ResourceStatistics | undefined,
): ContainerUsage {
  return {
    cpus: earlier === undefined ? undefined : cpusBetween(earlier, sample),
    memMb: megabytes(sample.mem_total_bytes ?? sample.mem_rss_bytes),
    memLimitMb: megabytes(sample.mem_limit_bytes),
    cpusLimit: sample.cpus_limit,
    diskMb: megabytes(sample.disk_used_bytes),
  };
}

function cpusBetween(earlier: mesos.ResourceStatistics, later: mesos.ResourceStatistics): number | undefined {
  const [before, after] = [cpuSeconds(earlier), cpuSeconds(later)];
  const seconds = later.timestamp - earlier.timestamp;
  if (before === undefined || after === undefined || seconds <= 0) return undefined;
  return Math.max(0, (after - before) / seconds);
}

function cpuSeconds({ cpus_user_time_secs, cpus_system_time_secs }: mesos.ResourceStatistics): number | undefined {
  if (cpus_user_time_secs === undefined && cpus_system_time_secs === undefined) return undefined;
  return (cpus_user_time_secs ?? 0) + (cpus_system_time_secs ?? 0);
}

function megabytes(bytes: number | bigint | undefined): number | undefined {
  return bytes === undefined ? undefined : Number(bytes) / BYTES_PER_MB;
}
