// The leader's list of problems, on the state of a real master core.

import { describe, expect, it } from 'vitest';
import { requestExplanation } from '../../../src/cli/inspect/why/run-why.js';
import { toApiAgent } from '../../../src/daemon/master/core/read/extension.js';
import { findEntities } from '../../../src/daemon/master/core/read/find.js';
import { createWhyHandler } from '../../../src/daemon/master/http/extension/why.js';
import { findIncidents } from '../../../src/daemon/master/notifications/incidents.js';
import { type ProblemViewer, renderProblems, viewerOfRole } from '../../../src/daemon/master/problems/render.js';
import { TermProblems } from '../../../src/daemon/master/problems/term-problems.js';
import type { RaftMemberView } from '../../../src/raft/node/protocol.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { unavailableRegistryLabel } from '../../../src/wire/failure-cause.js';
import type { Call_Find } from '../../../src/wire/gen/mesoctl-api.js';
import type { Symptom } from '../../../src/wire/gen/mesoctl-problems.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { ClaimCluster } from './support/claim-cluster.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem, Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';
import { offeredPair, runningPair } from './support/scenarios.js';

const BUILT_IN = { value: 'services-0123456789ab' };

function down(name: string, fields: Partial<Symptom> = {}): Symptom {
  const subject = { kind: 'app', id: name };
  return {
    id: name,
    subject,
    code: 'down',
    severity: 'CRITICAL',
    title: `${name} is down`,
    since: 100,
    role: 'shop',
    ...fields,
  };
}

function leaderOf(harness = new Harness()) {
  const term = new TermProblems();
  const now = () => harness.now().unixMs / 1000;
  const list = (viewer?: ProblemViewer) => renderProblems(term.open.values(), viewer);
  return {
    harness,
    term,
    list,
    report: (...updated: Symptom[]) => term.applyReport({ lease_token: 1, reset: true, updated }, now()),
    /** Advances the clock and returns the transitions. */
    advance(seconds: number): string[] {
      harness.advance(seconds * 1000);
      const transitions = term.evaluate({ leaseToken: 1, members: [], now: now(), view: harness.core.view });
      return transitions.map(({ kind, problem }) => `${kind} ${problem.id}`);
    },
    groups: () => list().map(({ cause, symptoms = [] }) => [cause, ...symptoms.map(({ id }) => id)].join(' ')),
  };
}

