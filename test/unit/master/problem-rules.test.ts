/** The conditions and thresholds of docs/reference/problems.md, on hand-written views. problems.test.ts uses a real core. */
import { describe, expect, it } from 'vitest';
import type { MasterView } from '../../../src/daemon/master/core/model/view.js';
import { diagnose } from '../../../src/daemon/master/problems/diagnose.js';
import { listFrameworkSymptoms } from '../../../src/daemon/master/problems/framework-symptoms.js';
import { findMissingMasters } from '../../../src/daemon/master/problems/masters.js';
import { type Observation, Onsets } from '../../../src/daemon/master/problems/observation.js';
import { renderProblems, viewerOfRole } from '../../../src/daemon/master/problems/render.js';
import { TermProblems } from '../../../src/daemon/master/problems/term-problems.js';
import type { RaftMemberView } from '../../../src/raft/node/protocol.js';
import type { Problem, Symptom } from '../../../src/wire/gen/mesoctl-problems.js';
import { CLI_LAUNCH_LABEL_KEY } from '../../../src/wire/launch-label.js';
import { res } from '../offers/fixtures.js';

const BUILT_IN = 'services-0123456789ab';
const START = 10_000;
const START_MS = START * 1000;
const mapOf = <Value>(entries: Record<string, Value> = {}) => new Map(Object.entries(entries));
const timeOf = (seconds: number) => ({ nanoseconds: seconds * 1e9 });

function viewOf(fields: object = {}, evidence: object = {}): MasterView {
  return {
    ...{ agents: mapOf(), recoveredAgents: mapOf(), unreachableAgents: mapOf(), lostAgents: mapOf() },
    ...{ deactivatedAgents: mapOf(), machines: mapOf(), offers: mapOf(), quotas: mapOf(), roles: () => [] },
    ...{ isOfferAwaited: () => true, claimHolds: () => [], sharingOf: () => [] },
    ...{ frameworks: mapOf(), completedFrameworks: mapOf(), electedAtUnixMs: START_MS },
    taskEvidence: { unready: [], kills: [], failures: mapOf(), registries: mapOf(), losses: mapOf(), ...evidence },
    ...fields,
  } as unknown as MasterView;
}

/** Evaluates a rule at `START`, and returns the result of a second evaluation `seconds` later. */
function evaluateAfter<Result>(seconds: number, view: MasterView, rule: (observation: Observation) => Result): Result {
  const observation = { view, now: START, before: new Map(), onsets: new Onsets() };
  rule(observation);
  observation.onsets.advance();
  return rule({ ...observation, now: START + seconds });
}

const titlesOf = (found: readonly (Problem | Symptom)[]) =>
  found.map(({ severity, title }) => `${severity} ${title}`).join('; ');
const agentOf = (id: string, fields: object = {}) => ({
  id,
  info: { hostname: id },
  connected: true,
  connectionSinceUnixMs: START_MS,
  ...fields,
});
const DOWN: Symptom = {
  id: 'web',
  subject: { kind: 'app', id: '/web' },
  code: 'down',
  severity: 'CRITICAL',
  title: 'web is down',
  since: START,
  role: 'shop',
  framework_id: 'F',
};
const firewallBlock = { found: 'ufw', remedy: 'allow it' };

