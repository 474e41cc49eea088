/**
 * Measures the time from freeing a resource to the scheduler's OFFERS event on an idle cluster. The master is
 * a real process; one emulated agent and the scheduler run in this one. Timing starts before the terminal update is
 * encoded and stops after the event is decoded. The baseline is bare-offer-process.ts, with the same hops.
 * A second master then serves a scheduler driver (drivers/round-trips.ts). The builds run alternately.
 * Run: npm run bench -- offer-latency [ROUNDS] [--builds mesoctl,30911955] [--runs 5]
 */
import { once } from 'node:events';
import { Agent, request } from 'node:http';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { type Json, scalars, TestScheduler } from '../harness/api.mjs';
import { type Daemon, startMaster } from '../harness/cluster.mjs';
import { sweep } from '../harness/process.mjs';
import { measureBareRoundTrips, withBareRelay } from './bare-relay-clients.js';
import { binPathOf, compare, parseCount } from './compare.js';
import { measureDriver } from './drivers/round-trips.js';
import { Emulator, scalar } from './emulator.js';
import type { Figures } from './figures.js';
import { startServer } from './port-process.js';
import { printHeader, quantile } from './report.js';

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: { builds: { type: 'string', default: 'mesoctl' }, runs: { type: 'string', default: '1' } },
});
const rounds = parseCount('ROUNDS', positionals[0] ?? '1000');
/** Task duration, long enough for all processes to become idle. */
const TASK_MS = 20;
printHeader(`offer latency, ${rounds} rounds (goal: p50 <= 0.5 ms, p99 <= 2 ms)`);

let finishedAt: number | undefined;

/** Takes every offer, launches one task on it, and measures until the next one. */
async function measure(master: Daemon, emulator: Emulator): Promise<number[]> {
  const samples: number[] = [];
  const scheduler = await TestScheduler.subscribe(master.url, { user: 'root', name: 'bench' });
  scheduler.callAgent = new Agent({ keepAlive: true, maxSockets: 8 });
  const launch = (offer: Json, taskId: string) =>
    scheduler.launch(offer, [
      {
        name: taskId,
        task_id: { value: taskId },
        resources: scalars({ cpus: 1, mem: 1024 }),
        command: { value: `sleep ${TASK_MS / 1000}` },
      },
    ]);
  await new Promise<void>((resolve, reject) => {
    const limit = setTimeout(
      () => reject(new Error(`timed out after ${samples.length} rounds`)),
      rounds * 200 + 20_000,
    );
    scheduler.onEvent = (event) => {
      // Defer the acknowledgement until the offer that arrived with the update has been timed.
      if (event.type === 'UPDATE') setImmediate(() => void scheduler.acknowledge(event.update.status)?.catch(reject));
      if (event.type !== 'OFFERS') return;
      if (finishedAt !== undefined) samples.push(performance.now() - finishedAt);
      finishedAt = undefined;
      if (samples.length < rounds) void launch(event.offers.offers[0], `task-${samples.length}`).catch(reject);
      else {
        clearTimeout(limit);
        resolve();
      }
    };
    emulator.start();
  });
  scheduler.close();
  scheduler.callAgent.destroy();
  return samples;
}

async function measureBare(port: number): Promise<number[]> {
  const url = `http://127.0.0.1:${port}`;
  const scheduler = await TestScheduler.subscribe(url, { user: 'root', name: 'bench' });
  const asked = request(url, { headers: { Connection: 'Upgrade', Upgrade: 'bare' } }).end();
  const [, link] = (await once(asked, 'upgrade')) as [unknown, Socket];
  link.setNoDelay();
  const samples: number[] = [];
  while (samples.length < rounds) {
    await pause(TASK_MS);
    const offeredAt = new Promise<number>((resolve) => {
      scheduler.onEvent = ({ type }) => type === 'OFFERS' && resolve(performance.now());
    });
    const status = {
      task_id: { value: `task-${samples.length}` },
      agent_id: { value: 'bare' },
      state: 'TASK_FINISHED',
    };
    const startedAt = performance.now();
    link.write(JSON.stringify({ status, resources: scalars({ cpus: 1, mem: 1024 }) }));
    samples.push((await offeredAt) - startedAt);
  }
  link.destroy();
  scheduler.close();
  return samples;
}

/** The last third is reported separately, because the JIT needs a few hundred rounds to warm up. */
function latencyFigures(samples: readonly number[]): Figures {
  const warm = samples.slice(-Math.ceil(rounds / 3));
  return {
    'Freed resource to OFFERS, p50, ms': quantile(samples, 0.5),
    'Freed resource to OFFERS, p99, ms': quantile(samples, 0.99),
    'The last third, p50, ms': quantile(warm, 0.5),
    'The last third, p99, ms': quantile(warm, 0.99),
  };
}

async function measureBuild(binPath: string): Promise<Figures> {
  finishedAt = undefined;
  const master = await startMaster({ binPath });
  const emulator = new Emulator({
    master: master.address,
    agents: 1,
    agentsPerConnection: 1,
    resources: [scalar('cpus', 1), scalar('mem', 1024)],
    onUpdate: (_, state) => {
      if (state === 'TASK_FINISHED') finishedAt = performance.now();
    },
  });
  try {
    return latencyFigures(await measure(master, emulator));
  } finally {
    emulator.close();
    await master.stop();
    await sweep(master.scratchDir);
  }
}

async function measureFloor(): Promise<Figures> {
  const path = fileURLToPath(new URL('bare-offer-process.ts', import.meta.url));
  const [bare, port] = await startServer(path, [], process.execArgv);
  try {
    const latency = latencyFigures(await measureBare(port));
    return { ...latency, ...(await withBareRelay((clients) => measureBareRoundTrips(clients, 5 * rounds))) };
  } finally {
    bare.kill();
  }
}

const systems = new Map<string, () => Promise<Figures>>();
for (const build of values.builds.split(',')) {
  const binPath = await binPathOf(build);
  systems.set(build, async () => ({ ...(await measureBuild(binPath)), ...(await measureDriver(binPath, 5 * rounds)) }));
}
await compare(systems.set('floor', measureFloor), parseCount('--runs', values.runs));
