/** The rules that protect secrets: who may use them, which requests are valid, and what a rotation or deletion retains. */

import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { TEAM_RECORD_TABLE, USER_RECORD_TABLE } from '../../../src/daemon/master/accounts/account-records.js';
import type { SecretChange } from '../../../src/daemon/master/core/secrets.js';
import type { Registry } from '../../../src/daemon/master/registry/registry.js';
import { DATA_KEY_RECORDS, TOMBSTONE_RECORDS } from '../../../src/daemon/master/secrets/secret-records.js';
import {
  parseListRequest,
  parseNamedRequest,
  parseSetRequest,
} from '../../../src/daemon/master/secrets/secret-requests.js';
import { SecretStore } from '../../../src/daemon/master/secrets/secret-store.js';
import type { RaftMembersView } from '../../../src/raft/node/protocol.js';
import type { AccessLevel, Caller } from '../../../src/security/caller.js';
import {
  type CertificateAuthority,
  createCertificateAuthority,
} from '../../../src/security/certificates/certificate.js';
import type { Acls } from '../../../src/security/rules/acls.js';
import { createApprover } from '../../../src/security/rules/create-approver.js';
import { type RecordChange, RecordCodec } from '../../../src/services/store/record-codec.js';
import type { SetSecret } from '../../../src/wire/gen/mesoctl-secrets.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { app, shop } from '../../sim/services/projects/project-simulation.js';
import { silentLogger } from '../http/fixture.js';

const OLD_CA = createCertificateAuthority({ nowMs: Date.now() });
const NEW_CA = createCertificateAuthority({ nowMs: Date.now() });

const account = (principal: string, level: AccessLevel, roles?: readonly string[]): Caller => ({
  proof: 'token',
  principal,
  level,
  roles,
});
const ADMIN = account('boss', 'admin');
const ANN = account('ann', 'operate', ['a']);

let records: MemoryRecordStore;
let servicesStore: Map<string, Uint8Array | undefined>;
let areAllSecured: boolean;

beforeEach(() => {
  records = new MemoryRecordStore();
  servicesStore = new Map();
  areAllSecured = true;
});

/** Answers with one entry per page. */
const queryStore: Registry['queryStore'] = async ({ read }) => {
  const entries = [...servicesStore]
    .filter(([key, value]) => value && key.startsWith(read?.prefix ?? '') && key > (read?.after ?? ''))
    .map(([key, value]) => ({ key, value, revision: 1 }));
  return { entries: { entries: entries.slice(0, 1), more: entries.length > 1, revision: 1 } };
};

/** Creates the store of a master that has these CAs, newest first. Its helpers return the code of a rejection. */
function masterWith(cas: readonly CertificateAuthority[], acls?: Acls) {
  const events: (readonly SecretChange[])[] = [];
  const members = async () => ({ members: [] }) as unknown as RaftMembersView;
  const store = new SecretStore({
    clock: systemClock,
    logger: silentLogger,
    approver: createApprover({ acls, hasAccounts: true }),
    registry: { records, members, queryStore, readBarrier: async () => undefined },
    cas: cas.length === 0 ? undefined : { activeCas: () => cas, areAllMastersSecured: async () => areAllSecured },
    onChange: (changes) => events.push(changes),
  });
  onTestFinished(() => store.onLeadership(false));
  return {
    store,
    events,
    async set(name: string, text: string | undefined, more: Partial<SetSecret> = {}, caller = ADMIN) {
      const result = await store.set({ name, value: text === undefined ? text : Buffer.from(text), ...more }, caller);
      return isRejection(result) ? result.code : result.secret.version;
    },
    async read(name: string, version?: number, caller = ADMIN) {
      const result = await store.read({ name, version }, caller);
      return isRejection(result) ? result.code : Buffer.from(result.value).toString();
    },
    async remove(name: string, caller = ADMIN, dry_run = false) {
      const result = await store.delete({ name, dry_run }, caller);
      return isRejection(result) ? result.code : result.version;
    },
  };
}

const master = (...cas: CertificateAuthority[]) => masterWith(cas);

