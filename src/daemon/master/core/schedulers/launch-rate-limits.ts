/** Refuses a task whose network or disk limits its agent would not enforce. */
import { isRejection } from '../../../../base/rejection.js';
import { describeFeatureRemedy, listFeatures } from '../../../../wire/agent-features.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { namedNetworks } from '../../../../wire/named-networks.js';
import { featuresOfRateLimits, parseRateLimitLabels, RATE_LIMIT_NAMES } from '../../../../wire/rate-limits.js';
import { isSystemContainer } from '../../../../wire/system-container.js';
import type { AgentRecord } from '../model/agent.js';

/**
 * Returns the reason to refuse the task, if any. The limits apply to the executor's whole container. An ExecutorInfo
 * cannot change, so requiring its labels to match gives all tasks of that container the same limits.
 */
export function validateRateLimitLabels(
  agent: Pick<AgentRecord, 'features' | 'info'>,
  task: mesos.TaskInfo,
  executor: mesos.ExecutorInfo | undefined,
): string | undefined {
  const limits = parseRateLimitLabels(task.labels);
  const shared = executor === undefined ? limits : parseRateLimitLabels(executor.labels);
  if (isRejection(limits)) return limits.message;
  if (isRejection(shared)) return shared.message;
  if (RATE_LIMIT_NAMES.some((name) => limits?.[name] !== shared?.[name]))
    return 'the tasks of an executor share its limits: give the task and the executor the same mesoctl.limits labels';
  if (limits === undefined) return undefined;
  const needs = featuresOfRateLimits(limits);
  const { container } = executor ?? task;
  if (container?.type === 'DOCKER' && !isSystemContainer(container))
    return 'Docker Engine cannot enforce the mesoctl.limits labels: use a container of type MESOS';
  // The first task of a group writes its limits, and does not know the disks of the other tasks.
  if (needs['disk-limits'] && executor?.type === 'DEFAULT' && task.resources?.some(({ disk }) => disk?.persistence))
    return "the disk limits of a task group cover only its executor's volumes: give the persistent volume to the executor";
  const own = namedNetworks(task.container);
  const networks = executor?.type === 'DEFAULT' && own.length > 0 ? own : namedNetworks(container);
  if (needs['network-limits'] && (networks.length !== 1 || networks[0]?.name !== 'bridge'))
    return 'the labels mesoctl.limits.net_out and mesoctl.limits.net_in need a container whose only network is bridge';
  const missing = listFeatures(needs, true).find((name) => agent.features[name] !== true);
  return missing && `agent ${agent.info.hostname} cannot enforce the task's limits. ${describeFeatureRemedy(missing)}`;
}
