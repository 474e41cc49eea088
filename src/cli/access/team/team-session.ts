/** Connects a command's session to the operations on teams. */
import type { OperatorClient } from '../../../client/operator-client.js';
import type { TeamSession } from '../../../views/operations/access/team-workloads.js';
import { toAccessSession } from '../../shared/sessions/account-calls.js';
import { findServicesSession, type ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import type { ClusterSession } from '../../shared/sessions/session.js';

export type TeamCommandSession = ClusterSession<OperatorClient>;

export function toTeamSession(flags: ServicesSessionFlags, session: TeamCommandSession): TeamSession {
  return {
    ...toAccessSession(session),
    client: session.client,
    findScheduler: async () => (await findServicesSession(flags, session))?.services,
    warn: (text) => session.console.printMessage(`mesoctl: warning: ${text}`),
  };
}