describe('an agent', () => {
  const list = (seconds: number, fields: object) =>
    titlesOf(evaluateAfter(seconds, viewOf(fields), (observation) => diagnose(observation, [])));
  const agents = mapOf({ N1: agentOf('N1', { connected: false }) });

  it("has its machine's name as the subject's name", () => {
    const view = viewOf({ agents: mapOf({ n1: agentOf('n1', { connected: false, machineName: 'box' }) }) });
    expect(evaluateAfter(15, view, (observation) => diagnose(observation, []))[0]?.subject.name).toBe('box');
  });

  it.each([
    [{}, 15, ''],
    [{ full: 'disk' }, 14, ''],
    [{ full: 'disk' }, 15, 'CRITICAL agent n1 is full'],
    [{ full: 'disk', machineName: 'box' }, 15, 'CRITICAL agent n1 is full (machine box)'],
    [{ full: 'disk', deactivation: {} }, 15, ''],
    [{ firewallBlock }, 15, 'CRITICAL a firewall blocks the containers on n1'],
    [{ connected: false }, 3_599, 'CRITICAL agent n1 is disconnected'],
    [{ connected: false }, 3_600, 'WARNING agent n1 is disconnected'],
    [{ connected: false, machineName: 'box' }, 15, 'CRITICAL agent n1 is disconnected (machine box)'],
  ])('with %j is listed after %i s as %j', (fields, seconds, expected) => {
    expect(list(seconds, { agents: mapOf({ n1: agentOf('n1', fields) }) })).toBe(expected);
  });

  it.each([
    [101, 50, true],
    [100, 50, false],
    [51, 50, false],
    [50, 50, true],
    [50, undefined, false],
  ])('with maintenance from %i s for %s s is listed as lost at 100 s: %s', (start, duration, isListed) => {
    const unavailability = { start: timeOf(START + start), duration: duration && timeOf(duration) };
    const machines = mapOf({ n1: { id: { hostname: 'n1' }, unavailability }, n2: { id: { hostname: 'n2' } } });
    expect(list(100, { agents, machines }) !== '').toBe(isListed);
  });

  it('is not listed as lost while it is deactivated and affects nothing', () => {
    expect(list(100, { agents, deactivatedAgents: mapOf({ N1: {} }) })).toBe('');
  });

  it('keeps its name under a leader that knows only its ID, which the advice then uses', () => {
    const unreachableAgents = mapOf({ S1: timeOf(START) });
    const lostAgents = mapOf({ S1: { info: { hostname: '10.0.0.2' }, machineName: 'box' } });
    const first = evaluateAfter(0, viewOf({ unreachableAgents, lostAgents }), (one) => diagnose(one, []));
    const before = new Map(first.map((problem) => [problem.id, problem]));
    expect(evaluateAfter(5, viewOf({ unreachableAgents }), (one) => diagnose({ ...one, before }, []))).toMatchObject([
      { title: 'agent 10.0.0.2 is unreachable (machine box)', advice: { commands: ['mesoctl agent show S1'] } },
    ]);
  });

  it('has 30 s to register with a new leader', () => {
    const fields = { recoveredAgents: mapOf({ S1: { hostname: 'n1' } }) };
    expect([list(30, fields), list(31, fields)]).toEqual(['', 'CRITICAL agent n1 is missing']);
  });

  it.each([
    [60, 3_659, /^CRITICAL the leader has lost 6 agents$/],
    [60, 3_660, /^WARNING the leader has lost 6 agents$/],
    [61, 100, /^(CRITICAL agent n\d is unreachable(; )?){6}$/],
  ])('that is lost %i s after five others is listed at %i s as %s', (delay, seconds, expected) => {
    const unreachableAgents = new Map([delay, 0, 0, 0, 0, 0].map((at, i) => [`n${i}`, timeOf(START + at)]));
    expect(list(seconds, { unreachableAgents })).toMatch(expected);
  });

  it('is listed apart from an earlier mass loss', () => {
    const unreachableAgents = new Map([99, 0, 0, 0, 0, 0, 0].map((at, i) => [`n${i}`, timeOf(START + at)]));
    expect(evaluateAfter(100, viewOf({ unreachableAgents }), (observation) => diagnose(observation, []))).toMatchObject(
      [{ id: 'machine/n0' }, { id: 'machines', since: START, reason: expect.stringMatching(/n1, n2, n3 and 3 more$/) }],
    );
  });
});

