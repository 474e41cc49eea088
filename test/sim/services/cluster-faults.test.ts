/** Faults of the cluster are not charged to the user, and a user's mistakes are not charged to an agent. */
import { describe, expect, it } from 'vitest';
import { listAgentProblems } from '../../../src/services/core/read/problems.js';
import { judgeRun } from '../../../src/services/diagnosis/run-verdict.js';
import { featuresOfRegistration } from '../../../src/wire/agent-features.js';
import { failureCauseLabel, MISSING_PLATFORM_LABEL } from '../../../src/wire/failure-cause.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { MasterSimulation } from './master-simulation.js';
import { MemberSimulation } from './member-simulation.js';

const NO_IMAGE = { reason: 'REASON_CONTAINER_LAUNCH_FAILED', message: 'no such image' } as const;
const NO_SANDBOX = { ...NO_IMAGE, message: 'EROFS', labels: { labels: [failureCauseLabel('sandbox')] } };
const FAULTS = [
  ['cannot create sandboxes', NO_SANDBOX],
  ['cannot pull images', NO_IMAGE],
] as const;

/** Creates a cluster in which the launches fail for which `fails` is true. `failed` lists their agents. */
function clusterWith(cpus: number[], status: Partial<mesos.TaskStatus>, fails: (agent: number, id: string) => boolean) {
  const sim = new MasterSimulation(cpus);
  const failed: number[] = [];
  sim.launchFailureOf = (agent, id) => (fails(agent, id) && failed.push(agent) ? status : undefined);
  const runOf = (id: string) => sim.world.core.jobs.runsOf(id)[0];
  const problems = (isVisible = true) => listAgentProblems(sim.world.core.view, () => isVisible).map(({ id }) => id);
  return { sim, failed, runOf, problems };
}

describe.each(FAULTS)('an agent that %s', (_, status) => {
  it('fails no index, is reported, and is used again after its repair', async () => {
    let isBroken = true;
    const { failed, problems, runOf, sim } = clusterWith([2, 2], status, (agent) => isBroken && agent === 0);
    sim.submit('sweep', { array: '1-30' });
    sim.advance(55_000);
    expect(runOf('sweep')?.members).toMatchObject({ active: 2, failed: 0 });
    expect(failed).toHaveLength(6);
    expect([problems(), problems(false)]).toEqual([['n0'], status === NO_SANDBOX ? ['n0'] : []]);
    expect((await sim.whyJob('sweep')).summary).toContain('Agent n0 is avoided for now');
    isBroken = false;
    sim.advance(30_000);
    expect([sim.tasksOf('sweep').length, problems()]).toEqual([4, []]);
  });

  it('does not put an app into a crash loop', async () => {
    const { failed, sim } = clusterWith([2, 2], status, (agent) => agent === 0);
    sim.deploy('/web', { cpus: 1, instances: 3 });
    sim.advance(55_000);
    expect(sim.tasksOf('web')).toHaveLength(2);
    expect(failed.length).toBeLessThanOrEqual(4);
    expect(sim.world.core.view.rolloutOf('/web')?.state).toBe('rolling');
    expect((await sim.whyApp('/web')).summary).toContain('Agent n0 is avoided for now');
  });

  it.each([
    [1, 'running'],
    [0, 'failed'],
  ])('leaves a gang with %i retries %s after another rank has started', (retries, state) => {
    let broken: number | undefined;
    const { runOf, sim } = clusterWith([1, 1, 1], status, (agent) => {
      broken ??= agent;
      return agent === broken;
    });
    sim.submit('train', { nodes: 2, retries });
    sim.advance(9_000);
    expect(runOf('train')).toMatchObject({ state, attempt: 1 });
  });
});

describe('an image that lacks the platform of the first six agents', () => {
  function mixedCluster(others: readonly (string | undefined)[]) {
    const platforms = [...Array(6).fill('linux/arm64'), ...others];
    const status = { ...NO_IMAGE, labels: { labels: [failureCauseLabel('image'), MISSING_PLATFORM_LABEL] } };
    const cluster = clusterWith(Array(platforms.length).fill(1), status, (agent) => agent < 6);
    cluster.sim.advance(1_000);
    const { world } = cluster.sim;
    const changed = Array.from(world.core.view.agents.values(), (agent, i) => ({
      ...agent,
      features: featuresOfRegistration({ platform: platforms[i] }),
    }));
    world.post({ kind: 'agents', changed, gone: [], isWhole: true });
    return cluster;
  }

  it.each(['linux/amd64', undefined])('lets a run wait for a full agent whose platform is %s', async (platform) => {
    const { failed, problems, runOf, sim } = mixedCluster([platform]);
    sim.submit('first', { constraints: [['hostname', 'IS', 'n6']] });
    sim.submit('second');
    sim.advance(55_000);
    expect([failed.length, problems()]).toEqual([1, []]);
    expect((await sim.whyJob('second')).summary).toContain('The platform linux/arm64 is avoided');
    sim.finish(runOf('first')?.taskId ?? '', 'TASK_FINISHED');
    sim.advance(9_000);
    expect(runOf('second')).toMatchObject({ state: 'running', attempt: 1 });
  });

  it('keeps an app off that platform', async () => {
    const { failed, sim } = mixedCluster(['linux/amd64']);
    sim.deploy('/web', { cpus: 1, instances: 2 });
    sim.advance(55_000);
    expect(sim.tasksOf('web')).toHaveLength(1);
    expect(failed.length).toBeLessThanOrEqual(2);
    expect((await sim.whyApp('/web')).summary).toContain('The platform linux/arm64 is avoided');
  });

  it('fails a run at once if there is no other agent', () => {
    const { failed, runOf, sim } = mixedCluster([]);
    sim.submit('one');
    sim.advance(9_000);
    expect([failed.length, runOf('one')?.state]).toEqual([1, 'failed']);
  });
});

