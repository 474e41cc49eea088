import { describe, expect, it } from 'vitest';
import { type RunSpec, UNLIMITED_WAIT_SECONDS } from '../../../src/services/spec/job-spec.js';
import { jobSpec } from './job-simulation.js';
import { MemberSimulation, PREEMPTED } from './member-simulation.js';
import type { ServicesSimulationOptions } from './services-simulation.js';

const ALL = [0, 1, 2];

/** Starts a gang of three on four agents. Each member fills its agent. */
function startGang(spec: Partial<RunSpec> = {}, options: ServicesSimulationOptions = {}): MemberSimulation {
  const world = new MemberSimulation(options);
  for (const id of ['a2', 'a3', 'a4']) world.cluster.addAgent(id, 100);
  return world.start({ nodes: 3, cpus: 100, ...spec });
}

function crashBeforeAccept(number: number): ServicesSimulationOptions {
  let accepts = 0;
  return { crashes: ({ kind }) => kind === 'accept' && ++accepts === number };
}

function withSecondAccept(fate: 'lost' | 'refused'): ServicesSimulationOptions {
  let accepts = 0;
  return { fateOfAccept: () => (++accepts === 2 ? fate : 'arrives') };
}

describe('a gang', () => {
  it('succeeds when all members have', () => {
    const world = startGang().exit(0, 0).takeOver().exit(2, 0);
    expect([world.active, world.ends]).toEqual([[1], ['running']]);
    expect([world.exit(1, 0).ends, world.members().length, world.storedKinds]).toEqual([
      ['succeeded'],
      3,
      ['outcomes'],
    ]);
  });

  it('kills the others when a member fails, and exits as the member that failed first', () => {
    const world = startGang();
    const dying = new Set<string>();
    world.cluster.dying = dying;
    world.exit(2, 7);
    expect([...dying]).toEqual([world.taskOf(0).id, world.taskOf(1).id]);
    const { newest } = world.takeOver().exit(0, 1).end(1, 'TASK_KILLED');
    expect(newest).toMatchObject({ state: 'failed', exitStatus: 7, failedIndex: 2, taskId: `${newest.id}_2.1` });
  });

  it('is retried as a whole, and only after all old members have ended', () => {
    const world = startGang({ retries: 1 }).exit(0, 0);
    world.cluster.dying = new Set();
    expect(world.exit(1, 1).wait(300).active).toEqual([2]);
    expect(world.end(2, 'TASK_KILLED').takeOver().wait(60).active).toEqual(ALL);
    expect(world.succeed().newest).toMatchObject({
      state: 'succeeded',
      attempt: 2,
      failedIndex: undefined,
      members: { succeeded: 3, failed: 0 },
    });
  });

  it.each(['gone', 'unreachable'] as const)('uses one attempt if the agent of a member is %s', (standing) => {
    const world = startGang({ retries: 5 });
    const { agentId } = world.taskOf(1);
    world.cluster.loseAgent(agentId, standing);
    world.wait(standing === 'gone' ? 60 : 660).cluster.returnAgent(agentId);
    expect([world.wait(1).active, world.newest.attempt]).toEqual([ALL, 2]);
  });

  it.each([2, 3])('uses no attempt and leaves no task if the scheduler dies before ACCEPT %i', (number) => {
    const world = startGang({ retries: 1 }, crashBeforeAccept(number));
    expect([world.cluster.launches.size, world.active, world.ends]).toEqual([number - 1, [], ['waiting']]);
    expect([world.wait(2).active, world.newest.attempt]).toEqual([ALL, 1]);
  });

  it('uses no attempt if no member can have begun', () => {
    const world = startGang({}, crashBeforeAccept(1)).wait(2);
    expect([world.crashCount, world.active, world.newest.attempt]).toEqual([1, ALL, 1]);
  });

  it.each(['refused', 'lost'] as const)('uses no attempt if one ACCEPT is %s', (fate) => {
    const world = startGang({ retries: 1 }, withSecondAccept(fate)).wait(120);
    expect([world.active, world.newest.attempt, world.succeed().ends]).toEqual([ALL, 1, ['succeeded']]);
  });

  it.each(['refused', 'lost'] as const)('fails without retries if one ACCEPT is %s', (fate) => {
    const world = startGang({}, withSecondAccept(fate)).wait(120);
    expect([world.active, world.ends]).toEqual([[], ['failed']]);
  });

  it.each([
    { retries: 0, maxLaunchDelaySeconds: UNLIMITED_WAIT_SECONDS },
    { retries: 1, maxLaunchDelaySeconds: 60 },
  ])('with %o waits for an unreachable agent that has not confirmed its member', (spec) => {
    const world = new MemberSimulation();
    world.cluster.addAgent('a2', 100);
    world.answerTo({ type: 'put-job', spec: jobSpec([], { mem: 0, nodes: 2, cpus: 100, ...spec }) });
    world.answerTo({ type: 'run-job', jobId: 'report' });
    world.advance(20);
    world.cluster.loseAgent('a2', 'unreachable');
    world.advance(240_000);
    world.cluster.returnAgent('a2');
    expect([world.wait(1).succeed().ends, world.cluster.launches.size]).toEqual([['succeeded'], 2]);
  });

  it('uses no attempt if a member fails because another was not delivered', () => {
    const world = startGang({ retries: 1 }, withSecondAccept('lost'));
    const [launched = -1] = world.active;
    expect([world.exit(launched, 1).wait(120).active, world.newest.attempt]).toEqual([ALL, 1]);
  });

  it.each([30, 100])('has its whole timeout of %i s after an incomplete launch', (timeoutSeconds) => {
    const world = startGang({ timeoutSeconds, preemptible: true }, withSecondAccept('lost'));
    for (let second = 0; second < 120 && world.active.length < ALL.length; second++) world.wait(1);
    expect([world.wait(timeoutSeconds - 2).active, world.wait(3).ends]).toEqual([ALL, ['timed-out']]);
  });

  it.each([
    [0, 'REASON_TASK_KILLED_DURING_LAUNCH', 'running'],
    [0, undefined, 'failed'],
    [1, undefined, 'running'],
  ] as const)(
    'with %i retries and a refused ACCEPT waits for a kill with reason %s, and is then %s',
    (retries, reason, state) => {
      const world = new MemberSimulation(withSecondAccept('refused'));
      world.cluster.addAgent('a2', 100);
      world.cluster.dying = new Set();
      const [launched = -1] = world.start({ nodes: 2, cpus: 100, retries }).wait(1).active;
      expect(world.takeOver().wait(120).active).toEqual([launched]);
      expect(world.end(launched, 'TASK_KILLED', { reason }).wait(120).ends).toEqual([state]);
    },
  );

  it('does not repeat an incomplete launch after a stop', () => {
    const world = startGang({ retries: 1 }, withSecondAccept('lost'));
    world.answerTo({ type: 'stop-run', jobId: 'report', runId: world.newest.id });
    expect([world.wait(120).active, world.ends]).toEqual([[], ['stopped']]);
  });

  it('uses no attempt if it is preempted, even if another member reports its failure first', () => {
    const world = startGang({ preemptible: true });
    world.cluster.dying = new Set();
    world.exit(0, 1).end(1, 'TASK_KILLED', PREEMPTED).end(2, 'TASK_KILLED', PREEMPTED);
    expect([world.active, world.newest.attempt, world.newest.preemptions]).toEqual([ALL, 1, 1]);
  });

  it('has one timeout for all attempts', () => {
    const world = startGang({ retries: 5, timeoutSeconds: 100 });
    expect(world.wait(60).exit(0, 1).wait(61).wait(30).active).toEqual(ALL);
    expect([world.wait(11).active, world.ends]).toEqual([[], ['timed-out']]);
  });

  it('is not retried after a stop', () => {
    const world = startGang({ retries: 5 }).exit(0, 0);
    world.answerTo({ type: 'stop-run', jobId: 'report', runId: world.newest.id });
    expect([world.wait(100).active, world.ends]).toEqual([[], ['stopped']]);
  });
});
