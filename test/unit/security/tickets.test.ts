/** Tickets are signed by a master and can be verified by any node that trusts the CA. */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { SignJWT } from 'jose';
import { expect, test } from 'vitest';
import { Rejection } from '../../../src/base/rejection.js';
import type { Caller } from '../../../src/security/caller.js';
import {
  createCertificateAuthority,
  createKeyPair,
  issueNodeCertificate,
} from '../../../src/security/certificates/certificate.js';
import type { NodeRole } from '../../../src/security/identity.js';
import { issueTicket, MAX_TICKET_BYTES, TICKET_LIFE_MS, verifyTicket } from '../../../src/security/tickets/tickets.js';

const NOW = Date.UTC(2027, 2, 1);
const authority = createCertificateAuthority({ nowMs: NOW });
const ann: Caller = {
  proof: 'token',
  principal: 'ann',
  level: 'operate',
  roles: ['web', 'eng/%'],
  runAs: ['www'],
  credential: 'a1b2c3d4e5',
};

const ID = '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f';

function identityOf(role: NodeRole, of = authority) {
  const { key, publicKey } = createKeyPair();
  return {
    key,
    certificate: issueNodeCertificate({
      authority: of,
      publicKey,
      node: { role, id: ID },
      names: ['10.0.0.1'],
      nowMs: NOW,
    }),
  };
}

const master = identityOf('master');

function issued(identity = master, caller = ann) {
  return issueTicket(caller, { audience: 'agent-A', identity, nowMs: NOW });
}

function read(ticket: string, more: Partial<Parameters<typeof verifyTicket>[1]> = {}) {
  return verifyTicket(ticket, { audience: 'agent-A', nowMs: NOW, authorities: [authority.certificate], ...more });
}

const refused = (why: RegExp) =>
  expect.objectContaining({ code: 'unauthenticated', message: expect.stringMatching(why) as unknown }) as unknown;

test('a ticket authenticates its bearer as the caller it was issued for', async () => {
  const { ticket, expiresAtMs } = await issued();
  expect(expiresAtMs).toBe(NOW + TICKET_LIFE_MS);
  expect(ticket.length).toBeLessThan(2048);
  expect(await read(ticket)).toEqual({ ...ann, proof: 'ticket', expiresAtMs });
});

test('a ticket keeps the identity and every restriction of a complete caller', async () => {
  const caller: Required<Caller> = {
    proof: 'token',
    principal: 'ann',
    level: 'operate',
    roles: ['web'],
    runAs: ['www'],
    viewRoles: ['audit'],
    credential: 'a1b2c3d4e5',
    isRoot: true,
    isIngress: true,
    claims: { frameworkId: 'f', executorId: 'e', containerId: 'c' },
    expiresAtMs: NOW + 86_400_000,
  };
  // Ingresses report with their own token, and executors get no tickets.
  const { claims: _claims, isIngress: _isIngress, ...kept } = caller;
  const { ticket, expiresAtMs } = await issued(master, caller);
  expect(await read(ticket)).toEqual({ ...kept, proof: 'ticket', expiresAtMs });
});

test('a ticket adds no level or restrictions for a caller without an account', async () => {
  const caller = { proof: 'credentials', principal: 'old' } as const;
  expect(await read((await issued(master, caller)).ticket)).toEqual({
    ...caller,
    proof: 'ticket',
    expiresAtMs: NOW + TICKET_LIFE_MS,
  });
});

test('a ticket is rejected by another agent, and after five minutes', async () => {
  const { ticket } = await issued();
  expect(await read(ticket, { audience: 'agent-B' })).toEqual(refused(/for a different audience/));
  expect(await read(ticket, { nowMs: NOW + TICKET_LIFE_MS - 1 })).not.toBeInstanceOf(Rejection);
  expect(await read(ticket, { nowMs: NOW + TICKET_LIFE_MS })).toEqual(
    refused(/expired at 2027-03-01T00:05:00.000Z \(current time: 2027-03-01T00:05:00.000Z\)/),
  );
});

test('a ticket is rejected if signed by an agent, another cluster or a revoked master', async () => {
  expect(await read((await issued(identityOf('agent'))).ticket)).toEqual(refused(/not signed by a master/));
  const other = identityOf('master', createCertificateAuthority({ nowMs: NOW }));
  expect(await read((await issued(other)).ticket)).toEqual(refused(/not issued by this cluster/));
  const { ticket } = await issued();
  expect(await read(ticket, { revoked: new Set([ID]) })).toEqual(refused(/is revoked/));
});

test("a ticket with a master's certificate but another key's signature is rejected", async () => {
  const ticket = await issued({ certificate: master.certificate, key: createKeyPair().key });
  expect(await read(ticket.ticket)).toEqual(refused(/signature verification failed/));
});

test('a ticket with the algorithm HS256 or "none" is rejected', async () => {
  const x5c = [new X509Certificate(master.certificate).raw.toString('base64')];
  const encode = (part: object) => Buffer.from(JSON.stringify(part)).toString('base64url');
  const claims = { sub: 'ann', aud: 'agent-A', exp: NOW / 1000 + 60, level: 'admin' };
  expect(await read(`${encode({ alg: 'none', x5c })}.${encode(claims)}.`)).toEqual(refused(/malformed token/));
  // Algorithm confusion: the public certificate is used as an HMAC secret.
  const symmetric = await new SignJWT(claims)
    .setProtectedHeader({ alg: 'HS256', x5c })
    .sign(new TextEncoder().encode(master.certificate));
  expect(await read(symmetric)).toEqual(refused(/malformed token/));
});

test('a ticket without an expiry or with an unknown level is rejected', async () => {
  const x5c = [new X509Certificate(master.certificate).raw.toString('base64')];
  const sign = (claims: Record<string, unknown>) =>
    new SignJWT({ aud: 'agent-A', ...claims })
      .setProtectedHeader({ alg: 'ES256', x5c })
      .sign(createPrivateKey(master.key));
  expect(await read(await sign({ sub: 'ann' }))).toEqual(refused(/./));
  expect(await read(await sign({ exp: NOW / 1000 + 60, level: 'emperor' }))).toEqual(refused(/newer version/));
});

test.each(['', 'x', 'a.b.c', '....', `${'a'.repeat(MAX_TICKET_BYTES)}.b.c`, '\u0000'])(
  '%j is rejected as a ticket',
  async (text) => {
    expect(await read(text)).toEqual(refused(/./));
  },
);
