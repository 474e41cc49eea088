/**
 * Checks containers against a team's policy, for masters, agents and the services scheduler. It lists the permissions
 * that a container requires (its "needs"), and compares each with the team's grants. Pure. See
 * docs/explanations/security-model.md#what-a-team-can-reach.
 *
 * Invariant: the tables below have a rule for every field. A field without a rule is a compile error, and is refused at
 * run time.
 */

import { isBackupTask } from '../../wire/backup-task.js';
import { quotedExcerpt } from '../../wire/decode-error.js';
import { needsDockerEngine } from '../../wire/docker-parameters.js';
import { parseDockerSemantics } from '../../wire/docker-semantics.js';
import type * as teams from '../../wire/gen/mesoctl-teams.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { namedNetworks } from '../../wire/named-networks.js';
import { usersOfTask } from '../../wire/validation/task-users.js';
import { isAllocatedUser, type Teams, teamOf } from './teams.js';

export type ConfinedTeam = Pick<teams.Team, 'name' | 'policy'>;

/** The value of the team key `seccomp` that turns the filter off. */
export const UNCONFINED_PROFILE = 'unconfined';

/**
 * Minimum memory request of a team's task. Agents give every container at least this much, so a smaller request would
 * evade the quota.
 */
export const MIN_TEAM_MEM_MB = 32;

/**
 * A permission that a container requires. `key` names the team policy setting that grants it, except for `forbidden`
 * and `uncounted_mem`, which can never be granted.
 */
export type ContainerNeed =
  | { readonly key: 'host_user' | 'networks' | 'seccomp' | 'forbidden'; readonly name: string }
  | { readonly key: 'without_image' | 'uncounted_mem' }
  | { readonly key: 'host_paths'; readonly path: string; readonly writable: boolean }
  | { readonly key: 'driver_volumes'; readonly driver: string; readonly name: string; readonly options: string[] };

type Needs = readonly ContainerNeed[];
type Program = Pick<mesos.TaskInfo, 'command' | 'container'>;
type FieldRules<T> = { readonly [Field in keyof T]-?: (value: NonNullable<T[Field]>, message: T) => Needs };

const harmless = (): Needs => [];
const forbid = (name: string, isRequested = true): Needs => (isRequested ? [{ key: 'forbidden', name }] : []);

function applyRules<T extends object>(rules: FieldRules<T>, message: T | undefined): Needs {
  return Object.entries(message ?? {}).flatMap(([field, value]) => {
    if (value === undefined) return [];
    return Object.hasOwn(rules, field)
      ? rules[field as keyof T](value as never, message as T)
      : forbid(`the field ${field}`);
  });
}

const COMMAND_RULES: FieldRules<mesos.CommandInfo> = {
  uris: (uris) => uris.flatMap(({ value }) => needsOfUri(value.trimStart())),
  user: (name) => (name === '' ? [] : [{ key: 'host_user', name }]),
  // Secret references in the environment are safe: the masters resolve them only for tasks in the secret's roles.
  environment: harmless,
  value: harmless,
  shell: harmless,
  arguments: harmless,
};

/**
 * Returns the permissions needed to fetch a URI. Only HTTP(S) and absolute paths, with or without `file://`, are
 * allowed. Other schemes would run a command with the agent's environment, and a relative path would read from
 * --frameworks-home.
 */