describe('machines', () => {
  it('lists a lost agent after a grace period, before older problems, with only the symptoms that it explains', () => {
    const { advance, groups, harness, report } = leaderOf();
    const agent = harness.agent().connect().register();
    agent.disconnect();
    expect(advance(14)).toEqual([]);
    expect(advance(1)).toEqual([`opened machine/${agent.id}`]);
    report(
      down('own'),
      down('new', { deployment: 'd', failed_agent_id: agent.id }),
      down('a', { agent_ids: [agent.id], deployment: 'd' }),
    );
    advance(5);
    expect(groups()).toEqual(['MACHINE a', 'RELEASE new', 'OTHER own']);
    expect(advance(700)).toEqual([]);
  });

  it('lists an agent that has missed a ping, until any message arrives', () => {
    const { advance, harness, list } = leaderOf();
    const agent = harness.agent().connect().register();
    const since = expect.any(Number);
    expect([advance(14), advance(16)]).toEqual([[], [`opened machine/${agent.id}`]]);
    expect(list()).toMatchObject([{ cause: 'MACHINE', since, title: expect.stringMatching(/is not responding$/) }]);
    expect(toApiAgent(harness.core.view, agent.id)).toMatchObject({ state: 'ACTIVE', silent_since: since });
    agent.frame({ update_agent: {} });
    expect(advance(1)).toEqual([`resolved machine/${agent.id}`]);
  });

  it('keeps a silent agent listed when its link closes', () => {
    const { advance, harness } = leaderOf();
    const agent = harness.agent().connect().register();
    expect(advance(30)).toEqual([`opened machine/${agent.id}`]);
    agent.disconnect();
    expect(advance(1)).toEqual([]);
  });

  it('does not blame an agent for an answer that a stalled leader has not read', () => {
    const { advance, harness } = leaderOf();
    harness.agent().connect().register();
    advance(14.9);
    harness.nowMs += 40_000;
    expect(advance(0)).toEqual([]);
  });

  it('keeps failing requests under a lost agent after its instances were replaced', () => {
    const { advance, groups, harness, report } = leaderOf();
    const agent = harness.agent().connect().register();
    const requests = down('web', { code: 'requests-failing', since: harness.now().unixMs / 1000 });
    report({ ...requests, agent_ids: [agent.id] });
    advance(100);
    report(requests);
    advance(5);
    expect(groups()).toEqual(['MACHINE web']);
    advance(600);
    expect(groups()).toEqual(['MACHINE', 'OTHER web']);
  });

  it('does not list a drained agent that is switched off, and announces none of its downtime', () => {
    const { advance, harness, list, report } = leaderOf();
    const agent = harness.agent().connect().register();
    harness.operatorCall({ type: 'DRAIN_AGENT', drain_agent: { agent_id: { value: agent.id } } });
    agent.disconnect();
    expect([...advance(20), ...advance(700)]).toEqual([]);
    const states = [[agent.id], []].flatMap((agent_ids, at) => {
      report(down('db', { agent_ids }));
      advance(1);
      return list().map((problem) => ({ problem, time: 100 * at, until: 100 * at + 100 }));
    });
    expect(states.map(({ problem }) => problem.severity)).toEqual(['WARNING', 'CRITICAL']);
    expect(findIncidents([{ time: 0, until: 100, states: states.slice(0, 1) }], 0)).toEqual([]);
    expect(findIncidents([{ time: 0, until: 200, states }], 0)).toMatchObject([{ announceAt: 130 }]);
  });

  it.each([
    [5, 5],
    [6, 1],
  ])('turns the loss of %i agents into %i problems, and opens none while they return', (count, problems) => {
    const { advance, harness } = leaderOf();
    const agents = Array.from({ length: count }, (_, at) =>
      harness
        .agent({ hostname: `n${at}`, port: 6000 + at })
        .connect()
        .register(),
    );
    for (const agent of agents) agent.disconnect();
    expect(advance(15)).toHaveLength(problems);
    const transitions = agents.flatMap((agent) => agent.connect().reregister() && advance(1));
    expect(transitions).toEqual(Array(problems).fill(expect.stringMatching(/^resolved/)));
  });

  it('blames an unreachable agent for a replacement that fits nowhere', () => {
    const { harness, scheduler } = runningPair(['shop_web.instance-1'], {
      capabilities: [{ type: 'PARTITION_AWARE' }],
    });
    const { advance, groups, report } = leaderOf(harness);
    advance(200);
    const fields = { framework_id: scheduler.id, waiting: { cpus: 1 }, since: harness.now().unixMs / 1000 };
    report(down('/shop/web', fields), down('/other', fields));
    advance(1);
    expect(groups()).toEqual(['MACHINE /shop/web', 'OTHER /other']);
  });

  it('keeps the apps of a lost agent listed while their replacements are first being placed', () => {
    const { agent, harness, scheduler } = runningPair(['shop_web.instance-1'], {
      capabilities: [{ type: 'PARTITION_AWARE' }],
    });
    const { advance, groups, report, term } = leaderOf(harness);
    agent.disconnect();
    const fields = { framework_id: scheduler.id, agent_ids: [agent.id] };
    report(down('/shop/web', fields), down('/other', fields));
    for (let second = 0; second < 200 && !harness.core.view.unreachableAgents.has(agent.id); second++) advance(1);
    term.applyReport({ lease_token: 1, removed: ['/shop/web', '/other'] }, harness.now().unixMs / 1000);
    advance(5);
    expect(groups()).toEqual(['MACHINE /shop/web']);
    advance(15);
    expect(groups().join()).not.toContain('/shop/web');
  });

  it('blames a firewall only for apps on the bridge', () => {
    const { advance, groups, harness, report } = leaderOf();
    const agent = harness.agent().connect().register();
    agent.frame({ update_agent: { firewall_block: { found: 'ufw', remedy: 'allow it' } } });
    report(down('bridge', { agent_ids: [agent.id], uses_bridge: true }), down('host', { agent_ids: [agent.id] }));
    advance(1);
    expect(groups()).toEqual(['FIREWALL bridge', 'OTHER host']);
  });
});

