/** Fills a small cluster with something for each list command, and names the commands of mesoctl and of Nomad. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { until } from '../../harness/process.mjs';
import { environmentOf, type SmallCluster, TOO_MANY_CPUS } from './systems.js';
import { keepRunning, timeTasks } from './task-markers.js';

/** The arguments of a system's command, and a text that its output has once the cluster is filled. */
export type ListCommands = Readonly<Record<ListName, { readonly args: string; readonly shows: string }>>;
export const LIST_NAMES = ['app', 'task', 'agent', 'job', 'project', 'problem'] as const;
type ListName = (typeof LIST_NAMES)[number];

export const MESOCTL_LISTS: ListCommands = {
  app: { args: 'app list', shows: 'service2' },
  task: { args: 'task list', shows: 'service2' },
  agent: { args: 'agent list', shows: 'ACTIVE' },
  job: { args: 'job list', shows: 'batch2' },
  project: { args: 'project list', shows: 'project1' },
  problem: { args: 'problem list', shows: 'oversized' },
};

export const NOMAD_LISTS: ListCommands = {
  app: { args: 'job status', shows: 'service2' },
  task: { args: 'job allocs service0', shows: 'running' },
  agent: { args: 'node status', shows: 'ready' },
  job: { args: 'job status', shows: 'batch2' },
  project: { args: 'deployment list', shows: 'project1' },
  problem: { args: 'eval list -status blocked', shows: 'oversized' },
};

const INSTANCES = 3;

/** Adds three services, three finished jobs, two projects, and a service that fits on no agent. */
export async function fillCluster(directory: string, cluster: SmallCluster, hasProjects: boolean): Promise<void> {
  const startService = (id: string) =>
    timeTasks(directory, id, INSTANCES, (command) => cluster.createService(id, keepRunning(command), INSTANCES));
  await cluster.createService('oversized', 'true', 1, TOO_MANY_CPUS);
  for (const at of [0, 1, 2]) {
    await startService(`service${at}`);
    await timeTasks(directory, `batch${at}`, 1, (command) => cluster.runJob(`batch${at}`, command));
  }
  for (const name of ['project0', 'project1']) {
    if (!hasProjects) {
      await startService(name);
      continue;
    }
    const web = { cmd: keepRunning('true'), instances: INSTANCES, cpus: 0.01, mem: '32M' };
    const path = join(directory, `${name}.yaml`);
    writeFileSync(path, JSON.stringify({ kind: 'project', name, services: { web }, release: { stable_for: '0s' } }));
    await run(directory, cluster, ['project', 'deploy', '-f', path]);
  }
}

/** Waits until a command lists its item. These runs also fill the page cache and mesoctl's code cache. */
export async function untilListed(directory: string, cluster: SmallCluster, list: ListCommands[ListName]) {
  let output = '';
  const isListed = async () => {
    output = await run(directory, cluster, list.args.split(' '));
    return output.includes(list.shows);
  };
  await until(`\`${list.args}\` shows ${list.shows}`, isListed, { pollMs: 1000, explain: () => output });
}

async function run(directory: string, { command }: SmallCluster, args: readonly string[]): Promise<string> {
  return (await execa(command, args, { env: environmentOf(directory), extendEnv: false, stdin: 'ignore' })).stdout;
}
