/** Tests accounts on an in-memory record store: authentication, expiry and join tokens. */

import { createHmac } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { accountToCaller } from '../../../src/daemon/master/accounts/account-records.js';
import { isCallerStillValid } from '../../../src/daemon/master/accounts/caller-validity.js';
import { MAX_TOKENS, MAX_USERS, MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { deleteOutdatedTokens, startTokenCleanup } from '../../../src/daemon/master/accounts/token-cleanup.js';
import { RecordCache } from '../../../src/daemon/master/registry/record-store.js';
import type { Caller } from '../../../src/security/caller.js';
import type { NodeRole } from '../../../src/security/identity.js';
import { type CramResponse, createChallenge, parseCramResponse } from '../../../src/security/tokens/cram-md5.js';
import type { CreatedToken, CreateToken, SetUser } from '../../../src/wire/gen/mesoctl-security.js';
import { listLimitTitles } from '../../harness/limit-problems.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';
import { until } from '../../harness/process.mjs';
import { silentLogger } from '../http/fixture.js';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const PIN = 'p'.repeat(43);
const START = Date.UTC(2027, 2, 1);

let nowMs: number;
let records: MemoryRecordStore;
let accounts: MasterAccounts;

beforeEach(() => {
  nowMs = START;
  records = new MemoryRecordStore();
  const clock = { now: () => ({ unixMs: nowMs, monotonicMs: nowMs }) };
  accounts = new MasterAccounts({ records, clock, pin: () => PIN });
});

async function addUser(name: string, more: Partial<SetUser> = {}): Promise<void> {
  expect(await accounts.setUser({ name, create: true, level: 'OPERATE', ...more }, 'root')).toMatchObject({ name });
}

async function create(wanted: CreateToken): Promise<CreatedToken> {
  const created = await accounts.createToken(wanted, 'root');
  if (isRejection(created)) throw new Error(created.message);
  return created;
}

const join = (secret: string, role: NodeRole) => accounts.useJoinToken(secret, role);

const rejected = (code: string, message: RegExp) => ({
  code,
  message: expect.stringMatching(message) as unknown,
});

describe('tokens for drivers', () => {
  function answer(principal: string, secret: string): CramResponse {
    const challenge = createChallenge();
    const digest = createHmac('md5', secret).update(challenge).digest('hex');
    return parseCramResponse(challenge, Buffer.from(`${principal} ${digest}`)) as CramResponse;
  }

  test('pass CRAM-MD5 with or without a trailing newline, and also work over HTTP', async () => {
    await addUser('marathon', { level: 'FRAMEWORK' });
    await create({ user: 'marathon', driver: true });
    const { secret, token } = await create({ user: 'marathon', driver: true });
    const caller = accounts.checkToken(secret, nowMs);
    expect(caller).toMatchObject({ principal: 'marathon', level: 'framework', credential: token.id });
    for (const end of ['', '\n', '\r\n'])
      expect(accounts.checkCramResponse(answer('marathon', secret + end), nowMs)).toEqual(caller);
  });

  test('are required for CRAM-MD5, and work only for their own user while valid', async () => {
    await addUser('marathon', { level: 'FRAMEWORK' });
    await addUser('ann');
    const [plain, { secret }] = [await create({ user: 'marathon' }), await create({ user: 'marathon', driver: true })];
    const unknown = rejected('unauthenticated', /--driver/);
    expect(accounts.checkCramResponse(answer('marathon', plain.secret), nowMs)).toMatchObject(unknown);
    expect(accounts.checkCramResponse(answer('ann', secret), nowMs)).toMatchObject(unknown);
    expect(accounts.checkCramResponse(answer('marathon', secret), START + 91 * DAY)).toMatchObject(
      rejected('unauthenticated', /expired/),
    );
    await accounts.deleteUser('marathon');
    expect(isRejection(accounts.checkCramResponse(answer('marathon', secret), nowMs))).toBe(true);
  });

  test('are not stored in plaintext', async () => {
    await addUser('marathon', { level: 'FRAMEWORK' });
    const { secret, token } = await create({ user: 'marathon', driver: true });
    const kept = Buffer.from(records.get('token', token.id) ?? []).toString('latin1');
    expect(kept).toContain('marathon');
    expect(kept).not.toContain(secret.slice(-20));
  });
});

describe('access tokens', () => {
  test("resolve to the account's current level and restrictions", async () => {
    await addUser('ann', { roles: { names: ['web'] } });
    const { secret, token } = await create({ user: 'ann' });
    expect(secret).toMatch(/^mct_[a-z0-9]{10}\.[\w-]{43}$/);
    expect(accounts.checkToken(secret, nowMs)).toEqual({
      proof: 'token',
      principal: 'ann',
      level: 'operate',
      roles: ['web'],
      runAs: undefined,
      credential: token.id,
      expiresAtMs: START + 90 * DAY,
    });
    await accounts.setUser({ name: 'ann', level: 'VIEW', roles: {}, run_as: { names: ['www'] } }, 'root');
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ level: 'view', roles: undefined, runAs: ['www'] });
  });

  test('have level deploy, which is stored as VIEW, until the account gets another level', async () => {
    await addUser('ci', { level: 'VIEW', deploy: true });
    const { secret } = await create({ user: 'ci' });
    expect(await accounts.setUser({ name: 'ci', roles: { names: ['web'] } }, 'root')).toMatchObject({ level: 'VIEW' });
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ level: 'deploy' });
    await accounts.setUser({ name: 'ci', level: 'VIEW' }, 'root');
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ level: 'view' });
  });

  test('are those of an ingress until the account gets another level', async () => {
    await addUser('edge', { level: 'VIEW', ingress: true });
    const { secret } = await create({ user: 'edge' });
    await accounts.setUser({ name: 'edge', roles: { names: ['web'] } }, 'root');
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ level: 'view', isIngress: true });
    await accounts.setUser({ name: 'edge', level: 'VIEW' }, 'root');
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ level: 'view', isIngress: undefined });
  });

  test('are rejected with the time since expiry when expired, and as unknown when deleted', async () => {
    await addUser('ann');
    const { secret, token } = await create({ user: 'ann', ttl_seconds: 60 });
    expect(accounts.checkToken(secret, nowMs + 59_999)).toMatchObject({ principal: 'ann' });
    expect(accounts.checkToken(secret, nowMs + 60_000 + 2 * HOUR)).toMatchObject(
      rejected('unauthenticated', /^The access token expired 2h ago$/),
    );
    expect(await accounts.deleteToken(token.id)).toBeUndefined();
    expect(accounts.checkToken(secret, nowMs)).toMatchObject(rejected('unauthenticated', /unknown/));
    expect(await accounts.deleteToken(token.id)).toMatchObject(rejected('not-found', /^Token .* not found$/));
  });

  test('require the exact secret, not just a valid ID', async () => {
    await addUser('ann');
    const { secret, token } = await create({ user: 'ann', ttl_seconds: 0 });
    const other = await create({ user: 'ann' });
    const wrong = `mct_${token.id}.${other.secret.split('.')[1]}`;
    for (const text of [wrong, '', 'mct_', secret.slice(0, -1), `${secret} `, secret.toUpperCase()])
      expect(accounts.checkToken(text, nowMs)).toMatchObject({ code: 'unauthenticated' });
    // A token with a TTL of 0 never expires.
    expect(accounts.checkToken(secret, nowMs + 1e15)).toMatchObject({ principal: 'ann' });
  });

  test('are deleted with their account and stay invalid if its name is reused', async () => {
    await addUser('ann');
    const { secret } = await create({ user: 'ann' });
    expect(await accounts.deleteUser('ann')).toBeUndefined();
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ code: 'unauthenticated' });
    expect(records.all('token').size).toBe(0);
    await addUser('ann', { level: 'ADMIN' });
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ code: 'unauthenticated' });
    expect(await accounts.createToken({ user: 'vic' }, 'root')).toMatchObject(
      rejected('not-found', /User vic not found/),
    );
  });

  test('are not stored in plaintext, nor are passwords, sessions or join tokens', async () => {
    await addUser('ann', { password: 'correct horse battery' });
    const { secret } = await create({ user: 'ann' });
    const joining = await create({ join: 'AGENT' });
    const session = await accounts.openSession('ann');
    if (isRejection(session)) throw new Error(session.message);
    const kept = [...records.all('user').values(), ...records.all('token').values()].map((value) =>
      Buffer.from(value).toString('latin1'),
    );
    const secrets = [secret, joining.secret, session.secret].map((text) => text.split('.')[1] ?? '');
    for (const text of [...secrets, session.key, 'correct horse battery']) expect(kept.join()).not.toContain(text);
  });
});

