// Browser sign-in, against fake accounts.
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import { printWebUiUrl } from '../../../src/cli/inspect/show/print-web-ui.js';
import { OperatorClient } from '../../../src/client/operator-client.js';
import { RequestAuthenticator } from '../../../src/daemon/auth/requests/request-authenticator.js';
import type { Accounts } from '../../../src/daemon/master/accounts/accounts.js';
import {
  BrowserSessions,
  formatSessionSetCookie,
  parseSessionCookie,
} from '../../../src/daemon/master/auth/browser-sessions.js';
import { addSignInRoutes } from '../../../src/daemon/master/http/auth/sign-in.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { LoginRateLimiter } from '../../../src/http/auth/login-rate-limiter.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer } from '../../../src/http/server.js';
import type { Caller } from '../../../src/security/caller.js';
import { schemaErrors } from '../../harness/schemas.js';
import { FakeConsole } from '../commands/support/fake-console.js';
import { silentLogger } from '../http/fixture.js';

const PASSWORDS = new Map([
  ['ann', 'correct horse'],
  ['vic', 'battery staple'],
]);
const callerOf = (principal: string, proof: Caller['proof']): Caller => ({ proof, principal, level: 'view' });

/** Fake accounts whose session cookie and key are the user name plus a suffix. */
class FakeAccounts implements Accounts {
  readonly open = new Set<string>();

  checkToken(text: string): ReturnType<Accounts['checkToken']> {
    return text === 'mct_ann' ? callerOf('ann', 'token') : reject('unauthenticated', 'this token is unknown');
  }
  checkCramResponse(): ReturnType<Accounts['checkCramResponse']> {
    return reject('unauthenticated', 'none');
  }
  recognize(): ReturnType<Accounts['recognize']> {
    return reject('unauthenticated', 'none');
  }
  async checkPassword(user: string, password: string): ReturnType<Accounts['checkPassword']> {
    if (password === 'busy') return reject('unavailable', 'Others wait for their passwords: try again');
    return PASSWORDS.get(user) === password ? callerOf(user, 'session') : reject('unauthenticated', 'wrong');
  }
  async openSession(user: string): ReturnType<Accounts['openSession']> {
    this.open.add(user);
    return { secret: `${user}-cookie`, key: `${user}-key`, expiresAtMs: 43_200_000 };
  }
  checkSession(secret: string, key: string): ReturnType<Accounts['checkSession']> {
    const user = secret.replace('-cookie', '');
    return this.open.has(user) && key === `${user}-key`
      ? callerOf(user, 'session')
      : reject('unauthenticated', 'no session');
  }
  async closeSession(secret: string): Promise<void> {
    this.open.delete(secret.replace('-cookie', ''));
  }
  async useJoinToken(): ReturnType<Accounts['useJoinToken']> {
    return reject('forbidden', 'none');
  }
}

let nowMs = 0;
const clock = { now: () => ({ monotonicMs: nowMs, unixMs: nowMs }) };
const accounts = new FakeAccounts();
const browsers = new BrowserSessions(() => accounts);
const loginRateLimiter = new LoginRateLimiter();
const router = new Router(['master']);
addSignInRoutes(router, {
  clock,
  isOpen: false,
  checkPassword: (user, password) => accounts.checkPassword(user, password),
  browsers,
  loginRateLimiter,
  readToken: async (text) => accounts.checkToken(text),
  openSession: ({ principal = '' }) => accounts.openSession(principal),
  closeSession: (secret) => accounts.closeSession(secret),
});
router.add('/state', {
  methods: ['GET', 'POST'],
  access: { realm: 'readonly', permission: 'filtered' },
  handle: (exchange) => exchange.sendJson(JSON.stringify(exchange.caller.principal)),
});
const authenticator = new RequestAuthenticator({
  daemon: 'master',
  clock,
  modeOf: () => 'required',
  loginRateLimiter,
  tokens: [(token) => accounts.checkToken(token)],
  browsers,
});
const server = new HttpServer({ router, hostGuard: createHostGuard([]), logger: silentLogger, authenticator });
let url = '';
beforeAll(async () => {
  url = `http://127.0.0.1:${(await server.listen({ ip: '127.0.0.1', port: 0 })).port}`;
});
afterAll(() => server.close(0));

const API = '/api/mesoctl/v1';
async function ask(path: string, headers: Readonly<Record<string, string>> = {}, body?: object) {
  const method = body === undefined ? 'GET' : 'POST';
  const answer = await fetch(`${url}${path}`, {
    method,
    headers,
    body: body === undefined ? null : JSON.stringify(body),
  });
  const text = await answer.text();
  return { status: answer.status, text, headers: answer.headers };
}
const login = (body: object) => ask(`${API}/login`, {}, body);

