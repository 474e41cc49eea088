/** A year of operation, judged from outside. test/README.md describes the model and what it omits. */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { assertPresent } from '../../src/base/assert.js';
import { type Random, seededRandom, shuffle } from '../../src/base/random.js';
import { isLong, soakDurationMs } from '../harness/long.js';
import { until } from '../harness/process.mjs';
import { testSeed } from '../harness/seed.js';
import { checkOutRelease, releaseOf } from '../upgrade/released.js';
import { ACTIONS, type ActionName, rescue, type Scene } from './actions.js';
import { Advice } from './advice.js';
import { OutsideFramework } from './framework.js';
import { Judge } from './judge.js';
import { Lab } from './lab.js';
import { Shop } from './shop.js';
import { Site, WAIT } from './site.js';

/** The short form has fixed actions, and outlasts the tokens and the route's certificate once. */
const SHORT_ACTIONS: readonly ActionName[] = [
  'release a version that crashes',
  'rename the web service',
  'rotate the database password',
  'roll back',
  'drain and reboot an agent',
  "lose the database's machine, and restore",
];
const SEED = isLong ? testSeed() : 1;
const DAYS = isLong ? 400 : 100;
/** The long form has one action for each such part of `--duration`, so that a seed repeats on a slower machine. */
const ACTION_MS = 70_000;
/** The least real time of a week. The leader evaluates its problems this often. */
const WEEK_MS = 5_000;
const DURATION_MS = soakDurationMs('15m');

/** Every action occurs once before any occurs again. */
function chooseActions(random: Random): readonly ActionName[] {
  if (!isLong) return SHORT_ACTIONS;
  const [count, chosen] = [Math.ceil(DURATION_MS / ACTION_MS), [] as ActionName[]];
  while (chosen.length < count) chosen.push(...shuffle(Object.keys(ACTIONS) as ActionName[], random));
  return chosen.slice(0, count);
}

/** Advances the clocks, and gives the product time to react. */
async function passWeek({ judge, shop, site }: Scene, advice: Advice): Promise<void> {
  const completeBackup = judge.beginBackup();
  if (site.calendar.skipToNextWeek()) {
    const dueMs = site.calendar.nowMs - 60_000;
    const isSaved = async () => Date.parse((await shop.volume()).backup?.last_at ?? '') > dueMs;
    await until('the scheduled backup is listed', isSaved, WAIT);
    completeBackup();
    site.note('the scheduled backup is complete');
  } else await Promise.all([shop.volume(), sleep(WEEK_MS)]);
  await advice.follow();
  // On a busy machine, a warning can take longer than two such weeks. If none comes, the certificate expires.
  const isAboutToExpire = () => Math.floor((site.certificateExpiryDay - site.calendar.day) / 7) === 0;
  for (let round = 0; round < 12 && isAboutToExpire(); round++) await sleep(WEEK_MS).then(() => advice.follow());
}

async function operate(scene: Scene, lab: Lab, advice: Advice, actions: readonly ActionName[]): Promise<void> {
  const { framework, judge, shop, site } = scene;
  const attempt = (work: Promise<unknown>) =>
    work.catch((error: Error) => {
      judge.report('operator', error.message);
      return rescue(scene);
    });
  const checkService = async () => {
    for (const visitors of [shop.visitors, framework.visitors])
      if (judge.checkVisits(visitors)) await attempt(judge.excusing([visitors], async () => undefined));
    await judge.checkRows();
    judge.checkRuns(lab);
  };
  const weeks = Math.ceil(DAYS / 7) + 1;
  for (let [week, done] = [1, 0]; week <= weeks; week++) {
    await passWeek(scene, advice);
    await checkService();
    judge.measure();
    // The actions are spread evenly, and the last weeks show that the cluster has recovered from them.
    for (const name of actions.slice(done, Math.floor((actions.length * week) / (weeks - 1)))) {
      done++;
      await judge.expectNoProblems();
      site.note(name);
      await attempt(ACTIONS[name](scene));
      await checkService();
    }
  }
  let hasFinished = false;
  void lab.finish().then(() => {
    hasFinished = true;
  });
  await until("the lab's last runs end", () => hasFinished, { ...WAIT, deadlineMs: 2 * WAIT.deadlineMs });
  await judge.expectNoProblems();
  await checkService();
}

test(`two teams work for ${DAYS} days, and their operator only follows the advice`, {
  timeout: 3_600_000 + (isLong ? 4 * DURATION_MS : 0),
}, async () => {
  const commit = process.env.MESOCTL_TEST_RELEASE;
  const site = new Site(isLong ? 3 : 1, commit === undefined ? undefined : await checkOutRelease(releaseOf(commit)));
  const [shop, lab, framework, advice] = [new Shop(site), new Lab(site), new OutsideFramework(site), new Advice(site)];
  const judge = new Judge(site, shop, advice);
  onTestFinished(async () => {
    shop.visitors.stop();
    await Promise.all([lab.stop(), framework.stop()]);
    await site.stop();
  });
  const random = seededRandom(SEED);
  const pick = <T>(items: readonly T[]) =>
    assertPresent(items[Math.floor(random.next() * items.length)], 'there is a choice');

  await site.start();
  await judge.excusing([shop.visitors, framework.visitors], () => Promise.all([shop.start(), framework.start()]));
  await lab.start();
  await operate({ site, shop, framework, judge, pick }, lab, advice, chooseActions(random)).then(
    () => judge.checkGrowth(),
    (error: Error) =>
      judge.report('operator', `the run cannot continue: ${error.message}\n${site.cluster.site.logs()}`),
  );
  expect(judge.violations, `MESOCTL_SEED=${SEED}, after this history:\n${site.history.join('\n')}\n`).toEqual([]);
});