describe('a symptom', () => {
  const view = viewOf(
    {
      agents: mapOf({ full: agentOf('full', { full: 'disk' }), ufw: agentOf('ufw', { firewallBlock }) }),
      unreachableAgents: mapOf({ lost: timeOf(START), drained: timeOf(START) }),
      deactivatedAgents: mapOf({ drained: { drain: { state: 'DRAINED' } } }),
      roles: () => [{ name: 'ads', consumed: mapOf({ cpus: 1, mem: 9 }), limit: mapOf({ cpus: 2, mem: 8 }) }],
    },
    { registries: mapOf({ 'F/pull': 'hub' }), losses: mapOf({ 'F/web': { agentId: 'lost', at: START - 601 } }) },
  );
  function problemOf(fields: Partial<Symptom>, earlier?: Partial<Symptom>) {
    const before = mapOf<Problem>(earlier && { web: { ...DOWN, cause: 'OTHER', symptoms: [{ ...DOWN, ...earlier }] } });
    const problems = diagnose({ view, before, now: START, onsets: new Onsets() }, [{ ...DOWN, ...fields }]);
    return problems.find(({ symptoms }) => symptoms !== undefined);
  }

  it.each<[Partial<Symptom>, string | undefined]>([
    [{ agent_ids: ['full'] }, 'full/full'],
    [{ agent_ids: ['full', 'lost'] }, 'machine/lost'],
    [{ agent_ids: ['lost'], task_id: 'pull' }, 'machine/lost'],
    [{ agent_ids: ['full'], task_id: 'pull' }, 'registry/hub'],
    [{ failed_agent_id: 'full' }, 'full/full'],
    [{ failed_agent_id: 'full', failed_at_launch: true }, 'full/full'],
    [{ failed_agent_id: 'ufw', uses_bridge: true }, 'blocked/ufw'],
    [{ failed_agent_id: 'ufw', uses_bridge: true, failed_at_launch: true }, 'web'],
    [{ waiting: {} }, 'web'],
    [{ waiting: {}, since: START - 1 }, 'machine/lost'],
    [{ waiting: {}, since: START - 1, agent_ids: ['other'] }, 'web'],
    [{ since: START - 1 }, 'web'],
    [{ role: 'ads', waiting: { cpus: 1 } }, 'web'],
    [{ role: 'ads', waiting: { cpus: 1.001 } }, 'quota/ads'],
    [{ deployment: 'd' }, 'web'],
    [{ deployment: 'd', project: 'shop' }, 'release/shop'],
    [{ code: 'launches-failing', subject: { kind: 'agent', id: 'drained' } }, undefined],
  ])('with %j belongs to the problem %s', (fields, id) => {
    expect(problemOf(fields)?.id).toBe(id);
  });

  it('that exceeds two limits gets both in their units', () => {
    expect(problemOf({ role: 'ads', waiting: { cpus: 2, mem: 1 } })).toMatchObject({
      reason: expect.stringMatching(/^cpus: 1 of 2 in use.* needs 2; mem: 9 ?M\w* of 8 ?M/),
      advice: { commands: ['mesoctl quota set ads --limit cpus=3,mem=10'] },
    });
  });

  it.each<[Partial<Symptom>, boolean]>([
    [{}, true],
    [{ agent_ids: ['drained', 'other'] }, false],
    [{ failed_agent_id: 'other' }, false],
    [{ waiting: {} }, false],
  ])('on a drained agent with %j is planned: %s', (fields, isPlanned) => {
    expect(problemOf({ agent_ids: ['drained'], ...fields })?.symptoms?.[0]?.planned === true).toBe(isPlanned);
  });

  it.each<[Partial<Symptom>, object]>([
    [{ since: 5 }, { since: 5 }],
    [{ since: 5, severity: 'WARNING' }, { since: START }],
    [{ registry: 'hub', task_id: 't' }, { cause: 'REGISTRY' }],
    [{ registry: 'hub', task_id: 'earlier' }, { cause: 'OTHER' }],
    [{ agent_ids: ['lost'] }, { cause: 'MACHINE' }],
    [{ agent_ids: ['full'] }, { cause: 'OTHER' }],
  ])('that had %j in the previous evaluation has %j', (earlier, expected) => {
    expect(problemOf({ task_id: 't', waiting: {} }, earlier)).toMatchObject(expected);
  });
});

