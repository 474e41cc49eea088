/**
 * Checks whether mesoctl can run a Mesos task, and what its agents need. It calls the master's and the agent's own
 * validation instead of listing supported fields.
 */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { containerSize } from '../../../daemon/agent/core/model/container-size.js';
import { containerSpec } from '../../../daemon/agent/shell/container-spec.js';
import { listPersistentVolumeMounts, requireUriOutputsNotShadowed } from '../../../daemon/agent/shell/task-volumes.js';
import { TaskNormalizer } from '../../../daemon/master/core/validation/normalization.js';
import { validateCommonTaskRules, validateLaunch } from '../../../daemon/master/core/validation/task.js';
import { Resources } from '../../../offers/resources/resources.js';
import type { ContainerSpec } from '../../../runtime/containerizer.js';
import { containerizerFor } from '../../../runtime/containerizer-names.js';
import { validateDockerConfig } from '../../../runtime/docker/container-config.js';
import { planFetch, type UriResolutionSettings } from '../../../runtime/fetcher/fetch-plan.js';
import { DEFAULT_ISOLATION, ISOLATORS, type IsolatorName } from '../../../runtime/isolators/names.js';
import { type EffectiveTask, effectiveTask } from '../../../runtime/validation/effective-task.js';
import { findUnsupported, findUnsupportedTaskField } from '../../../runtime/validation/support.js';
import { findTaskRejection } from '../../../runtime/validation/task-rejection.js';
import { checkVolumes } from '../../../runtime/volumes/requested-volumes.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { imageOfContainer } from '../../../wire/system-container.js';

export interface TaskSupportResult {
  /** The unsupported feature, as the failed task's status would name it. */
  readonly refused: string | undefined;
  /** Required isolators that are not enabled by default. */
  readonly isolators: readonly IsolatorName[];
  readonly needsEngine: boolean;
}

const FRAMEWORK = { user: 'root', name: 'f', id: { value: 'F' } };
const TASK = { name: 't', task_id: { value: 't' }, agent_id: { value: 'A' } };
const COMMAND = { value: 'true' };

/** Checks one part of a task. Only `findTaskRefusal` checks the parts in combination. */
export function checkTaskSupport(part: Partial<mesos.TaskInfo>): TaskSupportResult {
  const requested: mesos.TaskInfo = { ...TASK, command: COMMAND, ...part };
  const { task } = effectiveTask(requested, undefined);
  const needsEngine = containerizerFor(task.container) === 'docker';
  const refused =
    findUnsupportedTaskField(task) ??
    (needsEngine && task.container !== undefined ? validateDockerConfig(task.container)?.message : undefined);
  if (refused !== undefined || needsEngine) return { refused, isolators: [], needsEngine };
  const spec = specOf({ ...task, command: COMMAND }, undefined);
  const isolators = ISOLATORS.filter(
    (name) =>
      !DEFAULT_ISOLATION.includes(name) &&
      findUnsupported(
        spec,
        ISOLATORS.filter((other) => other !== name),
      ) !== undefined,
  );
  return { refused: findUnsupported(spec, ISOLATORS), isolators, needsEngine };
}

/** Returns the task without the fields that no agent applies, and names those fields as `task show` does. */
export function withoutIgnoredTaskFields(part: Partial<mesos.TaskInfo>, isInGroup: boolean): EffectiveTask {
  const executor = isInGroup ? ({ executor_id: { value: 'e' }, type: 'DEFAULT' } as const) : undefined;
  return effectiveTask({ ...TASK, ...part }, executor);
}

/**
 * Returns why the master or an agent would refuse the task, or undefined. It assumes a sufficient offer, and an agent that has every isolator and
 * the files, users and networks that the task names. A task whose executor is of type DEFAULT counts as a member of a group.
 */
export function findTaskRefusal(requested: mesos.TaskInfo): string | undefined {
  const prepared = new TaskNormalizer(FRAMEWORK.id.value, roleOf(requested)).prepare(requested);
  if (isRejection(prepared)) return prepared.message;
  const { info } = prepared;
  const { executor } = info;
  const group = executor?.type === 'DEFAULT' && info.command !== undefined;
  const offered = Resources.sum([prepared.resources, Resources.of(executor?.resources ?? [])]);
  const launchContext = {
    framework: { id: FRAMEWORK.id.value, tasks: new Set<string>(), unreachableTasks: new Set<string>() },
    agent: {
      id: info.agent_id.value,
      capabilitySet: new Set(['TASK_RESOURCE_LIMITS'] as const),
      allocations: new Map(),
    },
    offered,
    remaining: offered,
  };
  const effective = effectiveTask(info, executor);
  return (
    (group ? validateCommonTaskRules(launchContext, prepared) : validateLaunch(launchContext, prepared)) ??
    findTaskRejection({ tasks: [info], group, launch_executor: true }, effective) ??
    findLaunchRefusal(effective)
  );
}

function roleOf({ resources = [] }: mesos.TaskInfo): string {
  return resources[0]?.allocation_info?.role ?? '*';
}

/** Runs the checks that an agent makes during a launch. Returns the rejection reason, or undefined. */
function findLaunchRefusal({ executor, task }: Pick<EffectiveTask, 'executor' | 'task'>): string | undefined {
  const custom = executor?.command === undefined ? undefined : executor;
  const { command, container } = custom ?? task;
  const plan = planFetch(command?.uris ?? [], fetchRulesFor(command));
  if (isRejection(plan)) return plan.message;
  try {
    requireUriOutputsNotShadowed({ executor: custom, task });
    if (containerizerFor(container) === 'docker') return undefined;
    // A command without a value gets its program from the image.
    const withProgram = { command: { ...command, ...COMMAND } };
    const spec = custom ? specOf(task, { ...custom, ...withProgram }) : specOf({ ...task, ...withProgram }, executor);
    checkVolumes(spec);
    return findUnsupported(spec, ISOLATORS.filter(isLxcCompatible));
  } catch (error) {
    if (error instanceof MesoError) return error.message;
    throw error;
  }
}

/**
 * Returns the fetch settings of an agent that has `--frameworks-home` and a fetcher command for each scheme that needs
 * one.
 */
function fetchRulesFor(command: mesos.CommandInfo | undefined): UriResolutionSettings {
  const schemes = (command?.uris ?? []).flatMap(
    ({ value }) => /^\s*(?!https?:|file:)([^:/]+):\/\//i.exec(value)?.[1] ?? [],
  );
  return { frameworksHome: '/', commands: Object.fromEntries(schemes.map((scheme) => [scheme.toLowerCase(), 'true'])) };
}

/** Excludes the user namespace isolator, with which an agent cannot run LXC containers. */
function isLxcCompatible(name: IsolatorName): boolean {
  return name !== 'namespaces/user';
}

function specOf(task: mesos.TaskInfo, executor: mesos.ExecutorInfo | undefined): ContainerSpec {
  const isMember = executor !== undefined && executor.command === undefined;
  const owner = isMember ? task : (executor ?? task);
  const within = { executorId: 'e', containerId: 'o', networks: [], resources: executor?.resources ?? [] };
  const launch = isMember ? { within, outerSize: containerSize(executor, [task]) } : { executor };
  const spec = containerSpec(
    { ...launch, task, agentId: 'A', containerId: 'c', framework: FRAMEWORK },
    {
      environment: {},
      sandboxDir: '/o/containers/c',
      volumes: listPersistentVolumeMounts({ path: ({ id }) => `/volumes/${id}` }, owner),
      switchUser: true,
    },
  );
  return imageOfContainer(owner.container) === undefined ? spec : { ...spec, root: { layers: [] } };
}
