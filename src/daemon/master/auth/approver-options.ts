/** Derives approver options from a master's flags. The master and its services process use the same options. */
import type { ApproverOptions } from '../../../security/rules/create-approver.js';
import type { MasterConfig } from '../../config/master-config.js';
import type { SecurityMode } from '../../config/security-modes.js';

export function buildApproverOptions(
  { acls, rootSubmissions }: Pick<MasterConfig, 'acls' | 'rootSubmissions'>,
  security: SecurityMode,
): ApproverOptions {
  return { acls, hasAccounts: security !== 'off', forbidsRoot: !rootSubmissions };
}
