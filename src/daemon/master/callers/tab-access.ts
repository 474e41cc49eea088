/** Gives the web UI backend access to the cluster through tickets, which this master issues for each signed-in user. */
import type { Clock } from '../../../base/clock.js';
import { bearer } from '../../../client/access.js';
import type { Shown } from '../../../client/renewed-access.js';
import type { KeyRing } from '../../../net/key-ring.js';
import type { Caller } from '../../../security/caller.js';
import type { Approver } from '../../../security/rules/approver.js';
import { issueTicket, MASTERS } from '../../../security/tickets/tickets.js';
import { stillCounts } from '../accounts/still-counts.js';
import { sightOf } from '../core/validation/rights.js';
import type { RecordBook } from '../registry/record-book.js';
import type { TabAccess } from '../views/tab-access.js';

export interface TabAccessParts {
  readonly approver: Approver;
  readonly keys: Pick<KeyRing, 'identity'>;
  readonly records: Pick<RecordBook, 'get' | 'onChange'>;
  readonly clock: Clock;
}

export function createTabAccess({ approver, clock, keys, records }: TabAccessParts): TabAccess {
  return {
    get authorities() {
      return keys.identity.authorities;
    },
    async ticketFor(caller: Caller, agentId = MASTERS): Promise<Shown> {
      const { identity } = keys;
      const nowMs = clock.now().unixMs;
      const { expiresAtMs, ticket } = await issueTicket(caller, { audience: agentId, identity, nowMs });
      return { authorization: bearer(ticket), expiresAt: expiresAtMs / 1000 };
    },
    sightOf: (caller) => sightOf(approver, caller),
    stillCounts: (caller) => stillCounts(records, caller, clock.now().unixMs),
    onChange: (listener) =>
      records.onChange((changed) => {
        if (changed.some(({ kind }) => kind === 'user' || kind === 'token')) listener();
      }),
  };
}