describe('an account with one role', () => {
  async function filledStore() {
    const secrets = master();
    await secrets.set('theirs', 'b', { roles: ['b'] });
    await secrets.set('shared', 'ab', { roles: ['a', 'b'] });
    await secrets.set('own', 'a', { roles: ['a'] });
    return secrets;
  }

  it.each([
    [{}, ['own', 'shared']],
    [{ prefix: 'sh' }, ['shared']],
    [{ prefix: 'ed' }, []],
    [{ names: ['theirs', 'shared', 'none', 'shared'] }, ['shared']],
  ])('lists only the secrets of that role for %j', async (request, names) => {
    const { store } = await filledStore();
    expect((await store.list(request, ANN)).map(({ name }) => name)).toEqual(names);
  });

  it('reads a secret with one of its roles, and cannot tell the others from missing ones', async () => {
    const { read } = await filledStore();
    const values = await Promise.all(['own', 'shared', 'theirs', 'none'].map((name) => read(name, undefined, ANN)));
    expect(values).toEqual(['a', 'ab', 'not-found', 'not-found']);
    expect(await read('own', undefined, account('viewer', 'view', ['a']))).toBe('forbidden');
  });

  it.each<[string, string, string | undefined, Partial<SetSecret>, string]>([
    ['a new value of a shared secret', 'shared', 'new', {}, 'forbidden'],
    ['the removal of the other role', 'shared', undefined, { roles: ['a'] }, 'forbidden'],
    ["the takeover of another role's name", 'theirs', 'new', { roles: ['a'] }, 'forbidden'],
    ["a correct guess of another role's value", 'theirs', 'b', { dry_run: true }, 'forbidden'],
    ["a rollback of another role's secret", 'theirs', undefined, { from_version: 1 }, 'not-found'],
    ['roles for a missing secret', 'none', undefined, { roles: ['a'] }, 'not-found'],
    ['the addition of another role', 'own', undefined, { roles: ['a', 'b'] }, 'forbidden'],
    ['a new secret for another role', 'new', 'new', { roles: ['b'] }, 'forbidden'],
  ])('is refused %s', async (_, name, value, more, code) => {
    const { set, store } = await filledStore();
    const before = await store.list({}, ADMIN);
    expect(await set(name, value, more, ANN)).toBe(code);
    expect(await store.list({}, ADMIN)).toEqual(before);
  });

  it('deletes only a secret that has no other role, and nothing in a dry run', async () => {
    const { remove, store } = await filledStore();
    expect([await remove('theirs', ANN), await remove('shared', ANN)]).toEqual(['not-found', 'forbidden']);
    expect([await remove('own', ANN, true), await remove('own', ANN)]).toEqual([1, 1]);
    expect((await store.list({}, ADMIN)).map(({ name }) => name)).toEqual(['shared', 'theirs']);
  });

  it('creates secrets for its own role, which a new value from an administrator keeps', async () => {
    const { set, store } = master();
    await set('db', 'one', {}, ANN);
    await set('db', 'two');
    expect(store.reader.find('db')).toMatchObject({
      roles: ['a'],
      versions: [{ created_by: 'boss' }, { created_by: 'ann' }],
    });
  });
});

it('lists a secret, but does not reveal it, if --acls allow viewing its role but not using it', async () => {
  await master().set('db', 'one', { roles: ['a'] });
  const rules: Acls['rules'] = new Map([['register_frameworks', [{ principals: 'none', objects: 'any' }]]]);
  const { read, store } = masterWith([], { permissive: true, rules });
  expect([await store.list({}, ANN), await read('db', 1, ANN)]).toMatchObject([[{ name: 'db' }], 'forbidden']);
});

it('refuses a change while 1,000 others wait behind the one in progress', async () => {
  const { set } = master();
  const results = await Promise.all(Array.from({ length: 1_002 }, () => set('db', 'one')));
  expect(results.slice(-2)).toEqual([1, 'too-many']);
});

