/** What the history records and returns, and when its problems are announced (docs/operate/notifications.md). */
import { describe, expect, it } from 'vitest';
import { describeExtensionCall, describeOperatorCall } from '../../../src/daemon/master/history/describe-calls.js';
import { HistoryLog } from '../../../src/daemon/master/history/history-log.js';
import { findIncidents, toNotices } from '../../../src/daemon/master/notifications/incidents.js';
import { viewerOfRole } from '../../../src/daemon/master/problems/render.js';
import type { ClusterChange, GetHistory } from '../../../src/wire/gen/mesoctl-history.js';
import type { Problem, Symptom } from '../../../src/wire/gen/mesoctl-problems.js';

const WEB = { kind: 'app', id: '/shop/web' };
const DOWN: Symptom = {
  id: 'web',
  subject: WEB,
  code: 'down',
  severity: 'CRITICAL',
  title: '',
  since: 0,
  role: 'shop',
};
const PROBLEM: Problem = { ...DOWN, cause: 'OTHER', symptoms: [DOWN] };

/** Returns a history in which `problem` opens and is resolved alternately at `times`. */
function logOf(times: readonly number[] = [], problem = PROBLEM): HistoryLog {
  const log = new HistoryLog({ started_at: 0, written_at: 1_000 });
  for (const [i, time] of times.entries()) log.apply({ kind: i % 2 === 0 ? 'opened' : 'resolved', problem }, time);
  return log;
}

function addChange(log: HistoryLog, time: number, fields: Partial<ClusterChange> = {}): void {
  log.add({
    time,
    until: time,
    change: { time, kind: 'scaling', subject: WEB, title: '', framework_id: 'F', ...fields },
  });
}

const query = (log: HistoryLog, request: Partial<GetHistory> = {}) => log.query({ since: 0, ...request }, 1_000);

describe('a query', () => {
  it.each([
    [{ until: 99 }, 0, 0, 0],
    [{ until: 100 }, 1, 1, 1],
    [{ since: 100 }, 1, 1, 1],
    [{ since: 199 }, 1, 0, 1],
    [{ since: 200 }, 0, 0, 0],
    [{ since: 200, changes_since: 100 }, 0, 1, 1],
  ])('for %j finds %i problems, %i changes and %i gaps', (request, ...counts) => {
    const log = logOf([100, 200]);
    addChange(log, 100);
    log.add({ time: 100, until: 200, gap: 'no leader' });
    const { changes, gaps, problems } = query(log, request);
    expect([problems?.length, changes?.length, gaps?.length]).toEqual(counts);
  });

  it.each([
    ['app', '/shop/web', WEB, 1],
    ['app', 'web', WEB, 1],
    ['app', 'eb', WEB, 0],
    ['app', 'shop', WEB, 0],
    ['job', 'web', WEB, 0],
    ['job', 'shop', WEB, 0],
    ['project', 'shop', WEB, 1],
    ['project', 'sho', WEB, 0],
    ['project', 'shop', { kind: 'job', id: 'shop.migrate' }, 1],
    ['project', 'sho', { kind: 'job', id: 'shop.migrate' }, 0],
    ['agent', 'n1', { kind: 'agent', id: 'S1', name: 'n1' }, 1],
    ['agent', 'n2', { kind: 'agent', id: 'S1', name: 'n1' }, 0],
  ])('for %s %s matches %j %i times, and always the changes of the cluster', (kind, id, subject, count) => {
    const other = { kind: 'role', id: 'other' };
    const log = logOf([100], { ...PROBLEM, subject: other, symptoms: [{ ...DOWN, subject }] });
    addChange(log, 100, { subject });
    addChange(log, 100, { subject: other, framework_id: undefined });
    const { changes, problems } = query(log, { subject: { kind, id } });
    expect([problems?.length, changes?.length]).toEqual([count, count + 1]);
  });

  it('returns the newest entries without their owners, and counts the rest', () => {
    const log = logOf([100, 200, 300]);
    for (const time of [1, 3, 2]) addChange(log, time, { roles: ['shop'], users: ['ann'] });
    expect(query(log, { limit: 1 })).toMatchObject({
      problems: [{ opened_at: 300, resolved_at: undefined }],
      changes: [{ time: 3, roles: [], users: [], framework_id: undefined }],
      omitted_problems: 1,
      omitted_changes: 2,
    });
  });

  it('returns a problem at its worst within the range', () => {
    const log = logOf([100]);
    const warning = { ...DOWN, severity: 'WARNING' } as const;
    log.apply({ kind: 'changed', problem: { ...PROBLEM, title: 'two', symptoms: [warning, warning] } }, 200);
    log.apply({ kind: 'changed', problem: { ...PROBLEM, title: 'one', symptoms: [warning] } }, 300);
    expect(
      [100, 200, 300].flatMap((since) => query(log, { since }).problems?.map(({ problem }) => problem.title)),
    ).toEqual(['', 'two', 'one']);
  });

  it("hides other roles' problems, changes and evictions", () => {
    const log = new HistoryLog({ started_at: 0, written_at: 0, evicted_until: { shop: 1, blog: 2, '/changes': 3 } });
    log.apply({ kind: 'opened', problem: PROBLEM }, 100);
    addChange(log, 100);
    const viewer = {
      seesSymptom: viewerOfRole('blog'),
      seesChange: () => false,
      seesTopLevelRole: (role: string) => role === 'blog',
    };
    expect(log.query({ since: 0 }, 1_000, viewer)).toMatchObject({
      problems: [],
      changes: [],
      gaps: [{ reason: expect.stringContaining('the cluster') }, { reason: expect.stringContaining('role blog') }],
    });
  });
});

