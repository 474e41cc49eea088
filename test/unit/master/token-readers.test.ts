/** Tests the access tokens and master tickets that a master accepts as a Bearer token or as a Basic password. */
import type { IncomingMessage } from 'node:http';
import { expect, test } from 'vitest';
import { isRejection } from '../../../src/base/rejection.js';
import { RequestAuthenticator } from '../../../src/daemon/auth/requests/request-authenticator.js';
import { MasterAccounts } from '../../../src/daemon/master/accounts/master-accounts.js';
import { createTokenVerifiers } from '../../../src/daemon/master/auth/token-readers.js';
import { LoginRateLimiter } from '../../../src/http/auth/login-rate-limiter.js';
import {
  createCertificateAuthority,
  createKeyPair,
  issueNodeCertificate,
} from '../../../src/security/certificates/certificate.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../../src/security/tickets/tickets.js';
import { MemoryRecordStore } from '../../harness/memory-record-store.js';

const NOW = Date.UTC(2027, 2, 1);
let nowMs = NOW;
const clock = { now: () => ({ unixMs: nowMs, monotonicMs: nowMs }) };
const authority = createCertificateAuthority({ nowMs: NOW });
const { key, publicKey } = createKeyPair();
const node = { role: 'master', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' } as const;
const identity = {
  key,
  certificate: issueNodeCertificate({ authority, publicKey, node, names: [], nowMs: NOW }),
  authorities: [authority.certificate],
};

const accounts = new MasterAccounts({ records: new MemoryRecordStore(), clock, pin: () => '' });
const authenticator = new RequestAuthenticator({
  daemon: 'master',
  clock,
  modeOf: () => 'required',
  loginRateLimiter: new LoginRateLimiter(),
  tokens: createTokenVerifiers({ accounts, keys: { identity } }),
});

/** Returns the authenticated caller, or the WWW-Authenticate challenge on failure. */
async function ask(authorization: string): Promise<unknown> {
  const request = { headers: { authorization } } as unknown as IncomingMessage;
  const proven = await authenticator.authenticate(
    { request, query: new URLSearchParams(), remoteIp: '192.0.2.1' },
    'readwrite',
  );
  return 'headers' in proven ? proven.headers['WWW-Authenticate'] : proven;
}

const basic = (name: string, secret: string) => `Basic ${Buffer.from(`${name}:${secret}`).toString('base64')}`;

test('a master that has not loaded its registry rejects a token as unavailable, not as unknown', async () => {
  const request = {
    headers: { authorization: `Bearer mct_0123456789.${'s'.repeat(43)}` },
  } as unknown as IncomingMessage;
  const asking = { request, query: new URLSearchParams(), remoteIp: '192.0.2.1' };
  expect(await authenticator.authenticate(asking, 'scheduler')).toMatchObject({ rejection: { code: 'unavailable' } });
});

test("a token works as Bearer or as its user's password, with distinct expired and unknown errors", async () => {
  nowMs = NOW;
  for (const name of ['ann', 'vic']) await accounts.setUser({ name, create: true, level: 'VIEW' }, 'root');
  const created = await accounts.createToken({ user: 'ann', ttl_seconds: 60 }, 'root');
  if (isRejection(created)) throw new Error(created.message);
  const { secret } = created;
  const ann = { principal: 'ann', proof: 'token', level: 'view' };
  expect(await ask(`Bearer ${secret}`)).toMatchObject(ann);
  expect(await ask(`token=${secret}`)).toMatchObject(ann);
  expect(await ask(basic('ann', secret))).toMatchObject(ann);
  expect(await ask(basic('vic', secret))).toMatch(/^Basic|^Bearer/);
  nowMs = NOW + 60_000 + 2 * 3_600_000;
  expect(await ask(`Bearer ${secret}`)).toContain('error_description="The access token expired 2h ago"');
  await accounts.deleteUser('ann');
  expect(await ask(`Bearer ${secret}`)).toContain('unknown');
});

test('a master accepts a ticket issued for masters, but not one issued for an agent', async () => {
  nowMs = NOW;
  const root = { proof: 'ticket', principal: 'root', level: 'admin', isRoot: true } as const;
  const { ticket } = await issueTicket(root, { audience: MASTERS_AUDIENCE, identity, nowMs });
  expect(await ask(`Bearer ${ticket}`)).toMatchObject(root);
  const forAgent = await issueTicket(root, { audience: 'a-S1', identity, nowMs });
  expect(await ask(`Bearer ${forAgent.ticket}`)).toContain('for a different audience');
});

test.each(['Bearer x', 'Bearer mct_', 'Bearer eyJ.a.b', basic('ann', 'eyJ.a.b'), 'Bearer'])(
  'the invalid credential "%s" gets a challenge',
  async (text) => {
    expect(await ask(text)).toEqual(expect.any(String));
  },
);

test('a ticket follows the account that it was issued for, and is revoked with it', async () => {
  nowMs = NOW;
  await accounts.setUser({ name: 'eve', create: true, level: 'OPERATE' }, 'root');
  const created = await accounts.createToken({ user: 'eve' }, 'root');
  if (isRejection(created)) throw new Error(created.message);
  const eve = { proof: 'token', principal: 'eve', level: 'operate', credential: created.token.id } as const;
  const { ticket } = await issueTicket(eve, { audience: MASTERS_AUDIENCE, identity, nowMs });
  await accounts.setUser({ name: 'eve', level: 'VIEW' }, 'root');
  expect(await ask(`Bearer ${ticket}`)).toMatchObject({ principal: 'eve', level: 'view' });
  await accounts.deleteUser('eve');
  expect(await ask(`Bearer ${ticket}`)).toContain('deleted');
});

test('a repeated ticket is authenticated synchronously, so that its signatures are checked only once', async () => {
  nowMs = NOW;
  const caller = { proof: 'ticket', principal: 'scheduler', level: 'admin' } as const;
  const { ticket } = await issueTicket(caller, { audience: MASTERS_AUDIENCE, identity, nowMs });
  const authenticate = () => authenticator.authenticateHeader(`Bearer ${ticket}`, '192.0.2.1', 'scheduler');
  await authenticate();
  expect(authenticate()).toMatchObject(caller);
});
