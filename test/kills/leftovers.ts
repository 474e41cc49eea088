/**
 * Finds what terminated tasks have leaked on the host, the agent and the master. The checks do not rely on the agent's
 * own account of what it removed.
 */
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { basename, join } from 'node:path';
import { get, type Json } from '../harness/api.mjs';
import type { Cluster, Daemon } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { findProcesses, isAlive } from '../harness/process.mjs';
import { frameworksDir } from '../harness/work-dir.js';
import { childrenOf } from './containers.js';
import type { Engine } from './engine.js';

export interface LeakCheckTarget {
  readonly cluster: Cluster;
  readonly engine: Engine;
  readonly agent: Daemon;
}

/** Paths of named and mounted network namespaces. Those that existed before the test belong to other programs. */
export type Namespaces = ReadonlySet<string>;

export function findNamespaces(): Namespaces {
  const names = namesIn('/run/netns').map((name) => `/run/netns/${name}`);
  const mounted = mounts().filter((line) => line.includes(' - nsfs '));
  return new Set([...names, ...mounted.map((line) => line.split(' ')[4] ?? '')]);
}

/** Returns a description of each leak. `others` lists the namespaces that existed before the test. */
export async function findLeftovers(place: LeakCheckTarget, others: Namespaces): Promise<readonly string[]> {
  return [
    ...findTasks(place).map((what) => `process ${what}`),
    ...place.engine.containers.map((name) => `container ${name} of the engine`),
    ...findCgroups(place).map((path) => `cgroup ${path}`),
    ...findMounts(place).map((line) => `mount ${line}`),
    ...findNewNamespaces(place, others).map((path) => `network namespace ${path}`),
    ...findSandboxes(place).map((path) => `sandbox ${path}`),
    ...findVolumes(place).map((path) => `volume ${path}`),
    ...(await findAllocations(place)),
  ];
}

/** Lists the remaining container records. They stay for a few seconds after termination, so check them last. */
export function findRecords({ agent }: LeakCheckTarget): readonly string[] {
  return namesIn(join(agent.workDir, 'runtime/containers'));
}

/**
 * Lists processes that mention the scratch directory or are in the agent's cgroups, except the master, the agent and
 * its launcher.
 */
function findTasks({ agent, cluster }: LeakCheckTarget): readonly string[] {
  const own = new Set([cluster.master.pid, agent.pid, ...childrenOf(agent.pid)]);
  const root = basename(cluster.scratchDir);
  const inCgroups = namesIn('/proc')
    .filter((name) => /^\d+$/.test(name) && textOf(`/proc/${name}/cgroup`).includes(`/${root}`))
    .map(Number)
    .filter(isAlive);
  return [...new Set([...findProcesses(cluster.scratchDir), ...inCgroups])]
    .filter((pid) => !own.has(pid))
    .map((pid) => `${pid} ${textOf(`/proc/${pid}/cmdline`).replaceAll('\0', ' ')}`);
}

function findCgroups({ cluster }: LeakCheckTarget): readonly string[] {
  const mount = mounts()
    .find((line) => line.includes(' - cgroup2 '))
    ?.split(' ')[4];
  if (mount === undefined) return [];
  const roots = namesIn(mount).filter((name) => name.startsWith(basename(cluster.scratchDir)));
  return roots.flatMap((root) =>
    directoriesIn(join(mount, root))
      .filter((name) => !/^(supervisors|limit-\d+)$/.test(name))
      .map((name) => join(mount, root, name)),
  );
}

/**
 * The short form runs at the same time as other tiers, which create network namespaces of their own. It therefore
 * counts only the namespaces in this cluster's directories. The long form runs alone and checks the whole machine.
 */
function findNewNamespaces(place: LeakCheckTarget, others: Namespaces): readonly string[] {
  const directories = directoriesOf(place);
  const isInCluster = (path: string) => directories.some((directory) => path.startsWith(directory));
  return [...findNamespaces()].filter((path) => !others.has(path) && (isLong || isInCluster(path)));
}

function findMounts(place: LeakCheckTarget): readonly string[] {
  const directories = directoriesOf(place);
  return mounts().filter((line) => directories.some((directory) => line.split(' ')[4]?.startsWith(directory)));
}

function directoriesOf({ agent, cluster }: LeakCheckTarget): readonly string[] {
  return [cluster.scratchDir, realpathSync(join(agent.workDir, 'runtime'))];
}

function findSandboxes({ agent }: LeakCheckTarget): readonly string[] {
  const frameworks = frameworksDir(agent.workDir);
  return namesIn(frameworks).flatMap((framework) =>
    namesIn(join(frameworks, framework, 'executors')).map((executor) => join(framework, executor)),
  );
}

/** Lists volume directories, including those that are still being deleted. */
function findVolumes({ agent }: LeakCheckTarget): readonly string[] {
  const volumes = join(agent.workDir, 'volumes');
  const ofRoles = namesIn(join(volumes, 'roles')).map((role) => join('roles', role));
  return [...ofRoles, 'destroyed'].flatMap((place) => namesIn(join(volumes, place)).map((id) => join(place, id)));
}

/** Checks that the agent and the master agree on the resources, and that none are allocated or reserved. */
async function findAllocations({ agent, cluster }: LeakCheckTarget): Promise<readonly string[]> {
  const [ofAgent, ofMaster] = await Promise.all([stateOf(agent), stateOf(cluster.master)]);
  if (ofAgent === undefined || ofMaster === undefined) return ['no response from the agent or master'];
  const seen: Json = ofMaster.slaves[0] ?? {};
  const { resources, reserved_resources_allocated: reserved, unreserved_resources_allocated: used } = ofAgent;
  const texts = [seen.used_resources, used].map((held) => JSON.stringify(held));
  return [
    ...(seen.active === true ? [] : ['the agent is not registered']),
    ...(JSON.stringify(seen.resources) === JSON.stringify(resources) ? [] : ['resources: agent and master differ']),
    ...Object.keys({ ...ofAgent.reserved_resources, ...seen.reserved_resources }).map(
      (role) => `reservation of ${role}`,
    ),
    ...(texts[0] === texts[1] ? [] : [`resources in use: ${texts[0]} for the master, ${texts[1]} for the agent`]),
    ...(isNothing(used) && Object.keys(reserved).length === 0 ? [] : [`resources in use: ${texts[1]}`]),
    ...liveOf(ofAgent, 'agent'),
    ...liveOf(ofMaster, 'master'),
  ];
}

function isNothing(resources: Json): boolean {
  return Object.values(resources).every((value) => value === 0 || value === '[]');
}

function liveOf({ frameworks }: Json, who: string): readonly string[] {
  return frameworks.flatMap(({ executors = [], tasks = [] }: Json) => [
    ...executors.map(({ id, executor_id }: Json) => `executor ${id ?? executor_id} of the ${who}`),
    ...tasks.map(({ id }: Json) => `task ${id} of the ${who}`),
  ]);
}

/** Returns the daemon's /state, or undefined if the request fails. */
async function stateOf({ url }: Daemon): Promise<Json | undefined> {
  try {
    const { status, text } = await get(`${url}/state`);
    return status === 200 ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

function mounts(): readonly string[] {
  return readFileSync('/proc/self/mountinfo', 'utf8').split('\n');
}

function namesIn(dir: string): readonly string[] {
  return existsSync(dir) ? readdirSync(dir) : [];
}

function directoriesIn(dir: string): readonly string[] {
  return readdirSync(dir, { withFileTypes: true }).flatMap((entry) => (entry.isDirectory() ? [entry.name] : []));
}

function textOf(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