describe('apps whose connections from the ingress fail', () => {
  const cutOff = (id: string, since: number, connections_fail = true) => ({ ...DOWN, id, since, connections_fail });
  const list = (symptoms: Symptom[], before: Problem[] = []) =>
    diagnose(
      { view: viewOf(), now: START, before: new Map(before.map((one) => [one.id, one])), onsets: new Onsets() },
      symptoms,
    );

  it.each([
    [[cutOff('a', 0)], ['a']],
    [[cutOff('a', 0), cutOff('b', 60)], ['connections']],
    [
      [cutOff('a', 0), cutOff('b', 61)],
      ['a', 'b'],
    ],
    [
      [cutOff('a', 0), cutOff('b', 60, false)],
      ['a', 'b'],
    ],
  ])('are one problem only if they began to fail together, case %#', (symptoms, ids) => {
    expect(list(symptoms).map(({ id }) => id)).toEqual(ids);
  });

  it('stay one problem until the last has recovered', () => {
    expect(list([cutOff('b', 0)], list([cutOff('a', 0), cutOff('b', 0)]))).toMatchObject([{ id: 'connections' }]);
  });
});

describe('another framework', () => {
  const SPARK = { id: 'F', info: { name: 'spark' }, roles: ['eng/ml'], state: 'ACTIVE', stateSinceUnixMs: START_MS };
  function list(seconds: number, fields: object, evidence = {}, isBuiltIn = false) {
    const view = viewOf({ frameworks: mapOf({ F: SPARK }), ...fields }, evidence);
    const frameworks = mapOf({ [BUILT_IN]: { ...view.frameworks.get('F'), id: BUILT_IN } });
    return evaluateAfter(seconds, isBuiltIn ? viewOf({ ...view, frameworks }) : view, listFrameworkSymptoms);
  }
  const titles = (...args: Parameters<typeof list>) => titlesOf(list(...args)).replaceAll('framework spark ', '');
  const detached = { labels: { labels: [{ key: CLI_LAUNCH_LABEL_KEY, value: 'detached' }] } };

  it.each([
    [{}, 30, ''],
    [{ state: 'DISCONNECTED' }, 14, ''],
    [{ state: 'DISCONNECTED' }, 15, 'CRITICAL is disconnected'],
    [{ state: 'DISCONNECTED', info: detached }, 15, ''],
    [{ state: 'RECOVERED' }, 29, ''],
    [{ state: 'RECOVERED' }, 30, 'CRITICAL is disconnected'],
    [{ backPressured: true, stateSinceUnixMs: 0 }, 14, ''],
    [{ backPressured: true }, 15, 'WARNING gets no offers'],
  ])('with %j is listed after %i s as %j', (fields, seconds, expected) => {
    const frameworks = mapOf({ F: { ...SPARK, ...fields } });
    expect([titles(seconds, { frameworks }), titles(seconds, { frameworks }, {}, true)]).toEqual([expected, '']);
  });

  const counts = new Map([START - 2, START - 1, START].map((second) => [second, 1]));
  const FAILURE = { frameworkId: 'F', agentId: 'n1', taskId: 't', role: 'eng', user: 'ann', at: START, counts };

  it.each([
    [297, 'CRITICAL has 3 failed tasks in 5m'],
    [298, 'WARNING has 2 failed tasks in 5m'],
    [299, 'WARNING has a failed task: t'],
    [300, ''],
  ])('is listed %i s after the last of three failures as %j', (seconds, expected) => {
    expect(titles(seconds, {}, { failures: mapOf({ key: FAILURE }) })).toBe(expected);
  });

  it.each([
    [{ message: 'oom' }, [{ failed_agent_id: 'n1', role: 'eng', user: 'ann', since: START - 2, reason: 'oom' }]],
    [{ isAgentLost: true }, [{ agent_ids: ['n1'] }]],
    [{ isAgentLost: true, agentId: 'removed' }, []],
    [{ frameworkId: 'completed' }, [{ framework_id: 'completed' }]],
    [{ frameworkId: 'unknown' }, []],
  ])('with the failure %j has the symptoms %j', (fields, expected) => {
    const view = { unreachableAgents: mapOf({ n1: {} }), completedFrameworks: mapOf({ completed: SPARK }) };
    expect(list(0, view, { failures: mapOf({ key: { ...FAILURE, ...fields } }) })).toMatchObject(expected);
  });

  it.each([{}, { stateSinceUnixMs: START_MS }, { launchedAtUnixMs: START_MS, stateSinceUnixMs: START_MS + 9_000 }])(
    'has a minute to start a task with %j',
    (times) => {
      const task = { id: 't', frameworkId: 'F', agentId: 'n1', user: 'ann', resources: { allocationRole: 'eng' } };
      const unready = [{ ...task, state: 'TASK_STARTING', ...times }];
      expect(list(59, {}, { unready })).toEqual([]);
      expect(list(60, {}, { unready })).toMatchObject([
        { code: 'not-started', severity: 'WARNING', role: 'eng', user: 'ann', task_id: 't', agent_ids: ['n1'] },
      ]);
    },
  );

  it.each([
    [undefined, 60],
    [START_MS + 80_000, 40],
  ])('may hold an offer that expires at %s for %i s', (expiresAtUnixMs, seconds) => {
    const agents = mapOf({ n1: { total: res('cpus:1'), allocated: () => res('mem:1') } });
    const offers = mapOf({
      o: { agentId: 'n1', frameworkId: 'F', role: 'eng', madeAtUnixMs: START_MS, expiresAtUnixMs },
    });
    expect(list(seconds - 1, { agents, offers })).toEqual([]);
    expect(list(seconds, { agents, offers })).toMatchObject([
      { code: 'held', severity: 'WARNING', role: 'eng', since: START },
    ]);
  });

  it.each<[object, number, string]>([
    [{}, 59, ''],
    [{}, 60, 'WARNING role eng stays below its guarantee'],
    [{ offered: 1 }, 60, ''],
    [{ fairShare: 0 }, 60, ''],
    [{ name: 'unused' }, 60, ''],
    [{ isBuiltIn: true }, 60, ''],
    [{ used: 4 }, 60, ''],
    [{ used: 5 }, 0, 'WARNING role eng is over its limit'],
  ])('in a role with a quota of 2 to 4 cpus and %j is listed after %i s as %j', (fields, seconds, expected) => {
    const role = { name: 'eng', fairShare: 1, used: 1, offered: 0, isBuiltIn: false, ...fields };
    const [consumed, offered, guarantee, limit] = [role.used, role.offered, 2, 4].map((cpus) => mapOf({ cpus }));
    const roles = () => [{ ...role, allocated: consumed, consumed, offered, guarantee, limit }];
    expect(titles(seconds, { quotas: mapOf({ eng: {} }), roles }, {}, role.isBuiltIn)).toBe(expected);
  });
});