it('lists one problem for the running tasks of an agent whose private ports do not answer another agent', () => {
  const { agent, harness } = runningPair(['a', 'b']);
  const { advance, list } = leaderOf(harness);
  const client = harness.agent().connect().register();
  const [framework_id = ''] = harness.core.view.frameworks.keys();
  const port = { framework_id, scope: { role: 'shop', name: 'shop' }, agent_id: agent.id, ip: '192.0.2.2', port: 80 };
  const reportFor = (...ids: string[]) => {
    client.frame({ update_agent: { unanswered_ports: ids.map((task_id) => ({ ...port, task_id })) } });
    advance(1);
    return list(viewerOfRole('shop')).map(({ id, severity, symptoms }) => [id, severity, symptoms?.length]);
  };
  expect(reportFor('a', 'b', 'unknown')).toEqual([[`agent/${agent.id}`, 'CRITICAL', 2]]);
  expect(list(viewerOfRole('ads'))).toEqual([]);
  expect(reportFor()).toEqual([]);
  for (let second = 0; second < 30; second++) reportFor('a');
  expect(reportFor('a')).toEqual([[`machine/${agent.id}`, 'CRITICAL', 0]]);
  agent.update('a', 'TASK_KILLING');
  expect(reportFor('a')).toEqual([]);
  agent.disconnect();
  expect(reportFor('b')).toEqual([]);
});

it('does not blame a firewall for the unanswered private ports of an agent that has missed a ping', () => {
  const { agent, harness } = runningPair(['a']);
  const { advance, list } = leaderOf(harness);
  const client = harness.agent().connect().register();
  const [framework_id = ''] = harness.core.view.frameworks.keys();
  const scope = { role: 'shop', name: 'shop' };
  const port = { framework_id, task_id: 'a', scope, agent_id: agent.id, ip: '192.0.2.2', port: 80 };
  const idsAfter = (seconds: number) => {
    for (let left = seconds; left > 0; left--) {
      client.frame({ update_agent: { unanswered_ports: [port] } });
      advance(1);
    }
    return list().map(({ id }) => id);
  };
  expect(idsAfter(1)).toEqual([`agent/${agent.id}`]);
  expect(idsAfter(30)).toEqual([`machine/${agent.id}`]);
  expect(JSON.stringify(list())).not.toContain('NAT');
});

describe('an agent that advertises loopback', () => {
  const FIX = 'On laptop, restart the agent with an --ip that the other machines reach, and then restart its apps.';

  it.each([
    ['another machine has a routable agent', { ip: '192.0.2.2', machineName: 'box' }, [FIX]],
    ['the routable agent is on the same machine', { ip: '192.0.2.2', machineName: 'laptop' }, []],
    ['the other agent is emulated', { ip: '240.0.0.1', hostname: 'emulated-1.invalid' }, []],
    ['all agents use loopback', { ip: '127.0.0.2', machineName: 'box' }, []],
  ])('is judged when %s', (_, other, advice) => {
    const { advance, harness, list } = leaderOf();
    harness.agent({ ip: '127.0.0.1', machineName: 'laptop' }).register();
    harness.agent(other).register();
    advance(1);
    expect(list().map((problem) => problem.advice?.text)).toEqual(advice);
  });

  it("is the cause of its own unanswered connections, but not of another agent's", () => {
    const { agent, harness } = runningPair(['a'], {}, {}, { ip: '192.0.2.2' });
    const { advance, list } = leaderOf(harness);
    const [framework_id = ''] = harness.core.view.frameworks.keys();
    const scope = { role: 'shop', name: 'shop' };
    const port = { framework_id, task_id: 'a', scope, agent_id: agent.id, ip: '192.0.2.2', port: 80 };
    for (const options of [
      { ip: '127.0.0.1', machineName: 'laptop' },
      { ip: '192.0.2.3', machineName: 'box' },
    ])
      harness
        .agent(options)
        .register()
        .frame({ update_agent: { unanswered_ports: [port] } });
    advance(1);
    const advice = list(viewerOfRole('shop')).map((problem) => problem.advice?.text);
    expect(advice.sort()).toEqual([expect.stringMatching(/must arrive from 192.0.2.3.*--advertise-ip/), FIX]);
  });
});

