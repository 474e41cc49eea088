/** A private port that does not answer is the cause of its clients' failing requests, in every view and in messages. */
import { expect, onTestFinished, test } from 'vitest';
import { explainRoute, parseRequest } from '../../../src/cli/workloads/route/explain-route.js';
import { renderProblems, viewerOfRole } from '../../../src/daemon/master/problems/render.js';
import { TermProblems } from '../../../src/daemon/master/problems/term-problems.js';
import { toSymptom } from '../../../src/services/api/messages/symptom.js';
import type { ServedRoute } from '../../../src/services/core/read/route-symptoms.js';
import type { ServiceProblem } from '../../../src/services/records/problems.js';
import { explainApp, explainAppState } from '../../../src/views/explain/explain-app.js';
import { concernsProject, selectProblems } from '../../../src/views/explain/listed-problems.js';
import { assessRoute } from '../../../src/views/explain/route-problems.js';
import type { Symptom } from '../../../src/wire/gen/mesoctl-problems.js';
import { MockReceiver, SteppedLeader } from '../../harness/notifications.js';
import { reportOf } from '../apps/fixtures.js';
import { taskInfo } from './support/fake-scheduler.js';
import { Harness } from './support/harness.js';
import { addBridgeAgent, scopeTask } from './support/scope-tasks.js';

const [SERVER, CLIENT] = ['10.0.0.2', '10.0.0.1'];
const TITLE = `connections to services on agent ${SERVER} get no answer`;
const REASON = `members of scope shop on ${CLIENT} get no answer from ${SERVER}:31000`;
const ADVICE = `Check that no firewall is between ${CLIENT} and ${SERVER}:31000`;
const DB = 'shop_db.instance-1';
const ROUTE: ServedRoute = {
  ...parseRequest('shop.test'),
  ...{ key: 'http://shop.test', app: '/shop/web', role: 'a', stripPath: false, middlewares: [] },
  ...{ backends: [{ host: CLIENT, port: 31_001 } as never], servedBy: ['edge'], urls: [], problems: [] },
};
const FAILING: ServiceProblem = {
  ...{ kind: 'app', id: '/shop/web', code: 'requests-failing', severity: 'bad', since: 0 },
  ...{ summary: `fails requests to ${ROUTE.key}`, cause: '9 of the last 9 requests failed' },
  advice: { text: 'Check its logs.' },
};

/** Runs shop/db and shop/admin on the server, and shop/web, shop/api and blog/web on the client. */
function setUp() {
  const harness = new Harness({ config: { maxAgentPingTimeouts: 100 } });
  const [server, client] = [addBridgeAgent(harness, SERVER), addBridgeAgent(harness, CLIENT)];
  const scheduler = harness.scheduler({ id: { value: 'services-0123456789ab' }, role: 'a', failover_timeout: 3600 });
  scheduler.subscribe();
  harness.settle();
  for (const offer of scheduler.takeOffers()) {
    const member = (scope: string, name: string, port?: number) =>
      taskInfo(offer, `${scope}_${name}.instance-1`, scopeTask(scope, port));
    if (offer.hostname === SERVER) scheduler.launch(offer, member('shop', 'db', 31_000), member('shop', 'admin'));
    else scheduler.launch(offer, member('shop', 'web'), member('shop', 'api'), member('blog', 'web'));
  }
  server.update(DB, 'TASK_RUNNING');
  const scope = { role: 'a', name: 'shop' };
  const port = { framework_id: scheduler.id, scope, task_id: DB, agent_id: server.id, ip: SERVER, port: 31_000 };
  const term = new TermProblems();
  const now = harness.now().unixMs / 1000;
  const requestsOf = (id: string, more: Partial<Symptom> = {}): Symptom => ({
    ...toSymptom({ ...FAILING, id }),
    ...{ id: `requests${id}`, since: now, role: 'a', uses_bridge: true, routes: id === ROUTE.app ? [ROUTE.key] : [] },
    ...more,
  });
  const list = (isCut: boolean, ...updated: Symptom[]) => {
    client.frame({ update_agent: { unanswered_ports: isCut ? [port] : [] } });
    term.applyReport({ lease_token: 1, updated, reset: term.open.size === 0 }, now);
    term.evaluate({ leaseToken: 1, members: [], now, view: harness.core.view });
    return renderProblems(term.open.values(), viewerOfRole('a'));
  };
  return { client, list, now, requestsOf, server };
}