it('tells the caller whether the key of a value is stored unsealed', async () => {
  const request = { name: 'db', value: Buffer.from('x') };
  expect(await master().store.set(request, ADMIN)).toMatchObject({ unsealed: true });
  expect(await master(OLD_CA).store.set(request, ADMIN)).toMatchObject({ unsealed: false });
});

it('publishes changes only while it leads, and not for the same roles in another order', async () => {
  const { events, set, store } = master();
  store.onLeadership(true);
  await set('db', 'one', { roles: ['a', 'b'] });
  await set('db', undefined, { roles: ['b', 'a', 'b'] });
  await set('db', undefined, { roles: ['c'] });
  store.onLeadership(false);
  await set('db', 'two');
  expect(events).toEqual([[{ name: 'db', previousRoles: [] }], [{ name: 'db', previousRoles: ['a', 'b'] }]]);
});

it('never reuses a version number after later changes, when there is no room for tombstones', async () => {
  const { value } = TOMBSTONE_RECORDS.record('', { version: 1 });
  records.put(Array.from({ length: 10_000 }, (_, i) => ({ kind: 'secret-tombstone', id: `gone${i}`, value })));
  const { remove, set } = master();
  await set('low', 'one');
  await set('other', 'one');
  for (const text of ['one', 'two', 'three']) await set('high', text);
  await remove('high');
  await remove('low');
  await set('other', 'two');
  expect(await set('high', 'four')).toBe(4);
});

describe('a key rotation', () => {
  const keyCount = () => DATA_KEY_RECORDS.all(records).length;
  /** Runs all background work that is due within a minute. */
  const settle = () => vi.advanceTimersByTimeAsync(60_000);

  beforeEach(() => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    return () => vi.useRealTimers();
  });

  it('keeps the old versions of a secret whose newest version already has the new key', async () => {
    await master(OLD_CA).set('db', 'one');
    const { set, store } = master(NEW_CA, OLD_CA);
    await set('db', 'two');
    await store.rotation.complete();
    const { read } = master(NEW_CA);
    expect([await read('db', 1), await read('db', 2), keyCount()]).toEqual(['one', 'two', 1]);
  });

  it('does not damage a version under a key that this master cannot unseal', async () => {
    const foreignCa = createCertificateAuthority({ nowMs: Date.now() });
    await master(foreignCa).set('db', 'one');
    await master(OLD_CA).set('db', 'two');
    await master(NEW_CA, OLD_CA).store.rotation.complete();
    expect([await master(foreignCa).read('db', 1), await master(NEW_CA).read('db', 2)]).toEqual(['one', 'two']);
  });

  it('starts when the CA changes', async () => {
    const cas = [OLD_CA];
    const { set, store } = masterWith(cas);
    await set('db', 'one');
    store.onLeadership(true);
    await settle();
    cas.unshift(NEW_CA);
    await records.change([{ kind: 'authority', id: 'new', value: Buffer.of(1) }]);
    await settle();
    expect([await master(NEW_CA).read('db'), keyCount()]).toEqual(['one', 1]);
  });

  it.each([
    [true, 'one'],
    [false, 'conflict'],
  ])('is retried after a failed write only by a master that still leads: %s', async (isLeading, value) => {
    await master(OLD_CA).set('db', 'one');
    vi.spyOn(records, 'change').mockRejectedValueOnce(new MesoError('NOT_LEADER', 'no quorum'));
    const { store } = master(NEW_CA, OLD_CA);
    store.onLeadership(true);
    await vi.advanceTimersByTimeAsync(0);
    if (!isLeading) store.onLeadership(false);
    await settle();
    expect([await master(NEW_CA).read('db'), vi.getTimerCount()]).toEqual([value, 0]);
  });

  it('replaces an unsealed key automatically once the last master is secured', async () => {
    areAllSecured = false;
    const { set, store } = master(OLD_CA);
    store.onLeadership(true);
    await set('db', 'one');
    await settle();
    expect(await master().read('db')).toBe('one');
    areAllSecured = true;
    await settle();
    expect([await master().read('db'), await master(OLD_CA).read('db')]).toEqual(['conflict', 'one']);
  });
});

