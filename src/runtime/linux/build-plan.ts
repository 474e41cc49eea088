/** Builds a container's launch plan from its spec, its user and the isolators' contributions. */

import { posix } from 'node:path';
import { MesoError } from '../../base/error.js';
import { mergeDictionaries } from '../../base/merged.js';
import {
  ALL_CAPABILITIES,
  capabilityMaskFromNames,
  capabilityMaskFromNumbers,
  DEFAULT_IMAGE_CAPABILITIES,
} from '../../wire/capability-sets.js';
import { namespaceOfSysctl } from '../../wire/container-settings.js';
import type { Controller } from '../cgroups/hierarchy.js';
import { initialOomScore } from '../cgroups/oom-score.js';
import { type ContainerSpec, SANDBOX_PATH_IN_CONTAINER } from '../containerizer.js';
import { compileDeviceRules } from '../devices/device-program.js';
import type { ImageUserAndHostname } from '../docker-semantics/docker-launches.js';
import type { LaunchContribution } from '../isolators/isolator.js';
import {
  CLONE_NEWIPC,
  CLONE_NEWNET,
  CLONE_NEWUSER,
  CLONE_NEWUTS,
  MS_BIND,
  MS_NODEV,
  MS_NOEXEC,
  MS_NOSUID,
  MS_RDONLY,
} from '../isolators/namespaces/clone-flags.js';
import { isMaskingMount } from '../isolators/namespaces/namespaces-mnt.js';
import type {
  LaunchPlan,
  MountStep,
  Privileges,
  Rlimit,
  RootfsPlan,
  TaskGroupCgroup,
} from '../launcher/launch-plan.js';
import { toHostIds, type UserMap } from '../users/user-map.js';
import type { UserIds } from '../users/users.js';
import { isAtOrBelow } from '../util/path-below.js';

export interface PlanSettings {
  readonly bootId: string;
  readonly recordDir: string;
  readonly topDir?: string | undefined;
  readonly cgroup?: string | undefined;
  /** The parent cgroup, if it belongs to another container. */
  readonly outerCgroup?: string | undefined;
  /** The cgroup controllers that the isolators use. */
  readonly controllers?: readonly Controller[] | undefined;
  /** Settings inherited from the container that this one joins. */
  readonly joined?: Pick<LaunchPlan, 'join' | 'workingDir' | 'privileges' | 'oomScore'> | undefined;
  readonly maxLogSizeBytes: number;
  readonly maxLogFiles: number;
  /** The agent's uid and gid. */
  readonly agent: { readonly uid: number; readonly gid: number };
  /** The user to run as. Undefined means the agent's user. */
  readonly user?: UserIds | undefined;
  /** The image's user and hostname, set for Docker semantics. Its user overrides `user`. */
  readonly image?: ImageUserAndHostname | undefined;
  /** Id map of the user namespace that the container creates or joins, if any. */
  readonly userMap?: UserMap | undefined;
  /** Default rlimits. An isolator's limit for the same resource overrides them. */
  readonly rlimits: readonly Rlimit[];
}

/**
 * Returns the user to switch to, or undefined for the agent's own user. Throws LAUNCH_FAILED if the agent cannot
 * switch.
 */
export function resolveUserToSwitchTo(ids: UserIds | undefined, agent: PlanSettings['agent']): UserIds | undefined {
  if (ids === undefined || ids.uid === agent.uid) return undefined;
  if (agent.uid === 0) return ids;
  throw new MesoError(
    'LAUNCH_FAILED',
    `the agent runs as user ${agent.uid}, not as root, and so cannot run a task as user ${ids.uid}`,
    { suggestions: ['run the agent as root', 'mesoctl agent join --no-switch-user'] },
  );
}

/**
 * False inside a running container: a cgroup with processes cannot delegate controllers, so only the parent's limits
 * apply.
 */
function hasControllers({ within }: ContainerSpec): boolean {
  return within === undefined || within.size !== undefined;
}

/** Concatenates one list of every contribution. `flatMap` is several times slower, and a launch merges many lists. */
function concatAll<T>(
  contributions: readonly LaunchContribution[],
  listOf: (contribution: LaunchContribution) => readonly T[] | undefined,
): T[] {
  const items: T[] = [];
  for (const contribution of contributions) {
    const list = listOf(contribution);
    if (list !== undefined) for (const item of list) items.push(item);
  }
  return items;
}

