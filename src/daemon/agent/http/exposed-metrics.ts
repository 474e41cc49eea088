/** The agent's Prometheus metrics: those of Mesos, plus host resource exhaustion. See src/daemon/metrics/DESIGN.md. */
import type { Exposition } from '../../metrics/exposition.js';
import { addMesosFamilies, addResourceFamilies, type MesosMetricFamily } from '../../metrics/mesos-families.js';
import type { MetricSources } from './agent-metrics.js';

const FAMILIES: readonly MesosMetricFamily[] = [
  {
    name: 'mesoctl_agent_registered',
    help: 'Whether the agent is registered with the leader.',
    metric: 'slave/registered',
  },
  {
    name: 'mesoctl_agent_tasks',
    help: 'Tasks that are there, by state.',
    metric: 'slave/tasks_*',
    label: 'state',
    values: 'staging starting running killing',
  },
  {
    name: 'mesoctl_agent_tasks_ended_total',
    help: 'Tasks that ended, by their last state.',
    metric: 'slave/tasks_*',
    label: 'state',
    values: 'finished failed killed lost gone',
  },
  { name: 'mesoctl_agent_frameworks', help: 'Frameworks that run something.', metric: 'slave/frameworks_active' },
  {
    name: 'mesoctl_agent_executors',
    help: 'Executors, by state.',
    metric: 'slave/executors_*',
    label: 'state',
    values: 'registering running terminating',
  },
  {
    name: 'mesoctl_agent_executors_preempted_total',
    help: 'Executors that had to give back what they were lent.',
    metric: 'slave/executors_preempted',
  },
  {
    name: 'mesoctl_agent_container_launch_errors_total',
    help: 'Containers that could not be launched.',
    metric: 'slave/container_launch_errors',
  },
  {
    name: 'mesoctl_agent_container_destroy_errors_total',
    help: 'Containers that could not be cleaned up.',
    metric: 'containerizer/mesos/container_destroy_errors',
  },
  {
    name: 'mesoctl_agent_status_updates_total',
    help: 'Status updates of tasks.',
    metric: 'slave/valid_status_updates',
  },
  {
    name: 'mesoctl_agent_fetches_total',
    help: 'Containers whose files were fetched, or could not be.',
    metric: 'containerizer/fetcher/task_fetches_*',
    label: 'outcome',
    values: 'succeeded failed',
  },
  {
    name: 'mesoctl_agent_fetcher_cache_used_bytes',
    help: 'What the cache of fetched files takes of the disk.',
    metric: 'containerizer/fetcher/cache_size_used_bytes',
  },
  {
    name: 'mesoctl_agent_image_pull_failures_total',
    help: 'Images that could not be pulled.',
    metric: 'containerizer/mesos/provisioner/docker_store/image_pull_failures',
  },
  {
    name: 'mesoctl_agent_free_projects',
    help: 'Projects of --xfs-project-range that are free; each container with a disk quota takes one.',
    metric: 'containerizer/mesos/disk/project_ids_free',
  },
  {
    name: 'mesoctl_agent_old_directories',
    help: 'Directories of ended tasks that wait to be removed.',
    metric: 'gc/path_removals_pending',
  },
  {
    name: 'mesoctl_agent_directories_removed_total',
    help: 'Directories of ended tasks that were removed, or could not be.',
    metric: 'gc/path_removals_*',
    label: 'outcome',
    values: 'succeeded failed',
  },
  {
    name: 'mesoctl_agent_checkpoint_syncs_total',
    help: 'How often the memory of the agent waited for the disk.',
    metric: 'checkpoint/syncs',
  },
];

/** Adds the agent's metrics to `into`. `metrics` must have been collected from the same sources just before. */
export function exposeAgent(
  into: Exposition,
  metrics: ReadonlyMap<string, number>,
  { images, view }: MetricSources,
): void {
  addMesosFamilies(into, metrics, FAMILIES);
  addResourceFamilies(into, metrics, { name: 'mesoctl_agent', prefix: 'slave' });
  into.addHistograms('mesoctl_agent_image_pull_seconds', 'Pulls of images, by who did it.', images.pullTimes());
  if (view === undefined) return;
  into.add(
    'mesoctl_agent_full',
    'Whether the machine has run out of something: the agent takes no tasks then.',
    view.full === undefined ? 0 : 1,
  );
}