describe('accounts', () => {
  test('cannot be created twice, or changed or deleted if missing', async () => {
    await addUser('ann');
    expect(await accounts.setUser({ name: 'ann', create: true, level: 'VIEW' }, 'root')).toMatchObject(
      rejected('conflict', /already/),
    );
    expect(await accounts.setUser({ name: 'vic', level: 'VIEW' }, 'root')).toMatchObject(
      rejected('not-found', /User vic not found/),
    );
    expect(await accounts.deleteUser('vic')).toMatchObject(rejected('not-found', /User vic not found/));
  });

  test('keep both of two concurrent changes', async () => {
    await addUser('ann');
    await Promise.all([
      accounts.setUser({ name: 'ann', roles: { names: ['web'] } }, 'root'),
      accounts.setUser({ name: 'ann', run_as: { names: ['www'] } }, 'root'),
    ]);
    expect(accounts.users()).toMatchObject([{ name: 'ann', roles: ['web'], run_as: ['www'], created_by: 'root' }]);
  });

  test('and tokens are limited in total number', async () => {
    const value = Buffer.from('x');
    await records.change(Array.from({ length: MAX_USERS }, (_, i) => ({ kind: 'user', id: `u${i}`, value })));
    expect(await accounts.setUser({ name: 'ann', create: true, level: 'VIEW' }, 'root')).toMatchObject(
      rejected('conflict', /10000 users/),
    );
    await records.change(Array.from({ length: MAX_TOKENS }, (_, i) => ({ kind: 'token', id: `t${i}`, value })));
    expect(await accounts.createToken({ join: 'AGENT' }, 'root')).toMatchObject(rejected('conflict', /100000 tokens/));
  });

  test('leave a quarter of the tokens to other roles', async () => {
    for (const [name, role] of Object.entries({ ann: 'a', amy: 'a', bob: 'b' }))
      await addUser(name, { roles: { names: [role] } });
    const value = records.get('token', (await create({ user: 'amy' })).token.id);
    records.put(Array.from({ length: MAX_TOKENS * 0.75 - 2 }, (_, i) => ({ kind: 'token', id: `t${i}`, value })));
    const createAs = async (user: string, by = user) => {
      const created = await accounts.createToken({ user }, by);
      return isRejection(created) ? created.message : 'created';
    };
    expect([
      await createAs('ann'),
      await createAs('ann'),
      await createAs('bob'),
      await createAs('ann', 'root'),
    ]).toEqual(['created', expect.stringContaining('limit is 75,000 tokens'), 'created', 'created']);
  });

  test('are limited to 1,000 tokens each', async () => {
    await addUser('ann');
    await addUser('vic');
    for (let i = 0; i < 1_000; i++) await create({ user: 'ann' });
    expect(await accounts.createToken({ user: 'ann' }, 'ann')).toMatchObject(
      rejected('conflict', /ann has reached the limit of 1000 tokens/),
    );
    await create({ user: 'vic' });
    expect([accounts.tokens('vic').length, accounts.tokens('ann').length]).toEqual([1, 1_000]);
  });
});