it('derives the symptoms of another framework, and forgets its failures after five minutes', () => {
  const { agent, harness } = runningPair(['a', 'b', 'c'], {}, { config: { maxAgentPingTimeouts: 100 } });
  const { advance, list } = leaderOf(harness);
  const titles = () => list().flatMap(({ id, title }) => (id.startsWith('held/') ? [] : title));
  agent.update('a', 'TASK_FAILED');
  agent.repeatUpdate('a');
  agent.update('b', 'TASK_FAILED', { labels: { labels: [unavailableRegistryLabel('hub')] } });
  agent.update('c', 'TASK_RUNNING', { healthy: false });
  advance(1);
  expect(titles()).toEqual([
    expect.stringMatching(/1 task unhealthy$/),
    'registry hub is unavailable',
    expect.stringMatching(/a failed task: a$/),
  ]);
  agent.update('c', 'TASK_KILLED');
  advance(299);
  agent.pong();
  advance(1);
  expect(titles()).toEqual([]);
  expect(harness.core.view.taskEvidence.unready.size).toBe(0);
});

it("announces another framework's failures only from the third", () => {
  const { agent, harness } = runningPair(['a', 'b', 'c']);
  const { advance, list } = leaderOf(harness);
  const outcomes = ['a', 'b', 'c'].map((task) => {
    agent.update(task, 'TASK_FAILED');
    advance(1);
    const states = list().map((problem) => ({ problem, time: 0, until: 300 }));
    return `${list()[0]?.severity} ${findIncidents([{ time: 0, until: 300, states }], 0).length}`;
  });
  expect(outcomes).toEqual(['WARNING 0', 'WARNING 0', 'CRITICAL 1']);
});