it.each([
  [0, 1],
  [1, 0],
])('14 days and %i s after a change, the history has %i changes and reports no eviction', (seconds, count) => {
  const log = logOf();
  addChange(log, 100);
  log.trim(100 + 14 * 86_400 + seconds);
  expect(query(log)).toMatchObject({ changes: Array(count).fill({}), gaps: [] });
});

it.each([
  [0, 0],
  [0.5, 0],
  [1, 1],
  [100, 1],
])('a clock that is set back by %d s moves only recent entries, and leaves %i gaps', (step, gaps) => {
  const log = logOf([980, 990, 1_000]);
  for (const time of [100, 990]) addChange(log, time);
  log.setDelivery('chat', { delivered_at: 995 });
  log.followClock(1_000 - step);
  expect(log.deliveries.get('chat')).toEqual({ delivered_at: 995 - step });
  expect(query(log)).toMatchObject({
    problems: [
      { opened_at: 1_000 - step, resolved_at: undefined },
      { opened_at: 980 - step, resolved_at: 990 - step },
    ],
    changes: [{ time: 990 - step }, { time: 100 }],
    gaps: Array(gaps).fill({}),
  });
});

describe('a receiver', () => {
  const incidentsOf = (log: HistoryLog, createdAt = 0) =>
    log.episodes(0).flatMap((episodes) => findIncidents(episodes, createdAt));

  it.each([
    [[100, 130], 0, []],
    [[100, 130, 140, 200], 0, [170]],
    [[100, 131], 0, [130]],
    [[100, 200, 319], 0, [130]],
    [[100, 200, 320], 0, [130, 350]],
    [[100, 200], 199, [199]],
    [[100, 200, 210], 200, [240]],
  ])('of a problem with transitions at %j, if added at %i, is notified at %j', (times, createdAt, expected) => {
    expect(incidentsOf(logOf(times), createdAt).map(({ announceAt }) => Math.round(announceAt))).toEqual(expected);
  });

  it.each([
    ['OTHER', 'WARNING', 'run-failed', 0],
    ['OTHER', 'WARNING', 'degraded', 1],
    ['OTHER', 'CRITICAL', 'run-failed', 1],
    ['REGISTRY', 'WARNING', 'run-failed', 1],
  ] as const)('of the problem %s %s %s gets %i notifications', (cause, severity, code, count) => {
    expect(incidentsOf(logOf([100], { ...PROBLEM, cause, symptoms: [{ ...DOWN, severity, code }] }))).toHaveLength(
      count,
    );
  });

  it.each([
    [0, 129, undefined],
    [0, 130, 'new'],
    [130, 319, 'ongoing'],
    [130, 320, 'resolved'],
    [129, 320, 'missed'],
    [320, 400, undefined],
  ])('that was last notified at %i learns at %i that a problem from 100 to 200 is %s', (position, now, status) => {
    expect(toNotices(incidentsOf(logOf([100, 200])), position, now)[0]?.status).toBe(status);
  });

  it.each([
    ['OTHER', ['shop'], 0],
    ['OTHER', ['shop', 'blog'], 1],
    ['OTHER', ['blog/eu'], 1],
    ['MACHINE', ['shop'], 1],
  ] as const)('of role blog finds a resolved %s problem of the roles %j %i times', (cause, roles, count) => {
    const log = logOf([100, 200], { ...PROBLEM, cause, symptoms: roles.map((role) => ({ ...DOWN, role })) });
    expect(log.episodes(0, viewerOfRole('blog'), 'blog').flat()).toHaveLength(count);
  });
});

