// Tests the authorization of store namespaces and the lease check on scheduler calls.
import { expect, test } from 'vitest';
import { type Rejection, reject } from '../../../src/base/rejection.js';
import { systemClock } from '../../../src/base/system/clock.js';
import { MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import {
  checkSchedulerLease,
  handleStoreCall,
  isStoreCall,
} from '../../../src/daemon/master/http/extension/store-calls.js';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import type { Exchange } from '../../../src/http/exchange.js';
import { ANONYMOUS_CALLER, type Caller, SERVICES_CALLER } from '../../../src/security/caller.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import type * as registry from '../../../src/wire/gen/mesoctl-registry.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';

class StoreCallFixture {
  readonly registry = { records: new MemoryRecordStore() };
  readonly refusals: [Rejection, Readonly<Record<string, string>>][] = [];
  writer: registry.StoreWriter | undefined;
  result: number | Rejection = 7;
  leases = new Map<string, boolean | Promise<boolean | Rejection>>();
  readonly exchange: Exchange;

  constructor(caller: Caller, headers: Readonly<Record<string, string>> = {}) {
    this.exchange = {
      caller,
      header: (name: string) => headers[name],
      reject: (rejection: Rejection, more = {}) => this.refusals.push([rejection, more]),
    } as unknown as Exchange;
  }

  site(isSecured: boolean): MasterHandlerContext {
    const store = {
      write: (_: unknown, writer: registry.StoreWriter) => {
        this.writer = writer;
        return Promise.resolve(this.result);
      },
      isCurrentLease: ({ token }: { token: number }) => this.leases.get(String(token)) ?? false,
    };
    return {
      store,
      registry: this.registry,
      accountServices: isSecured ? {} : undefined,
    } as unknown as MasterHandlerContext;
  }

  write(namespace: string, isSecured = true): Promise<api.Response | undefined> {
    const call: api.Call = { type: 'STORE_WRITE', store_write: { namespace, changes: [{ key: 'k', delete: true }] } };
    if (!isStoreCall(call)) throw new Error('it is one');
    return handleStoreCall(this.site(isSecured), { exchange: this.exchange, call, format: 'json' });
  }
}

const ann: Caller = { proof: 'token', principal: 'ann', level: 'operate' };
const impostor: Caller = { proof: 'token', principal: SERVICES_CALLER.principal, level: 'operate' };

test.each<[string, Caller, string, boolean, registry.StoreWriter]>([
  ['an account, as the owner', ann, 'n', true, { principal: 'ann' }],
  ['an admin, everything', { ...ann, level: 'admin' }, 'services', true, { principal: 'ann', may_all: true }],
  ['services, their own', SERVICES_CALLER, 'services', true, { principal: SERVICES_CALLER.principal, may_all: true }],
  [
    'the services process, in an ordinary namespace',
    SERVICES_CALLER,
    'n',
    true,
    { principal: SERVICES_CALLER.principal },
  ],
  ['an anonymous caller in an open cluster', ANONYMOUS_CALLER, 'services', false, { principal: undefined }],
])('STORE_WRITE is allowed for %s', async (_who, caller, namespace, isSecured, writer) => {
  const asked = new StoreCallFixture(caller);
  expect(await asked.write(namespace, isSecured)).toEqual({ type: 'STORE_WRITE', store_written: { revision: 7 } });
  expect(asked.writer).toEqual(writer);
});

test.each<[string, Caller, string]>([
  ['an account in a namespace reserved for masters', ann, 'services'],
  ['an account named like the services principal', impostor, 'services'],
  ['a read-only account', { ...ann, level: 'view' }, 'n'],
])('STORE_WRITE is forbidden for %s', async (_who, caller, namespace) => {
  const asked = new StoreCallFixture(caller);
  expect(await asked.write(namespace)).toBeUndefined();
  expect(asked.refusals).toMatchObject([[{ code: 'forbidden' }, {}]]);
  expect(asked.writer).toBeUndefined();
});

test('a store call is authorized by the payload of its type, ignoring other payloads', async () => {
  const asked = new StoreCallFixture(ann);
  const ask = (namespace: string) => {
    const call: api.Call = {
      type: 'STORE_WRITE',
      store_read: { namespace: 'n' },
      store_write: { namespace, changes: [{ key: 'k', delete: true }] },
    };
    if (!isStoreCall(call)) throw new Error('it is one');
    return handleStoreCall(asked.site(true), { exchange: asked.exchange, call, format: 'json' });
  };
  expect(await ask('n')).toEqual({ type: 'STORE_WRITE', store_written: { revision: 7 } });
  expect(await ask('services')).toBeUndefined();
  expect(asked.refusals).toMatchObject([[{ code: 'forbidden' }, {}]]);
});

test('a rate-limited store write gets a Retry-After header', async () => {
  const asked = new StoreCallFixture(ann);
  asked.result = reject('too-many', 'too fast');
  await asked.write('n');
  expect(asked.refusals).toEqual([[asked.result, { 'Retry-After': '1' }]]);
});

test('a scheduler call with a superseded lease is rejected, synchronously if that is known', async () => {
  const judge = (id: string | undefined, known: boolean | Promise<boolean | Rejection>) => {
    const asked = new StoreCallFixture(ann, id === undefined ? {} : { 'mesoctl-lease': id });
    asked.leases.set('5', known);
    return checkSchedulerLease(asked.site(true), asked.exchange);
  };
  const gone = { code: 'conflict', message: 'The lease n/l/5 is no longer held by this scheduler' };
  expect(judge(undefined, false)).toBeUndefined();
  expect(judge('n/l/5', true)).toBeUndefined();
  expect(judge('n/l/5', false)).toEqual(gone);
  expect(judge('nonsense', true)).toMatchObject({ code: 'invalid' });
  expect(await judge('n/l/5', Promise.resolve(false))).toEqual(gone);
  expect(await judge('n/l/5', Promise.resolve(true))).toBeUndefined();
  expect(await judge('n/l/5', Promise.reject(new Error('no answer')))).toMatchObject({ code: 'unavailable' });
});

test('each holder of an account name is another owner of namespaces', async () => {
  const asked = new StoreCallFixture(ann);
  const accounts = new MasterAccounts({ ...asked.registry, clock: systemClock, pin: () => '' });
  const owners = new Set<string | undefined>();
  for (let holder = 0; holder < 3; holder++) {
    for (const create of [true, false]) {
      await accounts.setUser({ name: 'ann', create, level: 'OPERATE' }, 'root');
      await asked.write('n');
      owners.add(asked.writer?.principal);
    }
    await accounts.deleteUser('ann');
  }
  expect(owners.size).toBe(3);
});
