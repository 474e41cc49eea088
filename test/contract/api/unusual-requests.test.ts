// Unusual and invalid requests, with the status and the start of the error text that Mesos responds with.
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Framework, JSON_TYPE, post, type Reply, Subscriber, sendHttpRequest } from '../../e2e/bad-input-fixture.js';
import type { Json } from './calls.js';
import { ContractMaster, scalar } from './contract-master.js';

const master = new ContractMaster();
let framework: Framework;
beforeAll(async () => {
  await master.start();
  framework = new Framework(master.port);
  await framework.waitFor('SUBSCRIBED');
});
afterAll(async () => {
  framework.disconnect();
  await master.stop();
});

const SYNTAX = 'Failed to parse body into JSON: ';
const CONVERSION = 'Failed to convert JSON into Call protobuf: ';
const X = { value: 'x' };

function expectResponse({ status, body }: Reply, expectedStatus: number, start: string): void {
  expect([status, body.slice(0, start.length)]).toEqual([expectedStatus, start]);
}

test.each(['PUT', 'DELETE', 'OPTIONS', 'PATCH'])('serves the read-only endpoints for %s', async (method) => {
  for (const path of ['/state', '/health', '/flags', '/slaves', '/metrics/snapshot', '/version', '/logging/toggle'])
    expect((await sendHttpRequest(master.port, { method, path })).status, path).toBe(200);
});

test.each([
  ['GET //state', 200, '{'],
  ['GET /master//state', 200, '{'],
  ['GET /state//', 200, '{'],
  ['GET /state#top', 200, '{'],
  ['GET //redirect', 307, ''],
  ['GET /tasks?order=asc;limit=0', 200, '{"tasks":[]}'],
  ['GET /tasks?limit=5&limit=0', 200, '{"tasks":[]}'],
  ['GET //master/state', 404, '404 Not Found.'],
  ['GET /state.json', 404, '404 Not Found.'],
  ['GET /redirect/x', 404, '404 Not Found.'],
  ['GET /teardown', 405, "405 Method Not Allowed. Expecting one of { 'POST' }, but received 'GET'."],
  ['OPTIONS /weights', 405, "405 Method Not Allowed. Expecting one of { 'GET', 'PUT' }, but received 'OPTIONS'."],
  ['POST /quota', 400, 'Failed to parse set quota request JSON'],
  ['PUT /weights', 400, 'Failed to parse update weights request JSON'],
  ['DELETE /quota', 400, "Failed to parse remove quota request for path '/master/quota'"],
  ['DELETE /master//quota/none', 400, "role 'none' has no quota"],
  ['POST /teardown x=1', 400, "Missing 'frameworkId' query parameter in the request body"],
  ['POST /teardown frameworkId=x', 400, 'No framework found with specified ID'],
  ['POST /reserve slaveId=x;resources=[]', 400, 'No agent found with specified ID'],
  ['POST /machine/up []', 400, 'List of machines is empty'],
])('responds to %s with %i', async (line, status, start) => {
  const [method = '', path = '', body = ''] = line.split(' ');
  expectResponse(await sendHttpRequest(master.port, { method, path, body }), status, start);
});