describe('a master', () => {
  function list(seconds: number, fields: object, length = 3) {
    const members = Array.from({ length }, (_, i) => ({ role: 'voter', isConnected: true, ...(i === 0 && fields) }));
    return evaluateAfter(seconds, viewOf(), (observation) =>
      findMissingMasters(observation, members as RaftMemberView[]),
    );
  }

  it.each([
    [{ isConnected: false }, 14, 0],
    [{ isConnected: false }, 15, 1],
    [{ isConnected: false, isSelf: true }, 15, 0],
    [{ isConnected: false, role: 'learner' }, 15, 0],
    [{ silentMs: 14_999 }, 15, 0],
    [{ silentMs: 15_000 }, 0, 1],
  ])('with %j causes, after %i s, %i problems', (fields, seconds, count) => {
    expect(list(seconds, fields)).toHaveLength(count);
  });

  it.each([
    [3, 'the cluster has no leader'],
    [4, 'the cluster has no leader'],
    [5, 'tolerates 1 more failure'],
  ])('that is one of %i is reported with "%s"', (count, text) => {
    expect(list(15, { isConnected: false }, count)[0]?.reason).toContain(text);
  });
});

describe('a new leader', () => {
  function evaluate(leaseToken: number | undefined, seconds: number, fields = {}, updated?: Symptom[]) {
    const term = new TermProblems();
    term.restore([{ ...DOWN, cause: 'OTHER', symptoms: [DOWN] }]);
    if (updated !== undefined) term.applyReport({ lease_token: 1, reset: true, updated }, START);
    for (const now of [START, START + seconds]) term.evaluate({ leaseToken, members: [], now, view: viewOf(fields) });
    return [[...term.open.keys()], term.areAppsUnknown];
  }

  it.each([
    [undefined, 29, ['web'], false],
    [undefined, 30, [], false],
    [1, 899, ['web'], true],
    [1, 900, [], true],
  ])('with the lease %s and no report for %i s lists %j, with apps_unknown: %s', (token, seconds, ...expected) => {
    expect(evaluate(token, seconds)).toEqual(expected);
  });

  it.each([
    [14, ['web']],
    [15, ['web', 'scheduler']],
    [900, ['web', 'scheduler']],
  ])('whose scheduler has had no lease for %i s lists %j', (seconds, ids) => {
    const frameworks = mapOf({ [BUILT_IN]: { id: BUILT_IN, info: { name: 'marathon' }, connected: true } });
    expect(evaluate(undefined, seconds, { frameworks })).toEqual([ids, true]);
  });

  it.each([
    [{}, 900, ['web']],
    [{ deployment: 'd', project: 'shop' }, 1, ['web']],
    [{ deployment: 'd', project: 'shop' }, 30, ['release/shop']],
    [{ agent_ids: ['n1'] }, 1, ['web', 'full/n1']],
  ])('that finds the inherited symptom with %j lists, after %i s, %j', (fields, seconds, ids) => {
    const agents = mapOf('agent_ids' in fields ? { n1: agentOf('n1', { full: 'disk' }) } : {});
    expect(evaluate(1, seconds, { agents }, [{ ...DOWN, ...fields }])).toEqual([ids, false]);
  });
});

