/** Claims of the built-in scheduler against the real master core, and what `why` says about them. */
import { describe, expect, it } from 'vitest';
import { Resources } from '../../../src/offers/resources/resources.js';
import { runFactsOf } from '../../../src/services/core/read/job-facts.js';
import { taskInfo } from '../../unit/master/support/fake-scheduler.js';
import { cpusMem } from '../../unit/master/support/harness.js';
import { MasterSimulation } from './master-simulation.js';

it('starts a run that needs a whole agent although another framework keeps launching small tasks', async () => {
  const sim = new MasterSimulation([4, 4]);
  const other = sim.master.scheduler('b');
  let launched = 0;
  /** Lets the other framework use every CPU that it is offered, for this many seconds. */
  const compete = (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      for (const offer of other.takeOffers()) {
        const length = Math.floor(Resources.of(offer.resources ?? []).scalar('cpus'));
        if (length === 0) other.decline([offer], 1);
        else other.launch(offer, ...Array.from({ length }, () => taskInfo(offer, `small.${launched++}`)));
      }
      sim.advance(1_000);
    }
  };
  sim.advance(1_000);
  other.call({ type: 'REVIVE' });
  compete(5);
  expect(sim.tasksOf('small')).toHaveLength(8);
  sim.submit('whole', { cpus: 4 });
  compete(8);
  // The tasks finish one at a time, alternating between the agents. Without a claim, each would be replaced at once.
  const [first = [], second = []] = sim.master.harness.agents.map(({ tasks }) => [...tasks.keys()]);
  for (const [at, id] of first.entries()) {
    expect(sim.tasksOf('whole')).toEqual([]);
    for (const one of [id, second[at] ?? '']) {
      sim.finish(one);
      compete(3);
    }
    if (at > 0) continue;
    const why = { framework_id: { value: other.id }, role: 'b', resources: cpusMem(1, 128) };
    expect((await sim.why(why)).reasons?.map(({ code }) => code)).toContain('CLAIMED');
  }
  expect([sim.tasksOf('whole').length, sim.tasksOf('small').length, launched]).toEqual([1, 4, 12]);
  expect(sim.master.victims).toEqual([]);
});

describe.each(['a', 'b'])('a gang that waits for the unlabelled services of a framework in role %s', (role) => {
  function blockedGang() {
    const sim = new MasterSimulation([4, 4]);
    const other = sim.master.scheduler(role);
    let launched = 0;
    /** Lets the framework launch one service on each offer until it has launched `total`. */
    const serve = (total: number, seconds: number) => {
      for (let i = 0; i < seconds; i++) {
        for (const offer of other.takeOffers())
          if (launched === total || Resources.of(offer.resources ?? []).scalar('cpus') < 1) other.decline([offer], 5);
          else other.launch(offer, taskInfo(offer, `service.${launched++}`));
        sim.advance(1_000);
      }
    };
    sim.advance(1_000);
    other.call({ type: 'REVIVE' });
    serve(2, 5);
    sim.submit('train', { nodes: 2, cpus: 3.8 });
    serve(2, 10);
    return { sim, other, serve };
  }

  it('lets that framework replace a service within two minutes, and starts once the services are gone', () => {
    const { sim, serve } = blockedGang();
    sim.finish('service.0');
    serve(3, 100);
    expect(sim.tasksOf('service').toSorted()).toEqual(['service.1', 'service.2']);
    for (const id of sim.tasksOf('service')) sim.finish(id);
    serve(3, 10);
    expect(sim.tasksOf('train')).toHaveLength(2);
  });

  it('is named by why framework and why job', async () => {
    const { sim, other, serve } = blockedGang();
    sim.submit('next');
    serve(2, 15);
    expect((await sim.why({ framework_id: { value: other.id } })).summary).toMatch(/has claimed .* for train/);
    expect((await sim.whyJob('next')).summary).toContain('train');
  });

  it('lets the runs behind it start after ten minutes', async () => {
    const { sim, serve } = blockedGang();
    sim.submit('next');
    serve(2, 570);
    expect(sim.tasksOf('next')).toEqual([]);
    serve(2, 40);
    expect(sim.tasksOf('next')).toHaveLength(1);
    expect((await sim.whyJob('train')).summary).toContain('nothing is held until they finish');
  });
});

