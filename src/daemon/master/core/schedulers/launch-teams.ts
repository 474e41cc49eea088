/** Applies team policy to launches. The offer's role determines the team, regardless of the framework and account. */
import { Resources } from '../../../../offers/resources/resources.js';
import type { Caller } from '../../../../security/caller.js';
import { findExceededRoleShare, shareOf } from '../../../../security/rules/shares.js';
import {
  type ConfinedTeam,
  defaultTeamNetwork,
  findRoleViolation,
  needsOfTask,
} from '../../../../security/rules/team-policy.js';
import { isAllocatedUser, teamOf } from '../../../../security/rules/teams.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { HOST_NETWORK_LABEL, isCliLaunchFramework } from '../../../../wire/launch-label.js';
import { rolesOfFramework } from '../../../../wire/validation/framework-info.js';
import { usersOfTask } from '../../../../wire/validation/task-users.js';
import type { Context } from '../step/context.js';
import type { NormalizedTask } from '../validation/normalization.js';
import type { AcceptCallContext } from './accept-scope.js';

/**
 * The fraction of the agent's memory at which the memory limit of a team's task is capped, unless the task requests
 * more.
 */
const MAX_AGENT_MEMORY_FRACTION = 0.5;

/** The lower bound of a team's port limit on one agent, so that agents with few ports remain usable. */
const MIN_AGENT_PORTS = 32;

/**
 * Returns the name and policy of the role's team, to send to the agent with a launch. Undefined if the role has no
 * team.
 */
export function teamOfLaunch({ context, role }: AcceptCallContext): ConfinedTeam | undefined {
  const team = teamOf(context.teams, role);
  return team && { name: team.name, policy: team.policy };
}

export function authorizeTeamPolicy(scope: AcceptCallContext, task: mesos.TaskInfo): string | undefined {
  const { agent, context, framework, role } = scope;
  if (context.teams.size === 0 && ![...usersOfTask(task, framework.info)].some(isAllocatedUser)) return undefined;
  // Check the agent's support for teams here too, because the offer may have been made before the team was created.
  if (teamOf(context.teams, role) !== undefined && !agent.capabilitySet.has('TEAMS'))
    return `Agent ${agent.info.hostname} cannot confine the tasks of a team. Use another offer`;
  return findRoleViolation(context.teams, role, needsOfTask(task, framework.info));
}

/**
 * Caps the memory limit of a team's task at the team's quota and at `MAX_AGENT_MEMORY_FRACTION` of the agent's memory,
 * but never below the task's request. The limit is lowered instead of rejected, because Compose services are unlimited
 * by default.
 */
export function withTeamMemoryLimit({ agent, context, role }: AcceptCallContext, task: NormalizedTask): NormalizedTask {
  const { info, resources } = task;
  const team = teamOf(context.teams, role);
  if (team === undefined || info.limits?.mem === undefined) return task;
  const quota = context.state.quotas.get(team.name)?.limits?.mem?.value ?? Number.POSITIVE_INFINITY;
  const ofAgent = agent.total.filter(({ kind }) => !kind.revocable).scalar('mem') * MAX_AGENT_MEMORY_FRACTION;
  const value = Math.min(info.limits.mem.value, Math.max(resources.scalar('mem'), Math.min(quota, ofAgent)));
  return { ...task, info: { ...info, limits: { ...info.limits, mem: { value } } } };
}

/**
 * Fills in the team's default user and network for a task or executor started by `mesoctl task launch`. Launches of
 * other frameworks are unchanged. A task in a task group (`isInGroup`) uses its executor's network.
 */
export function withTeamDefaults<T extends Pick<mesos.TaskInfo, 'command' | 'container' | 'labels'>>(
  { context, framework, role }: AcceptCallContext,
  info: T,
  isInGroup = false,
): T {
  const policy = teamOf(context.teams, role)?.policy;
  if (policy === undefined || !isCliLaunchFramework(framework.info.labels)) return info;
  const { command, container, labels } = info;
  const name = defaultTeamNetwork(policy, 'host');
  const wantsHost = name === 'host' || labels?.labels?.some(({ key }) => key === HOST_NETWORK_LABEL.key) === true;
  const keepsNetwork = isInGroup || wantsHost || (container?.network_infos ?? []).length > 0;
  return {
    ...info,
    command: command && { ...command, user: command.user || policy.host_user },
    container: keepsNetwork ? container : { type: 'MESOS', ...container, network_infos: [{ name }] },
  };
}

/**
 * Returns an error if the team's tasks and reservations would exceed its share of the agent's ports. Ports have no
 * quota, so this check leaves some to other roles.
 */
export function validateTeamPorts(
  { agent, context, framework, role, used }: AcceptCallContext,
  parts: readonly { readonly resources: Resources }[],
  executor?: mesos.ExecutorInfo,
): string | undefined {
  const team = teamOf(context.teams, role);
  if (team === undefined) return undefined;
  const isRunning = agent.allocations.get(framework.id)?.executors.has(executor?.executor_id.value ?? '') === true;
  const ofExecutor = Resources.of(isRunning ? [] : (executor?.resources ?? []));
  const wanted = Resources.sum([ofExecutor, ...parts.map(({ resources }) => resources)]);
  if (countPorts(wanted.unreserved()) === 0) return undefined;
  const isOwn = (other: string) => teamOf(context.teams, other) === team;
  const reserved = countPorts(agent.total.filter(({ kind }) => isOwn(kind.reservationRole)));
  const allocated = [...agent.allocated().byAllocationRole()].flatMap(([other, part]) => (isOwn(other) ? [part] : []));
  const count = reserved + countPorts(Resources.sum([...allocated, ...used, wanted]).unreserved());
  const limit = Math.max(MIN_AGENT_PORTS, shareOf(reserved + countPorts(agent.total.unreserved()), 0));
  if (count <= limit) return undefined;
  return `Team ${team.name} would have ${count} ports of agent ${agent.info.hostname}, and may have ${limit}. Use fewer ports or other agents`;
}

function countPorts(resources: Resources): number {
  return resources.quantities().get('ports') ?? 0;
}

/**
 * Returns an error if a team's frameworks would together use more subroles than its share. The services scheduler
 * counts the subroles of apps and jobs separately.
 */
export function validateTeamRoles(
  { state, teams }: Context,
  caller: Caller,
  info: mesos.FrameworkInfo,
): string | undefined {
  if (caller.roles === undefined || teams.size === 0) return undefined;
  const inUse = [...state.frameworks.values()].flatMap((one) => (isBuiltInFrameworkId(one.id) ? [] : one.roles));
  const cause = findExceededRoleShare(teams, inUse, rolesOfFramework(info));
  return cause && `Cannot subscribe to these roles: ${cause}`;
}
