/** What the problem list, `why` and LIST_CLAIMS say about a framework beside batch work, on a real master core. */
import { describe, expect, it } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { whyExplanationToJson } from '../../../src/cli/shared/output/why-output.js';
import { createWhyHandler } from '../../../src/daemon/master/http/extension/why.js';
import { renderProblems } from '../../../src/daemon/master/problems/render.js';
import { TermProblems } from '../../../src/daemon/master/problems/term-problems.js';
import type { Call_Why } from '../../../src/wire/gen/mesoctl-api.js';
import type { Claim } from '../../../src/wire/gen/mesoctl-claims.js';
import { schemaErrors } from '../../harness/schemas.js';
import { ClaimCluster } from './support/claim-cluster.js';
import { cpusMem } from './support/harness.js';

const runId = (index: number) => `sweep.20270101T000000Z-abc_${index}.1`;

/** The framework of role `b` holds its offers, and the built-in scheduler has the role `batch`. */
function setUp(agents: number) {
  const cluster = new ClaimCluster(agents);
  const { harness } = cluster;
  const id = { value: 'services-0123456789ab' };
  harness.scheduler({ name: 'marathon', id, role: 'batch' }).subscribe({ suppressed_roles: ['batch'] });
  const [holder, batch] = [cluster.scheduler('b'), cluster.scheduler('batch')];
  const term = new TermProblems();
  const run = (role: string, agent: number, ids: string, cpus: number, name?: string) => {
    cluster.run(role, agent, ids, { resources: cpusMem(cpus, 128), ...(name && { name }) });
    for (const task of ids.split(' ')) cluster.agent(agent).update(task, 'TASK_RUNNING');
  };
  /** Lets time pass while the built-in scheduler claims `cpus`. Returns the problems. */
  const wait = (seconds: number, cpus = 4, claim: Partial<Claim> = {}) => {
    for (let second = 0; second < seconds; second += 5) {
      if (cpus > 0) cluster.claim('batch', cpus, { name: 'train', ...claim });
      for (const offer of batch.takeOffers()) batch.decline([offer], 0);
      harness.advance(cpus > 0 ? 4000 : 5000);
      term.evaluate({ leaseToken: 1, members: [], now: harness.now().unixMs / 1000, view: harness.core.view });
    }
    return renderProblems(term.open.values());
  };
  const why = async (call: Call_Why = { framework_id: { value: holder.id } }) => {
    const context = {
      clock: { now: () => harness.now() },
      leader: () => ({ kind: 'leading' }),
      view: () => harness.core.view,
      explainInSlices: harness.allocator.explainInSlices.bind(harness.allocator),
    };
    const answer = await createWhyHandler()(context as never, call, () => false);
    if (isRejection(answer)) throw new Error(answer.message);
    return answer;
  };
  const codesAfter = (...args: Parameters<typeof wait>) => wait(...args).map(({ symptoms }) => symptoms?.[0]?.code);
  return { cluster, codesAfter, holder, run, wait, why };
}

/** Drains the agent of a task of 2 cpus. On the other agent, a task of `role` uses all cpus. */
function drained(role = 'batch') {
  const scene = setUp(2);
  const { cluster, holder, run } = scene;
  run('b', 0, 'web', 2, 'web');
  run(role, 1, runId(1), 4);
  holder.call({ type: 'REVIVE' });
  scene.wait(5);
  cluster.harness.operatorCall({ type: 'DRAIN_AGENT', drain_agent: { agent_id: { value: cluster.agent(0).id } } });
  cluster.agent(0).update('web', 'TASK_KILLED', { reason: 'REASON_AGENT_DRAINING' });
  return scene;
}