describe('passwords and sessions', () => {
  const password = 'correct horse battery';

  test('only the correct password authenticates, and all failures get the same message', async () => {
    await addUser('ann', { password });
    await addUser('vic');
    expect(accounts.users().map(({ has_password }) => has_password)).toEqual([true, false]);
    expect(await accounts.checkPassword('ann', password)).toMatchObject({ principal: 'ann', level: 'operate' });
    for (const [user, text] of [
      ['ann', `${password}!`],
      ['vic', password],
      ['vic', ''],
      ['nobody', password],
    ] as const)
      expect(await accounts.checkPassword(user, text)).toMatchObject(
        rejected('unauthenticated', /user name or password/),
      );
    await accounts.setUser({ name: 'ann', password: '' }, 'root');
    expect(await accounts.checkPassword('ann', password)).toMatchObject({ code: 'unauthenticated' });
  });

  test('password checks beyond 2 running and 16 queued are rejected as unavailable', async () => {
    await addUser('ann', { password });
    const answers = await Promise.all(Array.from({ length: 19 }, () => accounts.checkPassword('ann', password)));
    const refused = answers.filter(isRejection);
    expect(refused).toMatchObject([{ code: 'unavailable' }]);
    // The slots are free again.
    expect(await accounts.checkPassword('ann', password)).toMatchObject({ principal: 'ann' });
  });

  test('a session requires its key, is not an access token, expires and can be closed', async () => {
    await addUser('ann');
    const session = await accounts.openSession('ann');
    if (isRejection(session)) throw new Error(session.message);
    const { secret, key } = session;
    expect(accounts.checkSession(secret, key, nowMs)).toMatchObject({ proof: 'session', principal: 'ann' });
    expect(accounts.checkSession(secret, '', nowMs)).toMatchObject({ code: 'unauthenticated' });
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ code: 'unauthenticated' });
    expect(accounts.checkSession(secret, key, nowMs + 12 * HOUR)).toMatchObject(
      rejected('unauthenticated', /session expired/),
    );
    const token = await create({ user: 'ann' });
    expect(accounts.checkSession(token.secret, key, nowMs)).toMatchObject({ code: 'unauthenticated' });
    await accounts.closeSession(`${secret.slice(0, -1)}_`);
    expect(accounts.checkSession(secret, key, nowMs)).toMatchObject({ principal: 'ann' });
    await accounts.closeSession(secret);
    await accounts.closeSession(secret);
    expect(accounts.checkSession(secret, key, nowMs)).toMatchObject({ code: 'unauthenticated' });
  });

  test('a session is invalidated when the token that opened it is deleted or expires', async () => {
    await addUser('ann');
    const [lasting, short] = [await create({ user: 'ann' }), await create({ user: 'ann', ttl_seconds: 60 })];
    const open = async (id: string) => {
      const session = await accounts.openSession('ann', id);
      if (isRejection(session)) throw new Error(session.message);
      return () => accounts.checkSession(session.secret, session.key, nowMs);
    };
    const [first, second] = [await open(lasting.token.id), await open(short.token.id)];
    expect([first(), second()]).toMatchObject([{ principal: 'ann' }, { principal: 'ann' }]);
    await accounts.deleteToken(lasting.token.id);
    expect([first(), second()]).toMatchObject([{ code: 'unauthenticated' }, { principal: 'ann' }]);
    expect(await accounts.openSession('ann', lasting.token.id)).toMatchObject({ code: 'unauthenticated' });
    nowMs += 61_000;
    expect(second()).toMatchObject({ code: 'unauthenticated' });
  });

  test('a password change closes all sessions, and the 51st session evicts the oldest', async () => {
    await addUser('ann');
    const sessions: Awaited<ReturnType<typeof accounts.openSession>>[] = [];
    for (let i = 0; i < 51; i++) {
      nowMs += 1000;
      sessions.push(await accounts.openSession('ann'));
    }
    const areOpen = () =>
      sessions.map((one) => !isRejection(one) && !isRejection(accounts.checkSession(one.secret, one.key, nowMs)));
    expect(areOpen()).toEqual([false, ...Array.from({ length: 50 }, () => true)]);
    const { secret } = await create({ user: 'ann' });
    await accounts.setUser({ name: 'ann', password }, 'root');
    expect(areOpen()).not.toContain(true);
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ principal: 'ann' });
  });
});