it.each(['framework', 'app', 'job'] as const)('why %s names a claim that leaves only a small rest', async (kind) => {
  const sim = new MasterSimulation([4, 4]);
  sim.advance(1_000);
  sim.master.run('c', 0, 'service', { resources: cpusMem(0.5, 128) });
  // Without a guarantee, the claim would give way to the app and to the framework below its fair share.
  sim.master.quota('b', { guarantee: 7.6 });
  sim.master.claim('b', 3.8, { name: 'train', count: 2, together: true });
  const claimant = sim.master.scheduler('b');
  claimant.decline(claimant.takeOffers(), 600);
  if (kind === 'app') sim.deploy('/web', { cpus: 1, instances: 1 });
  if (kind === 'job') sim.submit('next');
  const other = sim.master.scheduler('c');
  other.call({ type: 'REVIVE' });
  sim.advance(15_000);
  const why = {
    framework: () => sim.why({ framework_id: { value: other.id } }),
    app: () => sim.whyApp('/web'),
    job: () => sim.whyJob('next'),
  };
  expect((await why[kind]()).summary).toMatch(kind === 'framework' ? /^[^.]* held for .* for train/ : /for train/);
});

it('preempts only the youngest runs for an app that is scaled up, and reruns them without using a retry', () => {
  const sim = new MasterSimulation([3, 3]);
  sim.deploy('/web', { cpus: 1, instances: 1 });
  const jobs = ['r1', 'r2', 'r3', 'r4', 'r5'];
  for (const id of jobs) sim.submit(id, { preemptible: true });
  const [original] = sim.tasksOf('web');
  const youngest = [...sim.tasksOf('r4'), ...sim.tasksOf('r5')];
  sim.deploy('/web', { cpus: 1, instances: 3 });
  sim.advance(20_000);
  expect(sim.master.victims.toSorted()).toEqual(youngest);
  expect(sim.tasksOf('web')).toEqual([original, expect.any(String), expect.any(String)]);
  sim.deploy('/web', { cpus: 1, instances: 1 });
  sim.advance(10_000);
  const runs = jobs.flatMap((id) => sim.world.core.jobs.runsOf(id));
  expect(runs.map(({ attempt, preemptions = 0, state }) => [state, attempt, preemptions])).toEqual(
    [0, 0, 0, 1, 1].map((preemptions) => ['running', 1, preemptions]),
  );
});

describe('a gang that can never start', () => {
  it.each([
    [
      'the cluster',
      4,
      'train needs 4 agents with 1 cpus, 128M mem, but only 3 agents could run it.',
      'Add agents, or stop the run and submit one that requests less.',
    ],
    [
      'its limit',
      3,
      'train would exceed a quota limit of role a: its request alone is too large.',
      'Request less, or ask for a higher limit.',
    ],
  ])('holds nothing, and why job says that it is larger than %s', async (_, nodes, summary, first_step) => {
    const sim = new MasterSimulation([2, 2, 2]);
    sim.limit('cpus', 2);
    sim.submit('train', { nodes });
    sim.submit('next');
    sim.advance(8_000);
    expect(await sim.whyJob('train')).toMatchObject({ summary: `${summary} It has waited for 12s.`, first_step });
    expect([sim.master.list(), sim.tasksOf('next').length]).toEqual([[], 1]);
  });
});

