/**
 * Master-side Docker semantics: sets the default host user and validates tasks for agents without support. See
 * docs/reference/protocol.md#running-as-under-docker.
 */
import { parseDockerSemantics } from '../../../../wire/docker-semantics.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { isCliLaunchFramework } from '../../../../wire/launch-label.js';
import { mayRunAsRoot } from '../validation/authorization.js';
import type { AcceptCallContext } from './accept-scope.js';

/** Parameters that an older agent can ignore without changing the task's behaviour. */
const DISPENSABLE_PARAMETERS: ReadonlySet<string> = new Set(['init', 'label']);

/**
 * Sets the default host user of an image task from `mesoctl task launch`, because the CLI cannot see the ACLs: root if
 * authorized, otherwise one of the account's run-as users. Other frameworks must request root explicitly, because they
 * may forward task labels from less privileged users.
 */
export function withDefaultHostUser(
  { agent, caller, context, framework: { info }, role }: AcceptCallContext,
  task: mesos.TaskInfo,
): mesos.TaskInfo {
  const { command } = task;
  if (
    command === undefined ||
    command.user ||
    !agent.features['docker-semantics'] ||
    parseDockerSemantics(task) === undefined
  )
    return task;
  if (!isCliLaunchFramework(info.labels)) return task;
  const accountUser = caller.runAs?.includes(info.user) === true ? undefined : caller.runAs?.[0];
  const user = mayRunAsRoot(context.approver, caller, info, role) ? 'root' : accountUser;
  return user === undefined ? task : { ...task, command: { ...command, user } };
}

/** Returns an error if the agent would ignore an option that the task has set. */
export function validateAgentSupport(
  { agent, framework }: Pick<AcceptCallContext, 'agent' | 'framework'>,
  task: mesos.TaskInfo,
): string | undefined {
  if (agent.features['docker-semantics'] || task.container?.type !== 'MESOS') return undefined;
  const hostUser = task.command?.user || framework.info.user;
  const lost = parseDockerSemantics(task)?.parameters.find(
    ({ key, value }) => !DISPENSABLE_PARAMETERS.has(key) && !(key === 'user' && value === hostUser),
  );
  return (
    lost &&
    `agent ${agent.info.hostname} is too old for the image option "${lost.key}": upgrade it, or remove the option`
  );
}
