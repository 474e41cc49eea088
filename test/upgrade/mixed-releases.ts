/**
 * A cluster of two releases under a stream of tasks, none of which may be lost. In the first half, masters alternate between
 * the release and today's build. In the second half, the agents are upgraded. The status updates that the framework received
 * are then compared with what the tasks wrote.
 *
 * MESOCTL_TEST_PROGRAM names another program to upgrade to, such as the single executable of a release candidate.
 * MESOCTL_SEED repeats the steps, but not their timing.
 */
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, expect, type TestContext } from 'vitest';
import { seededRandom } from '../../src/base/random.js';
import { isLong, soakDurationMs } from '../harness/long.js';
import { mesoctlPath } from '../harness/process.mjs';
import { testSeed } from '../harness/seed.js';
import { createSteps, type StepBody } from '../harness/steps.js';
import { type Audit, audit } from './mixed-audit.js';
import { DEADLINE_MS, MixedCluster, runProgram } from './mixed-cluster.js';
import { planAgents, planMasters, type Step } from './mixed-plan.js';
import type { Release } from './released.js';
import { buildBeforeAll } from './rolling-upgrade.js';

/** Each wait has its own deadline. This timeout detects a hang outside of those waits. */
const TIMEOUT_MS = 10 * DEADLINE_MS;

export function declareMixedReleaseTests(release: Release): void {
  // The short form takes every kind of step once, without pauses between them.
  const halfMs = isLong ? soakDurationMs('1h') / 2 : 0;
  const program = resolve(process.env.MESOCTL_TEST_PROGRAM ?? mesoctlPath);
  const seed = testSeed();
  const random = seededRandom(seed);
  const plan = { masters: planMasters(halfMs, random), agents: planAgents(halfMs, random) };
  const released = buildBeforeAll(release);
  const history: string[] = [];
  let cluster: MixedCluster;
  let hasFailed = false;
  let beganMs = 0;
  let endedMs = 0;

  const addStep = createSteps();
  const step = (title: string, body: StepBody) => {
    const run = (context: TestContext) => {
      context.onTestFailed(() => {
        hasFailed = true;
      });
      return body(context);
    };
    addStep(title, run, { timeout: halfMs + TIMEOUT_MS });
  };

  /** Spreads the steps over the half that begins at `fromMs`. A late step waits only for the step before it. */
  async function takeSteps(steps: readonly Step[], fromMs: number): Promise<string> {
    const untilDue = (index: number) =>
      sleep(Math.max(0, beganMs + fromMs + (index * halfMs) / steps.length - performance.now()));
    for (const [index, next] of steps.entries()) {
      await untilDue(index);
      const startedMs = performance.now();
      const action = await cluster.take(next);
      history.push(
        `at ${seconds(startedMs - beganMs)}: ${action}; recovered after ${seconds(performance.now() - startedMs)}`,
      );
    }
    await untilDue(steps.length);
    return `${steps.length} steps`;
  }

  beforeAll(async () => {
    expect(await runProgram(program, ['--version'])).toMatchObject({ status: 0 });
    cluster = await MixedCluster.start(released(), program);
  }, TIMEOUT_MS);

  afterAll(async () => {
    try {
      if (!hasFailed) return;
      const command = `MESOCTL_SEED=${seed} npm run test:${isLong ? 'long' : 'system'} -- upgrade`;
      console.error([...history, `The logs are in ${cluster.keepLogs()}. Repeat with: ${command}`].join('\n'));
    } finally {
      await cluster?.stop();
    }
  }, TIMEOUT_MS);

  step('the released masters and agents run long and short tasks', async () => {
    await cluster.fill(random);
    beganMs = performance.now();
  });

  step('masters are upgraded and downgraded until all are new', () => takeSteps(plan.masters, 0));

  step('agents are upgraded, with restarts of agents and masters in between', () => takeSteps(plan.agents, halfMs));

  step('masters of each version led the other version, and agents of both ran together', () => {
    expect(Object.entries(cluster.mixedMs).filter(([, ms]) => ms === 0)).toEqual([]);
  });

  step('the long tasks still have their first pids', () => {
    expect(cluster.changedLongTasks()).toEqual([]);
  });

  if (release.hasServices)
    step('no instance or job run was restarted, and the rollout in progress can be completed', async () => {
      await cluster.workload?.untilUnchanged();
      await cluster.workload?.finishRollout();
      await cluster.workload?.remove();
    });

  step('the framework receives a terminal update for every launch', async () => {
    endedMs = performance.now();
    await cluster.drain();
  });

  step('nothing is left allocated or running', () => cluster.untilEmpty());

  step(
    'each task ran once and was reported as finished, or never started and was reported as dropped',
    async (context) => {
      const result = audit(cluster.framework.launches, cluster.evidence.read());
      await context.annotate(formatFigures(cluster, result, beganMs, endedMs));
      expect(result.faults).toEqual([]);
    },
  );
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function formatFigures(cluster: MixedCluster, { finished, dropped }: Audit, beganMs: number, endedMs: number): string {
  const { counts, mixedMs, framework } = cluster;
  const times = [beganMs, ...finished.map(({ atMs }) => atMs).filter((atMs) => atMs > beganMs), endedMs];
  const gapMs = times.reduce((max, atMs, at) => Math.max(max, atMs - (times[at - 1] ?? atMs)), 0);
  const answers = dropped.map(({ heard }) => `${heard.at(-1)?.state} ${heard.at(-1)?.reason}`);
  const byAnswer = [...new Set(answers)].map((one) => `${answers.filter((other) => other === one).length} ${one}`);
  const figures = {
    'tasks were launched for': seconds(endedMs - beganMs),
    'tasks launched': framework.launches.size,
    'tasks finished': finished.length,
    'launches dropped': dropped.length === 0 ? 0 : `${dropped.length} (${byAnswer.join(', ')})`,
    'masters replaced by the other release': counts.masters,
    'of these, downgrades': counts.back,
    'agents replaced': counts.agents,
    'restarts as the same release': counts.restarts,
    'of all these, by kill -9': counts.kills,
    'leader changes': counts.leaderChanges,
    'transfers by command': counts.transfers,
    'an old master led new ones for': seconds(mixedMs.old),
    'a new master led old ones for': seconds(mixedMs.new),
    'agents of both releases ran for': seconds(mixedMs.agents),
    'longest time without a launch that ran': seconds(gapMs),
  };
  return Object.entries(figures)
    .map(([name, value]) => `${name}: ${value}`)
    .join('\n');
}
