/** `mesoctl simulate` has its own model of the plan. It must start jobs when the real scheduler does. */
import { expect, it } from 'vitest';
import { simulate } from '../../../harness/simulate.js';
import { res } from '../../../unit/offers/fixtures.js';
import { jobsAt, MINUTE, policy, scenario } from '../../../unit/simulator/fixtures.js';
import { submit } from './scenario.js';
import { Session } from './session.js';

interface Case {
  readonly name: string;
  readonly agents: readonly number[];
  readonly limit?: number;
  /** One job arrives each minute. Its time limit is its duration. */
  readonly jobs: readonly { cpus: number; minutes: number; nodes?: number; isUnlimited?: true }[];
  readonly startMinutes: readonly number[];
}

async function startsInScheduler({ agents, jobs, limit }: Case): Promise<readonly number[]> {
  const steps = jobs.map(({ cpus, isUnlimited, minutes, nodes }, i) =>
    submit(i * 60, { cpus, nodes, seconds: minutes * 60, ...(isUnlimited && { limit: undefined }) }),
  );
  const roleLimit = limit === undefined ? undefined : { cpus: limit };
  const session = new Session({ policy: { agents: agents.map((cpus) => ({ cpus, gpus: 0 })), roleLimit }, steps });
  await session.run();
  const firstLineOf = (id: string) => session.history.find((line) => line.includes(id)) ?? '';
  return steps.map(({ id }) => Math.round(Number.parseFloat(firstLineOf(id)) / 60));
}

function startsInSimulator({ agents, jobs, limit }: Case): readonly number[] {
  const sized = (cpus: number) => res(`cpus:${cpus};mem:${cpus * 1024}`);
  const frameworks = jobs.map(({ cpus, isUnlimited, minutes, nodes }, i) => {
    const spec = jobsAt(`j${i}`, [i * MINUTE], nodes ?? 1, {
      role: 'a',
      isBuiltin: true,
      taskResources: sized(cpus),
      taskLengthMs: { kind: 'constant', value: minutes * MINUTE },
      ...(!isUnlimited && { timeoutMs: minutes * MINUTE }),
    });
    return { ...spec, jobs: { ...spec.jobs, isGang: nodes !== undefined } };
  });
  const cluster = {
    agents: agents.map((cpus, i) => ({ name: `n${i}`, count: 1, resources: sized(cpus), attributes: [] })),
    roles: new Map([['a', policy({ limits: limit === undefined ? {} : { cpus: limit } })]]),
    sampleMs: 30 * MINUTE,
  };
  const outcomes = simulate(scenario(frameworks, cluster)).frameworks;
  return outcomes.map(({ longestWaitMs = 0 }, i) => i + Math.round(longestWaitMs / MINUTE));
}

const job = (cpus: number, minutes: number, more: Partial<Case['jobs'][0]> = {}) => ({ cpus, minutes, ...more });

it.for<Case>([
  {
    name: 'protects the slot of a job that is not the first',
    agents: [8, 4],
    jobs: [job(8, 6), job(8, 2), job(4, 2, { nodes: 2 }), job(4, 9), job(4, 3)],
    startMinutes: [0, 6, 8, 8, 4],
  },
  {
    name: 'starts a long job that fits beside a slot',
    agents: [8],
    jobs: [job(4, 6), job(6, 2), job(2, 9), job(2, 9)],
    startMinutes: [0, 6, 2, 8],
  },
  {
    name: 'backfills an unknown start only while a task with a limit also blocks it',
    agents: [8],
    jobs: [job(2, 9, { isUnlimited: true }), job(2, 6), job(8, 2), job(2, 2), job(2, 4)],
    startMinutes: [0, 1, 9, 3, 11],
  },
  {
    name: 'backfills an agent of a gang while a task with a limit blocks another',
    agents: [8, 8],
    jobs: [job(2, 9, { isUnlimited: true }), job(8, 6), job(8, 2, { nodes: 2 }), job(2, 2), job(2, 4)],
    startMinutes: [0, 1, 9, 3, 11],
  },
  {
    name: 'backfills under a quota limit',
    agents: [16],
    limit: 8,
    jobs: [job(4, 7), job(8, 2), job(4, 9), job(4, 2)],
    startMinutes: [0, 7, 9, 3],
  },
  {
    name: 'packs jobs onto the fullest agent',
    agents: [8, 8, 8],
    jobs: [job(2, 9), job(2, 9), job(2, 9), job(2, 9), job(8, 2, { nodes: 2 })],
    startMinutes: [0, 1, 2, 3, 4],
  },
])('$name, like the scheduler', async (one) => {
  expect(await startsInScheduler(one)).toEqual(one.startMinutes);
  expect(startsInSimulator(one), 'the simulator').toEqual(one.startMinutes);
});
