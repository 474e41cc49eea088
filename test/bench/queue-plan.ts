/**
 * Measures the scheduler with a long queue: its CPU time, and how soon a new run that fits is running.
 *
 *   npm run bench -- queue-plan [--agents 1000] [--waiting 9990] [--seconds 60]
 *
 * A real master and scheduler serve emulated agents with 64 CPUs. Four tasks of 15 CPUs fill each agent, and end at time
 * limits that are spread over half an hour. The waiting runs belong to 200 jobs with different sizes, limits and
 * priorities, and a tenth are gangs. The cluster accepts 10,000 waiting runs, which must include the new ones.
 * The CPU time is that of the whole scheduler process, so besides planning it includes offers, launches and storage.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { QueuedRun } from '../../src/services/records/queues.js';
import { until } from '../harness/process.mjs';
import { parseCount } from './compare.js';
import { recordFigures } from './figures.js';
import { callJson } from './peers/call-json.js';
import { printHeader, printSamples } from './report.js';
import { LONG_DEADLINE, ServicesBenchCluster } from './services-cluster.js';

const { values } = parseArgs({
  options: {
    agents: { type: 'string', default: '1000' },
    waiting: { type: 'string', default: '9990' },
    seconds: { type: 'string', default: '60' },
  },
});
const agents = parseCount('--agents', values.agents);
const waiting = parseCount('--waiting', values.waiting);
const seconds = parseCount('--seconds', values.seconds);
const JOBS = 200;
const BATCH = 50;
const PROBES = 20;

printHeader(`${waiting} waiting runs on ${agents} agents`);
const site = await ServicesBenchCluster.start(agents);
const define = (id: string, run: object) =>
  site.send('PUT', `/mesoctl/v1/jobs/${id}`, { run: { cmd: 'true', mem: 1024, maxLaunchDelay: 86_400, ...run } });
const start = (id: string) => site.send('POST', `/mesoctl/v1/jobs/${id}/runs`, {});
const readQueue = () => callJson<{ total: number; rows: QueuedRun[] }>('GET', `${site.api}/mesoctl/v1/queue?first=300`);

async function inBatches(count: number, send: (index: number) => Promise<void>): Promise<void> {
  for (let from = 0; from < count; from += BATCH)
    await Promise.all(Array.from({ length: Math.min(BATCH, count - from) }, (_, i) => send(from + i)));
}

try {
  await inBatches(agents, async (i) => {
    await define(`fill${i}`, { cpus: 15, array: '1-4', timeout: `${20 + Math.round((1800 * i) / agents)}s` });
    await start(`fill${i}`);
  });
  await until('the agents are full', () => site.tasks.launched >= 4 * agents, LONG_DEADLINE);
  await inBatches(JOBS, (i) =>
    define(`job${i}`, {
      cpus: [15, 15, 30, 60][i % 4],
      timeout: `${600 + 10 * i}s`,
      priority: 50 + (i % 3),
      nodes: i % 10 === 0 ? 2 + (i % 7) : undefined,
    }),
  );
  await inBatches(waiting, (i) => start(`job${i % JOBS}`));
  await inBatches(waiting - (await readQueue()).total, (i) => start(`job${i % JOBS}`));
  const { rows, total } = await readQueue();
  console.log(
    `waiting: ${total}, with an estimate: ${rows.filter((row) => row.estimatedStartAt !== undefined).length}`,
  );

  const [before, launched] = [site.usage(), site.tasks.launched];
  await pause(seconds * 1000);
  const after = site.usage();
  console.log(`launches in ${seconds} s: ${site.tasks.launched - launched}`);
  for (const [name, kind] of [
    ['scheduler', 'services'],
    ['master', 'master'],
  ] as const) {
    const cores = (after[kind].cpuSeconds - before[kind].cpuSeconds) / seconds;
    console.log(`${name}: ${cores.toFixed(3)} cores`);
    recordFigures({ [`CPU usage of the ${name}, % of a core`]: 100 * cores });
  }

  const delays: number[] = [];
  for (let i = 0; i < PROBES; i++) {
    await define(`probe${i}`, { cpus: 1, priority: 1, timeout: '1h' });
    const submittedMs = performance.now();
    await start(`probe${i}`);
    const runningMs = await until('the new run is running', () => site.firstRunningMs.get(`probe${i}`), LONG_DEADLINE);
    delays.push(runningMs - submittedMs);
    await pause(1000);
  }
  printSamples('from submission to running', delays, 'ms');
  for (const ms of delays) recordFigures({ 'Time until a new run that fits is running, ms': ms });
} finally {
  await site.stop();
}
