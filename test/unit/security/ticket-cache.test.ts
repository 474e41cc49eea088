/** The cache of verified tickets must accept and reject exactly what a full verification does. */
import { expect, test } from 'vitest';
import { Rejection } from '../../../src/base/rejection.js';
import {
  createCertificateAuthority,
  createKeyPair,
  issueNodeCertificate,
} from '../../../src/security/certificates/certificate.js';
import { TicketCache } from '../../../src/security/tickets/ticket-cache.js';
import { issueTicket, MASTERS_AUDIENCE, TICKET_LIFE_MS } from '../../../src/security/tickets/tickets.js';

const NOW = Date.UTC(2027, 2, 1);
const DAY_MS = 86_400_000;
const CAPACITY = 3;
const authority = createCertificateAuthority({ nowMs: NOW });
const { key, publicKey } = createKeyPair();
const node = { role: 'master', id: '5f0c1c9a-9a5e-4d5e-8f43-0a1b2c3d4e5f' } as const;
const certificate = issueNodeCertificate({ authority, publicKey, node, names: [], nowMs: NOW, days: 1 });
const identity = { key, certificate, authorities: [authority.certificate] };

async function issue(principal: string, nowMs = NOW, audience = MASTERS_AUDIENCE): Promise<string> {
  return (await issueTicket({ proof: 'token', principal }, { audience, identity, nowMs })).ticket;
}

async function cacheWithTicket(nowMs = NOW) {
  const cache = new TicketCache(MASTERS_AUDIENCE, CAPACITY);
  const ticket = await issue('ann', nowMs);
  expect(await cache.verify(ticket, identity, nowMs)).toMatchObject({ principal: 'ann' });
  return { cache, ticket };
}

const rejection = (text: string) => ({ code: 'unauthenticated', message: expect.stringContaining(text) });

test('a ticket is verified once, and is then accepted synchronously until it expires', async () => {
  const { cache, ticket } = await cacheWithTicket();
  expect(cache.verify(ticket, identity, NOW + TICKET_LIFE_MS - 1)).toMatchObject({ principal: 'ann' });
  expect(await cache.verify(ticket, identity, NOW + TICKET_LIFE_MS)).toMatchObject(rejection('expired'));
});

test("a cached ticket is rejected outside the validity of its signer's certificate", async () => {
  const { cache, ticket } = await cacheWithTicket(NOW + DAY_MS - 10_000);
  expect(await cache.verify(ticket, identity, NOW + DAY_MS + 1)).toMatchObject(rejection('not valid after'));
  expect(await cache.verify(ticket, identity, NOW - 30 * DAY_MS)).toMatchObject(rejection('not valid before'));
});

test('a cached ticket is rejected once its signer is revoked or its CA is retired', async () => {
  const { cache, ticket } = await cacheWithTicket();
  const revoked = new Set([node.id]);
  expect(await cache.verify(ticket, { ...identity, revoked }, NOW)).toMatchObject(rejection('revoked'));
  const authorities = [createCertificateAuthority({ nowMs: NOW }).certificate];
  expect(await cache.verify(ticket, { authorities }, NOW)).toMatchObject(rejection("cluster's CA"));
});

test('a revocation during the first verification takes effect for the next call', async () => {
  const cache = new TicketCache(MASTERS_AUDIENCE);
  const ticket = await issue('ann');
  const first = cache.verify(ticket, identity, NOW);
  const later = { ...identity, revoked: new Set([node.id]) };
  await first;
  expect(await cache.verify(ticket, later, NOW)).toMatchObject(rejection('revoked'));
});

test('an invalid ticket is rejected every time, even if it has the signature of a cached one', async () => {
  const { cache, ticket } = await cacheWithTicket();
  const altered = (await issue('root')).split('.').with(2, ticket.split('.')[2] ?? '');
  for (const invalid of [altered.join('.'), await issue('ann', NOW, 'agent-A')])
    for (let attempt = 0; attempt < 2; attempt++)
      expect(await cache.verify(invalid, identity, NOW)).toBeInstanceOf(Rejection);
  expect(cache.verify('not a ticket', identity, NOW)).toBeUndefined();
});

test('the cache does not grow with the number of tickets', async () => {
  const { cache, ticket } = await cacheWithTicket();
  for (let at = 0; at < CAPACITY; at++) await cache.verify(await issue(`user${at}`), identity, NOW);
  const again = cache.verify(ticket, identity, NOW);
  expect(again).toBeInstanceOf(Promise);
  expect(await again).toMatchObject({ principal: 'ann' });
});
