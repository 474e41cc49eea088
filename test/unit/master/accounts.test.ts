/** Accounts over records in memory: who counts, for how long, and what lets nodes join. */
import { createHmac } from 'node:crypto';
import { beforeEach, describe, expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { callerOfAccount } from '../../../src/daemon/master/accounts/account-records.js';
import { MAX_TOKENS, MAX_USERS, MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { deleteOutdatedTokens, startTokenCleanup } from '../../../src/daemon/master/accounts/token-cleanup.js';
import type { NodeRole } from '../../../src/security/identity.js';
import { type CramResponse, createChallenge, parseCramResponse } from '../../../src/security/tokens/cram-md5.js';
import type { CreatedToken, CreateToken, SetUser } from '../../../src/wire/gen/mesoctl-security.js';
import { MemoryRecordBook } from '../../harness/memory-record-book.js';
import { until } from '../../harness/process.mjs';
import { silentLogger } from '../http/fixture.js';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const PIN = 'p'.repeat(43);
const START = Date.UTC(2027, 2, 1);

let nowMs: number;
let records: MemoryRecordBook;
let accounts: MasterAccounts;

beforeEach(() => {
  nowMs = START;
  records = new MemoryRecordBook();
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

  test('answer a challenge, also with the line end of their file, and count over HTTP', async () => {
    await addUser('marathon', { level: 'FRAMEWORK' });
    await create({ user: 'marathon', driver: true });
    const { secret, token } = await create({ user: 'marathon', driver: true });
    const caller = accounts.checkToken(secret, nowMs);
    expect(caller).toMatchObject({ principal: 'marathon', level: 'framework', credential: token.id });
    for (const end of ['', '\n', '\r\n'])
      expect(accounts.checkAnswer(answer('marathon', secret + end), nowMs)).toEqual(caller);
  });

  test('are the only ones that do, for their own user, while they count', async () => {
    await addUser('marathon', { level: 'FRAMEWORK' });
    await addUser('ann');
    const [plain, { secret }] = [await create({ user: 'marathon' }), await create({ user: 'marathon', driver: true })];
    const unknown = rejected('unauthenticated', /--driver/);
    expect(accounts.checkAnswer(answer('marathon', plain.secret), nowMs)).toMatchObject(unknown);
    expect(accounts.checkAnswer(answer('ann', secret), nowMs)).toMatchObject(unknown);
    expect(accounts.checkAnswer(answer('marathon', secret), START + 91 * DAY)).toMatchObject(
      rejected('unauthenticated', /expired/),
    );
    await accounts.deleteUser('marathon');
    expect(isRejection(accounts.checkAnswer(answer('marathon', secret), nowMs))).toBe(true);
  });

  test('are not kept themselves', async () => {
    await addUser('marathon', { level: 'FRAMEWORK' });
    const { secret, token } = await create({ user: 'marathon', driver: true });
    const kept = Buffer.from(records.get('token', token.id) ?? []).toString('latin1');
    expect(kept).toContain('marathon');
    expect(kept).not.toContain(secret.slice(-20));
  });
});

describe('access tokens', () => {
  test('say who somebody is and what binds them, as the account is now', async () => {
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

  test('an expired token is refused and says since when, a deleted one is unknown', async () => {
    await addUser('ann');
    const { secret, token } = await create({ user: 'ann', ttl_seconds: 60 });
    expect(accounts.checkToken(secret, nowMs + 59_999)).toMatchObject({ principal: 'ann' });
    expect(accounts.checkToken(secret, nowMs + 60_000 + 2 * HOUR)).toMatchObject(
      rejected('unauthenticated', /^The access token expired 2h ago$/),
    );
    expect(await accounts.deleteToken(token.id)).toBeUndefined();
    expect(accounts.checkToken(secret, nowMs)).toMatchObject(rejected('unauthenticated', /unknown/));
    expect(await accounts.deleteToken(token.id)).toMatchObject(rejected('not-found', /no token/));
  });

  test('the secret decides, not the id', async () => {
    await addUser('ann');
    const { secret, token } = await create({ user: 'ann', ttl_seconds: 0 });
    const other = await create({ user: 'ann' });
    const wrong = `mct_${token.id}.${other.secret.split('.')[1]}`;
    for (const text of [wrong, '', 'mct_', secret.slice(0, -1), `${secret} `, secret.toUpperCase()])
      expect(accounts.checkToken(text, nowMs)).toMatchObject({ code: 'unauthenticated' });
    // One without an end.
    expect(accounts.checkToken(secret, nowMs + 1e15)).toMatchObject({ principal: 'ann' });
  });

  test('they go with their account, and do not come back with its name', async () => {
    await addUser('ann');
    const { secret } = await create({ user: 'ann' });
    expect(await accounts.deleteUser('ann')).toBeUndefined();
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ code: 'unauthenticated' });
    expect(records.all('token').size).toBe(0);
    await addUser('ann', { level: 'ADMIN' });
    expect(accounts.checkToken(secret, nowMs)).toMatchObject({ code: 'unauthenticated' });
    expect(await accounts.createToken({ user: 'vic' }, 'root')).toMatchObject(rejected('not-found', /no user vic/));
  });

  test('no record has a secret', async () => {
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
  test('a new one has to be new, and another has to be there', async () => {
    await addUser('ann');
    expect(await accounts.setUser({ name: 'ann', create: true, level: 'VIEW' }, 'root')).toMatchObject(
      rejected('conflict', /already/),
    );
    expect(await accounts.setUser({ name: 'vic', level: 'VIEW' }, 'root')).toMatchObject(
      rejected('not-found', /no user vic/),
    );
    expect(await accounts.deleteUser('vic')).toMatchObject(rejected('not-found', /no user vic/));
  });

  test('two changes at once both count', async () => {
    await addUser('ann');
    await Promise.all([
      accounts.setUser({ name: 'ann', roles: { names: ['web'] } }, 'root'),
      accounts.setUser({ name: 'ann', run_as: { names: ['www'] } }, 'root'),
    ]);
    expect(accounts.users()).toMatchObject([{ name: 'ann', roles: ['web'], run_as: ['www'], created_by: 'root' }]);
  });

  test('there are as many as there may be', async () => {
    const value = Buffer.from('x');
    await records.change(Array.from({ length: MAX_USERS }, (_, i) => ({ kind: 'user', id: `u${i}`, value })));
    expect(await accounts.setUser({ name: 'ann', create: true, level: 'VIEW' }, 'root')).toMatchObject(
      rejected('conflict', /10000 users/),
    );
    await records.change(Array.from({ length: MAX_TOKENS }, (_, i) => ({ kind: 'token', id: `t${i}`, value })));
    expect(await accounts.createToken({ join: 'AGENT' }, 'root')).toMatchObject(rejected('conflict', /100000 tokens/));
  });

  test('one account does not take the tokens of all others', async () => {
    await addUser('ann');
    await addUser('vic');
    for (let i = 0; i < 1_000; i++) await create({ user: 'ann' });
    expect(await accounts.createToken({ user: 'ann' }, 'ann')).toMatchObject(rejected('conflict', /ann has 1000/));
    await create({ user: 'vic' });
    expect([accounts.tokens('vic').length, accounts.tokens('ann').length]).toEqual([1, 1_000]);
  });
});

describe('passwords and sessions', () => {
  const password = 'correct horse battery';

  test('a password is right, wrong, or not there', async () => {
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
      expect(await accounts.checkPassword(user, text)).toMatchObject(rejected('unauthenticated', /or the password/));
    await accounts.setUser({ name: 'ann', password: '' }, 'root');
    expect(await accounts.checkPassword('ann', password)).toMatchObject({ code: 'unauthenticated' });
  });

  test('two are worked on, sixteen wait, and the next is told to come again', async () => {
    await addUser('ann', { password });
    const answers = await Promise.all(Array.from({ length: 19 }, () => accounts.checkPassword('ann', password)));
    const refused = answers.filter(isRejection);
    expect(refused).toMatchObject([{ code: 'unavailable' }]);
    // The places are free again.
    expect(await accounts.checkPassword('ann', password)).toMatchObject({ principal: 'ann' });
  });

  test('a session counts with its key only, is no access token, and ends', async () => {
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

  test('a session ends with the token that it was opened with', async () => {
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

  test('a new password ends sessions, and the oldest of too many goes', async () => {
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
  test('of two nodes that come with the last use at once one is let in', async () => {
    const { secret, token } = await create({ join: 'AGENT', uses: 1 });
    expect(secret).toMatch(new RegExp(`^mcj_[a-z0-9]{10}\\.[\\w-]{43}\\.${PIN}$`));
    const answers = await Promise.all([join(secret, 'agent'), join(secret, 'agent')]);
    expect(answers).toMatchObject([{ credential: token.id }, rejected('forbidden', /is used up$/)]);
  });

  test('without a limit it counts again and again, until it expires', async () => {
    const { secret, token } = await create({ join: 'AGENT' });
    const credential = token.id;
    expect(await join(secret, 'agent')).toEqual({ credential, replacesAgent: undefined });
    expect(await join(secret, 'agent')).toMatchObject({ credential });
    nowMs += DAY + 3 * HOUR;
    expect(await join(secret, 'agent')).toMatchObject(rejected('forbidden', /expired 3h ago$/));
  });

  test('one for agents makes no masters, one for masters lets one in within the hour', async () => {
    const agent = await create({ join: 'AGENT' });
    expect(await join(agent.secret, 'master')).toMatchObject(rejected('forbidden', /other kind/));
    const master = await create({ join: 'MASTER' });
    expect(master.token).toMatchObject({ uses_left: 1, expires_at: (START + HOUR) / 1000 });
    expect(await join(master.secret, 'agent')).toMatchObject(rejected('forbidden', /other kind/));
    expect(await join(master.secret, 'master')).toMatchObject({ credential: master.token.id });
  });

  test('one that may take an agent over says so, and counts once', async () => {
    const { secret } = await create({ join: 'AGENT', replaces_agent: 'a-S1' });
    expect(await join(secret, 'agent')).toMatchObject({ replacesAgent: 'a-S1' });
    expect(await join(secret, 'agent')).toMatchObject({ code: 'forbidden' });
  });

  test('neither kind of token is taken for the other', async () => {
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

describe('what counts no more goes', () => {
  test('sessions at once, tokens a week later', async () => {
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

  test('only the leader does it', async () => {
    await addUser('ann');
    for (let i = 0; i < 600; i++) await create({ user: 'ann', ttl_seconds: 1 });
    let isLeading = false;
    let asked = 0;
    const stop = startTokenCleanup({
      records,
      logger: silentLogger,
      periodMs: 1,
      nowMs: () => nowMs + 9 * DAY,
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

  test('refuses an admin that is bound, whichever of the two is set last', async () => {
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

  test('treats a bound admin from an earlier version as level operate', () => {
    const stored = { user: { name: 'old', level: 'ADMIN' as const, roles: ['a'] }, account: 'x' };
    expect(callerOfAccount(stored, 'token')).toMatchObject({ level: 'operate', roles: ['a'] });
  });
});
