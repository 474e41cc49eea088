/** The secret store on in-memory records with real keys: versions, limits, encryption and key rotation. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { assertPresent } from '../../../src/base/assert.js';
import { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { planAccountDeletion } from '../../../src/daemon/master/accounts/name-reuse.js';
import type { SecretChange } from '../../../src/daemon/master/core/secrets.js';
import type { RecordValue } from '../../../src/daemon/master/registry/record-store.js';
import {
  DATA_KEY_RECORDS,
  SECRET_RECORDS,
  TOMBSTONE_RECORDS,
} from '../../../src/daemon/master/secrets/secret-records.js';
import { SecretStore } from '../../../src/daemon/master/secrets/secret-store.js';
import type { RaftMembersView } from '../../../src/raft/node/protocol.js';
import { ANONYMOUS_CALLER, type Caller, SERVICES_CALLER } from '../../../src/security/caller.js';
import {
  type CertificateAuthority,
  createCertificateAuthority,
} from '../../../src/security/certificates/certificate.js';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';
import type { SetSecret } from '../../../src/wire/gen/mesoctl-secrets.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { until } from '../../harness/process.mjs';
import { silentLogger } from '../http/fixture.js';

const OLD_CA = createCertificateAuthority({ nowMs: Date.now() });
const NEW_CA = createCertificateAuthority({ nowMs: Date.now() });
const LARGE_BYTES = 64 * 1024;

/** Records each proposal, and can run a hook between the planning and the commit of the next ones. */
class ObservedRecords extends MemoryRecordStore {
  readonly proposals: (readonly RecordValue[])[] = [];
  readonly hooks: (() => unknown)[] = [];

  override async change(changes: readonly RecordValue[], expected?: readonly RecordValue[]) {
    this.proposals.push(changes);
    await this.hooks.shift()?.();
    return super.change(changes, expected);
  }
}

let records: ObservedRecords;
let followerFeatures: number | undefined;
let areAllSecured: boolean;
const stores: SecretStore[] = [];

beforeEach(() => {
  records = new ObservedRecords();
  followerFeatures = 5;
  areAllSecured = true;
});

afterEach(() => {
  for (const store of stores.splice(0)) store.onLeadership(false);
});

/** Creates the store of a master that has these CAs, newest first. Without any, the master is open. */
function master(...cas: CertificateAuthority[]) {
  const events: SecretChange[] = [];
  const members = async () => ({ members: [{ name: 'm2', features: followerFeatures }] }) as unknown as RaftMembersView;
  const store = new SecretStore({
    clock: systemClock,
    logger: silentLogger,
    approver: ALLOW_ALL_APPROVER,
    registry: { records, members, queryStore: async () => ({}), readBarrier: async () => undefined },
    cas: cas.length === 0 ? undefined : { activeCas: () => cas, areAllMastersSecured: async () => areAllSecured },
    onChange: (changes) => events.push(...changes),
  });
  stores.push(store);
  return {
    store,
    events,
    /** Returns the resulting version, or the error message. */
    async set(name: string, text?: string, more: Partial<SetSecret> = {}) {
      const value = text === undefined ? undefined : Buffer.from(text);
      const result = await store.set({ name, value, ...more }, ANONYMOUS_CALLER);
      return isRejection(result) ? result.message : result.secret.version;
    },
    /** Returns the value that a task gets, or the error message. */
    get(name: string, { key, role = '*' }: { key?: string; role?: string } = {}) {
      const result = store.reader.resolve({ name, key }, role);
      return isRejection(result) ? result.message : Buffer.from(result.value).toString();
    },
    remove: (name: string) => store.delete({ name }, ANONYMOUS_CALLER),
  };
}

const range = (length: number) => Array.from({ length }, (_, index) => index);
const storedOf = (name: string) => assertPresent(SECRET_RECORDS.find(records, name), name);

