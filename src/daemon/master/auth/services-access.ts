/**
 * Master-side access control for the services process. Uses the same authenticator, rules and audit log as the master's
 * own port.
 */

import type {
  AccessMessageFromServices,
  AccessMessageToServices,
  AccessSettings,
} from '../../../client/services-access-channel.js';
import type { Auditor } from '../../../http/audit/auditor.js';
import { AuthenticationFailure } from '../../../http/auth/authenticator.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { SecurityMode } from '../../config/security-modes.js';
import { affectsRights } from '../accounts/account-records.js';
import type { RecordStore } from '../registry/record-store.js';
import { buildApproverOptions } from './approver-options.js';
import type { MasterAuthenticator } from './master-authenticator.js';

export interface ServicesAccessHandler {
  readonly settings: AccessSettings;
  /** Handles a request from the services process. Resolves to the reply, if any. */
  handle(request: AccessMessageFromServices): Promise<AccessMessageToServices | undefined>;
  /** Registers a listener for account changes. Returns a function that removes it. */
  onAccountsChanged(listener: () => void): () => void;
}

interface MasterContext {
  readonly config: MasterConfig;
  readonly security: SecurityMode;
  readonly masterAuthenticator: Pick<MasterAuthenticator, 'authenticateElsewhere'>;
}

export function createServicesAccessHandler(
  { config, masterAuthenticator, security }: MasterContext,
  auditor: Auditor | undefined,
  records: Pick<RecordStore, 'onChange'>,
): ServicesAccessHandler {
  return {
    settings: {
      rules: buildApproverOptions(config, security),
      member: config.name,
      hasAuditLog: auditor !== undefined,
    },
    async handle(request) {
      if (request.kind === 'audit') {
        auditor?.append(request.line);
        return undefined;
      }
      const outcome = await masterAuthenticator.authenticateElsewhere(request.authorization, request.remoteIp);
      const result =
        outcome instanceof AuthenticationFailure
          ? { code: outcome.rejection.code, message: outcome.rejection.message, headers: outcome.headers }
          : { caller: outcome };
      return { kind: 'authenticated', number: request.number, result };
    },
    onAccountsChanged: (listener) =>
      records.onChange((changed) => {
        if (changed.some(affectsRights)) listener();
      }),
  };
}