function needsOfUri(uri: string): Needs {
  const path = uri.replace(/^file:\/\/(localhost(?=\/))?/i, '').replace(/#sha256=[^#]*$/i, '');
  if (path.startsWith('/')) return [{ key: 'host_paths', path, writable: false }];
  return forbid('a URI other than http, https or an absolute path (fetch, command.uris)', !/^https?:\/\//i.test(uri));
}

const addedCapabilities = ({ capabilities = [] }: mesos.CapabilityInfo) =>
  forbid('added capabilities (cap_add, linux_info)', capabilities.length > 0);

const LINUX_RULES: FieldRules<mesos.LinuxInfo> = {
  capability_info: addedCapabilities,
  bounding_capabilities: addedCapabilities,
  effective_capabilities: addedCapabilities,
  share_pid_namespace: (isShared) => forbid('a shared PID namespace (share_pid_namespace)', isShared),
  ipc_mode: (mode) => forbid('a shared IPC namespace (ipc_mode)', mode === 'SHARE_PARENT'),
  seccomp: ({ profile_name, unconfined }) => {
    const name = unconfined === true ? UNCONFINED_PROFILE : profile_name;
    return name === undefined ? [] : [{ key: 'seccomp', name }];
  },
  // Both are safe: /dev/shm counts against the memory limit, and a task can share only its own executor's cgroup.
  shm_size: harmless,
  share_cgroups: harmless,
};

const NETWORK_RULES: FieldRules<mesos.NetworkInfo> = {
  name: (name) => (name === '' ? [] : [{ key: 'networks', name }]),
  ip_addresses: (all) => all.flatMap(({ ip_address }) => forbid('a fixed address (ip_addresses)', Boolean(ip_address))),
  // Groups and labels are restricted, because CNI plugins use them to choose a container's network policy.
  groups: (groups) => forbid('network groups (groups)', groups.length > 0),
  labels: ({ labels = [] }, { name }) =>
    labels.flatMap(({ key }) =>
      forbid('CNI network labels (labels)', name !== 'bridge' && !key.startsWith('mesoctl.')),
    ),
  // Port mappings are safe, because agents map only host ports that are among the task's resources.
  port_mappings: harmless,
};

const VOLUME_RULES: FieldRules<mesos.Volume> = {
  // A relative path needs no grant, because it is inside the sandbox.
  host_path: (path, { mode }) => (path.startsWith('/') ? [{ key: 'host_paths', path, writable: mode !== 'RO' }] : []),
  source: (source, { mode }) =>
    applyRules<mesos.Volume_Source>(
      {
        host_path: ({ mount_propagation: propagation, path }) => [
          { key: 'host_paths', path, writable: mode !== 'RO' },
          ...forbid('mounts that propagate to the host (mount_propagation)', propagation?.mode === 'BIDIRECTIONAL'),
        ],
        docker_volume: ({ driver = '', driver_options: options, name }) => [
          { key: 'driver_volumes', driver, name, options: (options?.parameter ?? []).map(({ key }) => key) },
        ],
        csi_volume: () => forbid('a CSI volume (csi_volume)'),
        type: harmless,
        sandbox_path: harmless,
        secret: harmless,
      },
      source,
    ),
  image: harmless,
  container_path: harmless,
  mode: harmless,
};

/** Forbids the rlimits nice and rtprio, which let a process take CPU time from other containers. */
const priorityLimit = (text: string) =>
  forbid('the resource limits nice and rtprio (ulimits, rlimit_info)', /^(RLMT_)?(nice|rtprio)/i.test(text));

const CONTAINER_RULES: FieldRules<mesos.ContainerInfo> = {
  type: (type) => forbid('Docker Engine or LXC (--runtime, container type DOCKER)', type !== 'MESOS'),
  volumes: (volumes) => volumes.flatMap((volume) => applyRules(VOLUME_RULES, volume)),
  network_infos: (networks) => networks.flatMap((network) => applyRules(NETWORK_RULES, network)),
  linux_info: (linux) => applyRules(LINUX_RULES, linux),
  rlimit_info: ({ rlimits = [] }) => rlimits.flatMap(({ type = '' }) => priorityLimit(type)),
  // Agents ignore this field in a container of type MESOS.
  docker: harmless,
  // The image is not checked here, because the image store decides which roles may use a private image.
  mesos: harmless,
  hostname: harmless,
  tty_info: harmless,
};

/** Returns the permissions that a process needs to join a running container, whose image and network it inherits. */
export function needsOfSession({ command, container }: Program): Needs {
  return [...applyRules(CONTAINER_RULES, container), ...applyRules(COMMAND_RULES, command)];
}

/** Returns the permissions that a nested container needs. Using its parent's network, the default, requires none. */
export function needsOfNestedContainer(program: Program): Needs {
  const { container } = program;
  const hasImage = container?.mesos?.image !== undefined || container?.type === 'DOCKER';
  return [...needsOfSession(program), ...(hasImage ? [] : [{ key: 'without_image' } as const])];
}

/**
 * Returns the permissions that a task, its executor and its checks need. A task in a task group must have `executor`
 * set. Checks run or connect inside the container, so only their user is examined. Labels are examined only for Docker
 * parameters, because no other mesoctl label configures the container.
 */
export function needsOfTask(
  task: Pick<mesos.TaskInfo, 'check' | 'command' | 'container' | 'executor' | 'health_check' | 'labels' | 'resources'>,
  framework: Pick<mesos.FrameworkInfo, 'user'>,
): Needs {
  const { executor } = task;
  // The agent starts a container for a custom executor or for the task, never for both.
  const [launched, other = {}] = executor?.command === undefined ? [task, executor] : [executor, task];
  const hasNetwork = [launched, executor].some((one) => namedNetworks(one?.container).length > 0);
  const users = [launched.command?.user || framework.user, ...usersOfTask(task, framework)];
  const resources = [...new Set([task, launched])].flatMap((one) => one.resources ?? []);
  const memMb = resources.reduce((sum, one) => sum + (one.name === 'mem' ? (one.scalar?.value ?? 0) : 0), 0);
  return [
    // A backup task needs no `without_image` grant, because it runs only the agent's own program.
    ...(isBackupTask(task) ? needsOfSession : needsOfNestedContainer)(launched),
    ...needsOfSession(other),
    ...(parseDockerSemantics(task)?.parameters ?? []).flatMap(needsOfDockerParameter),
    ...users.map((name) => ({ key: 'host_user', name }) as const),
    ...(hasNetwork ? [] : [{ key: 'networks', name: 'host' } as const]),
    ...(memMb < MIN_TEAM_MEM_MB ? [{ key: 'uncounted_mem' } as const] : []),
  ];
}

/**
 * Returns the needs of a Docker parameter. Parameters that require a Docker Engine are forbidden, as are the ulimits
 * nice and rtprio. The others, such as `user` and `sysctl`, need no grant, because they act only within the container.
 */
function needsOfDockerParameter(parameter: mesos.Parameter): Needs {
  const { key, value } = parameter;
  if (key === 'ulimit') return priorityLimit(value);
  return forbid(`the Docker parameter ${quotedExcerpt(key)}`, needsDockerEngine(parameter));
}

/** Returns an error message for the first need that the team's policy does not grant. */
export function findTeamViolation({ name, policy }: ConfinedTeam, needs: Needs): string | undefined {
  const need = needs.find((one) => !isGranted(policy, one));
  if (need === undefined) return undefined;
  const refusal = `Team ${name} may not ${describeNeed(need, policy)}`;
  if (need.key === 'uncounted_mem') return `${refusal}. Raise "mem"`;
  if (need.key === 'forbidden') return `${refusal}. No team key allows that: remove the setting`;
  return `${refusal}. Change the workload, or ask an administrator to change the team's "${need.key}"`;
}

function isGranted(policy: teams.TeamPolicy, need: ContainerNeed): boolean {
  switch (need.key) {
    case 'host_user':
    case 'seccomp':
      return policy[need.key] === need.name;
    case 'networks':
      return policy.networks?.includes(need.name) === true;
    case 'without_image':
      return policy.without_image === true;
    case 'host_paths':
      return grantsHostPath(policy, need.path, need.writable);
    case 'driver_volumes':
      return volumeGrantsOf(policy, need).some(({ options = [] }) =>
        need.options.every((key) => options.includes(key)),
      );
    case 'uncounted_mem':
    case 'forbidden':
      return false;
  }
}

function describeNeed(need: ContainerNeed, policy: teams.TeamPolicy): string {
  switch (need.key) {
    case 'host_user':
      return `run as the host user ${quotedExcerpt(need.name)}, only as ${policy.host_user}`;
    case 'seccomp':
      return `choose the seccomp profile ${quotedExcerpt(need.name)}`;
    case 'networks':
      return `use the network ${quotedExcerpt(need.name)}, only ${policy.networks?.join(', ')}`;
    case 'without_image':
      return 'run a container without an image';
    case 'host_paths':
      return `${need.writable ? 'write to' : 'read'} the host path ${quotedExcerpt(need.path)}`;
    case 'driver_volumes': {
      const options = need.options.length === 0 ? '' : ` with the options ${quotedExcerpt(need.options.join(', '))}`;
      return `use the volume ${quotedExcerpt(need.name)} of the driver ${quotedExcerpt(need.driver)}${options}`;
    }
    case 'uncounted_mem':
      return `request less than ${MIN_TEAM_MEM_MB} MB of memory for a container`;
    case 'forbidden':
      return `use ${need.name}`;
  }
}

/**
 * Whether the policy grants access to a host path. Paths are compared as text, so agents check again after resolving
 * symlinks. Granted paths are never resolved, because a team may be able to replace one with a link.
 */
export function grantsHostPath(
  { host_paths: grants = [] }: teams.TeamPolicy,
  path: string,
  writable: boolean,
): boolean {
  const partsOf = (text: string) => text.split('/').filter((part) => part !== '' && part !== '.');
  const parts = partsOf(path);
  if (!path.startsWith('/') || parts.includes('..')) return false;
  return grants.some(
    (grant) => (grant.writable === true || !writable) && partsOf(grant.path).every((part, i) => part === parts[i]),
  );
}

/**
 * Returns the grants that match a driver volume. A `*` matches no separators, because a driver may read a path or
 * options from the name.
 */
function volumeGrantsOf(
  policy: teams.TeamPolicy,
  { driver, name }: { readonly driver: string; readonly name: string },
) {
  const matches = (pattern: string) =>
    pattern.endsWith('*')
      ? name.startsWith(pattern.slice(0, -1)) && /^(?!\.\.?$)[\w.-]*$/.test(name.slice(pattern.length - 1))
      : name === pattern;
  return (policy.driver_volumes ?? []).filter((grant) => grant.driver === driver && grant.names?.some(matches));
}

/**
 * Returns an error message for the first need that `role` is not granted. A team's role follows the team's policy.
 * Other roles may not use a team's driver volumes or a uid reserved for teams, so that the workloads of a deleted team
 * do not run unconfined.
 */
export function findRoleViolation(all: Teams, role: string, needs: Needs): string | undefined {
  const team = teamOf(all, role);
  if (team !== undefined) return findTeamViolation(team, needs);
  for (const need of needs) {
    if (need.key === 'host_user' && isAllocatedUser(need.name))
      return `Role ${role} may not run as ${need.name}, which is reserved for a team's "host_user". Choose another user`;
    if (need.key === 'driver_volumes' && !mayOwnVolume(all, role, need.name))
      return `Role ${role} may not use the volume ${quotedExcerpt(need.name)}, which is in a team's "driver_volumes". Choose another name`;
  }
  return undefined;
}

/**
 * Whether `role` may own the driver volume `name`. A team's role may own only volumes granted to that team. Other roles
 * may own only volumes granted to no team.
 */
export function mayOwnVolume(all: Teams, role: string, name: string): boolean {
  const team = teamOf(all, role);
  const claims = (one: ConfinedTeam) => volumePatternsOf(one).some((pattern) => isVolumeClaimedBy(name, pattern));
  return team === undefined ? ![...all.values()].some(claims) : claims(team);
}

/** Returns the volume name patterns of a team. They apply to all drivers, because a plugin can have several names. */
export function volumePatternsOf({ policy }: ConfinedTeam): readonly string[] {
  return (policy.driver_volumes ?? []).flatMap(({ names = [] }) => names);
}

/** Whether a volume name matches a team's pattern. Ignores case, because some drivers do. */
export function isVolumeClaimedBy(name: string, pattern: string): boolean {
  const [volume, claim] = [name.toLowerCase(), pattern.toLowerCase()];
  return claim.endsWith('*') ? volume.startsWith(claim.slice(0, -1)) : volume === claim;
}

/**
 * Returns the network for a container that specifies none: the default network `usual` if the team's policy lists it or
 * lists no networks, and otherwise the first network in the policy.
 */
export function defaultTeamNetwork(policy: Pick<teams.TeamPolicy, 'networks'> | undefined, usual: string): string {
  const { networks = [] } = policy ?? {};
  return networks.includes(usual) ? usual : (networks[0] ?? usual);
}