describe('the secrets of jobs', () => {
  it('ties only a new secret to a job, until it gets a value without that job', async () => {
    const { set, store } = master(OLD_CA);
    const listTied = () => store.list({ of_jobs: true }, ANONYMOUS_CALLER);
    await set('db', 'one');
    expect(await set('db', 'two', { job: 'etl' })).toContain('it exists');
    expect([await set('key', 'one', { job: 'etl' }), await set('key', 'two', { job: 'etl' })]).toEqual([1, 2]);
    expect(await set('key', 'three', { job: 'other' })).toContain('it exists');
    await set('key', undefined, { roles: ['web'] });
    expect(await listTied()).toMatchObject([{ name: 'key', job: 'etl' }]);
    await set('key', 'mine');
    expect(await listTied()).toEqual([]);
  });

  const account = (principal: string, level: Caller['level'] = 'operate'): Caller => ({
    proof: 'token',
    principal,
    level,
  });
  const [ann, bob, admin] = [account('ann'), account('bob'), account('boss', 'admin')];
  const outcome = (result: object) => (isRejection(result) ? result.code : 'done');

  async function withKeyOfAnn() {
    const { store } = master(OLD_CA);
    for (const value of ['one', 'two'])
      await store.set({ name: 'key', value: Buffer.from(value), job: 'lab/etl' }, ann);
    return store;
  }

  it('leaves the secret of a deleted account neither to the next account of that name nor to its runs', async () => {
    const store = await withKeyOfAnn();
    await store.set({ name: 'other', value: Buffer.from('x'), job: 'lab/etl' }, bob);
    await store.set({ name: 'untied', value: Buffer.from('x') }, ann);
    await records.change(planAccountDeletion(records, { account: 'a1', user: { name: 'ann', level: 'OPERATE' } }));
    expect({
      reveal: outcome(await store.read({ name: 'key' }, ann)),
      run: outcome(store.reader.resolve({ name: 'key' }, '*', { job: 'lab.etl', author: 'ann' })),
      ofColleague: outcome(await store.read({ name: 'other' }, bob)),
      untied: outcome(await store.read({ name: 'untied' }, ann)),
      deletion: outcome(await store.delete({ name: 'key' }, admin)),
    }).toEqual({ reveal: 'forbidden', run: 'forbidden', ofColleague: 'done', untied: 'done', deletion: 'done' });
  });

  it('resolves a tied secret only for a run of its job that its owner has specified', async () => {
    const { reader } = await withKeyOfAnn();
    const runs = [
      { job: 'lab.etl', author: 'ann' },
      { job: 'lab.etl', author: 'bob' },
      { job: 'lab.etl', author: undefined },
      { job: 'lab.other', author: 'ann' },
      undefined,
    ];
    for (const name of ['key', '/key@1'])
      expect(runs.map((run) => outcome(reader.resolve({ name }, '*', run)))).toEqual([
        'done',
        ...Array(4).fill('forbidden'),
      ]);
  });

  it('reveals every version only to the owner', async () => {
    const store = await withKeyOfAnn();
    for (const version of [undefined, 1]) {
      const results = await Promise.all(
        [ann, bob, admin].map((caller) => store.read({ name: 'key', version }, caller)),
      );
      expect(results.map(outcome)).toEqual(['done', 'forbidden', 'forbidden']);
    }
  });

  it.each<[string, Partial<SetSecret>]>([
    ['a new value', { value: Buffer.from('mine') }],
    ['a new value for the same job', { value: Buffer.from('mine'), job: 'lab/etl' }],
    ['a guess of the value', { value: Buffer.from('two'), dry_run: true }],
    ['a rollback', { from_version: 1 }],
    ['other roles', { roles: ['web'] }],
  ])('refuses %s from another account', async (_, change) => {
    const store = await withKeyOfAnn();
    expect(outcome(await store.set({ name: 'key', ...change }, bob))).toBe('forbidden');
    expect(outcome(await store.set({ name: 'key', ...change }, ann))).toBe('done');
  });

  it('lets only the owner, an administrator and the scheduler delete it', async () => {
    const store = await withKeyOfAnn();
    const results = [bob, ann, admin, SERVICES_CALLER].map((caller) =>
      store.delete({ name: 'key', dry_run: true }, caller),
    );
    expect((await Promise.all(results)).map(outcome)).toEqual(['forbidden', 'done', 'done', 'done']);
  });

  it('keeps the tie in a rollback, and deletes the tied values when the tie ends', async () => {
    const store = await withKeyOfAnn();
    await store.set({ name: 'key', from_version: 1 }, ann);
    expect(outcome(await store.read({ name: 'key' }, bob))).toBe('forbidden');
    await store.set({ name: 'key', value: Buffer.from('shared') }, ann);
    const results = await Promise.all([1, 2, 3, 4].map((version) => store.read({ name: 'key', version }, bob)));
    expect(results.map(outcome)).toEqual(['not-found', 'not-found', 'not-found', 'done']);
  });

  it('deletes a secret only at the given version', async () => {
    const { get, set, store } = master(OLD_CA);
    for (const value of ['one', 'two']) await set('key', value);
    await store.delete({ name: 'key', if_version: 1 }, ANONYMOUS_CALLER);
    expect(get('key')).toBe('two');
    await store.delete({ name: 'key', if_version: 2 }, ANONYMOUS_CALLER);
    expect(get('key')).toContain('no secret');
  });
});

