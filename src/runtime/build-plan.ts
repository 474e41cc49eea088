/** Puts together what one container needs: the spec, whom to run as, what each isolator contributes. */
import { posix } from 'node:path';
import { MesoError } from '../base/error.js';
import { ALL_CAPABILITIES, CAPABILITIES_IN_ROOT, capabilitySet } from './capability-sets.js';
import type { Controller } from './cgroups/hierarchy.js';
import { type ContainerSpec, SANDBOX_IN_ROOT } from './containerizer.js';
import { compileDeviceRules } from './devices/device-program.js';
import type { ImageProcess } from './docker-semantics/docker-launches.js';
import { CLONE_NEWUSER, MS_BIND, MS_NODEV, MS_NOEXEC, MS_NOSUID } from './isolators/clone-flags.js';
import type { LaunchContribution } from './isolators/isolator.js';
import type { LaunchPlan, MountStep, OuterCgroup, Rlimit, RootPlan } from './launcher/launch-plan.js';
import { privilegesOf } from './privileges.js';
import { outsideOf, type UserMap } from './user-map.js';
import type { UserIds } from './users.js';

export interface PlanSettings {
  readonly bootId: string;
  readonly recordDir: string;
  readonly topDir?: string | undefined;
  readonly cgroup?: string | undefined;
  /** The cgroup around that, if it is another container's. */
  readonly outerCgroup?: string | undefined;
  /** Those that the isolators use. */
  readonly controllers?: readonly Controller[] | undefined;
  /** Of a container that joins another one. */
  readonly joined?: Pick<LaunchPlan, 'join' | 'workingDir' | 'privileges'> | undefined;
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  /** The agent's own ids. */
  readonly agent: { readonly uid: number; readonly gid: number };
  /** undefined: as the agent. */
  readonly user?: UserIds | undefined;
  /** Set for Docker semantics, where its user replaces `user`. */
  readonly image?: ImageProcess | undefined;
  /** Of a user namespace, its own or that of the container it joins; undefined: there is none. */
  readonly userMap?: UserMap | undefined;
  /** Limits of every task; what an isolator says of the same resource counts more. */
  readonly rlimits: readonly Rlimit[];
}

/** Whom the task must become; undefined when it is the agent's own user. Throws LAUNCH_FAILED when it cannot. */
export function userOf(ids: UserIds | undefined, agent: PlanSettings['agent']): UserIds | undefined {
  if (ids === undefined || ids.uid === agent.uid) return undefined;
  if (agent.uid === 0) return ids;
  throw new MesoError(
    'LAUNCH_FAILED',
    `the agent runs as user ${agent.uid}, not as root, and so cannot run a task as user ${ids.uid}`,
    { suggestions: ['run the agent as root', 'mesoctl agent join --no-switch-user'] },
  );
}

/** A cgroup that holds processes passes no controllers on: what is in it has only its limits. */
function hasControllers({ within }: ContainerSpec): boolean {
  return within === undefined || within.size !== undefined;
}

function outerCgroupOf(
  { within }: ContainerSpec,
  contributions: readonly LaunchContribution[],
  { controllers = [], outerCgroup: path }: PlanSettings,
): OuterCgroup | undefined {
  if (path === undefined || within?.size === undefined) return path === undefined ? undefined : { path };
  const enabled = controllers.map((name) => `+${name}`).join(' ');
  const setup = contributions.flatMap(({ outerCgroupWrites }) => outerCgroupWrites ?? []);
  return { path, setup: enabled === '' ? setup : [{ file: 'cgroup.subtree_control', value: enabled }, ...setup] };
}

function deviceProgramOf(contributions: readonly LaunchContribution[]): Buffer | undefined {
  const rules = contributions.flatMap(({ deviceRules }) => deviceRules ?? []);
  return rules.length === 0 ? undefined : compileDeviceRules(rules);
}

/** What the container has of them, whoever joins it as well. */
export function variablesOf(contributions: readonly LaunchContribution[]): LaunchPlan['environment'] {
  return Object.assign({}, ...contributions.map(({ environment }) => environment));
}

/** The variables that Docker sets unless the image or the task does. */
function imageDefaults({ streams }: ContainerSpec, image: ImageProcess | undefined): LaunchPlan['environment'] {
  if (image === undefined) return {};
  return { HOME: image.user.home, HOSTNAME: image.hostname, ...(streams?.terminal && { TERM: 'xterm' }) };
}

