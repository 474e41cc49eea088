/** The work of the three frameworks of shared-cluster.test.ts. Tasks only sleep, and record their start and end in files. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Random } from '../../src/base/random.js';
import type { Json } from '../harness/api.mjs';
import { until } from '../harness/process.mjs';
import type { FrameworkCluster } from './framework-cluster.js';
import { resourcesOf, type Singularity } from './singularity.js';
import { startWorkflow } from './toil.js';

const ROUND_WAIT = { deadlineMs: 900_000, pollMs: 2000 };
/** Longer than the limit of two minutes, so that a claim that starves the other frameworks fails the test. */
const BLOCKED_GANG_MS = 200_000;

/** A batch of work that has been submitted. */
export interface Round {
  readonly title: string;
  /** Waiting work can start if `nodes` agents each have `cpus` idle. */
  readonly nodes: number;
  readonly cpus: number;
  isWaiting(usedCpus: number): boolean;
  /** Waits for the end of the work, and checks its result. */
  finish(): Promise<void>;
}

export type Workload = (index: number, random: Random) => Promise<Round>;

export const between = (random: Random, min: number, max: number) => min + Math.floor(random.next() * (max - min + 1));

const readLines = (path: string) => (existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : []);
const countStarted = (prefix: string) => new Set(readLines(`${prefix}.started`)).size;
const numbersBelow = (count: number) => Array.from({ length: count }, (_, number) => String(number));
const scriptOf = (prefix: string, number: string, seconds: number | string) =>
  `echo ${number} >>${prefix}.started; sleep ${seconds}; echo ${number} >>${prefix}.ended`;

function expectEachEndedOnce(prefix: string, count: number): void {
  expect(readLines(`${prefix}.ended`).sort(), prefix).toEqual(numbersBelow(count));
}

export async function singularityRuns(cluster: FrameworkCluster, singularity: Singularity): Promise<Workload> {
  await singularity.deploy(
    'runs',
    { requestType: 'ON_DEMAND', numRetriesOnFailure: 10 },
    { command: '/bin/sh', arguments: ['sh', '-c', scriptOf('$0', '$1', '$2')], resources: resourcesOf(1) },
  );
  let submitted = 0;
  const countFinished = async () => {
    const tasks = await singularity.get('/history/request/runs/tasks?count=1000').catch(() => []);
    return tasks.filter(({ lastTaskState }: Json) => lastTaskState === 'TASK_FINISHED').length;
  };
  return async (index, random) => {
    const prefix = join(cluster.daemons.scratchDir, `runs-${index}`);
    const count = between(random, 2, 7);
    for (const number of numbersBelow(count))
      await singularity.run('runs', prefix, number, String(between(random, 10, 40)));
    submitted += count;
    return {
      title: `${count} runs`,
      nodes: 1,
      cpus: 1,
      isWaiting: () => countStarted(prefix) < count,
      async finish() {
        const isFinished = async () =>
          readLines(`${prefix}.ended`).length >= count && (await countFinished()) === submitted;
        await until('Singularity records all runs', isFinished, { ...ROUND_WAIT, explain: () => singularity.log() });
        expectEachEndedOnce(prefix, count);
      },
    };
  };
}

export function toilWorkflows(cluster: FrameworkCluster): Workload {
  return async (_index, random) => {
    const jobs = between(random, 2, 3);
    const workflow = await startWorkflow(cluster, { jobs, cpus: 2, seconds: between(random, 40, 80), restarts: 3 });
    return {
      title: `a workflow of ${jobs} jobs`,
      nodes: 1,
      cpus: 2,
      // Toil does not show its queue. From its first job on, any time without a task counts as waiting.
      isWaiting(usedCpus) {
        if (!workflow.output().includes('Issued job')) return false;
        const started = new Set(readdirSync(workflow.directory).flatMap((name) => /^started-\d+/.exec(name) ?? []));
        return usedCpus === 0 || (started.size > 0 && started.size < jobs);
      },
      async finish() {
        const explain = () => workflow.process.log();
        await until('the workflow exits', () => !workflow.process.running, { ...ROUND_WAIT, explain });
        expect(await workflow.succeeded()).toContain('Issued job');
      },
    };
  };
}

/** Takes turns with an array, a gang, and a gang that cannot start next to the services and is finally missed. */
export function builtInJobs(cluster: FrameworkCluster): Workload {
  const nodes = cluster.daemons.agents.length;
  const kinds = [
    { flags: '--array 0-7', nodes: 1, cpus: 1, tasks: 8 },
    { flags: `--nodes ${nodes} --max-wait ${BLOCKED_GANG_MS / 1000}s`, nodes, cpus: 3.8, tasks: 0 },
    { flags: `--nodes ${nodes}`, nodes, cpus: 2, tasks: nodes },
  ] as const;
  return async (index, random) => {
    const { flags, tasks, ...size } = kinds[index % kinds.length] ?? kinds[0];
    const name = `job-${index}`;
    const prefix = join(cluster.daemons.scratchDir, name);
    const script = scriptOf(prefix, '$MESOCTL_ARRAY_INDEX$MESOCTL_RANK', between(random, 15, 40));
    const title = `job run ${name} ${flags} --cpus ${size.cpus}`;
    const services = await cluster.services();
    await cluster.mesoctl(`${title} --mem 32 --role batch --retries 3 --detach --`, script);
    const finalState = async () => {
      const state = (await services.job(name, AbortSignal.timeout(15_000)).catch(() => undefined))?.runs[0]?.state;
      return !['waiting', 'starting', 'running'].includes(state ?? 'waiting') && state;
    };
    return {
      title,
      ...size,
      isWaiting: () => tasks === 0 || countStarted(prefix) < tasks,
      async finish() {
        expect(await until(`${name} ends`, finalState, ROUND_WAIT), title).toBe(tasks === 0 ? 'missed' : 'succeeded');
        expectEachEndedOnce(prefix, tasks);
      },
    };
  };
}
