/** Tests the authorization and the responses of account and token calls. */
import { X509Certificate } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { isRejection } from '../../../src/base/rejection.js';
import { type AccountServices, MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { handleAccountCall, isAccountCall, whoAmI } from '../../../src/daemon/master/http/auth/account-calls.js';
import type { MasterHandlerContext } from '../../../src/daemon/master/http/handler-context.js';
import { ANONYMOUS_CALLER, type Caller, SERVICES_CALLER } from '../../../src/security/caller.js';
import {
  computeCaPin,
  createCertificateAuthority,
  createKeyPair,
  issueNodeCertificate,
} from '../../../src/security/certificates/certificate.js';
import { parseAcls } from '../../../src/security/rules/acls.js';
import { verifyTicket } from '../../../src/security/tickets/tickets.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import { validateExtensionCall } from '../../../src/wire/validation/extension-call.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';

const NOW = Date.UTC(2027, 2, 1);
const clock = { now: () => ({ unixMs: NOW, monotonicMs: NOW }) };
const authority = createCertificateAuthority({ nowMs: NOW });
const root: Caller = { proof: 'ticket', principal: 'root', level: 'admin', isRoot: true };
const ann: Caller = { proof: 'token', principal: 'ann', level: 'operate' };
const vic: Caller = { proof: 'token', principal: 'vic', level: 'view' };
const old: Caller = { proof: 'credentials', principal: 'old' };

let records: MemoryRecordStore;
let accountServices: AccountServices;
let site: MasterHandlerContext;

beforeEach(async () => {
  records = new MemoryRecordStore();
  const accounts = new MasterAccounts({ records, clock, pin: () => computeCaPin(authority.certificate) });
  const { key, publicKey } = createKeyPair();
  const node = { role: 'master', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' } as const;
  const certificate = issueNodeCertificate({ authority, publicKey, node, names: [], nowMs: NOW });
  accountServices = {
    mode: 'required',
    accounts,
    keys: { identity: { key, certificate, authorities: [authority.certificate] } },
  };
  site = siteWith(accountServices);
  for (const [name, level] of [
    ['ann', 'OPERATE'],
    ['vic', 'VIEW'],
  ] as const)
    await answer({ type: 'SET_USER', set_user: { name, create: true, level } }, root);
});

function siteWith(of: AccountServices | undefined): MasterHandlerContext {
  return {
    config: {},
    accountServices: of,
    clock,
    view: () => ({ agents: new Map([['a-S1', {}]]) }),
  } as unknown as MasterHandlerContext;
}

function answer(call: api.Call, caller: Caller, at = site) {
  expect(validateExtensionCall(call)).toBeUndefined();
  if (!isAccountCall(call)) throw new Error(`${call.type} is not an account call`);
  return handleAccountCall(at, call, caller);
}

const createdToken = async (create_token: NonNullable<api.Call['create_token']>, caller: Caller) => {
  const created = await answer({ type: 'CREATE_TOKEN', create_token }, caller);
  if (isRejection(created) || created.created_token === undefined) throw new Error(JSON.stringify(created));
  return created.created_token;
};

const refusal = (code: string, message: string) => ({ code, message });

describe('authorization of account calls', () => {
  test.each<[string, api.Call]>([
    ['list accounts', { type: 'LIST_USERS' }],
    ['change accounts', { type: 'SET_USER', set_user: { name: 'ann', level: 'ADMIN' } }],
    ['delete accounts', { type: 'DELETE_USER', delete_user: { name: 'vic' } }],
    ["list other users' tokens", { type: 'LIST_TOKENS', list_tokens: { user: 'vic' } }],
    ['create tokens for other users', { type: 'CREATE_TOKEN', create_token: { user: 'vic' } }],
    ['create join tokens', { type: 'CREATE_TOKEN', create_token: { join: 'AGENT' } }],
  ])('only admins %s', async (what, call) => {
    expect(await answer(call, ann)).toMatchObject(
      refusal('forbidden', `ann (operate) may not ${what}: requires level admin`),
    );
    expect(await answer(call, old)).toMatchObject({ code: 'forbidden' });
    expect(await answer(call, ANONYMOUS_CALLER)).toMatchObject({ code: 'unauthenticated' });
    expect(await answer(call, root)).toMatchObject({ type: call.type });
  });

  test('a user can list and delete only their own tokens', async () => {
    const own = await createdToken({}, ann);
    expect(own.token).toMatchObject({ user: 'ann', created_by: 'ann' });
    const other = await createdToken({ user: 'vic' }, root);
    expect(await answer({ type: 'LIST_TOKENS', list_tokens: {} }, ann)).toMatchObject({
      tokens: [{ id: own.token.id }],
    });
    const all = await answer({ type: 'LIST_TOKENS', list_tokens: {} }, root);
    expect(isRejection(all) ? [] : all.tokens?.length).toBe(2);
    const deleteToken = (id: string, caller: Caller) => answer({ type: 'DELETE_TOKEN', delete_token: { id } }, caller);
    expect(await deleteToken(other.token.id, ann)).toMatchObject({ code: 'forbidden' });
    expect(await deleteToken('0000000000', ann)).toMatchObject({ code: 'forbidden' });
    expect(await deleteToken(own.token.id, ann)).toEqual({ type: 'DELETE_TOKEN' });
    expect(await deleteToken(own.token.id, root)).toMatchObject({ code: 'not-found' });
  });

  test('a --credentials principal cannot access the tokens of an account with the same name', async () => {
    await answer({ type: 'SET_USER', set_user: { name: 'old', create: true, level: 'ADMIN' } }, root);
    const { token } = await createdToken({ user: 'old' }, root);
    const calls: readonly api.Call[] = [
      { type: 'CREATE_TOKEN', create_token: {} },
      { type: 'LIST_TOKENS', list_tokens: {} },
      { type: 'DELETE_TOKEN', delete_token: { id: token.id } },
    ];
    for (const call of calls)
      expect(await answer(call, old)).toMatchObject({
        code: 'forbidden',
        message: expect.stringContaining('requires an account') as unknown,
      });
    expect(accountServices.accounts.tokens('old')).toHaveLength(1);
  });
});

test('an unsecured cluster rejects account calls with a conflict', async () => {
  const open = siteWith(undefined);
  for (const call of [{ type: 'LIST_USERS' }, { type: 'GET_TICKET', get_ticket: { agent_id: 'a-S1' } }] as const)
    expect(await answer(call, ANONYMOUS_CALLER, open)).toMatchObject({
      code: 'conflict',
      message: expect.any(String) as unknown,
    });
  expect(whoAmI(open, ANONYMOUS_CALLER).whoami).toMatchObject({ principal: undefined, security: 'off' });
});

test("WHOAMI returns the caller's identity and permissions", () => {
  const caller: Caller = { ...ann, roles: ['web'], expiresAtMs: NOW };
  expect(whoAmI(site, caller)).toEqual({
    type: 'WHOAMI',
    whoami: {
      principal: 'ann',
      level: 'OPERATE',
      roles: ['web'],
      run_as: [],
      expires_at: NOW / 1000,
      security: 'required',
    },
  });
});

test("WHOAMI reports whether ACLs restrict the caller's tasks", () => {
  const ruled = (acls: unknown, caller: Caller) => {
    const config = { ...site.config, acls: parseAcls(acls) } as MasterHandlerContext['config'];
    return whoAmI({ ...site, config }, caller).whoami?.ruled === true;
  };
  const notBob = { run_tasks: [{ principals: { values: ['bob'] }, users: { type: 'NONE' } }] };
  const bob: Caller = { ...ann, principal: 'bob' };
  expect([ruled({}, ann), ruled(notBob, ann), ruled(notBob, bob)]).toEqual([false, false, true]);
  expect(ruled({ permissive: false }, ann)).toBe(true);
  expect(ruled({ permissive: false }, { ...ann, isRoot: true })).toBe(false);
  expect(ruled({ permissive: false }, SERVICES_CALLER)).toBe(false);
  expect(ruled({ permissive: false }, { ...SERVICES_CALLER, proof: 'token' })).toBe(true);
});

describe('tickets', () => {
  const ticketFor = (agent_id: string, caller: Caller) =>
    answer({ type: 'GET_TICKET', get_ticket: { agent_id } }, caller);
  const read = (text: string, audience: string) =>
    verifyTicket(text, { audience, nowMs: NOW, authorities: [authority.certificate] });

  test('authenticate their bearer to one agent only', async () => {
    const answered = await ticketFor('a-S1', vic);
    const { ticket = '', expires_at } = isRejection(answered) ? {} : (answered.ticket ?? {});
    expect(expires_at).toBe(NOW / 1000 + 300);
    expect(await read(ticket, 'a-S1')).toMatchObject({ principal: 'vic', level: 'view' });
    expect(await read(ticket, 'a-S2')).toMatchObject({ code: 'unauthenticated' });
    expect(await ticketFor('a-S9', vic)).toMatchObject(refusal('not-found', 'Agent a-S9 is not registered'));
  });

  test('are refused to anonymous callers, with a conflict if authentication is optional', async () => {
    expect(await ticketFor('a-S1', ANONYMOUS_CALLER)).toMatchObject({ code: 'unauthenticated' });
    const call: api.Call = { type: 'GET_TICKET', get_ticket: { agent_id: 'a-S1' } };
    const optional = siteWith({ ...accountServices, mode: 'optional' });
    expect(await answer(call, ANONYMOUS_CALLER, optional)).toMatchObject({ code: 'conflict' });
    expect(await answer({ type: 'LIST_USERS' }, ANONYMOUS_CALLER, optional)).toMatchObject({ code: 'unauthenticated' });
  });

  test('stay within the size limit with the maximum roles and a long certificate', async () => {
    const names = Array.from({ length: 8 }, (_, i) => `node-${i}.${'x'.repeat(40)}.example`);
    const { key, publicKey } = createKeyPair();
    const node = { role: 'master', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' } as const;
    const certificate = issueNodeCertificate({ authority, publicKey, node, names, nowMs: NOW });
    expect(new X509Certificate(certificate).raw.length).toBeGreaterThan(800);
    const roles = Array.from({ length: 102 }, (_, i) => `roles-${100 + i}`);
    const call: api.Call = { type: 'SET_USER', set_user: { name: 'ann', roles: { names: roles } } };
    expect(validateExtensionCall(call)).toBeUndefined();
    const keys = { identity: { key, certificate, authorities: [] } };
    const answered = await answer(
      { type: 'GET_TICKET', get_ticket: { agent_id: 'a-S1' } },
      { ...ann, roles },
      siteWith({ ...accountServices, keys }),
    );
    const { ticket = '' } = isRejection(answered) ? {} : (answered.ticket ?? {});
    expect(ticket.length).toBeGreaterThan(100);
    // Agents of earlier releases accept no more.
    expect(ticket.length).toBeLessThan(4096);
  });
});

test('a deposed leader rejects account changes as unavailable', async () => {
  records.change = () => Promise.reject(new MesoError('NOT_LEADER', 'this master is no longer the leader'));
  expect(await answer({ type: 'DELETE_USER', delete_user: { name: 'ann' } }, root)).toMatchObject(
    refusal('unavailable', 'this master is no longer the leader'),
  );
});

test('an account change names the master that is too old to support it', async () => {
  const message = 'master m2 runs a version that does not support this operation: upgrade it first';
  records.change = () => Promise.resolve({ ok: false, message });
  const call: api.Call = { type: 'SET_USER', set_user: { name: 'adm', create: true, level: 'ADMIN' } };
  expect(await answer(call, root)).toMatchObject(refusal('conflict', message));
});
