/** The history and the notifier, with a stepped clock and a mock receiver on loopback. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { parsePastTime } from '../../../src/cli/shared/args/parse-time.js';
import type { GetHistory } from '../../../src/wire/gen/mesoctl-history.js';
import type { Problem } from '../../../src/wire/gen/mesoctl-problems.js';
import { validateExtensionCall } from '../../../src/wire/validation/extension-call.js';
import { appProblem, MockReceiver, SteppedLeader } from '../../harness/notifications.js';

const WEB = appProblem('shop', 'web');
const WARNING = appProblem('shop', 'cache', { severity: 'WARNING' });
let leader: SteppedLeader;
let mock: MockReceiver;
let start: number;

beforeEach(async () => {
  [leader, mock] = [await new SteppedLeader().elect(), await new MockReceiver().listen()];
  start = leader.now;
});
afterEach(() => mock.close());

const url = (path = '/') => `http://${mock.address}${path}`;
const headlines = () => mock.texts().map((text) => text.split(' (')[0]);
const query = async (request: Partial<GetHistory> = {}) =>
  (await leader.history.load()).query({ since: start, ...request }, leader.now);

function last(seconds: number, ...problems: Problem[]): Promise<void> {
  leader.problems = problems;
  return leader.advance(seconds);
}

function machineOf(...apps: Problem[]): Problem {
  const symptoms = apps.flatMap((app) => app.symptoms ?? []);
  return {
    ...WEB,
    id: 'n1',
    cause: 'MACHINE',
    subject: { kind: 'agent', id: 'S1', name: 'n1' },
    title: 'n1 is lost',
    symptoms,
  };
}

describe('the history', () => {
  test('returns the state at a past time after two failovers, without the output of tasks', async () => {
    await last(60, machineOf(WEB));
    await leader.elect('m2');
    await last(60, machineOf(WEB, appProblem('bank', 'db')));
    await leader.elect('m3');
    await last(60);
    const at = async (offset: number) => (await query({ since: start + offset, until: start + offset })).problems;
    expect(await at(30)).toMatchObject([
      { problem: { impact: '1 app' }, opened_at: start + 5, resolved_at: start + 125 },
    ]);
    expect(await at(90)).toMatchObject([{ problem: { impact: '2 apps' } }]);
    expect([await at(2), await at(125)]).toEqual([[], []]);
    expect(JSON.stringify(await query())).not.toContain('task output');
    const count = async ([kind = '', id = '']: string[]) => (await query({ subject: { kind, id } })).problems?.length;
    const subjects = ['app web', 'app /shop/web', 'project bank', 'agent n1', 'app eb', 'job web', 'project ban'];
    expect(await Promise.all(subjects.map((one) => count(one.split(' '))))).toEqual([1, 1, 1, 1, 0, 0, 0]);
  });

  test('finds the problems of an agent by its advertised host', async () => {
    await last(60, machineOf(WEB));
    const log = await leader.history.load();
    const hostOf = (id: string) => ({ S1: '10.0.0.11', S2: '10.0.0.12' })[id];
    const count = (kind: string, id: string) =>
      log.query({ since: start, subject: { kind, id } }, leader.now, undefined, hostOf).problems?.length;
    expect([count('agent', '10.0.0.11'), count('agent', '10.0.0.12'), count('app', '10.0.0.11')]).toEqual([1, 0, 0]);
  });

  test('names the periods before its start and without a leader, but not a quick failover', async () => {
    await last(100);
    for (const kind of ['following', 'none', 'leading'] as const) leader.history.onLeadership(kind);
    await leader.history.record([]);
    leader.now += 600;
    await leader.elect();
    expect((await query({ since: start - 50 })).gaps).toEqual([
      { since: start + 100, until: start + 700, reason: 'no leader recorded the history' },
      { since: start - 50, until: start, reason: 'the history does not go back that far' },
    ]);
  });

  test('stores a repeated change once, records upgrades, and keeps only open problems beyond 14 days', async () => {
    const change = { time: start + 1, kind: 'scaling', subject: WEB.subject, title: 'scaled' };
    for (const m1 of ['0.3.0', '0.4.0']) {
      leader.versions = { m1 };
      await leader.history.record([change]);
      await last(65, WEB);
      await leader.elect();
    }
    const titles = (await query()).changes?.flatMap(({ kind, title }) => (kind === 'election' ? [] : title));
    expect(titles).toEqual(['master m1: release changed from 0.3.0 to 0.4.0', 'scaled']);
    leader.now += 14 * 86_400;
    await last(5, WEB);
    expect(await query()).toMatchObject({ changes: [], problems: [{ opened_at: start + 5 }] });
    expect(await leader.store.internal.read('_history', 'entry/')).toHaveLength(1);
  });

  test('stays in memory while a write would prevent a downgrade to 0.1.0', async () => {
    leader = await Object.assign(new SteppedLeader(), { format: 3 }).elect();
    await last(10, WEB);
    expect([await leader.store.internal.read('_history'), (await query()).problems?.length]).toEqual([[], 1]);
    leader.format = 4;
    await last(5, WEB);
    await leader.elect();
    expect((await query()).problems).toHaveLength(1);
  });

  test('is hidden from clients, and leaves them the whole --store-limit', async () => {
    const changes = [{ key: 'k', value: new Uint8Array(900_000) }];
    await leader.store.internal.write('_history', changes);
    expect(await leader.store.clientNamespaces()).toEqual([]);
    expect(validateExtensionCall({ type: 'STORE_READ', store_read: { namespace: '_history' } })?.code).toBe('invalid');
    expect(await leader.store.write({ namespace: 'a', changes }, {})).toBeTypeOf('number');
    expect(await leader.store.write({ namespace: 'b', changes }, {})).toMatchObject({
      message: expect.stringContaining('the limit is 1 MiB'),
    });
  });

  test('takes a time of day as its last occurrence', () => {
    const on = (day: number, hour: number) => new Date(2027, 0, day, hour).getTime();
    const parse = (text: string) => parsePastTime(text, on(13, 12));
    const texts = ['03:00', '13:00', 'yesterday 03:00', 'wed 13:00', 'fri 01:00', 'mon 13:00', '2h ago', '2027-01-02'];
    expect(texts.map(parse)).toEqual([
      on(13, 3),
      on(12, 13),
      on(12, 3),
      on(6, 13),
      on(8, 1),
      on(11, 13),
      on(13, 10),
      on(2, 0),
    ]);
    for (const text of ['today 13:00', 'tomorrow 01:00', '25:00', ''])
      expect(parse(text)).toMatchObject({ code: 'invalid' });
  });
});

describe('a receiver', () => {
  test("gets the name of a project's job instead of its ID", async () => {
    leader.addReceiver('slack', url());
    const advice = { commands: ['mesoctl why job shop.migrate'] };
    await last(40, { ...WEB, subject: { kind: 'job', id: 'shop.migrate' }, title: 'job shop.migrate failed', advice });
    expect(mock.texts().join()).toMatch(/job shop\/migrate failed.*why job shop\/migrate\n/s);
  });

  test.each(['ingress-idle', 'ingress-unverified'])(
    'hears nothing of %s, until the ingress is blocked',
    async (code) => {
      leader.addReceiver('slack', url());
      await last(300, appProblem('shop', 'web', { code, severity: 'WARNING' }));
      expect(mock.texts()).toEqual([]);
      await last(35, appProblem('shop', 'web', { code: 'ingress-blocked' }));
      expect(mock.texts()).toHaveLength(1);
    },
  );

  test('hears nothing of an idle ingress that was briefly lost', async () => {
    leader.addReceiver('slack', url());
    const idle = appProblem('shop', 'web', { code: 'ingress-idle', severity: 'WARNING' });
    await last(60, idle);
    await last(20, appProblem('shop', 'web', { code: 'ingress-lost' }));
    await last(300, idle);
    expect(mock.texts()).toEqual([]);
  });

  test('hears of a problem after 30 s and of its end after two quiet minutes, and nothing of failovers', async () => {
    leader.addReceiver('slack', url());
    await last(30, WEB);
    await last(300);
    await last(30, WEB);
    expect(mock.texts()).toEqual([]);
    await last(5, WEB);
    expect(mock.texts()).toEqual([
      'CRITICAL: app /shop/web is down (since 2027-01-15 08:05 UTC)\n  $ mesoctl why app /shop/web\nCluster prod',
    ]);
    await leader.elect('m2');
    await last(300, WEB);
    await last(100);
    await last(5, WEB);
    await last(120);
    await leader.elect('m3');
    expect(mock.texts()).toHaveLength(1);
    await last(5);
    expect(headlines()[1]).toBe('RESOLVED: app /shop/web is down');
    await last(600);
    expect(mock.texts()).toHaveLength(2);
  });

  test('gets what is open when it is added, an escalation, and no resolution for an absorbed problem', async () => {
    const warning = appProblem('shop', 'web', { severity: 'WARNING' });
    await last(300, warning, appProblem('shop', 'over'));
    await last(10, warning);
    leader.addReceiver('slack', url());
    await last(300, warning);
    await last(60, WEB);
    await last(300, machineOf(WEB));
    expect(mock.texts().join()).not.toContain('/shop/over');
    expect(mock.texts().map((text) => text.split(':')[0])).toEqual(['WARNING', 'CRITICAL', 'CRITICAL']);
  });

  test('hears of a problem that opened just before a failover only once the new leader finds it', async () => {
    leader.addReceiver('slack', url());
    const [brief, other] = [appProblem('shop', 'brief'), appProblem('shop', 'other')];
    await last(10, WEB, brief);
    leader.now += 60;
    await leader.elect('m2');
    leader.unconfirmed = new Set([WEB.id, brief.id]);
    await last(60, WEB, brief, other);
    leader.unconfirmed.clear();
    await last(300, WEB, other);
    expect(mock.texts().map((text) => text.match(/\w+(?= is down)/g))).toEqual([['other'], ['web']]);
  });

  test('hears the end of a problem that was announced just before a power cut', async () => {
    leader.addReceiver('slack', url());
    await last(35, WEB);
    leader.now += 600;
    await leader.elect();
    await last(180);
    expect(headlines()).toEqual(['CRITICAL: app /shop/web is down', 'RESOLVED: app /shop/web is down']);
  });

  test.each([false, true])(
    'misses and repeats nothing when the clock is set back (by a failover: %s)',
    async (fails) => {
      leader.addReceiver('slack', url());
      leader.now += 3_600;
      await last(60, appProblem('shop', 'past'));
      await last(400);
      await last(60, WEB);
      leader.setBack = 1_000;
      if (fails) await leader.elect('m2');
      await last(180);
      expect(headlines().slice(2)).toEqual(['CRITICAL: app /shop/web is down', 'RESOLVED: app /shop/web is down']);
      await leader.elect('m3');
      await last(1_200);
      expect(headlines()).toHaveLength(4);
      expect((await query()).gaps?.map(({ reason }) => reason).join()).toContain('the clock was set back');
    },
  );

  test('keeps its alert when the cause turns out to be a release, which a lost machine does not resolve', async () => {
    leader.addReceiver('slack', url());
    leader.addReceiver('alertmanager', url());
    await last(60, WEB);
    await last(60, { ...WEB, cause: 'RELEASE' });
    const [first, second] = mock.requests.flatMap(({ body, path }) => (path === '/' ? [] : JSON.parse(body)));
    expect(second.labels).toEqual(first.labels);
    await last(300, machineOf(WEB));
    const alertsAt = (index: number) =>
      JSON.parse(mock.requests.filter(({ path }) => path !== '/').at(index)?.body ?? '');
    const firing = () => alertsAt(-1).map(({ endsAt }: { endsAt: string }) => Date.parse(endsAt) > leader.now * 1000);
    expect([headlines().at(-1), firing()]).toEqual(['CRITICAL: n1 is lost', [true, true]]);
    await last(180);
    expect([
      mock
        .texts()
        .at(-1)
        ?.match(/^RESOLVED/gm)?.length,
      firing(),
    ]).toEqual([2, [false, false]]);
  });

  test.each([
    ['a resolution', [WARNING], 60, 125],
    ['a warning', [WARNING], 35, 0],
    ['another critical problem', [appProblem('shop', 'db')], 35, 0],
  ])('gets a critical problem without waiting for the minute after %s', async (_name, earlier, listed, absent) => {
    leader.addReceiver('slack', url());
    await last(listed, ...earlier);
    await last(Math.max(0, absent - 10));
    await last(35, ...(absent > 0 ? [] : earlier), WEB);
    expect(headlines().slice(absent > 0 ? 2 : 1)).toEqual(['CRITICAL: app /shop/web is down']);
  });

  test('gets a warning only after the minute', async () => {
    leader.addReceiver('slack', url());
    await last(35, WEB);
    await last(55, WEB, WARNING);
    expect(headlines()).toHaveLength(1);
    await last(5, WEB, WARNING);
    expect(headlines()).toHaveLength(2);
  });

  test.each([
    [{}, 2],
    [{ 'retry-after': '100' }, 1],
  ])('that has failed with the headers %j gets %i requests by the next critical problem', async (headers, count) => {
    leader.addReceiver('slack', url());
    Object.assign(mock, { status: 503, headers });
    await last(35, WEB);
    await last(55, WEB, appProblem('shop', 'db'));
    expect(mock.requests).toHaveLength(count);
  });

  test('hears of a machine 30 s after its loss, however late it was listed', async () => {
    leader.addReceiver('slack', url());
    const machine = { ...machineOf(), since: leader.now };
    await last(15);
    await last(10, machine);
    expect(headlines()).toEqual([]);
    await last(5, machine);
    expect(headlines()).toEqual(['CRITICAL: n1 is lost']);
  });

  test.each(['slack', 'alertmanager'])('in %s never hears of a problem absorbed while it waited', async (format) => {
    leader.addReceiver(format, url());
    const other = appProblem('bank', 'db');
    await last(35, other);
    await last(40, other, WARNING);
    await last(200, other, machineOf(WARNING));
    await leader.elect('m2');
    await last(200, other, machineOf(WARNING));
    await last(300);
    const bodies = mock.requests.map(({ body }) => body).join();
    expect(bodies).toContain('n1 is lost');
    expect(bodies).not.toContain(WARNING.title);
  });

  test('hears of a problem that left the list while it waited only as one that is over', async () => {
    leader.addReceiver('slack', url());
    const other = appProblem('bank', 'db');
    await last(35, other);
    await last(40, other, WARNING);
    await last(300, other, WEB);
    expect(headlines().slice(1)).toEqual(['CRITICAL: app /shop/web is down', `OPENED AND RESOLVED: ${WARNING.title}`]);
  });

  test('gets no resolution for an agent that becomes part of a mass loss, but one for an agent that returns', async () => {
    leader.addReceiver('slack', url());
    const returning = { ...machineOf(), id: 'n2', title: 'n2 is lost' };
    const all = { ...machineOf(), id: 'machines', subject: { kind: 'agents', id: 'agents' } };
    await last(60, machineOf(), returning);
    await last(10, all, returning);
    await last(600, all);
    expect(
      mock
        .texts()
        .join('\n')
        .match(/^RESOLVED: \w+/gm),
    ).toEqual(['RESOLVED: n2']);
  });

  test('hears that a machine is back although its app is still down', async () => {
    leader.addReceiver('slack', url());
    await last(60, machineOf(WEB));
    await last(300, WEB);
    expect(headlines().at(-1)).toBe('RESOLVED: n1 is lost');
  });

  test('gets the advice that the list has at the time of the message', async () => {
    leader.addReceiver('slack', url());
    await last(10, { ...WEB, advice: { text: 'Roll it back.' } });
    await last(25, { ...WEB, advice: { text: 'Check the firewall.' } });
    expect(mock.texts()).toEqual([expect.stringContaining('UTC)\n  Check the firewall.\n')]);
  });

  test("does not list the problem's own subject as affected", async () => {
    leader.addReceiver('slack', url());
    await last(60, { ...machineOf(WEB, appProblem('shop', 'db')), subject: WEB.subject });
    expect(mock.texts().join()).toMatch(/Affects 1 app: \/shop\/db(\n|$)/);
  });

  test('gets only what both its role and its creator may see', async () => {
    leader.addReceiver('slack', url(), 'shop');
    leader.addReceiver('slack', url('/exact'), 'shop', '{"roles":["shop"]}');
    await last(60, machineOf(WEB, appProblem('bank', 'db')), appProblem('shopping', 'x'), appProblem('shop/eu', 'y'));
    expect(mock.texts().join()).toMatch(/Affects 1 app: \/shop\/web\n.*shop\/eu/s);
    expect(mock.texts().join()).not.toMatch(/bank|shopping/);
    expect(mock.texts('/exact')).toEqual([expect.not.stringContaining('shop/eu')]);
  });

  test("gets five urgent messages and then one a minute from 1,000 flapping apps, which evict no other role's history", {
    timeout: 240_000,
  }, async () => {
    await last(10, appProblem('bank', 'db'));
    await last(5);
    leader.addReceiver('slack', url());
    const advice = { text: 'x'.repeat(6_000) };
    const apps = Array.from({ length: 1_000 }, (_, i) => appProblem(`shop/${i}`, 'web', { advice }));
    const sentAt: number[] = [];
    // Each app is down for 40 s in every 170 s, so some are announced or resolved at every step.
    for (let step = 0; step < 120; step++) {
      await last(5, ...apps.filter((_, i) => (i + step) % 34 < 8));
      if (mock.requests.length > sentAt.length) sentAt.push(leader.now);
      if (step === 20) await leader.elect('m2');
    }
    expect(sentAt.slice(1).map((time, i) => time - (sentAt[i] ?? 0))).toEqual([
      // Each leader has its own allowance of urgent messages.
      ...[5, 5, 5, 5, 5, 50, 5, 5, 5, 5],
      ...Array(7).fill(60),
    ]);
    expect(mock.texts()[13]?.match(/^CRITICAL/gm)).toHaveLength(10);
    expect(mock.texts()[13]).toMatch(/And \d{2} more open and \d{3} more resolved/);
    await leader.elect('m3');
    const stored = await leader.store.internal.read('_history', 'entry/0');
    expect(stored.reduce((sum, { key, value }) => sum + key.length + (value?.length ?? 0), 0) / 2 ** 20).toBeCloseTo(
      15.99,
      1,
    );
    expect(await query({ until: start + 60 })).toMatchObject({
      problems: [{ problem: { id: '/bank/db' } }],
      changes: [{ kind: 'election' }],
      gaps: [{ reason: 'the history of role shop exceeded its size limit' }],
    });
  });

  test('learns what it missed while it was down for ten minutes, also from a new leader', async () => {
    leader.addReceiver('slack', url());
    await last(60, WEB);
    mock.status = 503;
    const open = appProblem('shop', 'open');
    await last(120, appProblem('shop', 'brief'));
    await leader.elect('m2');
    await last(480, open);
    expect(mock.requests.length).toBeLessThan(9);
    mock.status = 200;
    await last(900, open);
    expect(
      mock
        .texts()
        .slice(1)
        .map((text) => text.match(/^[A-Z ]+: app \S+/gm)),
    ).toEqual([['CRITICAL: app /shop/open', 'OPENED AND RESOLVED: app /shop/brief', 'RESOLVED: app /shop/web']]);
  });

  test('is left alone for its Retry-After, and is a problem after 15 minutes of failure until a delivery', async () => {
    const stored = leader.addReceiver('slack', url('/token'), 'shop');
    Object.assign(mock, { status: 429, headers: { 'retry-after': '1000' } });
    await last(930, WEB);
    expect([mock.requests.length, leader.reported]).toEqual([1, []]);
    await leader.elect('m2');
    await last(5, WEB);
    expect(leader.reported).toMatchObject([{ role: 'shop', reason: `${mock.address} responded with status 429` }]);
    mock.status = 200;
    expect(await leader.notifier.test(stored)).toBeUndefined();
    expect((await leader.notifier.test(stored))?.error).toContain('just tested');
    await last(10, WEB);
    expect([mock.texts('/token').length, leader.reported]).toEqual([2, []]);
  });

  test('of the whole cluster hears from a master that has had no leader for a minute', async () => {
    leader.addReceiver('slack', url());
    leader.addReceiver('slack', url('/shop'), 'shop');
    leader.history.onLeadership('none');
    leader.hasLeader = false;
    await last(60);
    expect(headlines()).toEqual([]);
    await last(600);
    leader.hasLeader = true;
    await last(600);
    expect(headlines()).toEqual(['CRITICAL: master m1 has no leader', 'RESOLVED: master m1 has no leader']);
    expect(mock.texts('/shop')).toEqual([]);
  });

  test('in Slack gets no mention, markup or extra line from a name', async () => {
    leader.addReceiver('slack', url());
    await last(60, appProblem('shop', 'web', { title: '<!channel> @here &\nRESOLVED' }));
    expect(headlines()).toEqual(['CRITICAL: &lt;!channel&gt; @\u200bhere &amp; RESOLVED']);
  });
});

describe('a silence', () => {
  const silence = (seconds: number) => {
    leader.silences = [{ subject: { kind: 'project', id: 'shop' }, role: 'shop', until: leader.now + seconds }];
  };

  test.each(['slack', 'alertmanager'])('hides from %s a problem that ends before the silence does', async (format) => {
    leader.addReceiver(format, url());
    await last(10, WEB);
    silence(600);
    await last(300, WEB, appProblem('bank', 'db'));
    await last(900);
    const bodies = mock.requests.map(({ body }) => body).join();
    expect([bodies.includes('/bank/db'), bodies.includes('/shop/web')]).toEqual([true, false]);
  });

  test('postpones the announcement of a problem that outlasts it, also across a failover', async () => {
    leader.addReceiver('slack', url());
    silence(300);
    await last(100, WEB);
    await leader.elect('m2');
    await last(195, WEB);
    expect(headlines()).toEqual([]);
    await last(5, WEB);
    expect(headlines()).toEqual(['CRITICAL: app /shop/web is down']);
    await last(300, WEB);
    expect(headlines()).toHaveLength(1);
  });

  test('holds back the escalation of an announced problem, which is announced again when the silence is ended', async () => {
    leader.addReceiver('slack', url());
    await last(60, appProblem('shop', 'web', { severity: 'WARNING' }));
    silence(3_600);
    await last(300, WEB);
    expect(headlines()).toHaveLength(1);
    leader.silences = [];
    await last(5, WEB);
    silence(100);
    await last(100, WEB);
    silence(3_600);
    await last(5, WEB);
    await last(180);
    expect(headlines().map((line) => line?.split(':')[0])).toEqual(['WARNING', 'CRITICAL', 'CRITICAL', 'RESOLVED']);
  });

  test('drops a message that was waiting for its minute', async () => {
    leader.addReceiver('slack', url());
    const other = appProblem('bank', 'db');
    await last(35, other);
    await last(40, other, WARNING);
    silence(600);
    await last(300, other, WARNING);
    await last(300, other);
    expect(headlines()).toEqual(['CRITICAL: app /bank/db is down']);
  });
});

describe('a heartbeat', () => {
  test('is a GET request every 30 s, without problems, also after a failure', async () => {
    leader.addReceiver('heartbeat', url('/api/push/token?status=up'));
    await last(60, WEB);
    mock.status = 503;
    await last(120, WEB);
    const expected = { method: 'GET', path: '/api/push/token?status=up', body: '' };
    expect(mock.requests).toMatchObject(Array(6).fill(expected));
  });

  test.each([
    ['has lost its quorum', () => Object.assign(leader, { hasQuorum: false })],
    ['follows another', () => leader.history.onLeadership('following')],
    [
      'may no longer connect there',
      () => leader.records.put([{ kind: 'destination', id: mock.address, value: undefined }]),
    ],
  ])('is not sent by a master that %s', async (_name, change) => {
    leader.addReceiver('heartbeat', url());
    await last(5);
    change();
    await last(120);
    expect(mock.requests).toHaveLength(1);
  });
});