describe('the list', () => {
  it.each([
    ['MASTER', 'WARNING'],
    ['MACHINE', 'WARNING'],
    ['FIREWALL', undefined],
    ['REGISTRY', undefined],
  ] as const)('shows a %s warning with a critical symptom to an unaffected role as %s', (cause, severity) => {
    const problems: Problem[] = [
      { ...DOWN, cause, severity: 'WARNING', symptoms: [DOWN, { ...DOWN, role: undefined }] },
    ];
    expect(['shop', 'blog'].map((role) => renderProblems(problems, viewerOfRole(role))[0]?.severity)).toEqual([
      'CRITICAL',
      severity,
    ]);
  });

  it('shows a role the reason for its own problem', () => {
    const problem: Problem = { ...DOWN, cause: 'OTHER', symptoms: [{ ...DOWN, reason: 'oom' }] };
    expect(renderProblems([problem], viewerOfRole('shop'))).toMatchObject([{ reason: 'oom' }]);
  });

  it.each<Partial<Problem>>([
    { severity: 'WARNING', cause: 'MASTER' },
    { cause: 'FIREWALL', since: 0 },
    { subject: { kind: 'job', id: 'j' }, since: 0 },
    { since: START + 1 },
    { id: 'z' },
  ])('puts a problem with %j later', (fields) => {
    const first: Problem = { ...DOWN, cause: 'MACHINE' };
    const sorted = [first, { ...first, id: 'a', ...fields }];
    for (const problems of [sorted, sorted.toReversed()]) expect(renderProblems(problems)).toMatchObject(sorted);
  });
});