function outerCgroupOf(
  { within }: ContainerSpec,
  contributions: readonly LaunchContribution[],
  { controllers = [], outerCgroup: path }: PlanSettings,
): TaskGroupCgroup | undefined {
  if (path === undefined || within?.size === undefined) return path === undefined ? undefined : { path };
  const enabled = controllers.map((name) => `+${name}`).join(' ');
  const setup = concatAll(contributions, ({ outerCgroupWrites }) => outerCgroupWrites);
  return { path, setup: enabled === '' ? setup : [{ file: 'cgroup.subtree_control', value: enabled }, ...setup] };
}

function deviceProgramOf(contributions: readonly LaunchContribution[]): Buffer | undefined {
  const rules = concatAll(contributions, ({ deviceRules }) => deviceRules);
  return rules.length === 0 ? undefined : compileDeviceRules(rules);
}

/** Merges the isolators' environment variables, which also apply to exec processes. */
export function mergeIsolatorEnvironment(contributions: readonly LaunchContribution[]): LaunchPlan['environment'] {
  return Object.assign({}, ...contributions.map(({ environment }) => environment));
}

/** Returns Docker's default environment variables, which the image or the task can override. */
function imageDefaults({ streams }: ContainerSpec, image: ImageUserAndHostname | undefined): LaunchPlan['environment'] {
  if (image === undefined) return {};
  return { HOME: image.user.home, HOSTNAME: image.hostname, ...(streams?.terminal && { TERM: 'xterm' }) };
}

function environmentOf(
  spec: ContainerSpec,
  contributions: readonly LaunchContribution[],
  image: ImageUserAndHostname | undefined,
): LaunchPlan['environment'] {
  if (image === undefined && contributions.every(({ environment }) => environment === undefined))
    return spec.environment;
  return mergeDictionaries(imageDefaults(spec, image), spec.environment, mergeIsolatorEnvironment(contributions));
}

function deviceMount(path: string): MountStep {
  return { source: path, target: path, type: '', flags: MS_BIND | MS_NOSUID | MS_NOEXEC, data: '', isDevice: true };
}

/** Plans the root file system. Returns undefined if the container uses the host's. */
function rootOf(
  { docker, root }: ContainerSpec,
  contributions: readonly LaunchContribution[],
  allowsSetuid: boolean,
): RootfsPlan | undefined {
  if (root === undefined) return undefined;
  const all = <T>(part: (one: LaunchContribution) => readonly T[] | undefined) => concatAll(contributions, part);
  const masksBelow = (directory: string) =>
    all(({ hostMasks }) => hostMasks).filter((step) => isMaskingMount(step) && isAtOrBelow(step.target, directory));
  return {
    ...root,
    // An image can contain arbitrary device nodes and setuid programs.
    flags: MS_NODEV | (allowsSetuid ? 0 : MS_NOSUID) | (docker?.isReadOnly === true ? MS_RDONLY : 0),
    mounts: [
      ...all(({ mounts }) => mounts),
      ...all(({ sharedHostDirs }) => sharedHostDirs).flatMap(masksBelow),
      ...all(({ devices }) => devices?.map(deviceMount)),
      ...all((one) => one.root?.protections),
    ],
    directories: docker?.volumePaths,
    links: all((one) => one.root?.links),
    files: [...new Map(all(({ files }) => files))],
  };
}

/** Returns the settings that apply if the container, or the one it joins, has its own root file system. */
function inRootOf({ joins, root, workingDir }: ContainerSpec): LaunchPlan['inRoot'] {
  if (root === undefined && joins === undefined) return undefined;
  return {
    workingDir: workingDir === undefined ? SANDBOX_PATH_IN_CONTAINER : posix.resolve('/', workingDir),
    capabilities: DEFAULT_IMAGE_CAPABILITIES,
  };
}

const NAMESPACE_FLAGS = { network: CLONE_NEWNET, ipc: CLONE_NEWIPC, uts: CLONE_NEWUTS };

