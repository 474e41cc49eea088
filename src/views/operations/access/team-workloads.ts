/**
 * Checks the cluster's workloads against team policies, and derives the grants that a role's current workloads need.
 */

import { posix } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { groupBy } from '../../../base/group-by.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import { isRootUser } from '../../../security/rules/root-user.js';
import { type ContainerNeed, findRoleViolation, needsOfTask } from '../../../security/rules/team-policy.js';
import { isInDomain, type Teams } from '../../../security/rules/teams.js';
import type { WorkloadNeeds } from '../../../services/api/reports.js';
import type { ServicesClient } from '../../../services/api/services-client.js';
import { findTeamRouteViolation } from '../../../services/spec/network/team-routes.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type * as master from '../../../wire/gen/master.js';
import type { Team } from '../../../wire/gen/mesoctl-teams.js';
import { isCliLaunchFramework } from '../../../wire/launch-label.js';
import { rolesOfFramework } from '../../../wire/validation/framework-info.js';
import { DEFAULT_NETWORK } from '../../fields/access/team-document.js';
import type { AccessSession } from './account-calls.js';

export interface TeamSession extends AccessSession {
  readonly client: Pick<OperatorClient, 'call' | 'callExtension'>;
  /** Returns undefined if the cluster has no built-in scheduler. Throws NO_LEADER if it has one that is not running. */
  readonly findScheduler: () => Promise<Pick<ServicesClient, 'needs'> | undefined>;
  /** Reports a risk of a change that is made nevertheless. */
  readonly warn: (message: string) => void;
}

/** Returns all apps and jobs, and the tasks of other frameworks. */
export async function readWorkloads(session: TeamSession): Promise<readonly WorkloadNeeds[]> {
  const { get_state: state = {} } = await withinTimeout(session.timeoutMs, 'the tasks', (signal) =>
    session.client.call({ type: 'GET_STATE' }, { signal }),
  );
  const scheduler = await session.findScheduler();
  if (scheduler === undefined) return needsOfTasks(state);
  const definitions = await withinTimeout(session.timeoutMs, 'the response', (signal) => scheduler.needs(signal));
  if (definitions === undefined)
    throw new MesoError('REFUSED', 'the built-in scheduler runs a version without teams. Upgrade it first');
  return [...definitions, ...needsOfTasks(state)];
}

/**
 * Returns the user of each other framework in each of its roles. Only tasks that name no user need it, and their
 * scheduler may launch none.
 */
export async function readFrameworkUsers(session: TeamSession): Promise<readonly WorkloadNeeds[]> {
  const { get_frameworks } = await withinTimeout(session.timeoutMs, 'the frameworks', (signal) =>
    session.client.call({ type: 'GET_FRAMEWORKS' }, { signal }),
  );
  return (get_frameworks?.frameworks ?? []).flatMap(({ framework_info: info }) => {
    if (isBuiltInFrameworkId(info.id?.value ?? '') || isCliLaunchFramework(info.labels)) return [];
    const needs = [{ key: 'host_user', name: info.user }] as const;
    return Array.from(rolesOfFramework(info), (role) => ({ name: `framework ${info.name}`, role, needs, routes: [] }));
  });
}

/** Returns the grants that the tasks need. Local fetch URIs are missing, because masters do not store commands. */
function needsOfTasks(state: master.Response_GetState): readonly WorkloadNeeds[] {
  const keyOf = (...ids: readonly ({ readonly value: string } | undefined)[]) => ids.map((id) => id?.value).join('/');
  const frameworks = new Map(
    state.get_frameworks?.frameworks?.map(({ framework_info: info }) => [info.id?.value, info]),
  );
  const executors = new Map(
    state.get_executors?.executors?.map(({ agent_id, executor_info: info }) => [
      keyOf(agent_id, info.framework_id, info.executor_id),
      info,
    ]),
  );
  return (state.get_tasks?.tasks ?? []).flatMap((task) => {
    const framework = frameworks.get(task.framework_id.value);
    if (framework === undefined || isBuiltInFrameworkId(task.framework_id.value)) return [];
    const executor = executors.get(keyOf(task.agent_id, task.framework_id, task.executor_id));
    return {
      name: `task ${task.task_id.value} of ${framework.name}`,
      role: task.resources?.[0]?.allocation_info?.role ?? framework.role ?? '*',
      needs: needsOfTask({ ...task, command: { user: task.user }, executor }, framework),
      routes: [],
    };
  });
}

/**
 * Returns a message for each workload requirement or route that the teams in `before` allow and those in `after`
 * forbid.
 */
export function listNewViolations(workloads: readonly WorkloadNeeds[], before: Teams, after: Teams): readonly string[] {
  const lines = workloads.flatMap(({ name, needs, role, routes }) =>
    [
      ...needs.map((need) => (teams: Teams) => findRoleViolation(teams, role, [need])),
      ...routes.map((route) => (teams: Teams) => findTeamRouteViolation(teams, role, route)),
    ].flatMap((check) => {
      const violation = check(after);
      return violation === undefined || check(before) !== undefined ? [] : `${name}: ${violation}`;
    }),
  );
  return [...new Set(lines)];
}

/**
 * Returns the grants that the workloads need. A team has only one host user and one seccomp profile, so the most common
 * of each is chosen.
 */
export function grantsFor(workloads: readonly WorkloadNeeds[]): Pick<Team, 'domains' | 'listen' | 'policy'> {
  const needs = workloads.flatMap((workload) => workload.needs);
  const routes = workloads.flatMap((workload) => workload.routes);
  const namesOf = (key: ContainerNeed['key']) =>
    needs.flatMap((need) => (need.key === key && 'name' in need ? need.name : []));
  const hosts = routes.flatMap((route) =>
    route.scheme === 'tcp' || route.host === '*' ? [] : route.host.replace('*.', ''),
  );
  const paths = groupBy(
    needs.filter((need) => need.key === 'host_paths'),
    ({ path }) => posix.resolve('/', path),
  );
  const volumes = groupBy(
    needs.filter((need) => need.key === 'driver_volumes'),
    ({ driver }) => driver,
  );
  return {
    domains: hosts.filter((host) => !hosts.some((other) => other !== host && isInDomain(host, other))),
    listen: routes.flatMap((route) => (route.scheme === 'tcp' ? { begin: route.listen, end: route.listen } : [])),
    policy: {
      host_user: mostCommon(namesOf('host_user').filter((user) => !isRootUser(user))),
      host_paths: Array.from(paths, ([path, uses]) => ({ path, writable: uses.some(({ writable }) => writable) })),
      driver_volumes: Array.from(volumes, ([driver, uses]) => ({
        driver,
        names: uses.map(({ name }) => name),
        options: uses.flatMap(({ options }) => options),
      })),
      networks: [...new Set([DEFAULT_NETWORK, ...namesOf('networks')])],
      without_image: needs.some(({ key }) => key === 'without_image'),
      seccomp: mostCommon(namesOf('seccomp')),
    },
  };
}

function mostCommon(names: readonly string[]): string | undefined {
  return [...groupBy(names, (name) => name).values()].sort((a, b) => b.length - a.length)[0]?.[0];
}
