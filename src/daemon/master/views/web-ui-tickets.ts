/** Gives the web UI backend access to the cluster through tickets, which this master issues for each signed-in user. */

import type { Clock } from '../../../base/clock.js';
import { bearer } from '../../../client/access.js';
import type { ExpiringAuthorization } from '../../../client/renewed-access.js';
import type { KeyRing } from '../../../net/key-ring.js';
import type { Caller } from '../../../security/caller.js';
import type { Approver } from '../../../security/rules/approver.js';
import { issueTicket, MASTERS_AUDIENCE } from '../../../security/tickets/tickets.js';
import { affectsRights } from '../accounts/account-records.js';
import { isCallerStillValid } from '../accounts/caller-validity.js';
import { callerVisibilityKey } from '../core/validation/authorization.js';
import type { RecordStore } from '../registry/record-store.js';
import type { WebUiAccess } from './web-ui-access.js';

export interface WebUiAccessDeps {
  readonly approver: Approver;
  readonly keys: Pick<KeyRing, 'identity'>;
  readonly records: Pick<RecordStore, 'all' | 'get' | 'onChange'>;
  readonly clock: Clock;
}

export function createWebUiAccess({ approver, clock, keys, records }: WebUiAccessDeps): WebUiAccess {
  return {
    get authorities() {
      return keys.identity.authorities;
    },
    async ticketFor(caller: Caller, agentId = MASTERS_AUDIENCE): Promise<ExpiringAuthorization> {
      const { identity } = keys;
      const nowMs = clock.now().unixMs;
      const { expiresAtMs, ticket } = await issueTicket(caller, { audience: agentId, identity, nowMs });
      return { authorization: bearer(ticket), expiresAt: expiresAtMs / 1000 };
    },
    visibilityKey: (caller) => callerVisibilityKey(approver, caller),
    isStillValid: (caller) => isCallerStillValid(records, caller, clock.now().unixMs),
    onChange: (listener) =>
      records.onChange((changed) => {
        if (changed.some(affectsRights)) listener();
      }),
  };
}