describe("another framework's jobs", () => {
  function setUp() {
    const allocator = realAllocator();
    const { agent, harness, scheduler } = offeredPair({}, { allocator, config: { agentPingTimeoutMs: 1e9 } });
    const leader = leaderOf(harness);
    let launches = 0;
    const launch = (fields: Partial<mesos.TaskInfo>) => {
      scheduler.call({ type: 'REVIVE' });
      harness.advance(1000);
      const [offer, ...others] = scheduler.takeOffers() as [mesos.Offer, ...mesos.Offer[]];
      const id = `t${++launches}`;
      scheduler.launch(offer, taskInfo(offer, id, fields));
      if (others.length > 0) scheduler.decline(others);
      return id;
    };
    const run = (name: string, state: mesos.TaskState = 'TASK_FAILED', seconds = 0) => {
      const id = launch({ name });
      harness.advance(seconds * 1000);
      agent.update(id, state, { message: `${name} exited` });
      scheduler.acknowledge(scheduler.lastUpdate);
    };
    const listAfter = (seconds: number) => {
      leader.advance(seconds);
      const failures = leader.list().filter(({ id }) => id.startsWith('failed/'));
      return failures.map(({ reason, severity, title }) => `${severity} ${title.replace(/^.* has /, '')} (${reason})`);
    };
    return { allocator, harness, launch, listAfter, run, scheduler };
  }

  it('have separate problems for crash loops, and share one that quotes each of their other failures', () => {
    const { listAfter, run } = setUp();
    for (const name of ['web', 'web', 'web', 'api', 'db']) run(name);
    expect(listAfter(1)).toEqual([
      'CRITICAL 3 failed tasks in a row: web (web exited)',
      'WARNING 2 failed tasks in 5m (db: db exited; api: api exited)',
    ]);
  });

  it('stay critical while their scheduler backs off, until the failures stop', () => {
    const { listAfter, run } = setUp();
    run('web');
    const seen = [30, 60, 120, 240, 320, 320].map((pause) => {
      const before = listAfter(pause);
      run('web');
      return before[0]?.split(' ')[0];
    });
    expect(seen).toEqual(['WARNING', 'WARNING', 'CRITICAL', 'CRITICAL', 'CRITICAL', 'CRITICAL']);
    expect(listAfter(900)).toEqual([]);
  });

  it.each([
    ['TASK_FINISHED', 0],
    ['TASK_FAILED', 301],
  ] as const)('are in no crash loop if a task in between ends with %s after %i s', (state, seconds) => {
    const { listAfter, run } = setUp();
    run('web');
    run('web');
    listAfter(300);
    run('web', state, seconds);
    run('web');
    expect(listAfter(1)).toEqual([expect.stringMatching(/^WARNING/)]);
  });

  it('are listed and explained with the reason if the master refuses their launches', async () => {
    const { allocator, harness, launch, listAfter, scheduler } = setUp();
    for (const name of ['a', 'b', 'c']) launch({ name, command: undefined });
    const { message, state } = scheduler.lastUpdate;
    expect([state, ...listAfter(1)]).toEqual(['TASK_ERROR', `CRITICAL 3 refused launches in 5m (${message})`]);
    const context = {
      clock: { now: () => harness.now() },
      leader: () => ({ kind: 'leading' }) as never,
      view: () => harness.core.view,
      explainInSlices: allocator.explainInSlices.bind(allocator),
    };
    const why = async () =>
      JSON.stringify(await createWhyHandler()(context, { framework_id: { value: scheduler.id } }, () => false));
    expect(await why()).toContain('The master refused the launch t3 1s ago');
    expect(listAfter(300)).toEqual([]);
    expect(await why()).not.toContain('refused');
  });

  it('are explained by why task if the master has refused their launch', async () => {
    const { harness, launch, scheduler } = setUp();
    for (const name of ['web', 'web', 'db']) launch({ name, command: undefined });
    const client = {
      find: (request: Call_Find) => Promise.resolve(findEntities(harness.core.view, request)),
      why: () => Promise.reject(new Error('unexpected WHY call')),
    };
    const whyTask = (reference: string) =>
      requestExplanation(
        { client, nowMs: () => harness.now().unixMs },
        {
          subject: { kind: 'task', reference },
          query: {},
          flags: { agents: false },
          signal: new AbortController().signal,
        },
      );
    for (const reference of ['t2', 'web'])
      expect(await whyTask(reference)).toMatchObject({
        subject: { kind: 'task', id: 't2', state: 'TASK_ERROR' },
        answer: {
          summary: expect.stringMatching(
            /^t2 never started: the master refused its launch \ds ago: a task needs either/,
          ),
          commands: [`mesoctl framework show ${scheduler.id} --calls`],
        },
      });
    await expect(whyTask('other')).rejects.toMatchObject({ code: 'NOT_FOUND' });
    const elsewhere = { kind: 'TASKS', reference: 't2', framework_id: { value: 'another' } } as const;
    expect(await client.find(elsewhere)).toEqual({ total: 0, matches: [] });
  });

  it('are listed for a refused operation, but not for a launch on an offer that has ended', () => {
    const { listAfter, scheduler } = setUp();
    const offer = scheduler.takeOffer();
    scheduler.accept([offer], [{ type: 'RESERVE', reserve: { resources: offer.resources } }]);
    scheduler.launch(offer, taskInfo(offer, 'late'));
    expect(listAfter(1)).toEqual([expect.stringMatching(/^WARNING a refused operation: RESERVE/)]);
  });
});