describe('browser sign-in', () => {
  test('returns a host-only session cookie and a session key', async () => {
    const { headers, status, text } = await login({ user: 'ann', password: 'correct horse' });
    expect([status, JSON.parse(text)]).toEqual([
      200,
      { key: 'ann-key', user: 'ann', level: 'view', expires_at: 43_200 },
    ]);
    // The first cookie is for plain HTTP, the second for TLS.
    expect(headers.get('set-cookie')).toBe('mesoctl=ann-cookie; Path=/; HttpOnly; SameSite=Strict');
    const cookies = ['a', 'b'].map((name) => formatSessionSetCookie(name, true, `/${name}`)).join('; ');
    expect(['/a', '/b/', undefined].map((prefix) => parseSessionCookie(cookies, prefix))).toEqual([
      'a',
      'b',
      undefined,
    ]);
    expect(formatSessionSetCookie('x', true)).toBe('__Host-mesoctl=x; Path=/; Secure; HttpOnly; SameSite=Strict');
    expect(headers.get('cache-control')).toBe('no-store');
  });

  test('accepts a session only with cookie and key, from the same origin, until logout', async () => {
    await login({ token: 'mct_ann' });
    const cookie = 'other=1; __Host-mesoctl=ann-cookie';
    const both = { cookie, 'mesoctl-key': 'ann-key' };
    expect((await ask('/state', { cookie })).status).toBe(401);
    expect((await ask('/state', { 'mesoctl-key': 'ann-key' })).status).toBe(401);
    expect((await ask('/state', { cookie, 'mesoctl-key': 'vic-key' })).status).toBe(401);
    expect(await ask('/state', both)).toMatchObject({ status: 200, text: '"ann"' });
    expect((await ask('/state', { ...both, origin: url }, {})).status).toBe(200);
    expect((await ask('/state', { ...both, origin: 'http://evil.example' }, {})).status).toBe(403);
    expect((await ask('/state?jsonp=f', both)).status).toBe(403);
    expect((await ask('/state?jsonp=f', { authorization: 'Bearer mct_ann' })).status).toBe(403);
    const out = await ask(`${API}/logout`, both, {});
    expect([out.status, out.headers.get('set-cookie')]).toEqual([200, expect.stringMatching(/^mesoctl=;.*Max-Age=0$/)]);
    expect((await ask('/state', both)).status).toBe(401);
  });

  test('rate-limits only the affected name after ten wrong passwords in a minute', async () => {
    for (let left = 9; left >= 0; left--) {
      const { status, text } = await login({ user: 'ann', password: 'guess' });
      const more =
        left > 4 ? '' : ` ${left === 1 ? '1 attempt' : `${left} attempts`} left before a one-minute lockout.`;
      expect([status, text]).toEqual([401, `Incorrect user name or password.${more}`]);
    }
    const refused = await login({ user: 'ann', password: 'correct horse' });
    expect([refused.status, refused.headers.get('retry-after')]).toEqual([429, '60']);
    expect((await login({ user: 'vic', password: 'battery staple' })).status).toBe(200);
    nowMs += 60_000;
    expect((await login({ user: 'ann', password: 'correct horse' })).status).toBe(200);
  });

  test('does not count attempts that fail because the server is busy', async () => {
    for (let i = 0; i < 12; i++) expect((await login({ user: 'vic', password: 'busy' })).status).toBe(503);
    expect((await login({ user: 'vic', password: 'battery staple' })).status).toBe(200);
  });

  test.each([
    ['nothing', {}],
    ['no password', { user: 'ann' }],
    ['numbers', { user: 1, password: 2 }],
  ])('returns 400 for a malformed login: %s', async (_what, body) => {
    expect((await login(body)).status).toBe(400);
  });
});

describe('one-time tokens', () => {
  const bearer = { authorization: 'Bearer mct_ann' };

  test('accepts a pass in the URL once, within 30 seconds', async () => {
    const give = async () => JSON.parse((await ask(`${API}/pass`, bearer, {})).text) as { readonly pass: string };
    expect((await ask(`${API}/pass`, {}, {})).status).toBe(401);
    const { pass } = await give();
    expect(await ask(`/state?pass=${pass}`)).toMatchObject({ status: 200, text: '"ann"' });
    expect((await ask(`/state?pass=${pass}`)).status).toBe(401);
    const late = await give();
    nowMs += 30_000;
    expect((await ask(`/state?pass=${late.pass}`)).status).toBe(401);
  });

  test('`mesoctl ui` prints a URL with a valid sign-in code', async () => {
    const access = { authorization: () => 'Bearer mct_ann' };
    const client = new OperatorClient({ masters: url.slice('http://'.length), access });
    const console = new FakeConsole();
    await printWebUiUrl({ json: true }, { client, console, timeoutMs: 10_000 });
    const printed = JSON.parse(console.stdout) as { readonly url: string };
    expect(schemaErrors('ui', printed)).toEqual([]);
    const [, page, code] = /^(.*)#code=(.+)$/.exec(printed.url) ?? [];
    expect(page).toBe(`${url}/`);
    expect((await login({ code })).status).toBe(200);
    client.close();
    const stranger = new OperatorClient({ masters: url.slice('http://'.length) });
    await expect(stranger.findWebUi()).rejects.toMatchObject({ code: 'NOT_AUTHENTICATED' });
    stranger.close();
  });

  test('accepts a sign-in code once, and not as a pass', async () => {
    const { code } = JSON.parse((await ask(`${API}/code`, bearer, {})).text) as { readonly code: string };
    expect((await ask(`/state?pass=${code}`)).status).toBe(401);
    expect((await login({ code })).status).toBe(200);
    expect(await login({ code })).toMatchObject({ status: 401, text: expect.stringContaining('mesoctl ui') });
  });
});
