/** Apps and jobs in the problem list of `top` and of the web UI. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { pause } from '../../../src/base/system/pause.js';
import type { SeenMembers } from '../../../src/client/operator-client.js';
import type { ProblemsReport } from '../../../src/services/api/reports.js';
import { fetchServiceProblems } from '../../../src/views/control/service-problems.js';
import { serviceProblemList } from '../../../src/views/fields/health/problems.js';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import { announceChanges, currentAnnouncementCursor } from '../../../src/views/plain/announce-changes.js';
import { buildClusterHeadline } from '../../../src/views/web/pages/cluster-summary.js';
import { createSubscription } from '../../../src/views/web-backend/subscriptions/create-subscription.js';
import type { BrowserClientContext } from '../../../src/views/web-backend/subscriptions/subscription.js';
import { FakeServices } from '../../harness/fake-services.js';
import { Driver } from './driver.js';
import { mockupModel, NOW_MS } from './mockup-cluster.js';

const REPORT: ProblemsReport = {
  total: 2,
  problems: [
    { kind: 'app', id: '/db', code: 'down', severity: 'bad', summary: 'is down', cause: 'drained', since: NOW_MS },
    { kind: 'app', id: '/api', code: 'outdated', severity: 'waiting', summary: 'is outdated', since: NOW_MS },
  ],
};
const NO_MEMBERS = { members: () => Promise.reject(new MesoError('NO_LEADER', 'no leader')) };
const clock = { unixMs: () => NOW_MS, pause: (_: number, signal: AbortSignal) => pause(10, signal) };

test('top lists an app that is down before the problems of the cluster, explains it and opens it', () => {
  const model = mockupModel();
  const before = model.problems(0).total;
  const cursor = currentAnnouncementCursor(model);
  model.setServiceProblems(serviceProblemList(REPORT));
  const top = new Driver(model);
  expect(top.text()).toContain(`${before + 2} problems: app /db is down`);
  expect(top.press('w').text()).toMatch(/Cause: drained[\s\S]*Next: mesoctl why app db/);
  top.press('escape enter enter');
  expect(top.takeCommands()).toContainEqual({ kind: 'follow-services', topic: { kind: 'app', id: '/db' } });
  expect(model.problems(100).first.find(({ key }) => key === '/api')?.details).toEqual([
    'Next: mesoctl app resume api',
  ]);
  expect(announceChanges(model, cursor, NOW_MS).lines[0]).toMatch(/ app \/db is down$/);
});

test('the letter of a row in the problem list opens that row', () => {
  const model = mockupModel();
  model.setServiceProblems(serviceProblemList(REPORT));
  const top = new Driver(model);
  const [, letter = ''] = /([B-Z]) +\S+ +app \/api/.exec(top.press('enter').text()) ?? [];
  top.press(letter);
  expect(top.takeCommands()).toContainEqual({ kind: 'follow-services', topic: { kind: 'app', id: '/api' } });
});

test('top does not say that all is well before the scheduler has answered', () => {
  const model = mockupModel();
  vi.spyOn(model, 'problems').mockReturnValue({ total: 0, first: [] });
  expect(new Driver(model).text()).toContain('checking apps and jobs');
  model.setServiceProblems({ total: 0, first: [] });
  expect(new Driver(model).text()).toContain('no problems');
});

test('an unreachable scheduler is listed as one problem, and denied access as none', async () => {
  const fetchWith = (error: MesoError, before = serviceProblemList(REPORT)) => {
    const connect = async () => ({ problems: () => Promise.reject(error) });
    return fetchServiceProblems({ client: NO_MEMBERS, connect, clock }, new AbortController().signal, before);
  };
  const lost = new MesoError('NO_LEADER', 'connection refused');
  const { first } = await fetchWith(lost, await fetchWith(lost));
  expect(first.map(({ text }) => text)).toEqual([
    'the state of apps and jobs is unknown',
    'app /db is down',
    'app /api is outdated',
  ]);
  expect((await fetchWith(new MesoError('NOT_ALLOWED', 'no'))).total).toBe(0);
});

/** Returns the source of a cluster without a scheduler, whose third master differs from a healthy one by `third`. */
function threeMasters(third: object, isLeader = true) {
  const member = (name: string) => ({ id: name, name, raft_address: `${name}:5052`, role: 'VOTER', connected: true });
  const members = [{ ...member('m1'), self: true }, member('m2'), { ...member('m3'), ...third }];
  const client = { members: async () => ({ isLeader, members: { members } }) as SeenMembers };
  return { client, clock, connect: async () => undefined };
}

test.each([
  [{ connected: false }, true, 1],
  [{ silent_seconds: 6 }, true, 1],
  [{ silent_seconds: 2 }, true, 0],
  [{ connected: false }, false, 0],
])('a master with %j, as seen by the leader (%s), is %i problems', async (third, isLeader, total) => {
  const status = await fetchServiceProblems(threeMasters(third, isLeader), new AbortController().signal);
  expect(createClusterModel().problems(10, status).total).toBe(total);
});

test('top lists a lost master first, with the failures that the others tolerate', async () => {
  const model = mockupModel();
  model.setServiceProblems(
    await fetchServiceProblems(threeMasters({ connected: false }), new AbortController().signal),
  );
  const top = new Driver(model);
  expect(top.text()).toContain('problems: master m3 is unreachable');
  expect(top.press('enter enter').text()).toMatch(/Why[\s\S]*m3:5052\. 3 voters \(1 unavailable\)/);
});

test('a denied request is not repeated', async () => {
  const deny = vi.fn(() => Promise.reject(new MesoError('NOT_ALLOWED', 'no')));
  const source = { client: { members: deny }, clock, connect: async () => ({ problems: deny }) };
  const { signal } = new AbortController();
  await fetchServiceProblems(source, signal, await fetchServiceProblems(source, signal));
  expect(deny).toHaveBeenCalledTimes(2);
});

test('the web overview does not say that all is well before the scheduler has answered', async () => {
  const services = await FakeServices.start();
  onTestFinished(() => services.close());
  services.problems = REPORT;
  const client = { ...NO_MEMBERS, callExtension: async () => ({ lease: { value: services.address } }) };
  const world = { client, clock, model: createClusterModel(), access: undefined } as unknown as BrowserClientContext;
  const part = createSubscription(world, { part: 'problems', count: 1 });
  onTestFinished(() => part.close());
  expect(part.value()).toEqual({ total: 0, isComplete: false, rows: [], overview: null });
  const totals = { agentCount: 1, agents: {}, tasks: {} };
  expect(buildClusterHeadline({ name: 'prod', sight: '' }, totals, 0, false).title).toBe('Checking prod');
  await vi.waitFor(() => expect(part.value()?.isComplete).toBe(true), { timeout: 60_000 });
  expect(part.value()).toMatchObject({ total: 2, rows: [{ table: 'apps', key: '/db' }] });
  expect(world.model.problems(0).total).toBe(0);
});
