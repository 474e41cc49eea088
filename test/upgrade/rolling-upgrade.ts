/** The parts that the rolling upgrade tests of all releases share. */
import { afterAll, beforeAll, describe, expect } from 'vitest';
import type { Json } from '../harness/api.mjs';
import type { Daemon } from '../harness/cluster.mjs';
import { isLong } from '../harness/long.js';
import { createSteps, type StepBody } from '../harness/steps.js';
import { BUILD_TIMEOUT_MS, checkOutRelease, type Release, type ReleasedCheckout } from './released.js';
import { RollingCluster, type Shutdown } from './rolling-cluster.js';

export const STEP_OPTIONS = { timeout: 10 * 60_000 };

export interface Scenario {
  readonly cluster: () => RollingCluster;
  readonly step: (title: string, body: StepBody) => void;
  readonly shutdown: Shutdown;
}

/** Builds the release before the tests of the calling file, and returns a getter for the build. */
export function buildBeforeAll(release: Release): () => ReleasedCheckout {
  let checkout: ReleasedCheckout;
  beforeAll(async () => {
    checkout = await checkOutRelease(release);
  }, BUILD_TIMEOUT_MS);
  return () => checkout;
}

/** Declares steps on three masters and two agents. The long form repeats them with SIGKILL in place of SIGTERM. */
export function describeRollingUpgrade(released: () => ReleasedCheckout, declare: (scenario: Scenario) => void): void {
  const shutdowns: readonly Shutdown[] = isLong ? ['stop', 'kill'] : ['stop'];
  for (const shutdown of shutdowns)
    describe(`three masters and two agents, replaced after ${shutdown === 'kill' ? 'SIGKILL' : 'SIGTERM'}`, () =>
      declare({ ...startScenario(released, 3), shutdown }));
}

/** Declares the steps for a release from 0.3.0 on, whose cluster has a team, a pushed image and a project. */
export function declareUpgradeWithProject({ cluster, step, shutdown }: Scenario): void {
  step('one master is upgraded, leads, follows and is downgraded', () => upgradeFirstMaster(cluster(), shutdown));

  step('the other masters are upgraded, each while it leads', () => upgradeOtherMasters(cluster(), shutdown));

  step("the history has the release's changes and the upgrades", async () => {
    const { changes } = (await cluster().callExtension('GET_HISTORY', { since: 0 })).history;
    expect(changes.map(({ kind }: Json) => kind)).toEqual(expect.arrayContaining(['team', 'quota', 'upgrade']));
  });

  step('the agents are upgraded, and their tasks keep running', () => upgradeAgents(cluster(), shutdown));

  step('the leader and an agent can be downgraded afterwards, as `upgrade check` predicts', async () => {
    for (const daemon of [await cluster().leader(), cluster().agents[0]])
      expect(await downgradeAndUpgrade(cluster(), daemon, shutdown)).toBe(true);
  });

  step('the rollout that the release started is promoted, and keeps its canary', () =>
    cluster().workload.finishRollout(),
  );

  step("deploying the project's file again restarts nothing, and a new task finds the data in its volume", async () => {
    const before = await cluster().untilRunning('notes/writer', 1);
    await cluster().deployProject('new');
    expect(await cluster().untilRunning('notes/writer', 1)).toEqual(before);
    expect(await cluster().run('new', 'job', 'run', 'notes.reader')).toBe('started\n');
  });
}

export function describeSingleMasterUpgrade(released: () => ReleasedCheckout): void {
  describe('a single master and two agents', () => {
    const { cluster, step } = startScenario(released, undefined);
    step('each daemon opens the work directory of its predecessor', async () => {
      const rolling = cluster();
      for (const daemon of [...rolling.masters, ...rolling.agents]) {
        await rolling.replace(daemon, 'new');
        await rolling.check();
      }
      await rolling.change();
      return rolling.report;
    });
  });
}

function startScenario(released: () => ReleasedCheckout, masters: number | undefined): Omit<Scenario, 'shutdown'> {
  let rolling: RollingCluster | undefined;
  const addStep = createSteps();
  const step = (title: string, body: StepBody) => addStep(title, body, STEP_OPTIONS);
  const cluster = () => {
    if (rolling === undefined) throw new Error('The cluster has not started');
    return rolling;
  };
  beforeAll(async () => {
    rolling = await RollingCluster.start(released(), masters);
  }, STEP_OPTIONS.timeout);
  afterAll(() => rolling?.stop(), STEP_OPTIONS.timeout);
  step("the released daemons hold tasks, a volume and an operator's settings", () => cluster().check());
  return { cluster, step };
}

/** Upgrades one follower, lets it lead and follow, downgrades it, and upgrades it again. */
export async function upgradeFirstMaster(
  rolling: RollingCluster,
  shutdown: Shutdown,
  whileItLeads?: () => Promise<void>,
): Promise<string> {
  const [first, other] = await followersOf(rolling);
  await rolling.replace(first, 'new', shutdown);
  await rolling.check();
  await rolling.transferTo(first);
  await rolling.check();
  await whileItLeads?.();
  await rolling.change();
  await rolling.exchangeSnapshots();
  await rolling.transferTo(other);
  await rolling.change();
  await rolling.exchangeSnapshots();
  if (!(await downgradeAndUpgrade(rolling, first, shutdown))) throw new Error('The release refused the work directory');
  return rolling.report;
}

/** Upgrades each master that still runs the release, while it leads. */
export async function upgradeOtherMasters(rolling: RollingCluster, shutdown: Shutdown): Promise<string> {
  for (const master of rolling.masters.filter((one) => rolling.ageOf(one) === 'old')) {
    await rolling.transferTo(master);
    // `upgradeFirstMaster` has checked a mixed cluster whose leader runs the release.
    if (isLong) await rolling.check();
    await rolling.replace(master, 'new', shutdown);
    await rolling.check();
  }
  const missing = (['old', 'new'] as const).filter((age) => !rolling.ledOthers.has(age));
  if (missing.length > 0) throw new Error(`No ${missing.join(' or ')} master led a master of the other version`);
  return rolling.report;
}

export async function upgradeAgents(rolling: RollingCluster, shutdown: Shutdown): Promise<string> {
  for (const agent of rolling.agents) {
    await rolling.replace(agent, 'new', shutdown);
    await rolling.check();
  }
  await rolling.change();
  return rolling.report;
}

/** Returns whether the release started on the daemon's work directory. */
export async function downgradeAndUpgrade(
  rolling: RollingCluster,
  daemon: Daemon | undefined,
  shutdown: Shutdown,
): Promise<boolean> {
  if (daemon === undefined) throw new Error('The cluster has no such daemon');
  const hasStarted = await rolling.downgrade(daemon, shutdown);
  if (hasStarted) await rolling.check();
  await rolling.replace(daemon, 'new', shutdown);
  await rolling.check();
  return hasStarted;
}

export async function followersOf(rolling: RollingCluster): Promise<readonly [Daemon, Daemon]> {
  const leader = await rolling.leader();
  const [first, second] = rolling.masters.filter((master) => master !== leader);
  if (first === undefined || second === undefined) throw new Error('The cluster has fewer than two followers');
  return [first, second];
}
