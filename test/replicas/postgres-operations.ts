/** What an operator does rarely, or while something else is wrong. Each returns what it measured. */
import { expect } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { observe, reactivate, untilDrained, untilReplicating } from './postgres-faults.js';
import { DB, ETCD, expectSuccess, type PostgresShop, SERVICES, secondsOf } from './postgres-shop.js';
import { MACHINES } from './site.js';

export async function releaseFirst(shop: PostgresShop, ...flags: readonly string[]): Promise<string> {
  const startedMs = Date.now();
  expectSuccess(await shop.deploy(flags));
  const endedMs = Date.now();
  for (const app of SERVICES) {
    const members = await shop.site.members(app);
    expect(members).toMatchObject([0, 1, 2].map((index) => ({ index, isReady: true })));
    expect(members.map(({ machine }) => machine).sort()).toEqual(MACHINES);
  }
  const { release } = JSON.parse(await shop.site.must('project show shop --json'));
  const releaseMs = Date.parse(release.ended_at) - Date.parse(release.created_at);
  return `took ${secondsOf(releaseMs)}, and ${secondsOf(endedMs - startedMs)} with the builds`;
}

export async function releaseOnTwoAgents(shop: PostgresShop): Promise<string> {
  const { site } = shop;
  await site.must('agent deactivate', site.hostOf('a3'));
  expectSuccess(await shop.deploy(['--detach']));
  // Patroni cannot become ready yet, because etcd reports its version only after all members have started once.
  const runningOf = async (app: string) => (await site.members(app)).filter(({ isRunning }) => isRunning);
  for (const app of SERVICES) {
    await site.cluster.until(`two members of ${app} run`, async () => (await runningOf(app)).length >= 2);
    expect((await runningOf(app)).map(({ machine }) => machine).sort()).toEqual(['a1', 'a2']);
    expect((await site.run('why app', app)).stdout).toContain('unique');
  }
  await site.must('agent reactivate', site.hostOf('a3'));
  return releaseFirst(shop, '--no-build');
}

export async function correctFirstRelease(shop: PostgresShop): Promise<string> {
  const broken = await shop.deploy([], (text) => text.replace('ETCD_NAME: etcd-', 'ETCD_NAME: typo-'));
  expect(broken.status).not.toBe(0);
  expect((await shop.site.members(ETCD)).filter(({ isReady }) => isReady)).toEqual([]);
  return releaseFirst(shop, '--no-build');
}

export async function releaseWithMachineDown(shop: PostgresShop, machine: string): Promise<string> {
  const { site } = shop;
  const startedMs = Date.now();
  const absent = await memberOn(shop, DB, machine);
  const survivors = async () => {
    const members = (await Promise.all(SERVICES.map((app) => site.members(app)))).flat();
    return members.filter((member) => member.machine !== machine && member.isRunning).map(({ taskId }) => taskId);
  };
  const before = await survivors();
  await site.cutPower(machine);
  await site.cluster.until(`the members on ${machine} are not ready`, async () => {
    const members = await Promise.all(SERVICES.map((app) => memberOn(shop, app, machine)));
    return members.every(({ isReady }) => !isReady);
  });

  const { status, stderr, stdout } = await shop.release('--timeout', '30s');
  expect(status).not.toBe(0);
  expect(stdout + stderr).toMatch(new RegExp(`db[-/]${absent.index}`));
  expect(await survivors()).toEqual(before);

  await site.boot(machine);
  expectSuccess(await shop.redeploy('--no-build'));
  return shop.audit(startedMs);
}

export async function drainTwo(shop: PostgresShop, machines: readonly string[]): Promise<string> {
  const { site } = shop;
  const startedMs = Date.now();
  const { fewestRunning } = await observe(shop, async () => {
    const drains = machines.map((name) => site.must('agent drain --yes', site.hostOf(name)).then(() => name));
    const first = await Promise.race(drains);
    const second = machines.find((name) => name !== first) ?? '';
    await untilDrained(shop, first);
    await shop.untilWritten();
    for (const app of SERVICES) expect(await memberOn(shop, app, second)).toMatchObject({ isRunning: true });
    await site.must('agent reactivate', site.hostOf(first));
    await Promise.all(drains);
    await untilDrained(shop, second);
    await shop.untilWritten();
    await reactivate(shop, second);
  });
  expect(fewestRunning).toBe(2);
  return shop.audit(startedMs);
}

