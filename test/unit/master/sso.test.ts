/** Single sign-on on in-memory records, with an injected clock: accounts, rights, refresh races and CI tokens. */
import { exportJWK, generateKeyPair, SignJWT, UnsecuredJWT } from 'jose';
import { beforeEach, describe, expect, it } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { HTTP_STATUS_OF_REJECTION, isRejection, type Rejection, reject } from '../../../src/base/rejection.js';
import { setSso } from '../../../src/cli/access/account/sso.js';
import { TEAM_RECORD_TABLE, USER_RECORD_TABLE } from '../../../src/daemon/master/accounts/account-records.js';
import { isCallerStillValid } from '../../../src/daemon/master/accounts/caller-validity.js';
import { commitRecordsWithRetry } from '../../../src/daemon/master/accounts/change-records.js';
import { findProvider, PROVIDER_ID, PROVIDER_RECORDS } from '../../../src/daemon/master/accounts/external-rights.js';
import { MAX_USERS, MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { deleteOutdatedTokens } from '../../../src/daemon/master/accounts/token-cleanup.js';
import { SecretStore, type SecretStoreOptions } from '../../../src/daemon/master/secrets/secret-store.js';
import { CiTokenVerifier } from '../../../src/daemon/master/sso/ci-tokens.js';
import { planCiLogin, planPersonLogin } from '../../../src/daemon/master/sso/external-accounts.js';
import { LoginRefresher, type LoginRefresherDeps } from '../../../src/daemon/master/sso/login-refresher.js';
import type { Grant, OidcClient } from '../../../src/daemon/master/sso/oidc-client.js';
import { SingleSignOn } from '../../../src/daemon/master/sso/single-sign-on.js';
import type { CertificateAuthority } from '../../../src/security/certificates/certificate.js';
import { ALLOW_ALL_APPROVER } from '../../../src/security/rules/approver.js';
import type { Call } from '../../../src/wire/gen/mesoctl-api.js';
import { validateSetSso } from '../../../src/wire/validation/sso-call.js';
import { newAuthority } from '../../harness/identities.js';
import { listLimitTitles } from '../../harness/limit-problems.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { FakeConsole } from '../commands/support/fake-console.js';
import { silentLogger as logger } from '../http/fixture.js';

const CA = newAuthority();
const GITHUB = 'https://token.actions.githubusercontent.com';
const RULE = { issuer: 'github', claims: { repository_id: '4711' } };
const SHOP = { name: 'shop', policy: { host_user: '7' }, members: { operate: ['group:dev'] }, ci: [RULE] };
const provider = { issuer: 'https://id.invalid', client_id: 'c', operate: ['sso/ops'], view: ['group:support'] };
const KEYS = await generateKeyPair('ES256');
const OTHER_KEYS = await generateKeyPair('ES256');

let nowMs: number;
let records: MemoryRecordStore;
let accounts: MasterAccounts;
let deps: LoginRefresherDeps;
let redeemed: string[];
const clock = { now: () => ({ unixMs: nowMs, monotonicMs: nowMs }) };

function storeWith(...cas: CertificateAuthority[]): SecretStore {
  return new SecretStore({
    ...{ clock, logger, approver: ALLOW_ALL_APPROVER, onChange: () => undefined },
    registry: { records } as unknown as SecretStoreOptions['registry'],
    cas: { activeCas: () => cas, areAllMastersSecured: async () => true },
  });
}

beforeEach(async () => {
  nowMs = Date.UTC(2027, 2, 1);
  redeemed = [];
  records = new MemoryRecordStore();
  accounts = new MasterAccounts({ records, clock, pin: () => '' });
  deps = {
    records,
    clock,
    logger,
    auditor: undefined,
    sealed: storeWith(CA).sealed,
    readBarrier: async () => undefined,
  };
  await records.change([PROVIDER_RECORDS.record(PROVIDER_ID, provider), TEAM_RECORD_TABLE.record('shop', SHOP)]);
});

function accepted<T>(result: T | Rejection): T {
  if (isRejection(result)) throw new Error(result.message);
  return result;
}

const callerOf = (token: string) => accepted(accounts.checkToken(token, nowMs));

async function logIn(name = 'ann', { subject = name, groups = ['dev'] } = {}): Promise<string> {
  const login = {
    issuer: provider.issuer,
    person: { subject, names: [name], groups },
    refreshToken: 'r',
    isBrowser: false,
  };
  return accepted(await deps.sealed.commit((seal) => planPersonLogin(records, login, { nowMs, seal }))).token;
}

/** Each call acts as a new leader. By default, the provider rotates the token and confirms the person. */
function refreshAfter(minutes: number, client: Partial<Pick<OidcClient, 'identify' | 'refresh'>> = {}): Promise<void> {
  nowMs += minutes * 60_000;
  const refresh = async (token: string) => ({ refresh_token: `r${redeemed.push(token)}` }) as Grant;
  const identify = async () => ({ subject: 'ann', names: [], groups: ['dev'] });
  return new LoginRefresher(deps, async () => ({ provider, refresh, identify, ...client })).run();
}

describe("a person's account", () => {
  it('follows the subject, and never merges with an account of the same name', async () => {
    await accounts.setUser({ name: 'sso/bob', create: true, level: 'ADMIN' }, 'root');
    expect(callerOf(await logIn('bob'))).toMatchObject({
      principal: expect.stringMatching(/^sso\/bob-/),
      level: 'operate',
    });
    expect(callerOf(await logIn()).principal).toBe('sso/ann');
    expect(callerOf(await logIn('renamed', { subject: 'ann' })).principal).toBe('sso/ann');
    expect(callerOf(await logIn('ann', { subject: 'other' })).principal).toMatch(/^sso\/ann-\w{8}$/);
    expect(callerOf(await logIn('not: valid')).principal).toBe('sso/user');
  });

  it('combines cluster-wide levels with teams', async () => {
    expect(callerOf(await logIn('ops')).roles).toBeUndefined();
    expect(callerOf(await logIn('ann', { groups: ['dev', 'support'] }))).toMatchObject({
      level: 'operate',
      roles: ['shop', 'shop/%'],
      runAs: ['7'],
      viewRoles: ['%'],
    });
    await expect(logIn('eve', { groups: ['sso/ops'] })).rejects.toThrow('no access');
    expect(records.get('user', 'sso/eve')).toBeUndefined();
  });

  it('counts toward the limit of accounts only while it is signed in', async () => {
    const { value } = USER_RECORD_TABLE.record('', { account: 'a', user: { name: 'local', level: 'VIEW' } });
    await records.change(Array.from({ length: MAX_USERS - 1 }, (_, i) => ({ kind: 'user', id: `u${i}`, value })));
    await logIn();
    await expect(logIn('bob')).rejects.toThrow('limit');
    await refreshAfter(60);
    expect(callerOf(await logIn('ann', { subject: 'other' })).principal).toMatch(/^sso\/ann-/);
  });

  it('gets no token or level from an admin, and has at most 50 logins', async () => {
    for (let count = 0; count < 52; count++) await logIn();
    expect(accounts.tokens()).toHaveLength(50);
    expect(await accounts.createToken({ user: 'sso/ann' }, 'root')).toMatchObject({ code: 'conflict' });
    expect(await accounts.setUser({ name: 'sso/ann', level: 'ADMIN' }, 'root')).toMatchObject({ code: 'conflict' });
  });
});

describe('a login', () => {
  it('is refreshed every five minutes for 12 hours, and then loses its refresh token', async () => {
    const token = await logIn();
    for (let minute = 1; minute < 720; minute++) await refreshAfter(1);
    expect([callerOf(token).level, new Set(redeemed).size]).toEqual(['operate', 143]);
    await refreshAfter(1);
    expect(() => callerOf(token)).toThrow();
    expect(records.all('sealed').size).toBe(0);
  });

  it('lapses after an hour even if no refresh runs, and a new login does not revive it', async () => {
    const token = await logIn();
    await refreshAfter(59, { refresh: async () => reject('unavailable', 'down') });
    const caller = callerOf(token);
    nowMs += 60_000;
    expect(() => callerOf(token)).toThrow('not confirmed');
    expect(isCallerStillValid(records, caller, nowMs)).toBe(false);
    await logIn();
    expect(() => callerOf(token)).toThrow('deleted');
  });

  it('keeps its rotated token when UserInfo fails, and when the CA is replaced', async () => {
    await logIn();
    await refreshAfter(5, { identify: async () => reject('unavailable', 'down') });
    const next = newAuthority();
    await storeWith(next, CA).rotation.complete();
    deps = { ...deps, sealed: storeWith(next).sealed };
    await refreshAfter(1);
    expect(redeemed).toEqual(['r', 'r1']);
  });

  it('is not refreshed by a deposed leader', async () => {
    await logIn();
    deps = { ...deps, readBarrier: () => Promise.reject(new MesoError('NOT_LEADER', 'deposed')) };
    await refreshAfter(5);
    expect(redeemed).toEqual([]);
  });

  it('is not restored by a refresh that overlaps the deletion of the account', async () => {
    await logIn();
    await refreshAfter(5, {
      refresh: () => accounts.deleteUser('sso/ann').then(() => ({ refresh_token: 'x' }) as Grant),
    });
    await refreshAfter(0);
    expect([records.all('user').size, records.all('sealed').size]).toEqual([0, 0]);
  });

  it('is not ended by the refusal of an earlier refresh token', async () => {
    await logIn();
    await refreshAfter(5, { refresh: () => logIn().then(() => reject('unauthenticated', 'invalid_grant')) });
    expect(accounts.tokens()).toHaveLength(2);
  });
});

describe('the provider', () => {
  it('keeps the changes of concurrent commands, including a new client secret', async () => {
    const sso = new SingleSignOn(deps);
    await sso.set({ provider, client_secret: 'old' });
    const callExtension = async ({ expected, set_sso }: Call) => {
      const error = set_sso && (await sso.set(set_sso, expected));
      if (error === undefined) return { sso: { provider: findProvider(records), ci_audience: '' } };
      throw new MesoError('REFUSED', error.message, { details: { status: HTTP_STATUS_OF_REJECTION[error.code] } });
    };
    const console = new FakeConsole({ canPrompt: true, answers: ['new'] });
    const session = { client: { callExtension }, console, timeoutMs: 60_000 } as never;
    await Promise.all(
      [{ admin: ['sso/a'] }, { secret: true }, { view: ['sso/v'] }].map((flags) => setSso(flags, session)),
    );
    expect(findProvider(records)).toMatchObject({ ...provider, admin: ['sso/a'], view: ['sso/v'] });
    expect(deps.sealed.read('sso/client-secret')).toBe('new');
  });

  it('keeps a client secret that was not yet committed when a call without one arrived', async () => {
    const sso = new SingleSignOn(deps);
    await sso.set({ provider, client_secret: 'old' });
    await Promise.all([sso.set({ provider, client_secret: 'new' }), sso.set({ provider: { ...provider, view: [] } })]);
    expect(deps.sealed.read('sso/client-secret')).toBe('new');
  });

  it('does not pass its secret to another issuer, and its deletion ends all logins', async () => {
    const sso = new SingleSignOn(deps);
    expect(await sso.set({ provider, client_secret: 's' })).toBeUndefined();
    await logIn();
    expect(await sso.set({ provider: { ...provider, issuer: 'other' } })).toMatchObject({ code: 'invalid' });
    await sso.delete();
    expect([records.all('token').size, records.all('sealed').size]).toEqual([0, 0]);
  });

  it.each([
    { issuer: 'http://id.invalid' },
    { issuer: 'https://id.invalid/.well-known/openid-configuration' },
    { client_id: '' },
    { redirects: ['https://m1:5050/'] },
    { redirects: ['https://M1:443/ui'] },
    { scopes: ['two scopes'] },
    { admin: ['platform'] },
  ])('is invalid with %j', (change) => {
    expect(validateSetSso({ provider })).toBeUndefined();
    expect(validateSetSso({ provider: { ...provider, ...change } })).toBeDefined();
  });
});

describe("a CI job's identity token", () => {
  const claims = () => ({
    iss: GITHUB,
    aud: 'a',
    jti: '1',
    iat: nowMs / 1000,
    exp: nowMs / 1000 + 7_200,
    ...RULE.claims,
  });
  const sign = (more = {}, key: Parameters<SignJWT['sign']>[0] = KEYS.privateKey, alg = 'ES256') =>
    new SignJWT({ ...claims(), ...more }).setProtectedHeader({ alg }).sign(key);
  /** Replaces the network. The one response serves as discovery document and as key set. */
  const fakeFetch = async () =>
    Response.json({ issuer: GITHUB, jwks_uri: 'https://keys.invalid', keys: [await exportJWK(KEYS.publicKey)] });
  const verify = (token: string, verifier = new CiTokenVerifier(clock, fakeFetch)) =>
    verifier.verify(token, [RULE], 'a');
  const exchange = async (token: string) => {
    const job = accepted(await verify(token));
    return accepted(await commitRecordsWithRetry(records, () => planCiLogin(records, 'shop', job, nowMs))).token;
  };

  it.each([
    ['is signed with another key', () => sign({}, OTHER_KEYS.privateKey)],
    ['is signed with a shared secret', () => sign({}, new Uint8Array(32), 'HS256')],
    ['is unsigned', async () => new UnsecuredJWT(claims()).encode()],
    ['is malformed', async () => 'x'],
    ['has expired', () => sign({ exp: nowMs / 1000 - 61 })],
    ['has no exp', () => sign({ exp: undefined })],
    ['has no iat', () => sign({ iat: undefined })],
    ['is over a day old', () => sign({ iat: nowMs / 1000 - 86_461 })],
    ['has no jti', () => sign({ jti: undefined })],
    ['has a list instead of the claim', () => sign({ repository_id: ['4711'] })],
  ])('is refused if it %s', async (_, create) => {
    expect(await verify(await create())).toMatchObject({ code: 'unauthenticated' });
  });

  it.each([
    [{ repository_id: 4711 }, { rule: RULE }],
    [
      { repository: 'a/b', run_id: '5', sub: 's' },
      { repository: 'a/b', run: '5' },
    ],
    [
      { project_path: 'a/b', pipeline_id: 5, sub: 's' },
      { repository: 'a/b', run: '5' },
    ],
    [{ aud: 'other' }, { message: expect.stringContaining('audience must be a') }],
    [{ jti: undefined }, { message: expect.stringContaining('"jti"') }],
    [{ iss: 'https://ci.invalid' }, { message: expect.stringContaining('no ci rule for the issuer') }],
  ])('with %j yields %j', async (more, expected) => {
    expect(await verify(await sign(more))).toMatchObject(expected);
  });

  it('must match all claims of one rule, and a refusal names only its own value', async () => {
    const rules = ['1', '4711'].map((id) => ({ ...RULE, claims: { repository_id: id, protected: 'true' } }));
    const check = async (more: object) => new CiTokenVerifier(clock, fakeFetch).verify(await sign(more), rules, 'a');
    expect(await check({ protected: true })).toMatchObject({ rule: rules[1] });
    expect(await check({ protected: false })).toMatchObject({
      message: expect.stringMatching(/allows protected .false.$/),
    });
  });

  it.each([{ issuer: 'https://ci.invalid' }, { jwks_uri: 'http://keys.invalid' }, { keys: 'none' }])(
    'cannot be verified if the issuer publishes %j',
    async (fields) => {
      const document = { ...(await (await fakeFetch()).json()), ...fields };
      const verifier = new CiTokenVerifier(clock, async () => Response.json(document));
      expect(await verify(await sign(), verifier)).toMatchObject({ code: 'unavailable' });
    },
  );

  it('buys 30 minutes, and is remembered until it expires', async () => {
    const idToken = await sign();
    expect(callerOf(await exchange(idToken)).expiresAtMs).toBe(nowMs + 1_800_000);
    nowMs += 7_259_000;
    await deleteOutdatedTokens(records, nowMs);
    await expect(exchange(idToken)).rejects.toThrow('already used');
    await deleteOutdatedTokens(records, nowMs + 2_000);
    expect([records.all('ci-login').size, records.all('token').size]).toEqual([0, 0]);
  });

  it("is refused when the team's share of tokens is full, while a person's login replaces the oldest", async () => {
    await records.change([TEAM_RECORD_TABLE.record('shop', { ...SHOP, share: 1 })]);
    await exchange(await sign());
    const [value] = records.all('token').values();
    await records.change(Array.from({ length: 997 }, (_, i) => ({ kind: 'token', id: `t${i}`, value })));
    for (const name of ['ann', 'ann', 'ann', 'bob']) callerOf(await logIn(name));
    expect(accounts.tokens('sso/ann')).toHaveLength(2);
    await expect(exchange(await sign({ jti: '2' }))).rejects.toThrow('"share"');
  });

  it('grants access only while its rule exists', async () => {
    const token = await exchange(await sign());
    const caller = callerOf(token);
    await records.change([TEAM_RECORD_TABLE.record('shop', { ...SHOP, ci: [{ ...RULE, claims: { sub: 'x' } }] })]);
    expect(() => callerOf(token)).toThrow('no longer has access');
    expect(isCallerStillValid(records, caller, nowMs)).toBe(false);
  });

  it('can be verified again five seconds after an outage of the issuer', async () => {
    const outage = [new Response(null, { status: 502 })];
    const verifier = new CiTokenVerifier(clock, async () => outage.pop() ?? fakeFetch());
    for (const expected of [{ code: 'unavailable' }, { code: 'unavailable' }, { rule: RULE }]) {
      expect(await verify(await sign(), verifier)).toMatchObject(expected);
      nowMs += 2_500;
    }
  });
});

it('warns of failing refreshes long before people lose access, until the provider responds again', async () => {
  await logIn();
  let isDown = true;
  const client = {
    provider,
    refresh: async () => ({}) as Grant,
    identify: async () => ({ subject: 'ann', names: [], groups: ['dev'] }),
  };
  const refresher = new LoginRefresher(deps, async () => (isDown ? reject('unavailable', 'down') : client));
  const listAfter = async (minutes: number) => {
    nowMs += minutes * 60_000;
    await refresher.run();
    return listLimitTitles(refresher.readLimits(), nowMs);
  };
  expect(await listAfter(9)).toEqual([]);
  expect(await listAfter(1)).toEqual(['WARNING access by single sign-on expires soon']);
  isDown = false;
  expect(await listAfter(1)).toEqual([]);
});
