/**
 * The wire contract of a real agent that runs a task: every API call, valid and invalid, in JSON and protobuf, and
 * every key of the v0 endpoints. Other files, such as test/containers/agent-api.test.ts, test what the calls do. See
 * docs/reference/protocol.md#agent-calls.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isRejection } from '../../src/base/rejection.js';
import * as agent from '../../src/wire/gen/agent.js';
import { encodeRecord, RecordDecoder } from '../../src/wire/recordio.js';
import { type Json, OperatorCallChecker, type ValidCall } from '../contract/api/calls.js';
import { AGENT_DOCUMENTS } from '../contract/api/documents.js';
import { schemaViolations } from '../contract/api/schema-violations.js';
import { agentOf, Framework, startAgentCluster } from '../e2e/agent-fixture.js';
import type { Cluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

const logFile = join(tmpdir(), `mesoctl-agent-log-${process.pid}`);

/** The task's container id, filled in once the task runs. */
const parent = { value: '' };
const sandbox = { path: '' };
const stdout = { path: '', offset: 0, length: 5 };

const command = { value: 'sleep 1000' };
const [first, second] = ['first', 'second'].map((value) => ({ value, parent }));
const provider = { type: 'org.example.disk', name: 'a' };

/** A valid request for each call. The order matters, because some calls depend on earlier ones. */
const GOOD: Readonly<Record<Exclude<agent.Call_Type, 'UNKNOWN' | Streaming>, ValidCall>> = {
  GET_HEALTH: {},
  GET_FLAGS: {},
  GET_VERSION: {},
  GET_METRICS: { payload: {}, changes: true },
  GET_LOGGING_LEVEL: {},
  SET_LOGGING_LEVEL: { payload: { level: 1, duration: { nanoseconds: 60e9 } }, answer: 'empty' },
  LIST_FILES: { payload: sandbox },
  READ_FILE: { payload: stdout },
  GET_STATE: {},
  GET_CONTAINERS: { changes: true },
  GET_FRAMEWORKS: {},
  GET_EXECUTORS: {},
  GET_OPERATIONS: {},
  GET_TASKS: {},
  GET_AGENT: {},
  GET_RESOURCE_PROVIDERS: {},
  LAUNCH_CONTAINER: { payload: { container_id: first, command }, answer: 'empty' },
  KILL_CONTAINER: { payload: { container_id: first }, answer: 'empty' },
  WAIT_CONTAINER: { payload: { container_id: first } },
  REMOVE_CONTAINER: { payload: { container_id: first }, answer: 'empty' },
  LAUNCH_NESTED_CONTAINER: { payload: { container_id: second, command }, answer: 'empty' },
  KILL_NESTED_CONTAINER: { payload: { container_id: second }, answer: 'empty' },
  WAIT_NESTED_CONTAINER: { payload: { container_id: second } },
  REMOVE_NESTED_CONTAINER: { payload: { container_id: second }, answer: 'empty' },
  PRUNE_IMAGES: { answer: 'empty' },
  ADD_RESOURCE_PROVIDER_CONFIG: { payload: { info: provider }, answer: 501 },
  UPDATE_RESOURCE_PROVIDER_CONFIG: { payload: { info: provider }, answer: 501 },
  REMOVE_RESOURCE_PROVIDER_CONFIG: { payload: provider, answer: 501 },
  MARK_RESOURCE_PROVIDER_GONE: { payload: { resource_provider_id: { value: 'r' } }, answer: 501 },
};

const STREAMING = ['ATTACH_CONTAINER_INPUT', 'ATTACH_CONTAINER_OUTPUT', 'LAUNCH_NESTED_CONTAINER_SESSION'] as const;
type Streaming = (typeof STREAMING)[number];