it('misses the start deadline of a run whose only agent never recovers', () => {
  const { runOf, sim } = clusterWith([1], NO_SANDBOX, () => true);
  sim.submit('one', { maxLaunchDelaySeconds: 50 });
  sim.advance(50_000);
  expect(runOf('one')?.state).toBe('missed');
});

describe('a wrong definition', () => {
  it.each([
    [1, {}, 1],
    [2, {}, 2],
    [8, {}, 3],
    [8, { nodes: 2 }, 6],
    [4, { array: '1-20' }, 24],
  ])('fails on %i agents (%j) after at most %i launches', (agents, spec, launches) => {
    const { failed, problems, runOf, sim } = clusterWith(Array(agents).fill(1), NO_IMAGE, () => true);
    sim.submit('typo', spec);
    sim.advance(25_000);
    expect([runOf('typo')?.state, problems()]).toEqual(['failed', []]);
    expect(failed.length).toBeLessThanOrEqual(launches);
  });

  it.each([2, 3])('is not blamed on any of %i agents when its missing image is pushed', (agents) => {
    let isMissing = true;
    const { problems, sim } = clusterWith(Array(agents).fill(1), NO_IMAGE, () => isMissing);
    sim.deploy('/web', { cpus: 1, instances: 1 });
    sim.advance(55_000);
    isMissing = false;
    sim.advance(55_000);
    expect([sim.tasksOf('web').length, problems()]).toEqual([1, []]);
  });

  it('fails although the other agent stays full', () => {
    const { runOf, sim } = clusterWith([1, 1], NO_IMAGE, (_, id) => id.startsWith('typo'));
    sim.submit('long');
    sim.submit('typo');
    sim.advance(15_000);
    expect(runOf('typo')?.state).toBe('failed');
  });

  it('keeps no other run off the agent on which it fails', () => {
    const { sim } = clusterWith([1, 1], NO_IMAGE, (agent, id) => agent === 0 && id.startsWith('picky'));
    sim.submit('picky', { array: '1-30' });
    sim.advance(40_000);
    sim.submit('other');
    expect(sim.tasksOf('other')).toHaveLength(1);
  });
});

it('retries a failed attempt on another agent', () => {
  const sim = new MasterSimulation([1, 1]);
  sim.submit('flaky', { retries: 6 });
  const hosts = Array.from({ length: 6 }, () => {
    const [run] = sim.world.core.jobs.runsOf('flaky');
    sim.finish(run?.taskId ?? '', 'TASK_FAILED');
    sim.advance(63_000);
    return run?.place?.host;
  });
  expect(hosts.join('')).toMatch(/^((n0n1){3}|(n1n0){3})$/);
});

describe.each([{}, { array: '0' }, { nodes: 1 }])('a run with %j', (kind) => {
  const DRAINED = { reason: 'REASON_AGENT_DRAINING', message: 'Command terminated with signal Terminated' } as const;

  it.each<[mesos.TaskState, mesos.TaskStatus_Reason]>([
    ['TASK_KILLED', 'REASON_AGENT_DRAINING'],
    ['TASK_GONE_BY_OPERATOR', 'REASON_AGENT_REMOVED_BY_OPERATOR'],
    ['TASK_LOST', 'REASON_AGENT_REMOVED'],
    ['TASK_FAILED', 'REASON_EXECUTOR_TERMINATED'],
  ])('returns to the queue after %s (%s) only if it is preemptible', (state, reason) => {
    const outcomeOf = (preemptible: boolean) =>
      new MemberSimulation()
        .start({ ...kind, preemptible })
        .end(0, state, { reason })
        .wait(2)
        .succeed().newest.state;
    expect([outcomeOf(true), outcomeOf(false)]).toEqual(['succeeded', 'failed']);
  });

  it('names the drain that failed it', () => {
    const { advice, message } = judgeRun(new MemberSimulation().start(kind).end(0, 'TASK_KILLED', DRAINED).newest);
    expect(`${message} ${advice}`).toMatch(/its agent was drained.*not at fault/);
  });

  it('counts only the time in attempts against its limit, also after a takeover', () => {
    const world = new MemberSimulation().start({ ...kind, retries: 1, timeoutSeconds: 40 });
    world.wait(10).exit(0, 1).wait(30).takeOver().wait(31).wait(2).takeOver();
    expect(world.wait(26).newest.state).toBe('running');
    expect(world.wait(3).newest.state).toBe('timed-out');
  });
});

it.each([
  ['once, if its place is kept throughout its backoff', 3, [1, 1]],
  ['twice, and again only after ten minutes, if its backoff outlasts its place', 400, [2, 3]],
])('lets an app in a crash loop preempt %s', (_, backoffSeconds, expected) => {
  const sim = new MasterSimulation([1]);
  sim.submit('sweep', { preemptible: true });
  sim.deploy('/web', { cpus: 1, instances: 1, priority: 90, backoffSeconds, maxLaunchDelaySeconds: 400 });
  const preemptionsAfter = (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      for (const id of sim.tasksOf('web')) sim.finish(id, 'TASK_FAILED');
      sim.advance(1_000);
    }
    return sim.world.core.jobs.runsOf('sweep')[0]?.preemptions;
  };
  expect([preemptionsAfter(950), preemptionsAfter(150)]).toEqual(expected);
});