test.each([
  [
    'an offer to switch to HTTP/2',
    { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c' },
    200,
    '{"type":"GET_HEALTH"',
  ],
  ['a charset as Content-Encoding', { 'content-encoding': 'UTF-8' }, 200, '{"type":"GET_HEALTH"'],
  [
    'Accept: text/html',
    { accept: 'text/html' },
    406,
    "Expecting 'Accept' to allow 'application/x-protobuf' or 'application/json'",
  ],
  [
    'JSON labelled as protobuf',
    { 'content-type': 'application/x-protobuf' },
    400,
    'Failed to parse body into Call protobuf',
  ],
])('responds to a call with %s', async (_, headers, status, start) => {
  expectResponse(await post(master.port, '/api/v1', { type: 'GET_HEALTH' }, headers), status, start);
});

const weights = (weight: Json) => ({ type: 'UPDATE_WEIGHTS', update_weights: { weight_infos: [weight] } });
const quota = (config: Json) => ({ type: 'UPDATE_QUOTA', update_quota: { quota_configs: [{ role: 'q', ...config }] } });
const cpus = (value: number) => ({ cpus: { value } });

test.each<[string, unknown, number, string]>([
  ['broken JSON', '{', 400, SYNTAX],
  ['an array', '[]', 400, CONVERSION],
  ['a numeric type', { type: 5 }, 400, CONVERSION],
  [
    'an empty payload',
    { type: 'TEARDOWN', teardown: {} },
    400,
    `${CONVERSION}Missing required fields: teardown.framework_id`,
  ],
  ['an invalid payload of another type', { ...weights({ weight: 0 }), type: 'GET_HEALTH' }, 200, ''],
  [
    'a weight of 0',
    weights({ role: 'a', weight: 0 }),
    400,
    "Failed to validate update weights request JSON for role 'a'",
  ],
  [
    'a weight without a role',
    weights({ weight: 2 }),
    400,
    "Failed to validate update weights request JSON: Invalid role ''",
  ],
  ['a guarantee above the capacity', quota({ guarantees: cpus(99) }), 400, 'Invalid QuotaConfig: '],
  ['a guarantee above the limit', quota({ guarantees: cpus(2), limits: cpus(1) }), 400, 'Invalid QuotaConfig: '],
  ['an unknown agent', { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id: X } }, 404, "Agent 'x' not found"],
  [
    'an active agent',
    { type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id: master.agentId } },
    400,
    'Agent is not deactivated',
  ],
  [
    'resources without a reservation',
    { type: 'RESERVE_RESOURCES', reserve_resources: { agent_id: master.agentId, resources: [scalar('cpus', 1)] } },
    400,
    'Invalid RESERVE operation on agent ',
  ],
])('responds to an operator call with %s', async (_, call, status, start) => {
  expectResponse(await post(master.port, '/api/v1', call), status, start);
});

test.each([
  ['YQ==\n', 202, ''],
  ['YWJj\r\nYWJj\n', 202, ''],
  ['YQ', 202, ''],
  ['-_-_', 400, CONVERSION],
])('responds to a message with the base64 text %j', async (data, status, start) => {
  expectResponse(
    await framework.call({ type: 'MESSAGE', message: { agent_id: X, executor_id: X, data } }),
    status,
    start,
  );
});

test.each([
  [{}, "All non-subscribe calls should include the 'Mesos-Stream-Id' header"],
  [{ 'mesos-stream-id': 'x' }, "The stream ID 'x' included in this request didn't match the stream ID"],
])('refuses a scheduler call with the headers %j', async (headers, start) => {
  const body = JSON.stringify({ type: 'REVIVE', framework_id: framework.id });
  expectResponse(
    await sendHttpRequest(master.port, { path: '/api/v1/scheduler', headers: { ...JSON_TYPE, ...headers }, body }),
    400,
    start,
  );
});

const capabilities = [{ type: 'MULTI_ROLE' }];

test.each([
  [{ role: 'a b' }, "'FrameworkInfo.role' is not a valid role: "],
  [{ roles: ['a'] }, "'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable"],
  [{ role: '*', capabilities }, "'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable"],
  [{ roles: ['a', 'a'], capabilities }, "'FrameworkInfo.roles' contains duplicate items: "],
  [{ failover_timeout: 1e300 }, 'The framework failover_timeout (1e+300) is invalid'],
])('sends an ERROR event to a framework with %j', async (info, start) => {
  const subscribe = { framework_info: { user: 'root', name: 'n', ...info } };
  const subscriber = new Subscriber(master.port, '/api/v1/scheduler', { type: 'SUBSCRIBE', subscribe });
  const { error } = await subscriber.waitFor('ERROR');
  expectResponse({ status: subscriber.status, headers: {}, body: error.message }, 200, start);
});