describe('the agent API contract', () => {
  let cluster: Cluster;
  const url = () => agentOf(cluster).url;
  const calls = new OperatorCallChecker(() => `${url()}/api/v1`, agent.Call, agent.Response);

  beforeAll(async () => {
    writeFileSync(logFile, 'this agent is ready\n');
    cluster = await startAgentCluster(['--external-log-file', logFile]);
    const framework = await Framework.subscribe(cluster);
    const task = await framework.start('echo hello; exec sleep 1000');
    await task.reaches('TASK_RUNNING');
    await task.prints('hello');
    parent.value = task.containerId;
    sandbox.path = `/frameworks/${framework.scheduler.frameworkId.value}/executors/${task.id}/runs/latest`;
    stdout.path = `${sandbox.path}/stdout`;
  });
  afterAll(async () => {
    await cluster?.stop();
    rmSync(logFile);
  });

  test('covers every call type of the schema', () => {
    expect(Object.keys(GOOD).concat(STREAMING).sort()).toEqual(calls.types.toSorted());
  });

  test('validates the HTTP method and content types, and rejects the call type UNKNOWN', () => calls.hasItsManners());

  test.each(Object.entries(GOOD))('%s rejects invalid requests and answers a valid one', async (type, good) => {
    await calls.isRefusedWhenBad(type, good);
    await calls.isGood(type, good);
  });

  test('streams the input of a session, and its output to two clients', async () => {
    const container_id = { value: 'session', parent };
    const launch_nested_container_session = { container_id, command: { value: 'cat' } };
    const session = await calls.ask({ type: 'LAUNCH_NESTED_CONTAINER_SESSION', launch_nested_container_session });
    const watched = await calls.ask({ type: 'ATTACH_CONTAINER_OUTPUT', attach_container_output: { container_id } });
    expect([session.status, watched.status]).toEqual([200, 200]);
    const data = (bytes: string) => ({ type: 'DATA', data: { type: 'STDIN', data: btoa(bytes) } });
    const input = [
      { type: 'CONTAINER_ID', container_id },
      ...['hi\n', ''].map((bytes) => ({ type: 'PROCESS_IO', process_io: data(bytes) })),
    ].map((attach_container_input) => ({ type: 'ATTACH_CONTAINER_INPUT', attach_container_input }));
    const body = Buffer.concat(input.map((record) => encodeRecord(JSON.stringify(record))));
    const types = { 'content-type': 'application/recordio', 'message-content-type': 'application/json' };
    expect((await calls.send(body, types)).status).toBe(200);
    for (const stream of [session, watched]) {
      const records = recordsOf(Buffer.from(await stream.arrayBuffer()));
      expect(records.flatMap((record) => schemaViolations(agent.ProcessIO, record))).toEqual([]);
      const output = records.filter(({ type }) => type === 'DATA').map((record) => atob(record.data.data));
      expect(output.join('')).toBe('hi\n');
    }
    const [opening] = input;
    expect((await calls.ask(opening)).status).toBe(415);
  });

  test.each(Object.entries(AGENT_DOCUMENTS))(
    '%s matches its schema, and supports the /slave(1) prefix and JSONP',
    async (path, document) => {
      for (const prefix of ['', '/slave(1)']) {
        const reply = await fetch(`${url()}${prefix}${path}`);
        expect([reply.status, reply.headers.get('content-type')]).toEqual([200, 'application/json']);
        expect(document.safeParse(await reply.json()).error?.issues ?? []).toEqual([]);
      }
      const script = await fetch(`${url()}${path}${path.includes('?') ? '&' : '?'}jsonp=f`);
      expect([script.headers.get('content-type'), await script.text()]).toEqual([
        'text/javascript',
        expect.stringMatching(/^f\(.*\);$/s),
      ]);
    },
  );

  test('serves the agent log, and logs requests at a raised logging level', async () => {
    const read = async () => (await fetch(`${url()}/files/read?path=/slave/log&offset=0`)).json();
    expect(await read()).toEqual({ offset: 0, data: 'this agent is ready\n' });
    expect(await (await fetch(`${url()}/logging/toggle`)).text()).toBe('1\n');
    await until('the log contains the request', () => cluster.logs().includes('/logging/toggle'));
  });

  test('serves /health and the /files endpoints', async () => {
    const get = async (path: string) => {
      const reply = await fetch(`${url()}${path}`);
      return [reply.status, await reply.text()];
    };
    expect(await get('/health')).toEqual([200, '']);
    expect(await get(`/files/read?path=${stdout.path}&offset=1&length=4`)).toEqual([200, '{"offset":1,"data":"ello"}']);
    expect(await get(`/files/download?path=${stdout.path}`)).toEqual([200, 'hello\n']);
    expect(await get(`/files/browse?path=${sandbox.path}`)).toEqual([200, expect.stringContaining(stdout.path)]);
    for (const [path, status] of Object.entries({ '': 400, '?path=/none': 404 }))
      for (const name of ['read', 'download', 'browse'])
        expect([name, path, (await get(`/files/${name}${path}`))[0]]).toEqual([name, path, status]);
  });
});

function recordsOf(bytes: Buffer): Json[] {
  const records = new RecordDecoder({ maxRecordBytes: 1_000_000 }).push(bytes);
  if (isRejection(records)) throw new Error(records.message);
  return records.map((record) => JSON.parse(record.toString()));
}
