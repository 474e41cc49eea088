/** The problem list of `top` and of the web UI. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { pause } from '../../../src/base/system/pause.js';
import type { ProblemsReport } from '../../../src/services/api/reports.js';
import { fetchServiceProblems } from '../../../src/views/control/service-problems.js';
import { serviceProblemList } from '../../../src/views/fields/health/problems.js';
import { createClusterModel } from '../../../src/views/model/stream-model.js';
import { announceChanges, currentAnnouncementCursor } from '../../../src/views/plain/announce-changes.js';
import { announceTotals } from '../../../src/views/plain/announce-totals.js';
import { overviewLines } from '../../../src/views/plain/overview-lines.js';
import { buildClusterHeadline } from '../../../src/views/web/pages/cluster-summary.js';
import { createSubscription } from '../../../src/views/web-backend/subscriptions/create-subscription.js';
import type { BrowserClientContext } from '../../../src/views/web-backend/subscriptions/subscription.js';
import type { ProblemList } from '../../../src/wire/gen/mesoctl-problems.js';
import { FakeServices } from '../../harness/fake-services.js';
import { lostAgent, problemList, standaloneProblem } from '../../harness/problems.js';
import { Driver } from './driver.js';
import { infoOf, NOW_MS } from './mockup-cluster.js';

const REPORT: ProblemsReport = {
  total: 2,
  problems: [
    { kind: 'app', id: '/db', code: 'down', severity: 'bad', summary: 'is down', cause: 'drained', since: NOW_MS },
    { kind: 'app', id: '/api', code: 'outdated', severity: 'waiting', summary: 'is outdated', since: NOW_MS },
  ],
};
const clock = { unixMs: () => NOW_MS, pause: (_: number, signal: AbortSignal) => pause(10, signal) };

const NOW = NOW_MS / 1000;
const LOST = lostAgent('a1', 'oak', NOW - 240);
const { signal } = new AbortController();

function modelWith(problems: ProblemList | undefined) {
  const model = createClusterModel();
  model.apply(
    { type: 'SUBSCRIBED', time: NOW, subscribed: { info: infoOf(), heartbeat_interval_seconds: 1 }, problems },
    NOW_MS,
  );
  model.apply({ type: 'SNAPSHOT_END', time: NOW }, NOW_MS);
  return model;
}

test("top explains the leader's problem on its first screen, and opens an affected app with two keys", () => {
  const model = modelWith(problemList());
  const cursor = currentAnnouncementCursor(model);
  expect(new Driver(model).text()).toContain('no problems');
  model.setServiceProblems(serviceProblemList(REPORT));
  model.apply({ type: 'PROBLEMS', time: NOW, problems: problemList(LOST) }, NOW_MS);
  const top = new Driver(model);
  expect(top.text()).toMatch(
    /1 problem .*oak is unreachable +for 4m.*2 apps: db, mail.*stopped responding.*restart.*agent show oak/s,
  );
  top.press(/([B-Z]) +\S+ +app mail/.exec(top.press('enter').text())?.[1] ?? '');
  expect(top.takeCommands()).toContainEqual({ kind: 'follow-services', topic: { kind: 'app', id: '/mail' } });
  expect(announceChanges(model, cursor, NOW_MS).lines).toEqual([expect.stringMatching(/ oak is unreachable$/)]);
});

test.each(['master', 'registry', 'constructor'])('top shows the details of a %s, which has no screen', (kind) => {
  const problem = { ...standaloneProblem(kind, 'x', 'x is broken', NOW), reason: 'no response' };
  expect(new Driver(modelWith(problemList(problem))).press('enter enter').text()).toMatch(/Why.*no response/s);
});

test.each([
  ['leader', undefined, 'The leader runs an earlier version'],
  ['scheduler', { total: 0, apps_unknown: true }, 'The scheduler has not reported'],
])("with an earlier %s, top lists the scheduler's problems and says so", (_, list, notice) => {
  const model = modelWith(list);
  model.setServiceProblems(serviceProblemList(REPORT));
  expect(new Driver(model).text()).toMatch(
    new RegExp(`2 problems.*${notice}.*app db is down.*drained.*mesoctl why app db`, 's'),
  );
  expect(model.problems(2).first[1]?.commands).toEqual(['mesoctl app resume api']);
});

test('a new leader that has restored the symptoms of apps does not list them twice', () => {
  const model = modelWith({ ...problemList(LOST), apps_unknown: true });
  expect(model.problems(9, serviceProblemList(REPORT))).toMatchObject({
    total: 2,
    first: [{ name: 'oak' }, { name: 'api' }],
  });
});

test('no view says that all is well without a leader or a scheduler', async () => {
  const [leaderless, unreachable] = [modelWith(problemList()), modelWith(problemList())];
  leaderless.disconnected({ reason: 'no leader', retryAtUnixMs: NOW_MS }, NOW_MS);
  const connect = async () => ({ problems: () => Promise.reject(new MesoError('NO_LEADER', 'connection refused')) });
  unreachable.setServiceProblems(await fetchServiceProblems({ connect, clock }, signal));
  for (const model of [leaderless, unreachable, modelWith(undefined), modelWith({ total: 0, apps_unknown: true })]) {
    expect(new Driver(model).text()).toContain('health unknown');
    expect(new Driver(model).press('enter').text()).not.toMatch(/no problems/i);
    expect(overviewLines(model, NOW_MS)).toContain('health unknown');
    expect(announceTotals(model, NOW_MS)).toContain('problems: unknown');
  }
  const totals = { agentCount: 1, agents: {}, tasks: {} };
  expect(buildClusterHeadline({ name: 'prod', sight: '' }, totals, 0, false).title).toBe(
    'The health of prod is unknown',
  );
});

test('a denied request is no error, and is not repeated', async () => {
  const deny = vi.fn(() => Promise.reject(new MesoError('NOT_ALLOWED', 'no')));
  const source = { clock, connect: async () => ({ problems: deny }) };
  const status = await fetchServiceProblems(source, signal, await fetchServiceProblems(source, signal));
  expect(status).toEqual({ total: 0, first: [] });
  expect(deny).toHaveBeenCalledTimes(1);
});

test("the web UI keeps one user's poll of the scheduler out of the shared model", async () => {
  const services = await FakeServices.start();
  onTestFinished(() => services.close());
  services.problems = REPORT;
  const client = { callExtension: async () => ({ lease: { value: services.address } }) };
  const context = { client, clock, model: modelWith(undefined), access: undefined } as unknown as BrowserClientContext;
  const part = createSubscription(context, { part: 'problems', count: 1 });
  onTestFinished(() => part.close());
  await vi.waitFor(() => expect(part.value()?.total).toBe(2), { timeout: 60_000 });
  expect(part.value()).toMatchObject({ notice: expect.stringContaining('earlier version'), rows: [{ name: 'db' }] });
  expect(context.model.problems(0).total).toBe(0);
});