describe('versions', () => {
  it('writes nothing for an equal value, an existing secret with if_absent, or a dry run', async () => {
    const { get, set } = master(OLD_CA);
    expect(await set('db', 'one', { dry_run: true })).toBe(1);
    expect(records.proposals).toEqual([]);
    expect([await set('db', 'one'), await set('db', 'one'), await set('db', 'two', { if_absent: true })]).toEqual([
      1, 1, 1,
    ]);
    expect(await set('db', 'two', { dry_run: true })).toBe(2);
    expect([records.proposals.length, get('db')]).toEqual([1, 'one']);
  });

  it('gives concurrent sets distinct versions, and retains the last ten', async () => {
    const { get, set } = master(OLD_CA);
    const versions = await Promise.all(range(12).map((index) => set('db', `v${index + 1}`)));
    expect(versions).toEqual(range(12).map((index) => index + 1));
    for (const version of versions.slice(2)) expect(get(`/db@${version}`)).toBe(`v${version}`);
    expect(get('db@2')).toContain('secret db has no version 2');
  });

  it.each([
    [false, 2, 'late'],
    [true, 1, 'early'],
  ])('replans a set that another proposal overtakes (if_absent: %s)', async (if_absent, version, value) => {
    const { get, set } = master(OLD_CA);
    records.hooks.push(() => master(OLD_CA).set('db', 'early'));
    expect(await set('db', 'late', { if_absent })).toBe(version);
    expect([get('db@1'), get('db'), records.all('secret-key').size]).toEqual(['early', value, 1]);
  });

  it('rolls back as a new version, once even if the call is repeated', async () => {
    const { get, set } = master();
    await set('db', 'one');
    await set('db', 'two');
    const rollback = (from_version: number) => set('db', undefined, { from_version });
    expect([await rollback(1), await rollback(1), get('db')]).toEqual([3, 3, 'one']);
    expect(await rollback(7)).toBe('secret db has no version 7 (retained versions: 3, 2, 1)');
  });

  it.each([0, 10_000])('never reuses a version of a deleted secret, with %i other tombstones', async (count) => {
    const { value } = TOMBSTONE_RECORDS.record('', { version: 1 });
    records.put(range(count).map((index) => ({ kind: 'secret-tombstone', id: `gone${index}`, value })));
    const { get, remove, set } = master();
    await set('db', 'one');
    await remove('db');
    expect(records.all('secret-tombstone').size).toBe(Math.max(count, 1));
    expect(await set('db', 'other')).toBe(2);
    expect(get('db@1')).toContain('has no version 1');
  });
});

