/**
 * Singularity 1.5.0 (HubSpot/Singularity). Its scheduler uses the v1 API with protobuf, and its executor uses libmesos.
 *
 * Sources in SingularityService:
 * mesos/{SingularityMesosSchedulerClient,SingularityMesosTaskBuilder,SingularityStartup,SingularityMesosExecutorInfoSupport},
 * helpers/MesosUtils, data/SandboxManager, scheduler/{SingularityUsageHelper,SingularityTaskReconciliation}. Also
 * SingularityMesosClient, com/hubspot/mesos/json of SingularityBase, and SingularityExecutor.
 */
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { environment, firstPort, labels, portResource, scalars } from './builders.js';

/** The framework id comes from Singularity's configuration, so it is set before any master knows it. */
export const INFO: mesos.FrameworkInfo = {
  id: { value: 'Singularity' },
  name: 'Singularity',
  user: 'root',
  failover_timeout: 1_000_000,
  checkpoint: true,
};

/** The keys of an agent's `/metrics/snapshot` that Singularity uses for placement. */
export const AGENT_METRICS = [
  'system/cpus_total',
  'system/mem_total_bytes',
  'system/mem_free_bytes',
  'system/load_1min',
  'system/load_5min',
  'system/load_15min',
  'slave/disk_used',
  'slave/disk_total',
];

/**
 * Builds a task with a custom executor. `value` is the deploy's `customExecutorCmd`. The executor has no resources
 * unless the deploy specifies them, and its source is the task id.
 */
export function executorTask(offer: mesos.Offer, value: string): mesos.TaskInfo {
  const id = `service-1-1767232800000-1-${offer.hostname.replaceAll('-', '_')}-DEFAULT`;
  const port = firstPort(offer);
  return {
    name: 'service',
    task_id: { value: id },
    agent_id: offer.agent_id,
    // The role is unset, and disk is 0 unless the deploy specifies it.
    resources: [portResource(port), ...scalars({ cpus: 1, mem: 64, disk: 0 })],
    labels: {},
    data: Buffer.from(JSON.stringify({ cmd: './serve', successfulExitCodes: [0] })),
    executor: {
      executor_id: { value: 's1' },
      source: id,
      labels: labels({ taskId: id }),
      command: { value, environment: environment({ TASK_ID: id, INSTANCE_NO: 1, PORT: port, PORT0: port }) },
    },
  };
}

export const CONTAINERS: Readonly<Record<string, mesos.ContainerInfo>> = {
  'Docker, bridged': {
    type: 'DOCKER',
    docker: {
      image: 'nginx',
      network: 'BRIDGE',
      privileged: false,
      force_pull_image: false,
      port_mappings: [{ host_port: 31_000, container_port: 31_000 }],
    },
  },
};
