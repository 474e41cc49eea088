/**
 * A populated cluster for the web UI: three real masters, emulated agents, quotas, maintenance windows, and frameworks
 * that hold, decline or suppress offers. Run it in its own network namespace, because its agents advertise fake
 * addresses:
 *
 *   unshare --net sh -c 'ip link set lo up; node --import tsx test/harness/demo-cluster.ts'
 */

import { pathToFileURL } from 'node:url';
import { Emulator, scalar } from '../bench/emulator.js';
import { waitForLeader } from '../failover/api.js';
import { type Json, offered, postJson, scalars, TestScheduler } from './api.mjs';
import { type Daemon, startMasters } from './cluster.mjs';
import { sweep, until } from './process.mjs';

const AGENTS = 40;
const HOUR_NS = 3600e9;

export interface DemoCluster {
  readonly masters: readonly Daemon[];
  readonly leader: Daemon;
  close(): Promise<void>;
}

export async function startDemoCluster(port?: number): Promise<DemoCluster> {
  const args = ['--cluster', 'prod', '--offer-timeout', '60secs'];
  const masters = await startMasters(3, { args, ...(port === undefined ? {} : { port }) });
  const leader = await waitForLeader(masters);
  const emulator = new Emulator({
    master: leader.address,
    agents: AGENTS,
    agentsPerConnection: AGENTS,
    resources: [scalar('cpus', 16), scalar('mem', 65_536), scalar('disk', 1_048_576)],
  });
  emulator.start();
  await until('all agents are registered', () => emulator.registered === AGENTS);
  await setQuotas(leader);
  const schedulers = await startFrameworks(leader);
  await planMaintenance(leader);
  return {
    masters,
    leader,
    async close() {
      for (const scheduler of schedulers) scheduler.close();
      emulator.close();
      await Promise.all(masters.map((master) => master.stop()));
      await sweep(leader.scratchDir);
    },
  };
}

async function call(leader: Daemon, body: object): Promise<void> {
  const { status, text } = await postJson(`${leader.url}/api/v1`, body);
  if (status >= 300) throw new Error(`${JSON.stringify(body)}: ${status} ${text}`);
}

async function setQuotas(leader: Daemon): Promise<void> {
  const cpus = (value: number) => ({ cpus: { value } });
  await call(leader, {
    type: 'UPDATE_QUOTA',
    update_quota: {
      force: true,
      quota_configs: [
        { role: 'web', guarantees: { ...cpus(420), mem: { value: 1_000_000 } }, limits: cpus(500) },
        { role: 'dev', limits: cpus(20) },
      ],
    },
  });
  await call(leader, { type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: [{ role: 'web', weight: 2 }] } });
}

interface Behaviour {
  readonly name: string;
  readonly role: string;
  /** The number of tasks of `size` to launch, one per offer. */
  readonly tasks: number;
  readonly size: { readonly cpus: number; readonly mem: number };
  /** How the framework handles all other offers. */
  readonly otherOffers: 'hold' | 'decline' | 'suppress';
}

const BEHAVIOURS: readonly Behaviour[] = [
  { name: 'services', role: 'web/front', tasks: 24, size: { cpus: 12, mem: 24_576 }, otherOffers: 'decline' },
  { name: 'spark', role: 'analytics', tasks: 8, size: { cpus: 15, mem: 32_768 }, otherOffers: 'decline' },
  { name: 'ci', role: 'dev', tasks: 3, size: { cpus: 6, mem: 4096 }, otherOffers: 'suppress' },
  { name: 'jobs', role: 'batch', tasks: 2, size: { cpus: 2, mem: 2048 }, otherOffers: 'hold' },
];

/** Starts the frameworks sequentially, so that each is offered what the earlier ones left. */
async function startFrameworks(leader: Daemon): Promise<readonly TestScheduler[]> {
  const schedulers: TestScheduler[] = [];
  for (const behaviour of BEHAVIOURS) schedulers.push(await startFramework(leader, behaviour));
  return schedulers;
}

async function startFramework(leader: Daemon, behaviour: Behaviour): Promise<TestScheduler> {
  const { name, role, tasks, size, otherOffers } = behaviour;
  const info = { user: 'root', name, principal: name, roles: [role], failover_timeout: 604_800 };
  const scheduler = await TestScheduler.subscribe(leader.url, {
    ...info,
    capabilities: [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }],
  });
  let launched = 0;
  const answer = async (offer: Json) => {
    if (launched < tasks && size.cpus <= offered([offer], 'cpus')) {
      const id = `${name}.${++launched}`;
      const resources = scalars(size).map((one: Json) => ({ ...one, allocation_info: { role } }));
      const task = { name: id, task_id: { value: id }, resources, command: { value: 'sleep 100000' } };
      await scheduler.launch(offer, [task], { refuse_seconds: 1 });
    } else if (otherOffers !== 'hold')
      await scheduler.call({
        type: 'DECLINE',
        decline: { offer_ids: [offer.id], filters: { refuse_seconds: 120 } },
      });
  };
  const take = (event: Json) => {
    if (event.type === 'OFFERS') for (const offer of event.offers.offers) void answer(offer);
    if (event.type === 'UPDATE') void scheduler.acknowledge(event.update.status);
  };
  const before = [...scheduler.events];
  scheduler.onEvent = take;
  before.forEach(take);
  await until(`tasks of ${name}`, () => launched === tasks);
  if (otherOffers === 'suppress') await scheduler.call({ type: 'SUPPRESS' });
  return scheduler;
}

async function planMaintenance(leader: Daemon): Promise<void> {
  const machines = (from: number, to: number) =>
    Array.from({ length: to - from }, (_, i) => ({
      hostname: `emulated-${from + i + 1}.invalid`,
      ip: `240.0.0.${from + i + 1}`,
    }));
  const window = (inHours: number, hours: number, machine_ids: object[]) => ({
    machine_ids,
    unavailability: {
      start: { nanoseconds: Math.round(Date.now() * 1e6 + inHours * HOUR_NS) },
      duration: { nanoseconds: hours * HOUR_NS },
    },
  });
  const windows = [window(1, 2, machines(0, 3)), window(25, 2, machines(3, 6)), window(50, 1, machines(10, 30))];
  await call(leader, {
    type: 'UPDATE_MAINTENANCE_SCHEDULE',
    update_maintenance_schedule: { schedule: { windows } },
  });
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const { masters, leader, close } = await startDemoCluster();
  for (const master of masters) console.log(`${master.url}/ui/${master === leader ? '  (leads)' : ''}`);
  process.once('SIGTERM', () => void close().then(() => process.exit()));
  process.once('SIGINT', () => void close().then(() => process.exit()));
}
