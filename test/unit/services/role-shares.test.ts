/** What one role can take from the others in the scheduler. The port, the term and the core are real. */
import { randomBytes } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { MemoryStore } from './memory-store.js';
import { startScheduler } from './real-scheduler.js';

const ROLES: Readonly<Record<string, string[] | undefined>> = { ann: ['a', 'a/%'], bob: ['b'], ops: undefined };
const IDLE = { cmd: 'true', instances: 0, portDefinitions: [] };
const SLOW = { timeout: 120_000 };

const times = <T>(length: number, make: (i: number) => T) => Array.from({ length }, (_, i) => make(i));
const withPorts = (count: number) => ({ portDefinitions: times(count, () => ({ port: 0 })) });
const withVips = (names: readonly string[]) => ({
  portDefinitions: [{ port: 80, labels: Object.fromEntries(names.map((name, i) => [`VIP_${i}`, `/${name}:80`])) }],
});
const withRoutes = (...hosts: string[]) => ({
  portDefinitions: [{ port: 80 }],
  routes: hosts.map((host) => `http://${host}`),
});

async function start(store = new MemoryStore()) {
  const acls = parseAcls({});
  if (isRejection(acls)) throw new Error(acls.message);
  const { ask } = await startScheduler(store, {
    approver: createApprover({ acls, forbidsRoot: false, hasAccounts: true }),
    authenticate: ({ authorization: principal = '' }) => ({
      ...{ proof: 'token', level: 'operate' },
      ...{ principal, roles: ROLES[principal] },
    }),
    auditor: undefined,
    onAccountsChanged: () => undefined,
  });
  /** Returns "ok", or the status and body of a refusal. */
  const send = async (authorization: string, method: string, path: string, body?: unknown) => {
    const { status, text } = await ask(method, path, body, { authorization });
    return status < 300 ? 'ok' : `${status} ${text}`;
  };
  let count = 0;
  const deploy = (account: string, ...apps: readonly object[]) => {
    const role = ROLES[account]?.[0] ?? 'a';
    const definitions = apps.map((app) => ({ id: `/app${count++}`, role, ...IDLE, ...app }));
    return send(account, 'PUT', '/v2/apps?force=true', definitions);
  };
  return { deploy, send };
}

describe('a cluster-wide limit', () => {
  const scoped = (i: number) => ({ scope: `s${i}`, container: { type: 'MESOS', portMappings: [] } });
  const routed = (i: number) => withRoutes(...times(20, (n) => `h${n}.app${i}.test`));

  test.each([
    ['service ports', 100, 422, () => withPorts(100), '7,500 service ports', '10,001 service ports'],
    ['routes', 500, 409, routed, '7,500 routes', '10,000 routes'],
    ['scopes', 1_000, 422, scoped, '750 scopes', '1,000 scopes'],
  ])('on %s leaves a quarter to other roles, and all to an unbound account', SLOW, async (...row) => {
    const [, max, status, make, share, limit] = row;
    const { deploy } = await start();
    let used = 0;
    const take = (account: string, count: number, more = {}) =>
      deploy(account, ...times(count, () => ({ ...make(used++), ...more })));
    expect(await take('ann', max * 0.75)).toBe('ok');
    expect(await take('ann', 1)).toMatch(new RegExp(`^${status} .*their allowance of the cluster's limit is ${share}`));
    expect(await take('ann', 1, { role: 'a/other' })).toContain('their allowance');
    expect([await take('bob', 1), await take('ops', max * 0.25 - 1)]).toEqual(['ok', 'ok']);
    expect(await take('ops', 1)).toMatch(new RegExp(`^${status} .*the cluster is limited to ${limit}`));
  });

  test('refuses only growth, and counts the service ports that an app names', SLOW, async () => {
    const { deploy, send } = await start();
    const named = { portDefinitions: times(9_000, (i) => ({ port: 10_000 + i })) };
    expect(await deploy('ann', named)).toContain('their allowance');
    expect(await deploy('ops', { id: '/big', ...named })).toBe('ok');
    const update = (fields: object) => send('ann', 'PUT', '/v2/apps/big?force=true', fields);
    expect([await update({ cmd: 'false' }), await update(withPorts(8_999))]).toEqual(['ok', 'ok']);
    expect(await update(withPorts(9_000))).toContain('their allowance');
  });

  test('on the entries of scopes keeps the scheduler below what the masters accept', SLOW, async () => {
    const { deploy } = await start();
    const inRole = (i: number) => ({ ...withVips(times(50, (n) => `v${n}`)), role: `a/${i}`, instances: 200 });
    expect(await deploy('ann', ...times(113, inRole))).toContain('limit is 1,125,000 names, ports and backends');
  });

  test('on memory refuses more instances than the scheduler can hold', async () => {
    const { deploy } = await start(new MemoryStore(2 ** 40));
    expect(await deploy('ops', ...times(1_000, () => ({ instances: 100_000 })))).toMatch(/^409 .*--services-memory/);
  });

  test('on the store counts instances that still wait, and leaves some to other roles', async () => {
    const { deploy } = await start(new MemoryStore(2 ** 20));
    expect(await deploy('ann', { role: 'a/1', instances: 5_000 })).toBe('ok');
    expect(await deploy('ann', { role: 'a/2', instances: 5_000 })).toContain("cluster's limit is 9,830 instances");
    expect(await deploy('ops', { instances: 5_000 })).toBe('ok');
    expect(await deploy('ops', { instances: 5_000 })).toMatch(/^409 .*13,107 instances.*--store-limit/);
  });

  const data = (bytes: number) => randomBytes(bytes).toString('base64');
  test.each([
    ['apps', '/v2/apps', (id: string, role: string) => ({ ...IDLE, id, role, env: { DATA: data(30_000) } })],
    [
      'files',
      '/v2/apps',
      (id: string, role: string) => ({ ...IDLE, id, role, files: { f: { content: data(30_000) } } }),
    ],
    [
      'jobs',
      '/v1/jobs',
      (id: string, role: string) => ({ id, run: { cmd: 'true', role, env: { DATA: data(30_000) } } }),
    ],
  ])('on the store leaves room when one role fills it with %s', SLOW, async (_, path, make) => {
    const store = new MemoryStore(2 ** 20);
    const { deploy, send } = await start(store);
    let refusal = 'ok';
    for (let i = 0; refusal === 'ok'; i++) refusal = await send('ann', 'POST', path, make(`x${i}`, 'a'));
    expect(refusal).toMatch(/^409 .*their allowance/);
    expect(store.bytes / (0.8 * 2 ** 20)).toBeCloseTo(0.73, 1);
    const large = { env: { DATA: data(60_000) } };
    expect([await deploy('bob', large), await deploy('ops', large)]).toEqual(['ok', 'ok']);
  });
});