describe('join tokens', () => {
  test('admit only one of two nodes that race for the last use', async () => {
    const { secret, token } = await create({ join: 'AGENT', uses: 1 });
    expect(secret).toMatch(new RegExp(`^mcj_[a-z0-9]{10}\\.[\\w-]{43}\\.${PIN}$`));
    const answers = await Promise.all([join(secret, 'agent'), join(secret, 'agent')]);
    expect(answers).toMatchObject([{ credential: token.id }, rejected('forbidden', /has no uses left$/)]);
  });

  test('without a use limit are reusable until they expire', async () => {
    const { secret, token } = await create({ join: 'AGENT' });
    const credential = token.id;
    expect(await join(secret, 'agent')).toEqual({ credential, replacesAgent: undefined });
    expect(await join(secret, 'agent')).toMatchObject({ credential });
    nowMs += DAY + 3 * HOUR;
    expect(await join(secret, 'agent')).toMatchObject(rejected('forbidden', /expired 3h ago$/));
  });

  test('are specific to agents or masters, and master tokens allow one use within an hour', async () => {
    const agent = await create({ join: 'AGENT' });
    expect(await join(agent.secret, 'master')).toMatchObject(rejected('forbidden', /another node type/));
    const master = await create({ join: 'MASTER' });
    expect(master.token).toMatchObject({ uses_left: 1, expires_at: (START + HOUR) / 1000 });
    expect(await join(master.secret, 'agent')).toMatchObject(rejected('forbidden', /another node type/));
    expect(await join(master.secret, 'master')).toMatchObject({ credential: master.token.id });
  });

  test('that replace an agent return its ID and are single-use', async () => {
    const { secret } = await create({ join: 'AGENT', replaces_agent: 'a-S1' });
    expect(await join(secret, 'agent')).toMatchObject({ replacesAgent: 'a-S1' });
    expect(await join(secret, 'agent')).toMatchObject({ code: 'forbidden' });
  });

  test('and access tokens are not interchangeable', async () => {
    await addUser('ann');
    const access = await create({ user: 'ann' });
    const joining = await create({ join: 'AGENT' });
    const [, secret] = joining.secret.split('.');
    expect(accounts.checkToken(`mct_${joining.token.id}.${secret}`, nowMs)).toMatchObject({ code: 'unauthenticated' });
    const shown = access.secret.replace('mct_', 'mcj_');
    expect(await join(`${shown}.${PIN}`, 'agent')).toMatchObject(rejected('forbidden', /unknown/));
    expect(await join('nonsense', 'agent')).toMatchObject(rejected('forbidden', /unknown/));
  });
});

