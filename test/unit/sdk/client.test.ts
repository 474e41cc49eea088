/** The SDK's client against one scripted server, which is both the master and the services scheduler. */
import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import type { ServerResponse } from 'node:http';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { type Client, connect } from '../../../src/sdk/index.js';
import { encodeProtobuf } from '../../../src/wire/codec.js';
import * as extension from '../../../src/wire/gen/mesoctl-api.js';
import { newAuthority } from '../../harness/identities.js';
import { FakeMaster } from '../client/fake-master.js';

let home: string;
let server: FakeMaster;
let client: Client;
/** The responses to the next native requests. */
let script: (object | ((response: ServerResponse) => unknown))[];

beforeEach(async () => {
  server = await FakeMaster.start(({ call, path }, response) => {
    const lease = { holder: 'm1', token: 1, ttl_ms: 1, value: server.address };
    if (call.type === 'LEASE_GET')
      return void response.end(encodeProtobuf(extension.Response, { type: call.type, lease }));
    response.setHeader('Mesoctl-Idempotency', 'supported');
    const next = path === '/v2/leader' ? {} : script.shift();
    if (typeof next === 'function') next(response);
    else response.end(JSON.stringify(next));
  });
  home = mkdtempSync(join(tmpdir(), 'mesoctl-sdk-'));
  mkdirSync(join(home, 'mesoctl'));
  const contexts = { lab: { masters: server.address }, audit: { masters: server.address, readonly: true } };
  writeFileSync(join(home, 'mesoctl/config.yaml'), JSON.stringify({ contexts }));
  vi.stubEnv('XDG_CONFIG_HOME', home);
  client = await connect({ context: 'lab' });
});
afterEach(async () => {
  vi.unstubAllEnvs();
  await server.close();
  rmSync(home, { recursive: true });
});

const requests = () => server.seen.filter(({ path }) => path.startsWith('/mesoctl/v2/'));
const paths = () => requests().map(({ path }) => path.slice('/mesoctl/v2/'.length));
const failure = (status: number, code: string) => (response: ServerResponse) =>
  response.writeHead(status).end(JSON.stringify({ error: { code, message: 'no', details: {}, try: [] } }));

it('keeps the unknown fields of a definition, and repeats a change with its key', async () => {
  const definition = { kind: 'app', name: 'a/b', later: [null], image: { pull: 'later' }, args: [] };
  script = [{ definition }, failure(504, 'OUTCOME_UNKNOWN'), { changes: [] }];
  await client.apply((await client.api.getApp({ name: 'a/b' })).definition);
  expect(paths()).toEqual(['apps/a%2Fb', 'apply', 'apply']);
  const [, first, second] = requests();
  expect(second).toMatchObject({
    call: { documents: [definition] },
    headers: { 'idempotency-key': expect.any(String) },
  });
  expect(second).toEqual(first);
});

it('waits for the version of an app or the release of a project, but not for a job', async () => {
  const verdict = { state: 'failed', code: 'crash-loop', try: ['mesoctl why'] };
  const pending = { verdict: { state: 'pending' } };
  const changes = [{ kind: 'job' }, { kind: 'app', name: 'web', version: 'v' }];
  script = [{ changes }, pending, { verdict }, { changes: [], project: { name: 'shop', release: 3 } }, pending];
  await expect((await client.apply()).wait()).rejects.toMatchObject({ verdict, suggestions: verdict.try });
  await expect((await client.apply()).wait({ timeoutMs: 0 })).rejects.toMatchObject({ code: 'TIMEOUT' });
  expect(paths().slice(2)).toEqual(['apps/web?version=v&wait=30000ms', 'apply', 'releases/shop/3?wait=0ms']);
});

it('reads all pages of a list', async () => {
  script = [{ items: [1], next: 'a#' }, { items: [2] }];
  expect(await client.runs('j')).toEqual([1, 2]);
  expect(paths()).toEqual(['runs?job=j', 'runs?after=a%23&job=j']);
});

it('yields the lines of each attempt once, also if a character is split', async () => {
  const part = (from: number, to: number) => (response: ServerResponse) =>
    response
      .writeHead(200, { 'Mesoctl-Next-Offset': to, 'Mesoctl-End': `${to === 5}` })
      .end(Buffer.from('€\nx').subarray(from, to));
  const ended = { state: 'failed', tasks: [{ id: 'a' }], next: '1' };
  script = [
    { state: 'running', tasks: [{ id: 'a' }] },
    part(0, 1),
    part(1, 5),
    ended,
    { tasks: [{ id: 'b' }] },
    part(4, 5),
  ];
  const lines = [];
  for await (const line of client.getRun('r').logs()) lines.push(line);
  expect(lines).toEqual(['€', 'x', 'x']);
  expect(paths()).toContain('logs/a?offset=1&wait=30000ms');
});

