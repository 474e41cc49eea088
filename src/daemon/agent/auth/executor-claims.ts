/**
 * Checks that an executor call matches the sender's claims. The messages are those of Mesos, because executors log
 * them.
 */
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Caller } from '../../../security/caller.js';
import type * as executor from '../../../wire/gen/executor.js';
import type { AgentView } from '../core/model/view.js';

/** Rejects a call whose ids differ from the caller's claims. Unknown ids are left for the core to reject. */
export function verifyExecutorClaims(
  { claims, principal, proof }: Caller,
  { executor_id, framework_id }: executor.Call,
  view: AgentView | undefined,
): Rejection | undefined {
  // Without authentication, every caller is trusted.
  if (proof === 'none') return undefined;
  const who = claims === undefined ? principal : JSON.stringify(claims);
  const missingClaim = (claim: string) =>
    reject('forbidden', `Authenticated principal '${who}' does not contain ${claim}`);
  if (claims?.frameworkId !== framework_id.value)
    return missingClaim(`an 'fid' claim with the framework ID ${framework_id.value}, which is set in the call`);
  if (claims.executorId !== executor_id.value)
    return missingClaim(`an 'eid' claim with the executor ID ${executor_id.value}, which is set in the call`);
  const active = view?.frameworks.get(framework_id.value)?.executors.get(executor_id.value)?.container.id;
  return active === undefined || claims.containerId === active
    ? undefined
    : missingClaim("a 'cid' claim with the correct active ContainerID");
}
