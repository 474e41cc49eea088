/** The master's part of Docker semantics: the default host user, and tasks for agents that lack them. See docs/protocol.md#docker-semantics. */
import { dockerSemanticsOf } from '../../../../wire/docker-semantics.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { LAUNCH_LABEL } from '../../../../wire/launch-label.js';
import type { AcceptScope } from '../schedulers/accept-scope.js';
import { mayRunAsRoot } from './rights.js';

/** A task behaves the same on an older agent, which ignores these. */
const DISPENSABLE_PARAMETERS: ReadonlySet<string> = new Set(['init', 'label']);

/**
 * Makes root the host user of an image of `task launch` where the rules allow it, which the command cannot know. Other frameworks must ask for root,
 * because they may pass on the labels of users with fewer rights than their own.
 */
export function withDefaultHostUser(
  { agent, caller, context, framework: { info }, role }: AcceptScope,
  task: mesos.TaskInfo,
): mesos.TaskInfo {
  const { command } = task;
  if (command === undefined || command.user || !agent.hasDockerSemantics || dockerSemanticsOf(task) === undefined)
    return task;
  const isLaunch = info.labels?.labels?.some(({ key }) => key === LAUNCH_LABEL) === true;
  return isLaunch && mayRunAsRoot(context.approver, caller, info, role)
    ? { ...task, command: { ...command, user: 'root' } }
    : task;
}

/** Returns an error if the agent would ignore an option that the task has set. */
export function validateAgentSupport(
  { agent, framework }: Pick<AcceptScope, 'agent' | 'framework'>,
  task: mesos.TaskInfo,
): string | undefined {
  if (agent.hasDockerSemantics || task.container?.type !== 'MESOS') return undefined;
  const hostUser = task.command?.user || framework.info.user;
  const lost = dockerSemanticsOf(task)?.parameters.find(
    ({ key, value }) => !DISPENSABLE_PARAMETERS.has(key) && !(key === 'user' && value === hostUser),
  );
  return (
    lost &&
    `agent ${agent.info.hostname} is too old for the image option "${lost.key}": upgrade it, or leave the option out`
  );
}
