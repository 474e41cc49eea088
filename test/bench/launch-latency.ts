/**
 * Measures launches of real processes on one real agent: the time from LAUNCH to TASK_RUNNING for single tasks on an
 * idle machine, short tasks per second with limited concurrency, and the latency of single task
 * groups of three.
 * Run: npm run bench -- launch-latency [LAUNCHES] [SHORT_TASKS] [IN_FLIGHT] [GROUPS]
 */
import { Agent } from 'node:http';
import { type Json, scalars, TERMINAL_STATES, TestScheduler } from '../harness/api.mjs';
import { type Cluster, startCluster, testIsolation } from '../harness/cluster.mjs';
import { printHeader, printSamples } from './report.js';

const launches = Number(process.argv[2] ?? 1000);
const shortTasks = Number(process.argv[3] ?? 20_000);
const inFlight = Number(process.argv[4] ?? 64);
const groups = Number(process.argv[5] ?? 300);
const GROUP_SIZE = 3;

/** A scheduler that holds offers, launches `width` tasks at a time and calls back on every status. */
async function run(
  cluster: Cluster,
  options: { readonly name: string; readonly count: number; readonly width: number; readonly inGroups?: boolean },
  onStatus: (status: Json, launchedAt: number) => void,
): Promise<number> {
  const scheduler = await TestScheduler.subscribe(cluster.master.url, { user: 'root', name: options.name });
  scheduler.callAgent = new Agent({ keepAlive: true, maxSockets: 8 });
  const launchedAt = new Map<string, number>();
  let started = 0;
  let ended = 0;
  const began = performance.now();
  const held: Json[] = [];
  const launchGroup = (offers: Json[], infos: Json[]) => {
    const resources = scalars({ cpus: 0.1, mem: 32, disk: 1 });
    const executor = { type: 'DEFAULT', executor_id: infos[0]?.task_id, resources };
    const tasks = infos.map((info) => ({ agent_id: offers[0].agent_id, ...info }));
    const operations = [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks } } }];
    const accept = { offer_ids: offers.map(({ id }) => id), operations, filters: { refuse_seconds: 0 } };
    return scheduler.call({ type: 'ACCEPT', accept });
  };
  const cpusOf = (offer: Json) => offer.resources.find((one: Json) => one.name === 'cpus')?.scalar.value ?? 0;
  const launch = async () => {
    const cpus = held.reduce((sum, offer) => sum + cpusOf(offer), 0);
    // A group's executor needs as much CPU as one task.
    const fitting = Math.floor(cpus / 0.1 + 1e-6) - (options.inGroups === true ? 1 : 0);
    const room = Math.min(fitting, options.width - (started - ended), options.count - started);
    // Launch a group only after every task of the previous group is terminal.
    const length = options.inGroups === true && room < options.width ? 0 : room;
    // An offer can precede the terminal update that makes room. If it were declined, it would return a second later.
    if (length <= 0) return;
    const offers = held.splice(0);
    const infos = Array.from({ length }, () => {
      const taskId = `${options.name}-${started++}`;
      launchedAt.set(taskId, performance.now());
      return {
        name: taskId,
        task_id: { value: taskId },
        resources: scalars({ cpus: 0.1, mem: 32 }),
        command: { shell: false, value: '/bin/true', arguments: ['true'] },
      };
    });
    await (options.inGroups === true
      ? launchGroup(offers, infos)
      : scheduler.launch(offers, infos, { refuse_seconds: 0 }));
  };
  await new Promise<void>((resolve, reject) => {
    const limit = setTimeout(() => reject(new Error(`${ended} of ${options.count} tasks in time`)), 600_000);
    scheduler.onEvent = (event) => {
      if (event.type === 'OFFERS') {
        held.push(...event.offers.offers);
        launch().catch(reject);
      }
      if (event.type !== 'UPDATE') return;
      const { status } = event.update;
      onStatus(status, launchedAt.get(status.task_id.value) ?? Number.NaN);
      void scheduler.acknowledge(status)?.catch(reject);
      if (!TERMINAL_STATES.has(status.state)) return;
      launchedAt.delete(status.task_id.value);
      if (++ended < options.count) {
        launch().catch(reject);
        return;
      }
      clearTimeout(limit);
      resolve();
    };
    for (const event of [...scheduler.events]) scheduler.onEvent?.(event);
  });
  const elapsedMs = performance.now() - began;
  await scheduler.call({ type: 'TEARDOWN' });
  scheduler.callAgent.destroy();
  return elapsedMs;
}

const cluster = await startCluster({ agents: 1, agent: { resources: 'cpus:6.4;mem:65536;disk:1024' } });
try {
  printHeader(`real tasks on one agent, isolation ${testIsolation() ?? 'default'}`);
  const latencies: number[] = [];
  await run(cluster, { name: 'g3', count: launches, width: 1 }, (status, launchedAt) => {
    if (status.state === 'TASK_RUNNING') latencies.push(performance.now() - launchedAt);
  });
  printSamples('LAUNCH to TASK_RUNNING (goal: p50 <= 3, p99 <= 8)', latencies, 'ms');
  const failures: Json[] = [];
  const elapsedMs = await run(cluster, { name: 'g4', count: shortTasks, width: inFlight }, (status) => {
    if (TERMINAL_STATES.has(status.state) && status.state !== 'TASK_FINISHED') failures.push(status);
  });
  console.log(
    `short tasks: ${((shortTasks * 1000) / elapsedMs).toFixed(0)} per second (${shortTasks} tasks, ${inFlight} in flight, ${failures.length} not finished; goal: >= 1,200)`,
  );
  if (failures.length > 0) console.log(JSON.stringify(failures[0]));
  const ofGroups: number[] = [];
  const options = { name: 'groups', count: groups * GROUP_SIZE, width: GROUP_SIZE, inGroups: true };
  await run(cluster, options, (status, launchedAt) => {
    if (status.state === 'TASK_RUNNING') ofGroups.push(performance.now() - launchedAt);
  });
  printSamples(`LAUNCH_GROUP of ${GROUP_SIZE} to TASK_RUNNING`, ofGroups, 'ms');
} finally {
  await cluster.stop();
}
