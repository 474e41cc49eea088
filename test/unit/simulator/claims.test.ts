import { describe, expect, it } from 'vitest';
import type { ClaimLevel, FrameworkSpec, Scenario } from '../../../src/simulator/scenario.js';
import { simulate } from '../../harness/simulate.js';
import { res } from '../offers/fixtures.js';
import { backlogOf, jobsAt, MINUTE, policy, SCHEDULER, SECOND, scenario } from './fixtures.js';

/** One job of the built-in scheduler in role `batch`. */
function job(name: string, atMinute: number, tasks: number, minutes: number, more: Partial<FrameworkSpec> = {}) {
  const taskLengthMs = { kind: 'constant', value: minutes * MINUTE } as const;
  return jobsAt(name, [atMinute * MINUTE], tasks, { role: 'batch', isBuiltin: true, taskLengthMs, ...more });
}

function gang(name: string, atMinute: number, agents: number, more: Partial<FrameworkSpec> = {}): FrameworkSpec {
  const spec = job(name, atMinute, agents, 5, { taskResources: res('cpus:4;mem:4000'), ...more });
  return { ...spec, jobs: { ...spec.jobs, isGang: true } };
}

/** Simulates 30 minutes on ten agents with 4 cpus. */
function run(claims: ClaimLevel, frameworks: readonly FrameworkSpec[], more: Partial<Scenario> = {}) {
  const base = scenario(frameworks, { sampleMs: 30 * MINUTE, ...more });
  return simulate({ ...base, policies: { ...base.policies, claims } }).frameworks;
}

const minutesWaited = (outcomes: ReturnType<typeof run>) =>
  outcomes.map(({ longestWaitMs = 0 }) => Math.round(longestWaitMs / MINUTE));

describe('claims in the simulator', () => {
  it('runs gangs sequentially and whole, and skips one that can never fit', () => {
    const outcomes = run('holding', [gang('huge', 0, 11), gang('a', 1, 6), gang('b', 2, 6)]);
    expect(minutesWaited(outcomes)).toEqual([30, 0, 4]);
    expect(outcomes.map(({ launched }) => launched)).toEqual([0, 6, 6]);
  });

  it('backfills only jobs whose timeout ends before the gang is expected', () => {
    const work = [
      job('running', 0, 1, 10, { timeoutMs: 10 * MINUTE }),
      gang('gang', 1, 10),
      job('short', 2, 1, 1, { timeoutMs: 5 * MINUTE }),
      job('long', 2, 1, 1, { timeoutMs: 9 * MINUTE }),
      job('unlimited', 2, 1, 1),
    ];
    expect(minutesWaited(run('holding', work))).toEqual([0, 9, 13, 13, 13]);
    expect(minutesWaited(run('backfill', work))).toEqual([0, 9, 0, 13, 13]);
  });

  it.each(['holdMs', 'latencyMs'])('rescinds the offers that a framework keeps because of %s', (key) => {
    const work = [jobsAt('slow', [0], 1, { scheduler: { ...SCHEDULER, [key]: 20 * MINUTE } }), gang('gang', 2, 10)];
    expect(minutesWaited(run('none', work))[1]).toBeGreaterThanOrEqual(18);
    expect(minutesWaited(run('holding', work))[1]).toBe(0);
  });

  it('preempts only the necessary tasks, counts their lost time and runs them again', () => {
    const sweep = job('sweep', 0, 40, 15, { isPreemptible: true, priority: 10, graceMs: 55 * SECOND });
    const work = [sweep, gang('gang', 2, 2)];
    expect(minutesWaited(run('backfill', work))).toEqual([0, 13]);
    const outcomes = run('preemption', work);
    expect(minutesWaited(outcomes)).toEqual([0, 1]);
    expect(outcomes[0]).toMatchObject({ preempted: 8, launched: 48, ended: 40, jobsDone: 1 });
    expect((outcomes[0]?.lostCpuMs ?? 0) / MINUTE).toBeCloseTo(8 * 3, 1);
  });

  it.each([
    [8, 6],
    [0, 0],
  ])('with a guarantee of %d cpus, preempts %d tasks of a preemptible role', (cpus, victims) => {
    // The guarantee's headroom is spread over the agents, so the gang needs victims although it is unused.
    const spark = backlogOf('spark', 'cpus:1;mem:1300', { taskLengthMs: { kind: 'constant', value: 60 * MINUTE } });
    const roles = new Map([
      ['spark', { ...policy({}), isPreemptible: true }],
      ['batch', policy({ guarantees: { cpus } })],
    ]);
    expect(run('preemption', [spark, gang('gang', 1, 2)], { roles })[0]?.preempted).toBe(victims);
  });
});