it.each([
  [undefined, ['LAUNCHES fault a']],
  ['shop', ['LAUNCHES fault a']],
  ['other', ['LAUNCHES fault', 'RELEASE a']],
])("groups a failed launch of role shop with an agent's failures of role %s as %j", (role, expected) => {
  const { advance, groups, report } = leaderOf();
  const launch = { failed_agent_id: 'S1', failed_at_launch: true };
  report(
    down('fault', { ...launch, code: 'launches-failing', subject: { kind: 'agent', id: 'S1' }, role }),
    down('a', { ...launch, deployment: 'd' }),
  );
  advance(1);
  expect(groups()).toEqual(expected);
});

it("groups a project's failing new versions, but not its other symptoms", () => {
  const { advance, groups, report } = leaderOf();
  const project = 'shop';
  report(down('a', { project, deployment: '1' }), down('b', { project, deployment: '2' }), down('old', { project }));
  advance(1);
  expect(groups()).toEqual(['RELEASE a b', 'OTHER old']);
});

it('blames an unavailable registry rather than the agent or the release', () => {
  const { agent, harness, scheduler } = runningPair(['t']);
  const { advance, list, report } = leaderOf(harness);
  agent.update('t', 'TASK_FAILED', { labels: { labels: [unavailableRegistryLabel('hub')] } });
  const launch = { failed_agent_id: agent.id, failed_at_launch: true, framework_id: scheduler.id };
  report(
    down('fault', { ...launch, code: 'launches-failing', subject: { kind: 'agent', id: agent.id } }),
    down('a', { ...launch, deployment: 'd', task_id: 't' }),
  );
  advance(1);
  expect(list().find(({ symptoms }) => symptoms?.some(({ id }) => id === 'a'))?.id).toBe('registry/hub');
});

it('gives a team no larger share of the list for its child roles', () => {
  const { advance, list, report } = leaderOf();
  const flood = Array.from({ length: 1_000 }, (_, at) => down(`f${at}`, { role: `big/${at}` }));
  report(...flood, down('x', { since: 200 }));
  advance(1);
  expect(list(viewerOfRole('shop'))).toMatchObject([{ id: 'x' }]);
});

it('keeps a missing master listed when the clock is set back', () => {
  const { harness, list, term } = leaderOf();
  const members = [{ name: 'm2', role: 'voter', isConnected: false, silentMs: 20_000 } as RaftMemberView];
  for (const now of [10_000, 6_400]) term.evaluate({ leaseToken: 1, members, now, view: harness.core.view });
  expect(list()).toMatchObject([{ id: 'master/m2' }]);
});

it("computes an ancestor's quota, and hides the arithmetic from a sibling role", () => {
  const { advance, groups, harness, list, report } = leaderOf(new Harness({ allocator: realAllocator() }));
  const quota_configs = [{ role: 'eng', limits: { cpus: { value: 1 } } }];
  harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs } });
  report(
    down('a', { role: 'eng/a', waiting: { cpus: 2 }, waiting_count: 2 }),
    down('b', { role: 'eng/b', waiting: { cpus: 3 }, severity: 'WARNING', since: 200 }),
    down('fits', { role: 'eng/a', waiting: { cpus: 1 }, waiting_count: 9 }),
  );
  advance(1);
  expect(groups()).toEqual(['QUOTA a b', 'OTHER fits']);
  expect(list(viewerOfRole('eng'))[0]?.advice?.commands).toEqual(['mesoctl quota set eng --limit cpus=7']);
  const ofSibling = list(viewerOfRole('eng/b'));
  expect(ofSibling).toMatchObject([{ severity: 'WARNING', since: 200, impact: '1 app', reason: undefined }]);
  expect(JSON.stringify(ofSibling)).not.toMatch(/eng\/a|7/);
});