describe('cleanup of expired tokens', () => {
  test('deletes sessions on expiry and tokens a week later', async () => {
    await addUser('ann');
    await accounts.openSession('ann');
    await create({ user: 'ann', ttl_seconds: 60 });
    await create({ user: 'ann', ttl_seconds: 0 });
    const used = await create({ join: 'AGENT', uses: 1, ttl_seconds: 0 });
    await join(used.secret, 'agent');
    expect(await deleteOutdatedTokens(records, nowMs + 11 * HOUR)).toBe(0);
    expect(await deleteOutdatedTokens(records, nowMs + DAY)).toBe(1);
    expect(await deleteOutdatedTokens(records, nowMs + 8 * DAY)).toBe(2);
    expect(accounts.tokens().map(({ user, expires_at }) => [user, expires_at])).toEqual([['ann', undefined]]);
  });

  test.each([0, 48])('deletes nothing while the clock is ahead for some hours, from hour %i on', async (wrongFrom) => {
    await addUser('ann');
    await addUser('bob');
    await create({ user: 'ann' });
    let hours = 0;
    const aheadMs = () => (hours >= wrongFrom && hours < wrongFrom + 20 ? 100 * DAY : 0);
    const now = () => ({ monotonicMs: hours * HOUR, unixMs: nowMs + aheadMs() + Math.min(hours++, 100) * HOUR });
    const stop = startTokenCleanup({
      records,
      logger: silentLogger,
      periodMs: 1,
      clock: { now },
      isLeading: () => true,
    });
    await until('the clock has been corrected', () => hours > 100);
    stop();
    nowMs += 100 * DAY;
    await accounts.deleteUser('bob');
    expect(accounts.tokens()).toHaveLength(1);
  });

  test('runs only on the leader', async () => {
    await addUser('ann');
    for (let i = 0; i < 600; i++) await create({ user: 'ann', ttl_seconds: 1 });
    let isLeading = false;
    let asked = 0;
    const stop = startTokenCleanup({
      records,
      logger: silentLogger,
      periodMs: 1,
      clock: { now: () => ({ monotonicMs: asked * DAY, unixMs: nowMs + (9 + asked) * DAY }) },
      isLeading: () => {
        asked += 1;
        return isLeading;
      },
    });
    await until('it was asked', () => asked > 2);
    expect(records.all('token').size).toBe(600);
    isLeading = true;
    await until('they are gone', () => records.all('token').size === 0);
    stop();
  });
});

