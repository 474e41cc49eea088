import { Socket } from 'node:net';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { RevocationCheckingAuthenticator } from '../../../src/daemon/agent/auth/ticket-revocation.js';
import { AuthenticationFailure, type RequestCredentials } from '../../../src/http/auth/authenticator.js';
import type { Caller } from '../../../src/security/caller.js';
import { TICKET_LIFE_MS } from '../../../src/security/tickets/tickets.js';

const A_WHILE_MS = 10_000;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function start() {
  const deleted = new Set<string | undefined>();
  const findRevoked = vi.fn(async (callers: readonly Caller[]) =>
    callers.flatMap(({ principal }, index) => (deleted.has(principal) ? index : [])),
  );
  const expiresAtMs = Date.now() + TICKET_LIFE_MS;
  const revocation = new RevocationCheckingAuthenticator(
    { authenticate: ({ remoteIp }) => ({ proof: 'ticket', principal: remoteIp, level: 'operate', expiresAtMs }) },
    findRevoked,
  );
  const connect = (principal: string) => {
    const socket = new Socket();
    const asking = { remoteIp: principal, request: { socket } } as unknown as RequestCredentials;
    return { socket, isRefused: revocation.authenticate(asking, 'readwrite') instanceof AuthenticationFailure };
  };
  return { connect, deleted, findRevoked };
}

it('closes the session of a deleted account, also long after its ticket has expired', async () => {
  const { connect, deleted } = start();
  const [ann, bob] = [connect('ann'), connect('bob')];
  await vi.advanceTimersByTimeAsync(2 * TICKET_LIFE_MS);
  expect(ann.socket.destroyed).toBe(false);
  deleted.add('ann');
  await vi.advanceTimersByTimeAsync(A_WHILE_MS);
  expect([ann.socket.destroyed, bob.socket.destroyed]).toEqual([true, false]);
});

it('refuses a revoked ticket that was only used for short requests', async () => {
  const { connect, deleted } = start();
  deleted.add('ann');
  connect('ann').socket.destroy();
  await vi.advanceTimersByTimeAsync(A_WHILE_MS);
  expect(connect('ann').isRefused).toBe(true);
});

it('stops checking an unused ticket and evicts it when it expires', async () => {
  const { connect, findRevoked } = start();
  connect('ann').socket.destroy();
  await vi.advanceTimersByTimeAsync(TICKET_LIFE_MS + A_WHILE_MS);
  expect([findRevoked.mock.calls.length, vi.getTimerCount()]).toEqual([1, 0]);
});