it('names a route or feature that the cluster lacks, and distinguishes it from a missing object', async () => {
  const [missing, info] = [failure(404, 'NOT_FOUND'), { release: '0.3.0', features: [] }];
  script = [missing, { paths: { '/mesoctl/v2/apps/{name}': { get: {} } } }, info, missing, info];
  await expect(client.volumes()).rejects.toThrow('runs 0.3.0 and does not support listVolumes');
  await expect(client.api.getApp({ name: 'x' })).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(client.require('releases')).rejects.toThrow('does not support releases');
});

it('allows a plan in a read-only context, but no change', async () => {
  const audit = await connect({ context: 'audit' });
  const changes = [
    audit.scale('a', 1),
    audit.api.deleteApp({ name: 'a' }),
    audit.call({ type: 'TEARDOWN' }),
    audit.scheduler({ name: 'a' }),
  ];
  await Promise.all(changes.map((change) => expect(change).rejects.toThrow('read-only')));
  script = [{}];
  await audit.api.plan({ documents: [] });
  expect(paths()).toEqual(['plan']);
});

it('needs a CA for a token, never prints the token, and rereads a changed CA file', async () => {
  await expect(connect({ context: 'lab', token: 'mct_a.b' })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  const [caFile, tokenFile] = [join(home, 'ca.pem'), join(home, 'token')];
  writeFileSync(caFile, newAuthority().certificate);
  writeFileSync(tokenFile, 'mct_a.b');
  const secured = await connect({ context: 'lab', caFile, tokenFile });
  expect(inspect(secured, { depth: null, getters: true })).not.toContain('mct_');
  const { certificate } = newAuthority();
  writeFileSync(caFile, certificate);
  utimesSync(caFile, 1, 1);
  expect(secured.connection.access?.authorities?.join().trim()).toBe(certificate.trim());
});

it('repeats a change with its key after a 429', async () => {
  script = [failure(429, 'OVERLOADED'), { name: 'r' }];
  await client.run('report');
  expect(requests()[1]).toEqual(requests()[0]);
});

it('repeats an operator call during an election or overload, but not a change with an unknown outcome', async () => {
  const status = (code: number) => (response: ServerResponse) => response.writeHead(code).end();
  const cut = () => server.cutConnections();
  script = [status(503), status(429), status(202), cut, cut, cut, status(202), status(504)];
  await client.call({ type: 'TEARDOWN' });
  await client.call({ type: 'GET_AGENTS' });
  await expect(client.call({ type: 'TEARDOWN' })).rejects.toMatchObject({ code: 'OUTCOME_UNKNOWN' });
  expect(server.seen).toHaveLength(8);
});

it.each([
  [['team-a', 'team-b'], 'team-a'],
  [['team-a', userInfo().username], userInfo().username],
])('subscribes with a role that is no pattern, and of the users %j with %s', async (run_as, user) => {
  const account = encodeProtobuf(extension.Response, {
    type: 'WHOAMI',
    whoami: { security: 'required', roles: ['web/%', 'web'], run_as },
  });
  script = [(response: ServerResponse) => response.end(account), failure(403, 'NOT_ALLOWED')];
  await expect((await client.scheduler({ name: 'a' })).poll()).rejects.toMatchObject({ code: 'NOT_ALLOWED' });
  expect(server.seen.at(-1)?.call).toMatchObject({ subscribe: { framework_info: { roles: ['web'], user } } });
});

it.each([[''], [[]], [{ master: 'm' }], [{ masters: [] }], [{ caFile: '' }]])(
  'rejects the options %j',
  async (options) => {
    await expect(connect(options as never)).rejects.toMatchObject({ code: 'BAD_INPUT' });
  },
);

it('warns of output that rotation has deleted', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValueOnce();
  script = [(response: ServerResponse) => response.writeHead(200, { 'Mesoctl-Offset': 9 }).end('x')];
  await client.log('t', { offset: 2 }).next();
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('7 bytes'), { code: 'MESOCTL_LOG_GAP' });
  warn.mockRestore();
});