describe('reserved combinations', () => {
  test.each(['mesoctl-services', 'root'])('refuses to create the user %s', async (name) => {
    const created = await accounts.setUser({ name, create: true, level: 'VIEW' }, 'root');
    expect(created).toMatchObject(rejected('invalid', /reserved/));
  });

  test('rejects role or user restrictions on an admin, whichever is set last', async () => {
    await addUser('ann', { roles: { names: ['a'] } });
    await addUser('adm', { level: 'ADMIN' });
    const changes: readonly SetUser[] = [
      { name: 'ann', level: 'ADMIN' },
      { name: 'adm', roles: { names: ['a'] } },
      { name: 'adm', run_as: { names: ['www'] } },
    ];
    for (const change of changes)
      expect(await accounts.setUser(change, 'root')).toMatchObject(rejected('invalid', /Cannot bind the admin/));
  });

  test('treats a restricted admin from an earlier version as level operate', () => {
    const stored = { user: { name: 'old', level: 'ADMIN' as const, roles: ['a'] }, account: 'x' };
    expect(accountToCaller(new RecordCache(), stored, 'token')).toMatchObject({ level: 'operate', roles: ['a'] });
  });
});

describe('a token in use', () => {
  beforeEach(() => addUser('ingress'));
  const save = () => accounts.uses.save(accounts.uses.listUnsaved(), nowMs / 1000);
  const warnings = () => listLimitTitles(accounts.readLimits(), nowMs);
  async function presentOn(day: number, { secret }: CreatedToken) {
    nowMs = START + day * DAY;
    const caller = accounts.checkToken(secret, nowMs);
    await save();
    return caller;
  }

  test('is a warning from 14 days before its expiry, until it is replaced', async () => {
    const [old] = [await create({ user: 'ingress' }), await create({ user: 'ingress' })];
    await presentOn(75, old);
    expect(warnings()).toEqual([]);
    nowMs += DAY;
    expect(warnings()).toEqual([`WARNING token ${old.token.id}, which ingress uses, expires soon`]);
    expect(await presentOn(90, old)).toMatchObject(rejected('unauthenticated', /expired/));
    expect(warnings()).toEqual([`WARNING token ${old.token.id}, which ingress uses, has expired`]);
    await presentOn(92, await create({ user: 'ingress', renewable: true }));
    await accounts.deleteToken(old.token.id);
    expect(warnings()).toEqual([]);
  });

  test.each([
    [7, 6, 0],
    [9, 6, 1],
    [9, 5, 0],
    [0, 6, 0],
  ])('that lasts %i days causes on day %i %i warnings', async (days, day, count) => {
    await presentOn(day, await create({ user: 'ingress', ttl_seconds: days * 86_400 }));
    expect(warnings()).toHaveLength(count);
  });

  test.each([true, false])('outlasts its lifetime, also in a stream, only if renewable: %s', async (renewable) => {
    const token = await create({ user: 'ingress', renewable });
    const reader = (await presentOn(89, token)) as Caller;
    expect(isRejection(await presentOn(178, token))).toBe(!renewable);
    expect(isCallerStillValid(records, reader, nowMs)).toBe(renewable);
  });

  test('is not renewed by a wrong secret, or after its expiry', async () => {
    const token = await create({ user: 'ingress', renewable: true });
    const other = await create({ user: 'ingress' });
    await presentOn(89, { ...token, secret: other.secret.replace(other.token.id, token.token.id) });
    for (const day of [90, 92])
      expect(await presentOn(day, token)).toMatchObject(rejected('unauthenticated', /expired/));
  });

  test('is written once a day, and stays deleted if its renewal comes second', async () => {
    const created = await create({ user: 'ingress', renewable: true });
    for (const day of [1, 1.9]) await presentOn(day, created);
    expect(accounts.findToken(created.token.id)?.expires_at).toBe((START + 91 * DAY) / 1000);
    nowMs += DAY;
    accounts.checkToken(created.secret, nowMs);
    await Promise.all([accounts.deleteToken(created.token.id), save()]);
    expect([accounts.tokens(), accounts.uses.listUnsaved()]).toEqual([[], []]);
  });
});