it("sends a bound subscriber no event for another role's problem", () => {
  const { advance, harness, list, report } = leaderOf(new Harness({ approver: createApprover({ hasAccounts: true }) }));
  const publish = () =>
    harness.send({ kind: 'problems', list: (sees) => ({ problems: list(sees), total: list(sees).length }) });
  publish();
  const watchers = ['shop', 'other'].map((role) => {
    harness.caller = { proof: 'token', principal: role, level: 'view', roles: [role] };
    return harness.watch({ problems: true });
  });
  report(down('a'), down('of the cluster', { role: undefined }));
  advance(1);
  publish();
  publish();
  expect(watchers.map(({ events }) => events.flatMap(({ problems }) => problems?.total ?? []))).toEqual([[0, 1], [0]]);
});

it("keeps a small role's problems and symptoms beside a flood, and counts the rest", () => {
  const { advance, harness, list, report } = leaderOf();
  const agent = harness.agent().connect().register();
  agent.disconnect();
  const agent_ids = [agent.id];
  const flood = Array.from({ length: 1_500 }, (_, at) => down(`f${at}`, at < 300 ? { agent_ids } : {}));
  const small = { role: 'small', since: 200, severity: 'WARNING' } as const;
  report(...flood, down('x', small), down('y', { ...small, agent_ids }));
  advance(1);
  expect(list()).toHaveLength(1_001);
  expect(list().flatMap(({ impact }) => impact ?? [])).toEqual([
    '100 apps and 201 more workloads',
    '202 more workloads',
  ]);
  expect(list(viewerOfRole('small'))).toMatchObject([{ impact: '1 app', omitted: [] }, { id: 'x' }]);
});

it('lists a problem whose failures have stopped, but does not confirm it for an announcement', () => {
  const { advance, list, report, term } = leaderOf();
  report(down('a', { recovering: true }), down('b'));
  advance(5);
  expect([list().length, [...term.unconfirmed]]).toEqual([2, ['a']]);
});

it('resolves and reopens nothing in a new leader until the sources have reported', () => {
  const old = leaderOf();
  const agent = old.harness.agent().connect().register();
  agent.disconnect();
  old.report(down('a'), down('b', { agent_ids: [agent.id] }));
  old.advance(20);
  const { advance, list, report, term } = leaderOf(
    new Harness({ store: old.harness.store, masterId: 'next', atMs: 30_000 }),
  );
  term.restore([...old.term.open.values()]);
  expect(term.applyReport({ lease_token: 1, removed: ['a'] }, 0)).toBe(false);
  expect([...advance(1), ...advance(100)]).toEqual([]);
  expect(term.areAppsUnknown).toBe(true);
  report(down('b', { agent_ids: [agent.id] }));
  expect(advance(5)).toEqual([]);
  expect([...term.unconfirmed]).toEqual(['a']);
  expect(advance(30)).toEqual(['resolved a']);
  expect(list()).toMatchObject([{ since: old.list()[0]?.since, impact: '1 app' }]);
});

it('keeps a problem of failing requests until a new scheduler has had time to count them', () => {
  const { advance, report } = leaderOf();
  report(down('a'), down('b', { code: 'requests-failing' }));
  advance(1_000);
  report();
  expect([advance(31), advance(88), advance(2)]).toEqual([['resolved a'], [], ['resolved b']]);
});

it("keeps the problem of a route's certificate until the ingress has had time to report to a new scheduler", () => {
  const { advance, report, term } = leaderOf();
  const limits = { readings: [{ kind: 'route-certificate', expires_at: 0 }] };
  term.applyReport({ lease_token: 1, reset: true, limits }, 0);
  expect(advance(1_000)).toEqual(['opened limit/route-certificate']);
  report();
  expect([advance(119), advance(2)]).toEqual([[], ['resolved limit/route-certificate']]);
});

it('lists a missing scheduler first, and keeps its last symptoms', () => {
  const { advance, groups, harness, report, term } = leaderOf();
  const scheduler = harness.scheduler({ name: 'marathon', id: BUILT_IN, failover_timeout: 1e6 });
  scheduler.subscribe();
  report(down('a', { code: 'of-a-later-release' }));
  advance(1);
  expect(term.areAppsUnknown).toBe(false);
  scheduler.disconnect();
  expect([advance(1), term.areAppsUnknown]).toEqual([[], true]);
  advance(2_000);
  expect(groups()).toEqual(['MASTER', 'OTHER a']);
});

