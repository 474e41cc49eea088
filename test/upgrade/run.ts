/**
 * The upgrade tier: a cluster of the released version becomes one of today's, one master and one agent after the other, under running tasks.
 * Run: node --import tsx test/upgrade/run.ts [--full]; --full tries every command at every step, and
 * does it all again with kill -9. Needs a built dist/ and the whole history of git.
 */
import assert from 'node:assert/strict';
import { Tier } from '../harness/tier.mjs';
import { checkDriver } from './driver.js';
import { checkLending } from './lending.js';
import { checkRefusedExecutor } from './refused-executor.js';
import { checkOutReleased, RELEASED_COMMIT, type ReleasedCheckout } from './released.js';
import { RollingCluster } from './rolling-cluster.js';
import { checkStore } from './store.js';
import { checkUserNamespaces } from './user-namespaces.js';

const DEADLINE_MS = 10 * 60_000;
const isFull = process.argv.includes('--full');
const COMMANDS_PER_STEP = isFull ? 10 : 3;
const tier = new Tier('upgrade', undefined);
let released: ReleasedCheckout | undefined;
let cluster: RollingCluster | undefined;

/** After a failure the cluster is of no use to the cases that follow. */
function add(name: string, run: () => Promise<string | undefined>): void {
  const runOrStop = () =>
    run().catch(async (error: unknown) => {
      await stopCluster();
      throw error;
    });
  tier.add(name, runOrStop, { deadlineMs: DEADLINE_MS });
}

function current(): RollingCluster {
  if (cluster === undefined) throw new Error('there is no cluster: an earlier case failed');
  return cluster;
}

async function stopCluster(): Promise<void> {
  const stopped = cluster;
  cluster = undefined;
  await stopped?.stop();
}

/** And forth again. Resolves with whether the released version started. */
async function sendFollowerBack(end: 'stop' | 'kill'): Promise<boolean> {
  const rolling = current();
  const leader = await rolling.leader();
  const follower = rolling.masters.find((master) => master !== leader);
  if (follower === undefined) throw new Error('no follower');
  const hasStarted = await rolling.goBack(follower, end);
  if (hasStarted) await rolling.check();
  await rolling.replace(follower, 'new', end);
  await rolling.check();
  return hasStarted;
}

/** Masters first, a follower before the leader, as an operator would; then agents. */
function addRollingUpgrade(end: 'stop' | 'kill'): void {
  const how = end === 'kill' ? ', by kill -9' : '';
  add(
    `three masters and two agents of ${RELEASED_COMMIT} hold tasks, a volume and an operator's settings${how}`,
    async () => {
      if (released === undefined) throw new Error('nothing is built');
      cluster = await RollingCluster.start(released, { masters: 3, commandsPerStep: COMMANDS_PER_STEP });
      await cluster.check();
      return undefined;
    },
  );
  add(`one master is replaced, leads, follows, and goes back${how}`, async () => {
    const rolling = current();
    const leader = await rolling.leader();
    const [first, other] = rolling.masters.filter((master) => master !== leader);
    if (first === undefined || other === undefined) throw new Error('no followers');
    await rolling.replace(first, 'new', end);
    await rolling.check();
    await rolling.transferTo(first);
    await rolling.check();
    const older = rolling.masters.filter((master) => rolling.ageOf(master) === 'old').map(({ name }) => name);
    await checkStore(rolling.masters, older);
    await rolling.change();
    await rolling.exchangeSnapshots();
    await rolling.transferTo(other);
    await rolling.change();
    await rolling.exchangeSnapshots();
    assert(await rolling.goBack(first, end), 'it was refused');
    await rolling.check();
    await rolling.replace(first, 'new', end);
    await rolling.check();
    return rolling.report;
  });
  add(`the others are replaced, each while it leads${how}`, async () => {
    const rolling = current();
    for (const master of rolling.masters.filter((one) => rolling.ageOf(one) === 'old')) {
      await rolling.transferTo(master);
      await rolling.check();
      await rolling.replace(master, 'new', end);
      await rolling.check();
    }
    const missing = (['old', 'new'] as const).filter((age) => !rolling.ledOthers.has(age));
    if (missing.length > 0) throw new Error(`no ${missing.join(' or ')} master led the other kind`);
    return rolling.report;
  });
  add(`an executor that an agent of ${RELEASED_COMMIT} refuses holds nothing${how}`, async () => {
    await checkRefusedExecutor((await current().leader()).url);
    return undefined;
  });
  add(`the agents are replaced, and their tasks run on${how}`, async () => {
    const rolling = current();
    const { possible, lasting } = (await rolling.askUpgrade()).back.agents;
    assert.deepEqual({ possible, lasting }, { possible: true, lasting: false });
    for (const agent of rolling.agents) {
      await rolling.replace(agent, 'new', end);
      await rolling.check();
    }
    await rolling.change();
    return rolling.report;
  });
  add(`an agent that goes back says why not, and its tasks run on${how}`, async () => {
    const rolling = current();
    const [agent] = rolling.agents;
    if (agent === undefined) throw new Error('no agent');
    assert(!(await rolling.goBack(agent, end)), 'it was not refused');
    await rolling.replace(agent, 'new', end);
    await rolling.check();
    return undefined;
  });
  add(`a master can go back after that, and harms nothing${how}`, async () => {
    assert(await sendFollowerBack(end), 'it was refused');
    return undefined;
  });
  add(`frameworks store what they like when all masters are new${how}`, async () => {
    await checkStore(current().masters, []);
    return undefined;
  });
  add(`a master that goes back then says why not, and harms nothing${how}`, async () => {
    assert.deepEqual((await current().askUpgrade()).registry.contents, ['STORE']);
    assert(!(await sendFollowerBack(end)), 'it was not refused');
    return undefined;
  });
  add(`the cluster stops${how}`, async () => {
    await stopCluster();
    return undefined;
  });
}

add(`${RELEASED_COMMIT} is built from the history`, () => {
  released = checkOutReleased();
  return Promise.resolve(undefined);
});
addRollingUpgrade('stop');
if (isFull) addRollingUpgrade('kill');
add(`an agent lends what it can spare to a master of ${RELEASED_COMMIT}`, async () => {
  if (released === undefined) throw new Error('nothing is built');
  await checkLending(released.binPath);
  return undefined;
});
add(`the address of a driver is stored only when no master of ${RELEASED_COMMIT} is left`, async () => {
  if (released === undefined) throw new Error('nothing is built');
  await checkDriver(released.binPath);
  return undefined;
});
add(`containers of ${RELEASED_COMMIT} with namespaces/user go on, and so do their volumes`, async () => {
  if (released === undefined) throw new Error('nothing is built');
  await checkUserNamespaces(released.binPath);
  return undefined;
});
add('a single master and its agents open the directories of their predecessors', async () => {
  if (released === undefined) throw new Error('nothing is built');
  cluster = await RollingCluster.start(released, { commandsPerStep: COMMANDS_PER_STEP });
  for (const daemon of [...cluster.masters, ...cluster.agents]) {
    await cluster.replace(daemon, 'new');
    await cluster.check();
  }
  await cluster.change();
  return cluster.report;
});
await tier.run(async () => {
  await stopCluster();
  released?.remove();
});
