// `mesoctl store` against a real master. Each command runs once as a subprocess; all other cases run in this process.
import { spawnSync } from 'node:child_process';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type ChangeStoreFlags, deleteKeys, setValue } from '../../src/cli/cluster/store/change-store.js';
import { listKeys, showValue } from '../../src/cli/cluster/store/read-store.js';
import { OperatorClient } from '../../src/client/operator-client.js';
import { type Cluster, cleanEnvironment, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { schemaErrors } from '../harness/schemas.js';
import { FakeConsole, type FakeConsoleOptions } from '../unit/commands/support/fake-console.js';

const FLAGS: ChangeStoreFlags = { json: false, yes: false, 'no-input': false };

let cluster: Cluster;
let client: OperatorClient;
beforeAll(async () => {
  cluster = await startCluster({ agents: 0 });
  client = new OperatorClient({ masters: cluster.master.address });
});
afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

function run(words: string, input?: Buffer) {
  const args = [mesoctlPath, 'store', ...words.split(' '), '--master', cluster.master.address];
  return spawnSync(process.execPath, args, { input, env: cleanEnvironment(), timeout: 60_000 });
}

function printed(schema: string, text: Buffer | string) {
  const document = JSON.parse(String(text));
  expect(schemaErrors(schema, document)).toEqual([]);
  return document;
}

function sessionOf(options?: FakeConsoleOptions) {
  return { client, console: new FakeConsole(options), timeoutMs: 60_000, nowMs: Date.now };
}

function set(namespace: string, key: string, value: string | Buffer, flags: Partial<ChangeStoreFlags> = {}) {
  return setValue({ namespace, key }, Readable.from([Buffer.from(value)]), { ...FLAGS, ...flags }, sessionOf());
}

async function show(namespace: string, key: string, options?: FakeConsoleOptions, json = false) {
  const session = sessionOf(options);
  await showValue({ namespace, key, json }, session);
  return session.console;
}

async function keysOf(namespace: string): Promise<readonly string[]> {
  const session = sessionOf();
  await listKeys({ namespace, format: 'name' }, session);
  return session.console.stdout.split('\n').slice(0, -1);
}

test('a value of the maximum size round-trips exactly, and --if-revision guards set and delete', async () => {
  const value = Buffer.from(Array.from({ length: 256 * 1024 }, (_, i) => i % 256));
  await set('bytes', 'other', '');
  const { revision } = printed('store-set', run('set bytes a/b --if-revision 0 --json', value).stdout);
  const refused = run('set bytes a/b --if-revision 0', Buffer.from('no'));
  expect([refused.status, String(refused.stderr)]).toEqual([6, expect.stringContaining(`is at revision ${revision}`)]);
  expect(run('show bytes a/b').stdout.equals(value)).toBe(true);
  const shown = printed('store-show', (await show('bytes', 'a/b', {}, true)).stdout);
  expect(shown).toEqual({ namespace: 'bytes', key: 'a/b', revision, value_base64: value.toString('base64') });
  expect(printed('store-list', run('list bytes a/ --json').stdout)).toEqual([{ key: 'a/b', revision }]);

  const stale = { ...FLAGS, 'if-revision': revision - 1 };
  await expect(deleteKeys({ namespace: 'bytes', keys: ['a/b'] }, stale, sessionOf())).rejects.toMatchObject({
    code: 'REFUSED',
  });
  const deleted = printed('store-delete', run(`delete bytes a/b --if-revision ${revision} --json`).stdout);
  expect(deleted).toMatchObject([{ key: 'a/b' }]);
  await expect(show('bytes', 'a/b')).rejects.toMatchObject({
    code: 'NOT_FOUND',
    message: 'key a/b not found in bytes',
  });
  expect((await show('bytes', 'other')).stdout).toBe('');
});

test('store set rejects unbounded input at the size limit', async () => {
  function* endless() {
    for (;;) yield Buffer.alloc(4096);
  }
  const setting = setValue({ namespace: 'large', key: 'k' }, Readable.from(endless()), FLAGS, sessionOf());
  await expect(setting).rejects.toMatchObject({ code: 'BAD_INPUT', message: expect.stringContaining('256 KiB') });
});

test('store show prints text on a terminal, and rejects escape sequences and binary values', async () => {
  await set('seen', 'text', 'grün\tblau');
  expect(await show('seen', 'text', { columns: 80 })).toMatchObject({
    stdout: 'grün\tblau\n',
    stderr: expect.stringMatching(/^10 bytes, revision \d+\n$/),
  });
  for (const value of ['\u001b[2J', Buffer.from([0xff])]) {
    await set('seen', 'odd', value);
    await expect(show('seen', 'odd', { columns: 80 })).rejects.toThrow('cannot be printed to a terminal');
  }
});

test('store list pages through more keys than fit in one response', async () => {
  const keys = Array.from({ length: 1_010 }, (_, i) => `k${1_000 + i}`);
  const changes = keys.map((key) => ({ key, value: Buffer.alloc(1) }));
  await client.callExtension({ type: 'STORE_WRITE', store_write: { namespace: 'many', changes } });
  expect(await keysOf('many')).toEqual(keys);
  const session = sessionOf();
  await listKeys({ namespace: 'many', prefix: 'k2009', format: 'table' }, session);
  expect(session.console.stdout).toMatch(/^KEY +REVISION\nk2009 +\d+\n$/);
  await expect(deleteKeys({ namespace: 'many', keys }, FLAGS, session)).rejects.toThrow('can be deleted at once');
});

test('store delete removes several keys atomically after confirmation', async () => {
  for (const key of ['a', 'b', 'c']) await set('several', key, '1');
  const remove = (keys: readonly string[], answer: string, flags = FLAGS) =>
    deleteKeys({ namespace: 'several', keys }, flags, sessionOf({ canPrompt: true, answers: [answer] }));
  await expect(remove(['a', 'x'], 'y')).rejects.toMatchObject({ code: 'NOT_FOUND' });
  await expect(remove(['a', 'b'], 'y', { ...FLAGS, 'if-revision': 1 })).rejects.toMatchObject({ code: 'BAD_INPUT' });
  expect(await remove(['a', 'b'], 'n')).toBe(1);
  expect(await keysOf('several')).toEqual(['a', 'b', 'c']);
  expect(await remove(['a', 'b', 'a'], 'y')).toBe(0);
  expect(await keysOf('several')).toEqual(['c']);
});

test('changing the services namespace requires confirmation', async () => {
  await expect(set('services', 'k', '1')).rejects.toThrow('may be lost');
  expect(await keysOf('services')).toEqual([]);
  await set('services', 'k', '1', { yes: true });
  await expect(deleteKeys({ namespace: 'services', keys: ['k'] }, FLAGS, sessionOf())).rejects.toThrow('may be lost');
});
