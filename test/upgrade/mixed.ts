/**
 * A cluster of two releases under a stream of tasks, none of which may be lost. In the first half masters go back and forth between the
 * released version and today's; in the second, agents are upgraded. What the framework heard is compared with what the tasks wrote.
 * Run: node --import tsx test/upgrade/mixed.ts [--duration 1h] [--new PROGRAM] [--seed N]. PROGRAM is today's mesoctl; default: this
 * checkout's, which needs a built dist/. Needs the whole history of git. The seed repeats the steps, not their timing.
 */
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { seededRandom } from '../../src/base/random.js';
import { parseDuration } from '../../src/base/text/duration.js';
import { commitSeed } from '../harness/commit-seed.js';
import { mesoctlPath } from '../harness/process.mjs';
import { Tier } from '../harness/tier.mjs';
import { type Audit, audit } from './mixed-audit.js';
import { DEADLINE_MS, MixedCluster, runProgram } from './mixed-cluster.js';
import { AGENTS, MASTERS, planAgents, planMasters, type Step } from './mixed-plan.js';
import { checkOutReleased, RELEASED_COMMIT, type ReleasedCheckout } from './released.js';

const USAGE = 'usage: node --import tsx test/upgrade/mixed.ts [--duration 1h] [--new PROGRAM] [--seed N]';
const FAULTS_SHOWN = 20;
/** A case ends at the deadline of one of its waits; this is for what has none. */
const CASE_DEADLINE_MS = 10 * DEADLINE_MS;

function readOptions(): { durationMs: number; program: string; seed: number } {
  try {
    const text = { type: 'string' } as const;
    const { values } = parseArgs({ options: { duration: text, new: text, seed: text } });
    const durationMs = parseDuration(values.duration ?? '90s');
    if (typeof durationMs !== 'number') throw new Error(`--duration: ${durationMs.message}`);
    if (values.seed !== undefined && !/^\d+$/.test(values.seed)) throw new Error('--seed takes a whole number');
    return { durationMs, program: resolve(values.new ?? mesoctlPath), seed: Number(values.seed ?? commitSeed()) };
  } catch (error) {
    console.error(`${(error as Error).message}\n${USAGE}`);
    return process.exit(2);
  }
}

const { durationMs, program, seed } = readOptions();
const random = seededRandom(seed);
const partMs = durationMs / 2;
const plan = { masters: planMasters(partMs, random), agents: planAgents(partMs, random) };
const tier = new Tier('mixed', undefined);
let released: ReleasedCheckout | undefined;
let cluster: MixedCluster | undefined;
let hasFailed = false;
let beganMs = 0;
let endedMs = 0;

function add(name: string, run: () => Promise<string | undefined> | string | undefined, lastsMs = 0): void {
  const noted = async () => {
    try {
      return await run();
    } catch (error) {
      hasFailed = true;
      throw error;
    }
  };
  tier.add(name, noted, { deadlineMs: lastsMs + CASE_DEADLINE_MS });
}

function current(): MixedCluster {
  if (cluster === undefined) throw new Error('there is no cluster: an earlier case failed');
  return cluster;
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

function failWith(faults: readonly string[]): void {
  if (faults.length > 0) throw new Error(`faults: ${faults.length}\n${faults.slice(0, FAULTS_SHOWN).join('\n')}`);
}

/** Spreads the steps over the half that begins at `fromMs` of the run; a late step waits for nothing but the one before it. */
async function takeSteps(steps: readonly Step[], fromMs: number): Promise<string> {
  if (hasFailed) throw new Error('an earlier case failed');
  const waitForTurn = (at: number) =>
    sleep(Math.max(0, beganMs + fromMs + (at * partMs) / steps.length - performance.now()));
  for (const [at, step] of steps.entries()) {
    await waitForTurn(at);
    const startedMs = performance.now();
    const done = await current().take(step);
    console.log(`  at ${seconds(startedMs - beganMs)}: ${done}; whole after ${seconds(performance.now() - startedMs)}`);
  }
  await waitForTurn(steps.length);
  return `${steps.length} steps`;
}

function printFigures({ counts, mixedMs, framework }: MixedCluster, { finished, dropped }: Audit): void {
  const times = [beganMs, ...finished.map(({ atMs }) => atMs).filter((atMs) => atMs > beganMs), endedMs];
  const gapMs = times.reduce((most, atMs, at) => Math.max(most, atMs - (times[at - 1] ?? atMs)), 0);
  const answers = dropped.map(({ heard }) => `${heard.at(-1)?.state} ${heard.at(-1)?.reason}`);
  const byAnswer = [...new Set(answers)].map((one) => `${answers.filter((other) => other === one).length} ${one}`);
  const figures = {
    'tasks were launched for': seconds(endedMs - beganMs),
    'tasks launched': framework.launches.size,
    'tasks finished': finished.length,
    'launches dropped': dropped.length === 0 ? 0 : `${dropped.length} (${byAnswer.join(', ')})`,
    'masters replaced by the other release': counts.masters,
    'of these, goings back': counts.back,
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
  for (const [name, value] of Object.entries(figures)) console.log(`  ${name}: ${value}`);
}

console.log(`seed ${seed}, ${seconds(durationMs)}, new: ${program}`);
add(`the new program runs, and ${RELEASED_COMMIT} is built from the history`, async () => {
  const { status, output } = await runProgram(program, ['--version']);
  if (status !== 0) throw new Error(`${program} --version: ${status}\n${output}`);
  released = checkOutReleased();
  return output;
});
add(`${MASTERS} masters and ${AGENTS} agents of ${RELEASED_COMMIT} run long and short tasks`, async () => {
  if (released === undefined) throw new Error('nothing is built');
  cluster = await MixedCluster.start(released, program);
  await cluster.fill(random);
  beganMs = performance.now();
  return undefined;
});
add('masters go back and forth between the releases, until all are new', () => takeSteps(plan.masters, 0), partMs);
add('agents are upgraded, and agents and masters restart in between', () => takeSteps(plan.agents, partMs), partMs);
add('masters of each release led the other, and agents of both ran together', () => {
  const { mixedMs } = current();
  if (Object.values(mixedMs).includes(0)) throw new Error(`milliseconds of each: ${JSON.stringify(mixedMs)}`);
  return undefined;
});
add('the long tasks have their first pids', () => {
  failWith(current().changedLongTasks());
  return undefined;
});
add('the framework hears the end of every launch', async () => {
  endedMs = performance.now();
  await current().drain();
  return undefined;
});
add('nothing is left allocated or running', async () => {
  await current().untilEmpty();
  return undefined;
});
add('each task ran once and was reported as finished, or never began and was reported as dropped', () => {
  const found = audit(current().framework.launches, current().evidence.read());
  printFigures(current(), found);
  failWith(found.faults);
  return undefined;
});
await tier.run(async () => {
  try {
    if (hasFailed && cluster !== undefined) console.log(`seed ${seed}; the logs are kept in ${cluster.keepLogs()}`);
  } finally {
    await cluster?.stop();
    released?.remove();
  }
});