describe('requests', () => {
  const value = Buffer.from('x');
  const role = (length: number) => 'r'.repeat(length);

  it.each<[string, Partial<SetSecret>]>([
    ['an empty value', { value: Buffer.alloc(0) }],
    ['a value of 64 KiB', { value: Buffer.alloc(65_536) }],
    ['if_absent with a value', { value, if_absent: true }],
    ['only a version', { from_version: 1, if_absent: false }],
    ['only roles', { roles: ['eng/%', '*'] }],
    ['1,024 bytes of roles', { roles: [role(204), role(204), role(204), role(204), role(204)] }],
  ])('may set %s', (_, fields) => {
    expect(parseSetRequest({ name: '/db', ...fields })).toHaveProperty('name', 'db');
  });

  it.each<[Partial<SetSecret>, string]>([
    [{ name: 'a/../b', value }, 'invalid secret name'],
    [{}, "expected 'value', 'from_version' or 'roles'"],
    [{ if_absent: true, from_version: 1 }, "'if_absent' requires 'value'"],
    [{ value, from_version: 1 }, 'only one of'],
    [{ value: Buffer.alloc(65_537) }, 'the limit is 65536'],
    [{ roles: [role(204), role(204), role(204), role(204), role(205)] }, 'exceed 1024 bytes'],
    [{ value, roles: ['a', 'two words'] }, 'two words'],
  ])('may not set an invalid secret (case %#)', (fields, message) => {
    expect(parseSetRequest({ name: 'db', ...fields })).toMatchObject({
      code: 'invalid',
      message: expect.stringContaining(message),
    });
  });

  it('name secrets with or without a leading slash', () => {
    expect(parseNamedRequest({ name: '/a/b', version: 2 })).toEqual({ name: 'a/b', version: 2 });
    expect(parseListRequest({ names: ['/a', 'b/c'], prefix: '/b/' })).toEqual({ names: ['a', 'b/c'], prefix: 'b/' });
    expect([parseListRequest({ prefix: 'b/' }), parseListRequest({})]).toEqual([
      { names: [], prefix: 'b/' },
      { names: [] },
    ]);
  });

  it('may list at most 10,000 valid names', () => {
    const lists = [Array(10_000).fill('a'), Array(10_001).fill('a'), ['a', 'a b']];
    expect(lists.map((names) => isRejection(parseListRequest({ names })))).toEqual([false, true, true]);
  });
});

describe('the secrets below a project', () => {
  const OWNER = account('owner', 'operate', ['db']);
  function persist(change: RecordChange): void {
    for (const [key, value] of new RecordCodec().encode([change])) servicesStore.set(key, value);
  }
  function addRelease(id: string, source: string): void {
    const spec = shop([app('web', 'serve', {}, { secrets: { key: { source } }, env: { KEY: { secret: 'key' } } })]);
    const plan = { action: 'deploy', createdAt: 0, by: {}, spec } as const;
    persist({ type: 'persist', kind: 'put', record: { kind: 'release-plan', id, plan } });
  }
  const removeRelease = (id: string) =>
    persist({ type: 'persist', kind: 'remove', name: { kind: 'release-plan', id } });

  it('are created only with its role, until it is deleted', async () => {
    const { set } = master();
    await set('shop/earlier', 'a', {}, ANN);
    addRelease('shop/1', 'shop/key@1');
    const names = ['shop/key', 'shop/a/b', 'shop/earlier', 'shop', 'sho/key'];
    expect(await Promise.all(names.map((name) => set(name, 'b', {}, ANN)))).toEqual([
      'forbidden',
      'forbidden',
      2,
      1,
      1,
    ]);
    expect([await set('shop/key', 'a', {}, OWNER), await set('shop/other', 'a')]).toEqual([1, 1]);
    removeRelease('shop/1');
    expect(await set('shop/a/b', 'b', {}, ANN)).toBe(1);
  });

  it.each([ADMIN, account('member', 'operate', ['a', 'db', 'db/%'])])(
    'get its role from $principal',
    async (caller) => {
      const { set, store } = master();
      addRelease('shop/1', 'shop/key@1');
      await set('shop/backup', 'x', {}, caller);
      expect(store.reader.find('shop/backup')?.roles).toEqual(['db']);
    },
  );

  it('do not pass a new value to an outsider who took the name first', async () => {
    const { read, set } = master();
    records.put([
      USER_RECORD_TABLE.record('ann', { account: '1', user: { name: 'ann', level: 'OPERATE', roles: ['a'] } }),
    ]);
    await set('shop/taken', 'x', {}, ANN);
    await set('shop/granted', 'x', { roles: ['a'] });
    addRelease('shop/1', 'shop/key@1');
    expect([await set('shop/taken', 'y'), await set('shop/granted', 'y')]).toEqual(['forbidden', 2]);
    expect([await set('shop/taken', 'y', { roles: ['db'] }), await read('shop/taken', 2, ANN)]).toEqual([
      2,
      'not-found',
    ]);
  });

  it('keep an old version while a release names it', async () => {
    const { read, set } = master();
    const readOld = () => Promise.all([1, 2, 3].map((version) => read('shop/key', version)));
    addRelease('shop/1', 'shop/key@1');
    addRelease('shop/2', 'shop/key@3');
    for (let version = 1; version <= 14; version++) await set('shop/key', `v${version}`, {}, OWNER);
    expect(await readOld()).toEqual(['v1', 'not-found', 'v3']);
    removeRelease('shop/1');
    expect(await set('shop/key', 'v15', {}, OWNER)).toBe(15);
    expect(await readOld()).toEqual(['not-found', 'not-found', 'v3']);
  });
});