test("every view of the client gives the port's cause and advice", async () => {
  const { list, requestsOf } = setUp();
  const problems = list(true, requestsOf('/shop/web'), requestsOf('/shop/api'));
  const advice = expect.stringContaining(ADVICE);
  expect(problems).toMatchObject([{ title: TITLE, reason: REASON, advice: { text: advice }, impact: '3 apps' }]);
  const report = reportOf({ id: ROUTE.app }, { problem: FAILING });
  const client = { callExtension: async () => ({ problems: { problems } }) };
  const explainAppOf = async () => ({ report, explanation: explainAppState(report) });
  const explained = { summary: expect.stringContaining(`${TITLE}: ${REASON}`), first_step: advice };
  expect({
    ofApp: await explainApp(report, client as never, new AbortController().signal),
    ofRoute: (await explainRoute([ROUTE], ROUTE, explainAppOf, problems)).explanation,
    ofProject: selectProblems(problems, concernsProject('shop', [ROUTE])),
    findings: assessRoute(problems, ROUTE).findings,
  }).toMatchObject({
    ofApp: explained,
    ofRoute: explained,
    ofProject: [{ title: TITLE, reason: REASON, advice: { text: advice } }],
    findings: [{ code: 'requests-failing', message: `C${TITLE.slice(1)}: ${REASON}.`, remedy: advice }],
  });
});

test('the port explains neither other scopes and agents, nor failures that are traced elsewhere or begin much later', () => {
  const { list, now, requestsOf, server } = setUp();
  const others = [
    requestsOf('/blog/web'),
    requestsOf('/shop/admin'),
    requestsOf('/shop/api', { agent_ids: [server.id] }),
    requestsOf('/shop/web', { since: now + 301 }),
  ];
  const ids = list(true, ...others).map(({ id }) => id);
  expect(ids.sort()).toEqual([`agent/${server.id}`, ...others.map(({ id }) => id)]);
});

test('clients that respond with 504 do not form a second problem', () => {
  const { list, requestsOf } = setUp();
  const clients = ['/shop/web', '/shop/api'].map((id) => requestsOf(id, { connections_fail: true }));
  expect(list(true, ...clients)).toMatchObject([{ title: TITLE }]);
});

test("a firewall of the port's agent is the cause of the client's failing requests too", () => {
  const { list, requestsOf, server } = setUp();
  server.frame({ update_agent: { firewall_block: { found: 'ufw', remedy: 'allow it' } } });
  expect(list(true, requestsOf('/shop/web'))).toMatchObject([{ cause: 'FIREWALL', impact: '2 apps' }]);
});

test('a receiver gets one item, and its resolution while the failed requests are still listed', async () => {
  const { list, requestsOf } = setUp();
  const [leader, mock] = [await new SteppedLeader().elect(), await new MockReceiver().listen()];
  onTestFinished(() => mock.close());
  leader.addReceiver('slack', `http://${mock.address}/`);
  leader.problems = list(false, requestsOf('/shop/web'));
  await leader.advance(10);
  leader.problems = list(true);
  await leader.advance(200);
  expect(mock.texts()).toEqual([expect.stringContaining(`Affects 2 apps: /shop/web, /shop/db\n  ${ADVICE}`)]);
  expect(
    mock
      .texts()
      .join()
      .match(/CRITICAL: [^(]+/g),
  ).toEqual([`CRITICAL: ${TITLE} `]);
  leader.problems = list(false);
  expect(leader.problems).toMatchObject([{ id: 'requests/shop/web' }]);
  leader.unconfirmed.add('requests/shop/web');
  await leader.advance(200);
  expect(mock.texts().slice(1)).toEqual([expect.stringContaining(`RESOLVED: ${TITLE}`)]);
});
