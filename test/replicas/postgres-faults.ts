/** Faults and planned work under constant writes. Each ends with all members ready, and returns what it measured. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { DB, expectSuccess, type PostgresShop, SERVICES, secondsOf } from './postgres-shop.js';

const SAMPLE_INTERVAL_MS = 300;
/** The `ttl` of the example's patroni.yaml. */
const LEASE_MS = 20_000;

export async function cutPower(shop: PostgresShop, machine: string): Promise<string> {
  const { site } = shop;
  const placesOf = async (app: string) => (await site.members(app)).map((one) => [one.index, one.machine]);
  const before = await Promise.all(SERVICES.map(placesOf));
  const oldTasks = await tasksOn(shop, machine);
  const startedMs = Date.now();
  await site.cutPower(machine);
  const pauses = await shop.audit(startedMs);

  const bootedMs = Date.now();
  await site.boot(machine);
  await site.cluster.until('the tasks from before the power cut have ended', async () =>
    (await shop.taskIds()).every((id) => !oldTasks.includes(id)),
  );
  await site.untilReady(...SERVICES);
  const readyMs = Date.now() - bootedMs;
  expect(await Promise.all(SERVICES.map(placesOf))).toEqual(before);
  return `${pauses}; ready ${secondsOf(readyMs)} after the boot; after the boot, ${await shop.audit(bootedMs)}`;
}

/** If the partition outlasts the lease, writes must resume before it ends. */
export async function isolate(shop: PostgresShop, machine: string, durationMs: number): Promise<string> {
  const startedMs = Date.now();
  shop.site.isolate(machine);
  await sleep(durationMs);
  if (durationMs > LEASE_MS) await shop.untilWritten();
  shop.site.reconnect(machine);
  await untilReplicating(shop);
  return shop.audit(startedMs);
}

export async function hideFromMasters(shop: PostgresShop, machine: string, durationMs: number): Promise<string> {
  const { site } = shop;
  const before = { tasks: await shop.taskIds(), primary: await shop.primaryMachine() };
  const startedMs = Date.now();
  site.hideFromMasters(machine);
  await sleep(durationMs);
  await shop.untilWritten();
  site.revealToMasters(machine);
  await untilReplicating(shop);
  const pauses = await shop.audit(startedMs);
  expect({ tasks: await shop.taskIds(), primary: await shop.primaryMachine() }).toEqual(before);
  expect(shop.failuresSince(startedMs)).toBe(0);
  return pauses;
}

export async function release(shop: PostgresShop): Promise<string> {
  const before = await shop.taskIds();
  const startedMs = Date.now();
  const { fewestRunning, leaders } = await observe(shop, async () => expectSuccess(await shop.release()));
  const tookMs = Date.now() - startedMs;
  expect((await shop.taskIds()).filter((id) => before.includes(id))).toEqual([]);
  expect(fewestRunning).toBe(2);
  expect(leaders).toHaveLength(2);
  return `took ${secondsOf(tookMs)}; ${await shop.audit(startedMs)}`;
}

export async function drain(shop: PostgresShop, machine: string): Promise<string> {
  const { site } = shop;
  const startedMs = Date.now();
  await site.must('agent drain --yes', site.hostOf(machine));
  await untilDrained(shop, machine);
  const tookMs = Date.now() - startedMs;
  await shop.untilWritten();
  await reactivate(shop, machine);
  return `took ${secondsOf(tookMs)}; ${await shop.audit(startedMs)}`;
}

export async function reactivate({ site }: PostgresShop, machine: string): Promise<void> {
  await site.must('agent reactivate', site.hostOf(machine));
  await site.untilReady(...SERVICES);
}

export async function untilDrained({ site }: PostgresShop, machine: string): Promise<void> {
  const show = () => site.must('agent show --json', site.hostOf(machine));
  await site.cluster.until(`${machine} is drained`, async () => (await show()).includes('"DRAINED"'));
}

/** Waits until all agents and members are back, and the primary sends its changes to both standbys. */
export async function untilReplicating({ site }: PostgresShop): Promise<void> {
  await site.cluster.until('the primary has two standbys', async () => {
    const primary = (await site.members(DB)).find(({ isLeader }) => isLeader);
    const sql = "select count(*) from pg_stat_replication where state = 'streaming'";
    return (await site.must(`task exec ${primary?.taskId} -- psql -Atc`, sql)).trim() === '2';
  });
  await site.untilReady(...SERVICES);
}

/** Samples the members during `work`. Returns the fewest that a service ran, and the indexes of the successive leaders. */
export async function observe({ site }: PostgresShop, work: () => Promise<unknown>) {
  const seen = { fewestRunning: 3, leaders: [] as (number | undefined)[] };
  let isOver = false;
  async function sample(): Promise<void> {
    for (; !isOver; await sleep(SAMPLE_INTERVAL_MS)) {
      for (const members of await Promise.all(SERVICES.map((app) => site.members(app)))) {
        seen.fewestRunning = Math.min(seen.fewestRunning, members.filter(({ isRunning }) => isRunning).length);
        const leader = members.find(({ isLeader }) => isLeader);
        if (leader !== undefined && leader.index !== seen.leaders.at(-1)) seen.leaders.push(leader.index);
      }
    }
  }
  const finish = () => {
    isOver = true;
  };
  await Promise.all([sample(), work().finally(finish)]);
  return seen;
}

async function tasksOn({ site }: PostgresShop, machine: string): Promise<readonly string[]> {
  const lists = await Promise.all(SERVICES.map((app) => site.members(app)));
  return lists.flat().flatMap((member) => (member.machine === machine ? [member.taskId] : []));
}