describe('with the unused guarantee of another role', () => {
  function guaranteedCluster(): MasterSimulation {
    const sim = new MasterSimulation([2, 2, 2]);
    sim.master.quota('b', { guarantee: 2 });
    return sim;
  }

  it('names the guarantee to readers who may see no other work', () => {
    const sim = guaranteedCluster();
    sim.submit('all', { nodes: 3, cpus: 2 });
    sim.advance(8_000);
    const { jobs } = sim.world.core;
    expect(jobs.runsOf('all').map((run) => runFactsOf(jobs, run).queued?.reason)).toMatchObject([
      { message: 'the resources are set aside for the guarantees of other roles' },
    ]);
  });

  it('why job names the guarantee for a gang that needs the whole cluster', async () => {
    const sim = guaranteedCluster();
    sim.submit('all', { nodes: 3, cpus: 2 });
    sim.advance(8_000);
    expect(await sim.whyJob('all')).toEqual({
      summary:
        'all needs 3 agents with 2 cpus, 128M mem: the resources are set aside for the guarantees of other roles. It has waited for 10s.',
      first_step:
        'Add agents, request less, or ask for lower guarantees of the other roles. A run with --preemptible may borrow them.',
      commands: ['mesoctl role list'],
    });
  });

  it('why app names the guarantee for an app that needs the whole cluster', async () => {
    const sim = guaranteedCluster();
    sim.deploy('/web', { cpus: 2, instances: 3 });
    sim.advance(8_000);
    const { first_step, summary } = await sim.whyApp('/web');
    expect([summary, first_step]).toEqual([expect.stringContaining('guarantee'), expect.stringContaining('guarantee')]);
  });

  const FREE_BUT_GUARANTEED =
    'the chosen agents are free, but the resources are set aside for the guarantees of other roles';
  const WAIT_STEP = 'Wait for other tasks to finish, add agents, or ask for lower guarantees of the other roles.';

  it('the claim and why job name the guarantee for a run whose chosen agent is free', async () => {
    const sim = guaranteedCluster();
    sim.submit('fill', { array: '1-2', cpus: 2 });
    sim.submit('three', { cpus: 2 });
    sim.advance(12_000);
    const claims = sim.master
      .list()
      .map(({ state, reason, message, expected_at }) => [state, reason, message, expected_at]);
    expect(claims).toEqual([['HOLDING', 'QUOTA_HEADROOM', FREE_BUT_GUARANTEED, undefined]]);
    expect(await sim.whyJob('three')).toMatchObject({
      summary: `three needs an agent with 2 cpus, 128M mem: ${FREE_BUT_GUARANTEED}. It has waited for 14s.`,
      first_step: `${WAIT_STEP} A run with --preemptible may borrow them.`,
    });
    sim.finish(sim.tasksOf('fill')[0] ?? '');
    sim.advance(5_000);
    expect(sim.tasksOf('three')).toHaveLength(1);
  });

  it('why app names the guarantee for an instance whose chosen agent is free', async () => {
    const sim = guaranteedCluster();
    sim.submit('fill', { array: '1-2', cpus: 2 });
    sim.deploy('/web', { cpus: 2, instances: 1 });
    sim.advance(12_000);
    const { first_step, summary } = await sim.whyApp('/web');
    expect([summary, first_step]).toEqual([expect.stringContaining(FREE_BUT_GUARANTEED), WAIT_STEP]);
  });

  it('a new run claims although an earlier run of the same size was refused', async () => {
    const sim = guaranteedCluster();
    sim.deploy('/w', { cpus: 1.5, instances: 2 });
    sim.submit('two', { cpus: 2 });
    sim.advance(8_000);
    expect([sim.world.core.jobs.queue.list()[0]?.reason, sim.master.list()]).toMatchObject([
      { state: 'no-agents' },
      [],
    ]);
    sim.world.answerTo({ type: 'stop-run', jobId: 'two', runId: sim.world.core.jobs.runsOf('two')[0]?.id ?? '' });
    sim.deploy('/w', { cpus: 1.5, instances: 0 });
    sim.submit('fill', { array: '1-2', cpus: 2 });
    sim.submit('three', { cpus: 2 });
    sim.advance(8_000);
    expect(sim.master.list()).toMatchObject([{ state: 'HOLDING', claim: { name: expect.stringMatching(/^three\./) } }]);
    expect((await sim.whyJob('three')).summary).toContain(FREE_BUT_GUARANTEED);
  });
});

it('keeps the claim of an array whose indexes exceed the limit of the role only together', () => {
  const sim = new MasterSimulation([32]);
  sim.limit('cpus', 20);
  sim.submit('first', { cpus: 16 });
  sim.submit('sweep', { cpus: 8, array: '1-3' });
  sim.advance(15_000);
  sim.submit('small', { cpus: 4 });
  expect(sim.world.core.jobs.queue.list()[0]?.reason).toMatchObject({
    type: 'limit',
    isPermanent: false,
    message: 'the role does not have enough cpus left',
  });
  sim.advance(10_000);
  // A run that is held back must not hold the rest of the quota either.
  expect([sim.tasksOf('small'), sim.master.list().length]).toEqual([[], 1]);
});
