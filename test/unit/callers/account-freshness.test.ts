// How long a master without a leader trusts its copy of the accounts.
import { expect, it } from 'vitest';
import { AccountFreshness } from '../../../src/daemon/master/auth/account-freshness.js';
import type { RequestCredentials } from '../../../src/http/auth/authenticator.js';
import { type Caller, SERVICES_CALLER } from '../../../src/security/caller.js';

const ANN: Caller = { proof: 'token', principal: 'ann', level: 'admin' };
const UNAVAILABLE = { rejection: { code: 'unavailable' } };

it('refuses accounts after 15 s without a leader, except for root, the services and metrics', () => {
  let nowMs = 0;
  const freshness = new AccountFreshness({ now: () => ({ unixMs: nowMs, monotonicMs: nowMs }) });
  const ask = (caller: Caller, url = '/flags') =>
    freshness
      .guard({ authenticate: () => caller })
      .authenticate({ request: { url } } as RequestCredentials, 'readonly');
  freshness.onLeadership(true);
  nowMs = 60_000;
  freshness.onLeadership(false);
  nowMs = 75_000;
  freshness.onLeadership(false);
  expect(ask(ANN)).toBe(ANN);
  nowMs += 1;
  expect(ask(ANN)).toMatchObject(UNAVAILABLE);
  expect(ask(ANN, '/metrics/../flags')).toMatchObject(UNAVAILABLE);
  expect(ask(ANN, '/metrics')).toBe(ANN);
  for (const caller of [SERVICES_CALLER, { ...ANN, isRoot: true } as const]) expect(ask(caller)).toBe(caller);
  freshness.onLeadership(true);
  expect(ask(ANN)).toBe(ANN);
});