it("keeps new names below a team's name for that team", async () => {
  const master = masterWith([]);
  expect(await master.set('shop/old', 'x', {}, ANN)).toBe(1);
  await records.change([TEAM_RECORD_TABLE.record('shop', { name: 'shop', policy: {} })]);
  expect(await master.set('shop/old', 'y', {}, ANN)).toBe(2);
  expect(await master.set('shop/db', 'x', {}, ANN)).toBe('forbidden');
  expect(await master.set('shop/db', 'x', {}, account('sam', 'operate', ['shop']))).toBe(1);
});

it.each([
  [['shop', 'shop/%'], 'shop/db', ['shop']],
  [['shop', 'shop/%'], 'undeployed/db', ['shop']],
  [['shop', 'shop/%'], 'db', ['shop', 'shop/%']],
  [['ads', 'shop'], 'shop/db', ['shop']],
  [undefined, 'shop/db', ['shop']],
  [['shop/preview'], 'shop/db', undefined],
  [['shop/%'], 'shop/db', undefined],
  [['shop/preview'], 'shop/preview/db', ['shop/preview']],
])('without a project, an account of %j creates %s for the roles %j', async (bound, name, roles) => {
  const { set, store } = master();
  records.put(['ads', 'shop'].map((team) => TEAM_RECORD_TABLE.record(team, { name: team, policy: {} })));
  expect(await set(name, 'x', {}, account('sam', 'operate', bound))).toBe(roles ? 1 : 'forbidden');
  expect(store.reader.find(name)?.roles).toEqual(roles);
});

it("does not pass a member's value to a subrole that took the name before its project existed", async () => {
  const { set } = master();
  const [ci, member] = [account('ci', 'operate', ['shop/preview']), account('sam', 'operate', ['shop', 'shop/%'])];
  records.put([
    TEAM_RECORD_TABLE.record('shop', { name: 'shop', policy: {} }),
    USER_RECORD_TABLE.record('ci', { account: '1', user: { name: 'ci', level: 'OPERATE', roles: ['shop/preview'] } }),
  ]);
  await set('wiki/taken', 'x', {}, ci);
  await set('wiki/granted', 'x', { roles: ['shop/preview'] }, member);
  expect(await set('wiki/taken', 'y', {}, member)).toBe('forbidden');
  expect(await set('wiki/granted', 'y', {}, member)).toBe(2);
  expect(await set('wiki/taken', 'y', {}, ci)).toBe(2);
  expect(await set('wiki/taken', 'z', { roles: ['shop'] }, member)).toBe(3);
});