/** Returns the container's sysctls. Throws LAUNCH_FAILED if one is not confined to the namespaces in `ownFlags`. */
function sysctlsOf({ docker }: ContainerSpec, ownFlags: number): LaunchPlan['sysctls'] {
  for (const name of Object.keys(docker?.sysctls ?? {})) {
    const namespace = namespaceOfSysctl(name);
    if (namespace === undefined || (ownFlags & NAMESPACE_FLAGS[namespace]) === 0)
      throw new MesoError(
        'LAUNCH_FAILED',
        `cannot set the sysctl ${name}, because it would affect the whole machine: remove it${namespace ? `, or give the container its own ${namespace} namespace` : ''}`,
      );
  }
  return docker?.sysctls;
}

/** Builds a launch plan by merging the isolators' contributions in order. */
export function buildLaunchPlan(
  spec: ContainerSpec,
  contributions: readonly LaunchContribution[],
  settings: PlanSettings,
): LaunchPlan {
  const { agent, image } = settings;
  // The user map already maps a rootless agent to the image's user.
  const user = image !== undefined && agent.uid === 0 ? image.user : resolveUserToSwitchTo(settings.user, agent);
  const root = rootOf(spec, contributions, image !== undefined || (user ?? agent).uid === 0);
  const cloneFlags = contributions.reduce((flags, { cloneFlags: more }) => flags | (more ?? 0), 0);
  const network = contributions.find((one) => one.network !== undefined)?.network;
  return {
    containerId: spec.containerId,
    bootId: settings.bootId,
    recordDir: settings.recordDir,
    sandboxDir: spec.sandboxDir,
    topDir: settings.topDir,
    argv: spec.argv,
    program: spec.program,
    process: spec.docker?.process,
    environment: environmentOf(spec, contributions, image),
    cgroup: settings.cgroup,
    cgroupWrites: hasControllers(spec) ? concatAll(contributions, ({ cgroupWrites }) => cgroupWrites) : [],
    devices: deviceProgramOf(contributions),
    outerCgroup: outerCgroupOf(spec, contributions, settings),
    cloneFlags,
    privileges: privilegesOf(
      contributions,
      root === undefined ? ALL_CAPABILITIES : capabilityMaskFromNumbers(DEFAULT_IMAGE_CAPABILITIES),
      capabilityMaskFromNames(spec.docker?.droppedCapabilities ?? []),
    ),
    network,
    sysctls: sysctlsOf(spec, cloneFlags | (network === undefined ? 0 : CLONE_NEWNET)),
    user,
    unmounts: concatAll(contributions, ({ unmounts }) => unmounts),
    mounts: [
      ...concatAll(contributions, ({ sandboxMounts }) => sandboxMounts),
      ...(root === undefined ? concatAll(contributions, ({ mounts }) => mounts) : []),
    ],
    root,
    inRoot: inRootOf(spec),
    rlimits: [
      ...settings.rlimits,
      ...concatAll(contributions, ({ rlimits }) => rlimits),
      ...(spec.docker?.rlimits ?? []),
    ],
    hostname: contributions.find(({ hostname }) => hostname !== undefined)?.hostname,
    maxLogSizeBytes: settings.maxLogSizeBytes,
    maxLogFiles: settings.maxLogFiles,
    owner: settings.userMap && toHostIds(image?.user ?? user ?? { ...agent, groups: [] }, settings.userMap),
    userMap: (cloneFlags & CLONE_NEWUSER) === 0 ? undefined : settings.userMap,
    streams: spec.streams,
    oomScore: initialOomScore(spec) || undefined,
    ...settings.joined,
  };
}

/**
 * Merges the isolators' privilege restrictions, or returns undefined if there are none.
 * `defaultBounding` is the bounding set if no isolator specifies one. The `dropped` capabilities are removed last.
 */
function privilegesOf(
  contributions: readonly LaunchContribution[],
  defaultBounding: bigint,
  dropped: bigint,
): Privileges | undefined {
  const parts = concatAll(contributions, ({ privileges }) => privileges && [privileges]);
  if (parts.length === 0 && dropped === 0n) return undefined;
  const granted = parts.find((part) => part.capabilities !== undefined)?.capabilities;
  const { bounding = defaultBounding, effective } = granted ?? {};
  const capabilities =
    dropped === 0n ? granted : { bounding: bounding & ~dropped, effective: effective && effective & ~dropped };
  const filter = parts.find((part) => part.filterFor !== undefined)?.filterFor;
  return {
    capabilities,
    noNewPrivileges: parts.some(({ noNewPrivileges }) => noNewPrivileges === true),
    systemCalls: filter?.(capabilities?.bounding ?? defaultBounding),
  };
}
