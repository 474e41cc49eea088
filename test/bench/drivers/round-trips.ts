/** Measures what a lone scheduler driver waits for, on a new master with one emulated agent. */
import { EventEmitter, once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import * as internal from '../../../src/wire/gen/internal.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { type Daemon, startMaster } from '../../harness/cluster.mjs';
import { sweep, until } from '../../harness/process.mjs';
import type { BareFigures } from '../bare-document-process.js';
import { ByteCountingClient } from '../byte-counting-client.js';
import { medianOf, timed } from '../compare.js';
import { Emulator, scalar } from '../emulator.js';
import type { Figures } from '../figures.js';
import { startServer } from '../port-process.js';
import { mainThreadMs } from '../process-usage.js';
import { type DriverScheduler, driverScheduler } from './schedulers.js';

const TASKS = 1_000;
const SAMPLES = 21;
/** Long enough for the master to become idle. */
const IDLE_MS = 50;
const DEADLINE_MS = 120_000;

/** A registered driver that acknowledges updates. It tears its framework down when `use` has finished. */
async function withDriver<Result>(master: Daemon, use: (session: Session) => Promise<Result>): Promise<Result> {
  const events = new EventEmitter();
  const signal = AbortSignal.timeout(DEADLINE_MS);
  const nextOffer = async () => ((await once(events, 'offer', { signal })) as [mesos.Offer])[0];
  const running = new Set<string>();
  const startedMs = performance.now();
  const driver = await driverScheduler(master, '*', {
    onOffer: (offer) => events.emit('offer', offer),
    onStatus: (status) => {
      if (status.state === 'TASK_RUNNING') running.add(status.task_id.value);
      if (status.uuid !== undefined) driver.socket.write(driver.acknowledgementBytes(offer, status));
    },
  });
  const offer = await nextOffer();
  try {
    return await use({ driver, offer, firstOfferMs: performance.now() - startedMs, nextOffer, running });
  } finally {
    driver.socket.write(driver.bytesOf(internal.UnregisterFrameworkMessage, { framework_id: offer.framework_id }));
    await pause(IDLE_MS);
    await driver.close();
  }
}

interface Session {
  readonly driver: DriverScheduler;
  readonly offer: mesos.Offer;
  readonly firstOfferMs: number;
  readonly nextOffer: () => Promise<mesos.Offer>;
  readonly running: ReadonlySet<string>;
}

async function declineAndRevive(
  master: Daemon,
  { driver, nextOffer, offer }: Session,
  rounds: number,
): Promise<Figures> {
  const { framework_id } = offer;
  const cpuBeforeMs = mainThreadMs(master.pid);
  const elapsedMs = await timed(async () => {
    for (let round = 0, { id } = offer; round < rounds; round++) {
      // A launch without tasks declines the offer.
      driver.socket.write(driver.bytesOf(internal.LaunchTasksMessage, { framework_id, offer_ids: [id], filters: {} }));
      driver.socket.write(driver.bytesOf(internal.ReviveOffersMessage, { framework_id }));
      ({ id } = await nextOffer());
    }
  });
  return {
    'Decline and revive, round trips per second': (rounds / elapsedMs) * 1000,
    'Main thread CPU time per round trip, ms': (mainThreadMs(master.pid) - cpuBeforeMs) / rounds,
  };
}

async function readState(master: Daemon, { driver, offer, running }: Session): Promise<Figures> {
  const { agent_id, framework_id, id } = offer;
  const tasks = Array.from({ length: TASKS }, (_, at) => ({
    name: `task-${at}`,
    task_id: { value: `task-${at}` },
    agent_id,
    resources: [scalar('cpus', 1), scalar('mem', 32)],
    command: { value: 'sleep 600' },
  }));
  driver.socket.write(
    driver.bytesOf(internal.LaunchTasksMessage, { framework_id, offer_ids: [id], tasks, filters: {} }),
  );
  await until('all tasks are running', () => running.size === TASKS);
  await pause(20 * IDLE_MS);
  const client = new ByteCountingClient(master.port);
  const read = async () => (await client.get('/state')).lastMs;
  const cpuBeforeMs = mainThreadMs(master.pid);
  try {
    return {
      [`First /state with ${TASKS} tasks, ms`]: await read(),
      'Main thread CPU time of that request, ms': mainThreadMs(master.pid) - cpuBeforeMs,
      'Repeated /state, ms': await medianOf(SAMPLES, read),
      'Bare JSON.stringify of that response, ms': await timeBareStringify(`${master.url}/state`),
    };
  } finally {
    client.close();
  }
}

async function timeBareStringify(url: string): Promise<number> {
  const path = fileURLToPath(new URL('../bare-document-process.ts', import.meta.url));
  const [bare] = await startServer(path, [], process.execArgv);
  try {
    bare.send(url);
    const [figures] = (await once(bare, 'message', { signal: AbortSignal.timeout(DEADLINE_MS) })) as [BareFigures];
    return figures.stringifyMs;
  } finally {
    bare.kill();
  }
}

export async function measureDriver(binPath: string, rounds: number): Promise<Figures> {
  const master = await startMaster({ binPath });
  const resources = [scalar('cpus', TASKS), scalar('mem', 32 * TASKS)];
  const emulator = new Emulator({ master: master.address, agents: 1, agentsPerConnection: 1, resources });
  const timeFirstOffer = () => withDriver(master, async ({ firstOfferMs }) => firstOfferMs);
  try {
    emulator.start();
    await until('the agent is registered', () => emulator.registered === 1);
    return {
      'Driver start to first offer, first driver, ms': await timeFirstOffer(),
      'Driver start to first offer, later drivers, ms': await medianOf(SAMPLES, timeFirstOffer),
      ...(await withDriver(master, (session) => declineAndRevive(master, session, rounds))),
      ...(await withDriver(master, (session) => readState(master, session))),
    };
  } finally {
    emulator.close();
    await master.stop();
    await sweep(master.scratchDir);
  }
}