export async function drainPastDeadline(shop: PostgresShop, first: string, second: string): Promise<string> {
  const { site } = shop;
  const startedMs = Date.now();
  const absent = await memberOn(shop, DB, first);
  await site.must('agent drain --yes', site.hostOf(first));
  await untilDrained(shop, first);
  const before = await shop.taskIds();

  const { status, stderr, stdout } = await site.run('agent drain --yes --deadline 15s', site.hostOf(second));
  expect(status).not.toBe(0);
  expect(stdout + stderr).toMatch(new RegExp(`db[-/]${absent.index}`));
  await shop.untilWritten();
  expect(await shop.taskIds()).toEqual(before);

  await site.run('agent reactivate', site.hostOf(second));
  await reactivate(shop, first);
  return shop.audit(startedMs);
}

/** `lost` must not have the primary. */
export async function replaceMachine(shop: PostgresShop, lost: string, spare: string): Promise<string> {
  const { site } = shop;
  const members = await Promise.all(SERVICES.map((app) => memberOn(shop, app, lost)));
  await site.cutPower(lost);
  await site.addMachine(spare);
  await site.cluster.until(`${lost} is missed`, async () => !(await memberOn(shop, DB, lost)).isReady);
  await shop.untilWritten();

  const startedMs = Date.now();
  await site.must('agent gone', site.hostOf(lost), '--confirm', site.hostOf(lost));
  for (const [at, app] of SERVICES.entries())
    await site.must(`volume delete ${app}/${members[at]?.index} --confirm ${app}`);
  await site.untilReady(...SERVICES);
  const tookMs = Date.now() - startedMs;
  for (const [at, app] of SERVICES.entries())
    expect(await memberOn(shop, app, spare)).toMatchObject({ index: members[at]?.index, isReady: true });
  await untilReplicating(shop);
  const pauses = await shop.audit(startedMs);
  expect(shop.failuresSince(startedMs)).toBe(0);
  return `took ${secondsOf(tookMs)}; ${pauses}`;
}

/** Moves the members of one machine, with their volumes, to a new one. */
export async function moveMembers(shop: PostgresShop, from: string, to: string): Promise<string> {
  const { site } = shop;
  await markVolumes(shop);
  const members = await Promise.all(SERVICES.map((app) => memberOn(shop, app, from)));
  await site.addMachine(to);
  const startedMs = Date.now();
  await site.must('agent drain --yes', site.hostOf(from));
  await untilDrained(shop, from);
  for (const [at, app] of SERVICES.entries()) {
    const [volume, archive] = [`${app}/${members[at]?.index}`, site.cluster.path(`moved-${at}.tar`)];
    await site.must('volume export', volume, archive);
    await site.must('volume import', volume, archive, '--agent', site.hostOf(to));
  }
  await site.untilReady(...SERVICES);
  const tookMs = Date.now() - startedMs;
  for (const [at, app] of SERVICES.entries()) {
    expect(await memberOn(shop, app, to)).toMatchObject({ index: members[at]?.index, isReady: true });
    expect(await readMarks(shop, app)).toEqual([0, 1, 2]);
  }
  await untilReplicating(shop);
  return `took ${secondsOf(tookMs)}; ${await shop.audit(startedMs)}`;
}

/** Writes each member's index into its volume. */
export async function markVolumes({ site }: PostgresShop): Promise<void> {
  for (const app of SERVICES)
    for (const { index, taskId } of await site.members(app))
      await site.must(`task exec ${taskId} -- sh -c`, `echo ${index} >/data/mark`);
}

/** Returns what `markVolumes` wrote, in the order of the members' present indexes. */
export async function readMarks({ site }: PostgresShop, app: string): Promise<readonly number[]> {
  const reads = (await site.members(app)).map(({ taskId }) => site.must(`task exec ${taskId} -- cat /data/mark`));
  return (await Promise.all(reads)).map((text) => Number.parseInt(text, 10));
}

async function memberOn({ site }: PostgresShop, app: string, machine: string) {
  const member = (await site.members(app)).find((one) => one.machine === machine);
  return assertPresent(member, `${app} has a member on ${machine}`);
}