describe('references', () => {
  it('treats a secret of another role like a missing one, and changes roles without a new version', async () => {
    const { get, set } = master();
    await set('db', 'one');
    expect([get('db@9', { role: 'eng/a' }), get('none', { role: 'eng/a' })]).toEqual([
      'no secret db for role eng/a',
      'no secret none for role eng/a',
    ]);
    expect(await set('db', undefined, { roles: ['eng/%'] })).toBe(1);
    expect([get('db', { role: 'eng/a' }), get('db', { role: 'eng' })]).toEqual(['one', 'no secret db for role eng']);
  });

  it.each([
    ['{"user":"ann"}', 'user', 'ann'],
    ['{"user":"ann"}', 'toString', 'cannot select key "toString" of secret db: the value has no such member'],
    ['{"user":7}', 'user', 'cannot select key "user" of secret db: the member is not a string'],
    ['["ann"]', '0', 'cannot select key "0" of secret db: the value is not a JSON object'],
    ['hunter2', 'user', 'cannot select key "user" of secret db: the value is not a JSON object'],
  ])('selects from %s the key %s without quoting the value in an error', async (value, key, expected) => {
    const { get, set } = master();
    await set('db', value);
    expect(get('db', { key })).toBe(expected);
  });
});

describe('limits', () => {
  it.each([
    [10_000, 1, '10,000 secrets'],
    [512, LARGE_BYTES, '32 MiB'],
  ])('rejects another secret after %i of %i bytes, until one is deleted', async (count, bytes, limit) => {
    const { remove, set } = master();
    await set('s0', 'x'.repeat(bytes));
    records.put(range(count).map((index) => ({ ...SECRET_RECORDS.now(records, 's0'), id: `s${index}` })));
    expect(await set('more', 'x')).toContain(`the cluster is limited to ${limit}`);
    expect(await set('s0', undefined, { roles: ['web'] })).toBe(1);
    await remove('s1');
    expect(await set('more', 'x')).toBe(1);
  });

  /** Gives role a `count` secrets of that size, and returns a function that sets a secret as an account of one role. */
  async function fillRole(count: number, bytes: number) {
    const { set, store } = master();
    await set('s0', 'x'.repeat(bytes), { roles: ['a'] });
    records.put(range(count).map((index) => ({ ...SECRET_RECORDS.now(records, 's0'), id: `s${index}` })));
    return async (role: string | undefined, name: string, value: string) => {
      const caller = { ...ANONYMOUS_CALLER, roles: role === undefined ? undefined : [role] };
      const result = await store.set({ name, value: Buffer.from(value) }, caller);
      return isRejection(result) ? result.message : result.secret.versions?.map(({ version }) => version);
    };
  }

  it.each([
    [7_499, 1, 'limit is 7,500 secrets'],
    [383, LARGE_BYTES, 'limit is 24 MiB'],
  ])('leaves room for other roles after %i secrets of %i bytes and one more', async (count, bytes, limit) => {
    const setAs = await fillRole(count, bytes);
    expect(await setAs('a', 'last', 'x'.repeat(bytes))).toEqual([1]);
    expect(await setAs('a', 'more', 'x')).toContain(limit);
    expect([await setAs('b', 'other', 'x'), await setAs(undefined, 'admin', 'x')]).toEqual([[1], [1]]);
  });

  it.each([
    ['its share', 384, 'a'],
    ["the cluster's limit", 512, undefined],
  ])('rotates a secret at %s by evicting its own oldest versions', async (_, count, role) => {
    const setAs = await fillRole(count, LARGE_BYTES);
    const rotate = (char: string) => setAs(role, 's0', char.repeat(LARGE_BYTES / 2));
    expect([await rotate('a'), await rotate('b'), await rotate('c')]).toEqual([[2], [3, 2], [4, 3]]);
  });

  it('lets a password grow and keep its earlier version although the role is over its share', async () => {
    const setAs = await fillRole(400, LARGE_BYTES);
    await master().set('password', 'short', { roles: ['a'] });
    expect(await setAs('a', 'password', 'a longer one')).toEqual([2, 1]);
    expect(await setAs('a', 'password', 'x'.repeat(513))).toContain('their allowance');
  });

  it.each([
    [4, 'master m2 runs a version without secrets'],
    [undefined, 'master m2 is not connected'],
  ])('rejects the first secret, also in a dry run, if a master has feature level %s', async (features, message) => {
    followerFeatures = features;
    for (const dry_run of [false, true]) expect(await master().set('db', 'x', { dry_run })).toContain(message);
    expect(records.proposals).toEqual([]);
  });
});

