import type { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { describe, expect, it } from 'vitest';
import { reject } from '../../../src/base/rejection.js';
import { InsecureClientTracker } from '../../../src/daemon/master/auth/insecure-clients.js';
import { AuthenticationFailure, type AuthenticationOutcome } from '../../../src/http/auth/authenticator.js';
import { ANONYMOUS_CALLER, type Caller } from '../../../src/security/caller.js';

const ANN: Caller = { proof: 'token', principal: 'ann' };

function start() {
  let unixMs = 1_000_000;
  let proven: AuthenticationOutcome = ANONYMOUS_CALLER;
  const clients = new InsecureClientTracker(
    { authenticate: () => proven },
    { now: () => ({ unixMs, monotonicMs: unixMs }) },
  );
  const come = (
    socket: Socket,
    as: AuthenticationOutcome,
    options: { readonly ip?: string; readonly path?: string } = {},
  ) => {
    const { ip = '10.0.0.9', path = '/state?x=1' } = options;
    proven = as;
    const request = { method: 'GET', url: path, socket } as IncomingMessage;
    return clients.authenticate({ request, remoteIp: ip, query: new URLSearchParams() }, 'mesos-master-readonly');
  };
  const pass = (ms: number) => {
    unixMs += ms;
  };
  return { clients, come, pass };
}

const plain = () => new Socket();
const encrypted = () => new TLSSocket(new Socket());

describe('InsecureClientTracker', () => {
  it('lists clients without TLS or credentials, newest first', () => {
    const { clients, come } = start();
    expect(come(plain(), ANONYMOUS_CALLER)).toBe(ANONYMOUS_CALLER);
    come(encrypted(), ANONYMOUS_CALLER, { ip: '10.0.0.8' });
    come(plain(), ANN, { ip: '10.0.0.7' });
    come(encrypted(), ANN, { ip: '10.0.0.6' });
    expect(clients.list()).toMatchObject({
      total: 3,
      clients: [
        { address: '10.0.0.7', encrypted: false, authenticated: true },
        { address: '10.0.0.8', encrypted: true, authenticated: false },
        { address: '10.0.0.9', what: 'GET /state', encrypted: false, authenticated: false, seen_at: 1000 },
      ],
    });
  });

  it('drops a client that connects securely once its insecure connections have closed', () => {
    const { clients, come } = start();
    const [first, second] = [plain(), plain()];
    come(first, ANONYMOUS_CALLER);
    come(second, ANONYMOUS_CALLER);
    second.destroy();
    come(encrypted(), ANN);
    expect(clients.list().total).toBe(1);
    first.destroy();
    expect(clients.list().total).toBe(0);
  });

  it('drops a client after a day unless its connection is still open', () => {
    const { clients, come, pass } = start();
    const [gone, here] = [plain(), plain()];
    come(gone, ANONYMOUS_CALLER);
    come(here, ANONYMOUS_CALLER, { path: '/api/v1/scheduler' });
    gone.destroy();
    pass(24 * 3_600_000 + 1);
    expect(clients.list()).toMatchObject({ total: 1, clients: [{ what: 'GET /api/v1/scheduler' }] });
  });

  it('does not list rejected clients', () => {
    const { clients, come } = start();
    come(plain(), new AuthenticationFailure(reject('unauthenticated', 'no'), {}));
    expect(clients.list().total).toBe(0);
  });

  it('tracks at most 10,000 clients and lists 100', () => {
    const { clients, come } = start();
    const socket = plain();
    for (let index = 0; index < 10_050; index += 1) come(socket, ANONYMOUS_CALLER, { path: `/files/${index}` });
    expect(clients.list()).toMatchObject({ total: 10_000, clients: { length: 100 } });
  });
});