it('lists a Marathon that does not return to a new leader, beside the built-in scheduler', () => {
  const old = new Harness();
  const marathon = old.scheduler({ name: 'marathon', failover_timeout: 1e6 });
  marathon.subscribe();
  const { advance, harness, list, report } = leaderOf(new Harness({ store: old.store, masterId: 'next' }));
  harness.scheduler({ name: 'marathon', id: BUILT_IN }).subscribe();
  report();
  advance(105);
  expect(list()).toMatchObject([{ id: `disconnected/${marathon.id}`, severity: 'CRITICAL' }]);
});

it.each([
  [3, false, []],
  [3, true, ['held']],
  [4, true, []],
])(
  'lists an offer that is held beside a task of %i of 4 cpus, with another framework: %s, as %j',
  (cpus, hasOther, codes) => {
    const options = { allocator: realAllocator(), config: { agentPingTimeoutMs: 1e9 } };
    const { agent, harness, scheduler } = offeredPair({}, options, { resources: cpusMem(4, 4096) });
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, 't', { resources: cpusMem(cpus, 128) }));
    agent.update('t', 'TASK_RUNNING');
    harness.advance(10_000);
    if (hasOther) harness.scheduler({ name: 'other' }).subscribe();
    const { advance, list } = leaderOf(harness);
    advance(70);
    expect([harness.core.view.offers.size, list().map(({ symptoms }) => symptoms?.[0]?.code)]).toEqual([1, codes]);
  },
);

it.each([
  [true, ['role a keeps resources idle for train']],
  [false, []],
])(
  'lists a claim that holds cpus for two minutes, while another framework takes offers: %s, as %j',
  (takes, titles) => {
    const cluster = new ClaimCluster(1);
    cluster.run('b', 0, 't1 t2 t3', { max_completion_time: { nanoseconds: 600e9 } });
    for (const task of ['t1', 't2', 't3']) cluster.agent(0).update(task, 'TASK_RUNNING');
    const { advance, list } = leaderOf(cluster.harness);
    const listAfter = (seconds: number) => {
      for (let second = 0; second < seconds; second += 2) {
        cluster.claim('a', 4, { name: 'train' });
        for (const scheduler of cluster.harness.schedulers)
          for (const offer of scheduler.takeOffers()) scheduler.decline([offer], 0);
        advance(1);
      }
      return list().map(({ title }) => title);
    };
    expect(listAfter(2)).toEqual([]);
    if (takes) cluster.scheduler('b').call({ type: 'REVIVE' });
    expect([listAfter(110), listAfter(20)]).toEqual([[], titles]);
    const states = list().map((problem) => ({ problem, time: 0, until: 300 }));
    expect(findIncidents([{ time: 0, until: 300, states }], 0)).toEqual([]);
  },
);

it('lists the claim that holds the idle cpus of an agent, and not the framework that holds its spare memory', () => {
  const cluster = new ClaimCluster(1);
  cluster.run('b', 0, 't1 t2 t3', { max_completion_time: { nanoseconds: 600e9 } });
  for (const task of ['t1', 't2', 't3']) cluster.agent(0).update(task, 'TASK_RUNNING');
  const { advance, list } = leaderOf(cluster.harness);
  const claimant = cluster.scheduler('a');
  for (let second = 0; second < 200; second += 2) {
    cluster.claim('a', 4, { name: 'train' });
    if (second === 2) cluster.scheduler('b').call({ type: 'REVIVE' });
    for (const offer of claimant.takeOffers()) claimant.decline([offer], 5);
    advance(1);
  }
  const offers = [...cluster.harness.core.view.offers.values()];
  expect(offers).toMatchObject([{ frameworkId: cluster.scheduler('b').id }]);
  expect(list().map(({ title }) => title)).toEqual(['role a keeps resources idle for train']);
});