describe('encryption', () => {
  it('rejects ciphertexts that were swapped between secrets or versions, and still rotates the key', async () => {
    const { get, set } = master(OLD_CA);
    for (const name of ['a', 'b', 'c', 'intact']) await set(name, name);
    const renumbered = storedOf('c').versions?.map((one) => ({ ...one, version: 2 }));
    records.put([
      SECRET_RECORDS.record('a', storedOf('b')),
      SECRET_RECORDS.record('b', storedOf('a')),
      SECRET_RECORDS.record('c', { ...storedOf('c'), versions: renumbered }),
    ]);
    for (const name of ['a', 'b', 'c']) expect(get(name)).toContain('fails the integrity check');
    expect(await master(NEW_CA, OLD_CA).store.rotation.complete()).toBeUndefined();
    expect(master(NEW_CA).store.reader.usage()).toMatchObject({ secrets: 4, lost: 3 });
  });

  it('reports values as lost under another CA, and keeps them for a master with the right CA', async () => {
    await master(OLD_CA).set('db', 'one');
    const { get, set, store } = master(NEW_CA);
    expect(store.reader.find('db')).toMatchObject({ roles: ['*', 'marathon'], versions: [{ lost: true }] });
    expect(get('db')).toContain('version 1 of secret db is lost');
    expect([await set('db', 'two', { if_absent: true }), get('db')]).toEqual([2, 'two']);
    await store.rotation.complete();
    expect(master(OLD_CA).get('db@1')).toBe('one');
  });

  it('replaces the unsealed key only after every master is secured', async () => {
    await master().set('db', 'one');
    const { get, set, store } = master(OLD_CA);
    areAllSecured = false;
    await set('db', 'two');
    await store.rotation.complete();
    expect([master().get('db@1'), master().get('db')]).toEqual(['one', 'two']);
    areAllSecured = true;
    await store.rotation.complete();
    // A master that disconnects later must not bring an unsealed key back.
    areAllSecured = false;
    await set('db', 'three');
    expect(DATA_KEY_RECORDS.all(records)).toMatchObject([{ sealed_by: expect.any(String) }]);
    expect([get('db@1'), master().get('db@1')]).toEqual(['one', expect.stringContaining('is lost')]);
  });
});

describe('key rotation', () => {
  const names = range(10).map((index) => `s${index}`);

  beforeEach(async () => {
    const { set } = master(OLD_CA);
    for (const name of names) await set(name, name.padEnd(LARGE_BYTES));
    records.proposals.length = 0;
  });

  it('runs in slices, publishes no events, and is continued by the next leader', async () => {
    records.hooks.push(
      () => undefined,
      () => Promise.reject(new MesoError('NOT_LEADER', 'deposed')),
    );
    expect(await master(NEW_CA, OLD_CA).store.rotation.complete()).toMatchObject({ code: 'unavailable' });
    expect(master(NEW_CA).store.reader.usage().lost).toBe(6);
    const next = master(NEW_CA, OLD_CA);
    expect(next.store.reader.usage().lost).toBe(0);
    next.store.onLeadership(true);
    await until('the old key is deleted', () => records.all('secret-key').size === 1);
    expect(names.map((name) => master(NEW_CA).get(name).trimEnd())).toEqual(names);
    expect(next.events).toEqual([]);
  });

  it('does not undo a set or a delete that overtakes a slice', async () => {
    const other = master(OLD_CA);
    records.hooks.push(() => Promise.all([other.set('s0', 'new'), other.remove('s1')]));
    await master(NEW_CA, OLD_CA).store.rotation.complete();
    const { get } = master(NEW_CA);
    expect(['s0', 's0@1', 's1'].map((name) => get(name).trimEnd())).toEqual(['new', 's0', 'no secret s1 for role *']);
  });
});
