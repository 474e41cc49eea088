/**
 * Two frameworks on libprocess drivers, two on the v1 API and the built-in framework compete for one cluster, while
 * masters, agents and schedulers are killed. After each round of kills the shares must return to the configured
 * weights, and at the end no task may be lost (invariants.ts).
 */
import { loadavg } from 'node:os';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { isLong, soakDurationMs } from '../../harness/long.js';
import { testSeed } from '../../harness/seed.js';
import { goScheduler } from '../framework.js';
import { shareZooKeeper } from '../shared-zookeeper.js';
import {
  findSafetyViolations,
  findShareViolations,
  findTaskViolations,
  sharesOf,
  sum,
  TASK_SLOTS,
} from './invariants.js';
import { Killer } from './killer.js';
import { SoakCluster } from './soak-cluster.js';
import { meanTasks } from './task-markers.js';

/** Shares have recovered once they hold for this long, which is about one task's lifetime. */
const HELD_MS = 4_000;
/** Minimum duration for checking the shares of the whole run. In a shorter run, one outage skews them too much. */
const MIN_OVERALL_SHARE_CHECK_MS = 5 * 60_000;
const MARGIN_MS = 10 * 60_000;

/** New rounds of kills start for this long. */
const DURATION_MS = isLong ? soakDurationMs('10m') : 15_000;

const zooKeeper = shareZooKeeper();
let site: SoakCluster;

beforeAll(async () => {
  // The build blocks the event loop and can take long, so it comes before the cluster starts.
  goScheduler();
  site = await SoakCluster.start(zooKeeper().url('/soak'));
}, MARGIN_MS);

afterAll(() => site?.stop());

test('five frameworks share by weight and lose no task while masters, agents and schedulers are killed', {
  timeout: DURATION_MS + MARGIN_MS,
}, async ({ annotate }) => {
  const seed = testSeed();
  const command = `MESOCTL_SEED=${seed} npm run ${isLong ? 'test:long' : 'test:system'} -- test/drivers/soak`;
  const figures = await runSoak(site, DURATION_MS, seed).catch((cause: unknown) => {
    throw new Error(`The soak failed. To repeat it: ${command}`, { cause });
  });
  await annotate(figures);
});

// This test also checks what ran before the soak failed.
test('no task of the soak runs twice or is reported with the wrong result', () => {
  const reportedResults = site.reportedResults();
  expect(findSafetyViolations(site.executions(), reportedResults)).toEqual([]);
});

async function runSoak(site: SoakCluster, lengthMs: number, seed: number): Promise<string> {
  await site.beginWork();
  await sharesHold(site, 'before any kill');
  const killer = new Killer(site, seededRandom(seed));
  const began = Date.now();
  do {
    await killer.round();
    await sharesHold(site, `after round ${killer.rounds.length} (${killer.rounds.at(-1)?.join(', ')})`);
  } while (Date.now() - began < lengthMs);
  const whole = meanTasks(site.executions(), began, Date.now());
  const tasks = await allTasksEnd(site);
  await nothingIsLeft(site);
  const figures = [
    formatKills(killer),
    tasks,
    formatShares(whole),
    `load ${loadavg()[lengthMs < 60_000 ? 0 : 1]?.toFixed(1)}`,
  ];
  const unfair = lengthMs < MIN_OVERALL_SHARE_CHECK_MS ? [] : findShareViolations(whole);
  if (unfair.length > 0) throw new Error([...unfair, ...figures].join('\n'));
  return figures.join('; ');
}

function sharesHold(site: SoakCluster, when: string): Promise<void> {
  const since = Date.now();
  return site.untilNoViolations(`shares follow the weights ${when}`, () => {
    const now = Date.now();
    return now - since < HELD_MS
      ? ['too early']
      : findShareViolations(meanTasks(site.executions(), now - HELD_MS, now));
  });
}

async function allTasksEnd(site: SoakCluster): Promise<string> {
  site.endWork();
  const ofApp = await site.services.runningTasks();
  const reportedResults = () => {
    const all = site.reportedResults();
    // The app's task outlives its script, so TASK_RUNNING is its expected final state.
    for (const id of ofApp) all.set(id, { end: 'finished', statusText: 'that it runs' });
    return all;
  };
  await site.untilNoViolations('each task has exited, and its framework has received the result', () =>
    findTaskViolations(site.executions(), reportedResults()),
  );
  await Promise.all(site.frameworks.map((framework) => framework.stop()));
  await site.services.deleteApp();
  // Check again, now that no framework can launch tasks.
  await site.untilNoViolations('no task began late', () => findTaskViolations(site.executions(), reportedResults()));
  const ran = new Set(site.executions().map(({ id }) => id));
  const lost = [...reportedResults()]
    .filter(([id]) => !ran.has(id))
    .map(([, { statusText }]) => statusText.split(' ', 2).join(' '));
  return `${ran.size} tasks ran; ${lost.length} never did, as their frameworks heard (${tally(lost)})`;
}

async function nothingIsLeft(site: SoakCluster): Promise<void> {
  const errors = site.frameworks.flatMap((one) =>
    one.entries({ kind: 'error' }).map(({ text }) => `${one.name}: ${text}`),
  );
  const ended = [...site.cluster.masters, ...site.cluster.agents].filter(({ running }) => !running);
  const faults = [...errors, ...ended.map(({ name }) => `${name} has ended`)];
  if (faults.length > 0) throw new Error(`${faults.join('\n')}\n${site.describe()}`);
  await site.untilNoViolations('no process is left', () => site.otherProcesses());
}

function formatKills({ rounds }: Killer): string {
  const victims = rounds.flat();
  return `${victims.length} kills in ${rounds.length} rounds (${tally(victims)})`;
}

function tally(values: readonly string[]): string {
  const counts = [...new Set(values)].sort().map((one) => `${one} ${values.filter((each) => each === one).length}`);
  return counts.join(', ');
}

function formatShares(means: ReadonlyMap<string, number>): string {
  const shares = sharesOf(means).map(({ due, had, role }) => `${role} ${had.toFixed(2)} of ${due}`);
  return `${sum(means.values()).toFixed(1)} of ${TASK_SLOTS} places in use: ${shares.join(', ')}`;
}