describe('an oversized request', () => {
  test('with 10,000 VIPs is refused, and a role may have 1,000', SLOW, async () => {
    const { deploy } = await start();
    const apps = times(10, (app) => withVips(times(1_000, (i) => `v${app}-${i}`)));
    expect(await deploy('ann', ...apps)).toMatch(/^422 .*it would have 10,000, and the limit is 1,000/);
    expect([await deploy('ann', apps[0] ?? {}), await deploy('ann', withVips(['v0-0']))]).toEqual(['ok', 'ok']);
    expect(await deploy('ann', withVips(['another']))).toContain('it would have 1,001');
    expect(await deploy('bob', withVips(['another']))).toBe('ok');
  });

  const like = (pattern: string) => ({ constraints: [['hostname', 'LIKE', pattern]] });
  test.each([
    ['apps', times(20_000, () => ({})), 'too large to process'],
    ['repetitions in a pattern', [like('(a{30}){30}'.repeat(600))], 'too large to process'],
    ['ranges that ignore case', [like(`(?i)${'[B-\\x{1e942}]'.repeat(600)}`)], 'too large to process'],
    ['a pattern that would stay in memory', [like('a{1000}'.repeat(30))], 'the limit is 2'],
    ['text that compresses well', [{ env: { A: 'a'.repeat(3_000_000) } }], 'the limit is 2'],
    [
      'updates of one large app',
      [
        { id: '/x', ...withPorts(3_000) },
        ...times(99, () => ({ id: '/x', ...withPorts(0), portDefinitions: undefined })),
      ],
      'too large to process',
    ],
  ])('is refused for its %s', SLOW, async (_, apps, cause) => {
    const { deploy } = await start();
    expect(await deploy('ops', ...apps)).toMatch(new RegExp(`^422 .*${cause}`));
  });

  test('is not mistaken for a long list of hosts in a pattern', async () => {
    const { deploy } = await start();
    expect(await deploy('ops', like(times(2_000, (i) => `host${i}(\\.[a-z]{1,9})?`).join('|')))).toBe('ok');
  });

  test('is refused for the variables of a run', async () => {
    const { send } = await start();
    await send('ops', 'POST', '/v1/jobs', { id: 'j', run: { cmd: 'true' } });
    const env = { A: 'a'.repeat(3_000_000) };
    expect(await send('ops', 'POST', '/mesoctl/v1/jobs/j/runs', { env })).toMatch(/^422 .*the limit is 2/);
  });
});

describe('the host of a route', () => {
  test.each([
    ['b.example.com', 'api.b.example.com', 'the host b.example.com and the names below it belong to another role'],
    ['b.example.com', 'x.api.b.example.com', 'the host b.example.com and the names below it'],
    ['b.example.com', '*.b.example.com', 'the host b.example.com and the names below it'],
    ['*.example.com', 'api.b.example.com', 'the host *.example.com and the names below it'],
    ['b.example.com', 'example.com', 'a name below example.com belongs to another role'],
    ['api.b.example.com', '*.example.com', 'a name below example.com belongs to another role'],
    ['b.example.com', 'ab.example.com', 'ok'],
    ['b.example.com', '*', 'ok'],
    ['localhost', 'a.localhost', 'ok'],
  ])('%s of one role gives another role for %s: %s', async (first, second, expected) => {
    const { deploy } = await start();
    expect(await deploy('bob', withRoutes(first))).toBe('ok');
    expect(await deploy('ann', withRoutes(second))).toContain(expected);
  });

  test('can be handed to another role by an administrator, with the names below it', async () => {
    const { deploy } = await start();
    await deploy('bob', withRoutes('example.com'));
    expect([
      await deploy('ops', withRoutes('a.example.com')),
      await deploy('ann', withRoutes('a.example.com/api', 'www.a.example.com')),
      await deploy('bob', withRoutes('example.com/api', 'b.example.com')),
      await deploy('bob', withRoutes('api.a.example.com')),
    ]).toEqual(['ok', 'ok', 'ok', expect.stringMatching(/^409 .*the host a.example.com and/)]);
  });
});