describe('the problem of unreplaced tasks', () => {
  it('opens after five minutes in which batch work uses their room, and ends when there is room', () => {
    const { cluster, codesAfter, wait } = drained();
    expect(codesAfter(295)).toEqual([]);
    const problems = wait(15);
    expect(problems).toMatchObject([
      {
        title: 'framework fw-b has no room to replace 1 lost task',
        reason: expect.stringMatching(/that web would need; the master cannot see the framework's queue/),
        advice: { text: expect.stringMatching(/job suspend.*--preemptible.*guarantee.*reserve agents/) },
      },
    ]);
    cluster.terminate(runId(1));
    expect(codesAfter(5)).not.toContain('unreplaced');
  });

  it('does not blame batch work for the tasks of another framework', () => {
    expect(drained('c').codesAfter(320)).not.toContain('unreplaced');
  });

  it('ignores a framework that has suppressed offers', () => {
    const { codesAfter, holder } = drained();
    holder.call({ type: 'SUPPRESS' });
    expect(codesAfter(320)).toEqual([]);
  });

  it('ignores a failed task whose place was left unused, also after a run has taken it', () => {
    const { cluster, codesAfter, holder, run } = setUp(1);
    run('b', 0, 'once', 2);
    run('batch', 0, runId(1), 2);
    holder.call({ type: 'REVIVE' });
    cluster.agent(0).update('once', 'TASK_FAILED');
    expect(codesAfter(370)).not.toContain('unreplaced');
    holder.call({ type: 'SUPPRESS' });
    codesAfter(40, 0);
    holder.decline(holder.takeOffers(), 0);
    run('batch', 0, runId(2), 2);
    holder.call({ type: 'REVIVE' });
    expect(codesAfter(320)).toEqual([]);
    expect(cluster.harness.core.view.sharingOf(holder.id)).toMatchObject([{ lost: [{ cause: 'failed' }] }]);
  });
});

describe('why', () => {
  it('gives the shares and the lost tasks of a framework, and names batch work as the cause', async () => {
    const { wait, why } = drained();
    wait(30);
    const answer = await why();
    expect(answer.summary).toMatch(
      /Batch work is waiting\. In role b, fw-b uses 0.*fair share is 50.*It has not replaced 1 lost task \(web\) for 30s\. .*collects/,
    );
    expect(answer.summary).not.toContain('keeps nothing');
    expect(answer.first_step).toMatch(/^Batch work uses the resources that web would need/);
    const json = JSON.parse(JSON.stringify(whyExplanationToJson({ kind: 'framework', id: 'b', state: null }, answer)));
    expect(json.sharing).toMatchObject([
      { used_share: 0, fair_share: 0.5, lost_count: 1, lost: [{ cause: 'removed', resources: { cpus: 2 } }] },
    ]);
    expect(schemaErrors('why', json)).toEqual([]);
    expect((await why({ role: 'b' })).first_step).toBe(answer.first_step);
  });

  it('does not say that no action is needed while a framework lacks tasks', async () => {
    const { cluster, holder, run, why } = setUp(1);
    run('b', 0, 'web', 1);
    cluster.agent(0).update('web', 'TASK_FAILED');
    holder.call({ type: 'REVIVE' });
    holder.decline(holder.takeOffers(), 0);
    expect(await why()).toMatchObject({
      reasons: [{ code: 'AVAILABLE' }],
      first_step: expect.stringMatching(/^An agent has room/),
    });
  });

  it('does not count on an offer without cpus, before or after it is made', async () => {
    const { cluster, holder, run, why } = setUp(1);
    run('batch', 0, runId(1), 4);
    cluster.harness.advance(10_000);
    holder.call({ type: 'REVIVE' });
    holder.decline(holder.takeOffers(), 0);
    expect((await why()).first_step).toMatch(/^The next offer on n0 has no CPUs/);
    cluster.harness.advance(2000);
    expect((await why()).first_step).toMatch(/^The offer that it holds on n0 has no CPUs/);
  });

  it('promises no second offer on an agent where a place is on offer', async () => {
    const { cluster, holder, run, wait, why } = setUp(1);
    run('b', 0, 'web', 1);
    run('c', 0, 'other', 3);
    // A framework with a claim gets no turn, which would collect the rest of the agent.
    cluster.claim('b', 5);
    cluster.agent(0).update('web', 'TASK_FAILED');
    wait(10, 5);
    cluster.terminate('other');
    cluster.harness.advance(2000);
    expect(cluster.harness.core.view.frameworks.get(holder.id)?.offers.size).toBe(1);
    const answer = await why({ framework_id: { value: holder.id }, resources: cpusMem(2, 32) });
    expect(answer).toMatchObject({
      reasons: [{ code: 'OFFERED' }],
      first_step: expect.stringContaining('no second offer'),
    });
    expect((await why()).summary).toMatch(/keeps cpus 1, mem 128M on n0 for a replacement, which is on offer/);
  });

  it("does not count a framework's own offers as offered to others", async () => {
    const { cluster, holder, why } = setUp(2);
    holder.call({ type: 'REVIVE' });
    cluster.harness.advance(1000);
    holder.decline(holder.takeOffers().slice(0, 1), 0);
    expect((await why()).summary).toContain('others: 1 offered to fw-b)');
  });
});

describe('idle resources', () => {
  it.each([
    [3.8, { count: 2, together: true, one_per_agent: true }],
    [2, {}],
  ])('are not blamed on offers that are too small for a claim of %d cpus', (cpus, claim) => {
    const { cluster, codesAfter, holder } = setUp(2);
    for (const agent of [0, 1]) {
      const labels = { labels: [{ key: 'mesoctl.long_running', value: 'true' }] };
      cluster.run('b', agent, `web${agent}`, { resources: cpusMem(2.5, 128), labels });
      cluster.agent(agent).update(`web${agent}`, 'TASK_RUNNING');
    }
    holder.call({ type: 'REVIVE' });
    cluster.harness.advance(10_000);
    expect(codesAfter(90, cpus, claim)).toEqual([]);
    expect(cluster.harness.core.view.frameworks.get(holder.id)?.offers.size).toBe(2);
  });

  it('are reported with all that a claim holds, however long it has held each agent', () => {
    const { cluster, holder, run, wait } = setUp(2);
    run('c', 0, 'c0', 3);
    run('c', 1, 'c1 c2', 2);
    const gang = { count: 2, together: true };
    wait(5, 4, gang);
    holder.call({ type: 'REVIVE' });
    wait(60, 4, gang);
    cluster.terminate('c1');
    expect(wait(70, 4, gang)).toMatchObject([{ reason: expect.stringContaining('its claim holds cpus 3,') }]);
  });

  it('are listed as kept for the replacements of failed tasks', () => {
    const { cluster, codesAfter, holder, run } = setUp(1);
    run('b', 0, 't1 t2', 1);
    run('c', 0, 'other', 2);
    for (const task of ['t1', 't2']) cluster.agent(0).update(task, 'TASK_FAILED');
    holder.call({ type: 'REVIVE' });
    expect(codesAfter(150, 1)).not.toContain('held');
    const { kept } = cluster.send({ type: 'LIST_CLAIMS' });
    expect(kept).toMatchObject([{ framework_name: 'fw-b', role: 'b', agents: 1, hostnames: ['n0'] }]);
    expect(kept?.[0]?.resources).toContainEqual(expect.objectContaining({ name: 'cpus', scalar: { value: 2 } }));
  });
});

it("names a claimant's own tasks, and not another framework's, if they free enough", () => {
  const { cluster, run } = setUp(1);
  run('b', 0, 'web', 3);
  run('batch', 0, runId(1), 1);
  expect(cluster.claim('batch', 1).agents?.[0]?.tasks?.map(({ task_id }) => task_id.value)).toEqual([runId(1)]);
});

it('does not report parallel tasks of one name, which fail once each, as a crash loop', () => {
  const { cluster, run, wait } = setUp(1);
  run('b', 0, 't1 t2 t3', 1, 'adhoc');
  cluster.harness.advance(1000);
  for (const task of ['t1', 't2', 't3']) cluster.agent(0).update(task, 'TASK_FAILED');
  expect(wait(5, 0).map(({ title }) => title)).toEqual(['framework fw-b has 3 failed tasks in 5m']);
});