describe('a call', () => {
  const callOf = (type: string, payload: object) => ({ type, [type.toLowerCase()]: payload }) as never;

  it.each([
    ['SET_TEAM', { team: { name: 'shop' }, create: true }, 'team shop: created'],
    ['SET_TEAM', { team: { name: 'shop' } }, 'team shop: settings applied'],
    ['DELETE_TEAM', { name: 'shop' }, 'team shop: deleted'],
    ['SET_RUN_LIMITS', { limits: { role: 'shop' } }, 'role shop: run limits set'],
    ['SET_PREEMPTIBLE', { role: 'shop', preemptible: false }, 'role shop: preemptible set to false'],
  ])('%s with %j is recorded for its role, unless it is a dry run', (type, payload, title) => {
    expect(describeExtensionCall(callOf(type, payload))).toMatchObject([{ title, roles: ['shop'] }]);
    expect(describeExtensionCall(callOf(type, { ...payload, dry_run: true }))).toEqual([]);
  });

  it.each([
    ['DRAIN_AGENT', { agent_id: { value: 'S1' } }, 'agent n1: drain started', []],
    ['MARK_AGENT_GONE', { agent_id: { value: 'S2' } }, 'agent S2: marked as gone', []],
    ['START_MAINTENANCE', { machines: [{ hostname: 'n1', ip: '::1' }] }, 'machine n1: maintenance started', []],
    ['STOP_MAINTENANCE', { machines: [{ hostname: '', ip: '::1' }] }, 'machine ::1: maintenance stopped', []],
    [
      'UPDATE_QUOTA',
      { quota_configs: [{ role: 'a', limits: { cpus: { value: 2 } } }] },
      'role a: quota set (limit cpus=2, guarantee none)',
      ['a'],
    ],
    ['UPDATE_WEIGHTS', { weight_infos: [{ role: 'a', weight: 2 }] }, 'role a: weight set to 2', ['a']],
  ])('%s with %j is recorded as "%s" for the roles %j', (type, payload, title, roles) => {
    const agents = new Map([['S1', { info: { hostname: 'n1' } } as never]]);
    const [change] = describeOperatorCall(callOf(type, payload), {
      agents,
      frameworks: new Map(),
      lostAgents: new Map(),
      recoveredAgents: new Map(),
    } as never);
    expect([change?.title, change?.roles ?? []]).toEqual([title, roles]);
  });
});