function deviceMount(path: string): MountStep {
  return { source: path, target: path, type: '', flags: MS_BIND | MS_NOSUID | MS_NOEXEC, data: '' };
}

/** undefined: it sees the file system of the machine. */
function rootOf(
  { docker, root }: ContainerSpec,
  contributions: readonly LaunchContribution[],
  allowsSetuid: boolean,
): RootPlan | undefined {
  if (root === undefined) return undefined;
  const all = <T>(part: (one: LaunchContribution) => readonly T[] | undefined) =>
    contributions.flatMap((one) => part(one) ?? []);
  return {
    ...root,
    // An image can hold any device, and programs that make root of whoever runs them.
    flags: allowsSetuid ? MS_NODEV : MS_NODEV | MS_NOSUID,
    mounts: [
      ...all(({ mounts }) => mounts),
      ...all(({ devices }) => devices?.map(deviceMount)),
      ...all((one) => one.root?.protections),
    ],
    directories: docker?.volumePaths,
    links: all((one) => one.root?.links),
    files: [...new Map(all(({ files }) => files))],
  };
}

/** What counts where the container, or the one it joins, has a root file system of its own. */
function inRootOf({ joins, root, workingDir }: ContainerSpec): LaunchPlan['inRoot'] {
  if (root === undefined && joins === undefined) return undefined;
  return {
    workingDir: workingDir === undefined ? SANDBOX_IN_ROOT : posix.resolve('/', workingDir),
    capabilities: CAPABILITIES_IN_ROOT,
  };
}

/** Joins contributions in the order in which the isolators gave them. */
export function buildPlan(
  spec: ContainerSpec,
  contributions: readonly LaunchContribution[],
  settings: PlanSettings,
): LaunchPlan {
  const { agent, image } = settings;
  // A rootless agent is already the image's user, by its user map.
  const user = image !== undefined && agent.uid === 0 ? image.user : userOf(settings.user, agent);
  const root = rootOf(spec, contributions, image !== undefined || (user ?? agent).uid === 0);
  const cloneFlags = contributions.reduce((flags, { cloneFlags: more }) => flags | (more ?? 0), 0);
  return {
    containerId: spec.containerId,
    bootId: settings.bootId,
    recordDir: settings.recordDir,
    sandboxDir: spec.sandboxDir,
    topDir: settings.topDir,
    argv: spec.argv,
    program: spec.program,
    process: spec.docker?.process,
    environment: { ...imageDefaults(spec, image), ...spec.environment, ...variablesOf(contributions) },
    cgroup: settings.cgroup,
    cgroupWrites: hasControllers(spec) ? contributions.flatMap(({ cgroupWrites }) => cgroupWrites ?? []) : [],
    devices: deviceProgramOf(contributions),
    outerCgroup: outerCgroupOf(spec, contributions, settings),
    cloneFlags,
    privileges: privilegesOf(
      contributions,
      root === undefined ? ALL_CAPABILITIES : capabilitySet(CAPABILITIES_IN_ROOT),
    ),
    ...settings.joined,
    network: contributions.find(({ network }) => network !== undefined)?.network,
    user,
    unmounts: contributions.flatMap(({ unmounts }) => unmounts ?? []),
    mounts: [
      ...contributions.flatMap(({ sandboxMounts }) => sandboxMounts ?? []),
      ...(root === undefined ? contributions.flatMap(({ mounts }) => mounts ?? []) : []),
    ],
    root,
    inRoot: inRootOf(spec),
    rlimits: [
      ...settings.rlimits,
      ...contributions.flatMap(({ rlimits }) => rlimits ?? []),
      ...(spec.docker?.rlimits ?? []),
    ],
    hostname: contributions.find(({ hostname }) => hostname !== undefined)?.hostname,
    maxLogSizeBytes: settings.maxLogSizeBytes,
    maxLogFiles: settings.maxLogFiles,
    owner: settings.userMap && outsideOf(image?.user ?? user ?? { ...agent, groups: [] }, settings.userMap),
    userMap: (cloneFlags & CLONE_NEWUSER) === 0 ? undefined : settings.userMap,
    streams: spec.streams,
    isExpendable: spec.requests.lent?.includes('mem'),
  };
}
