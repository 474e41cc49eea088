/**
 * Handles RESERVE, UNRESERVE, CREATE, DESTROY, GROW_VOLUME and SHRINK_VOLUME in an ACCEPT. They are speculative: the
 * master applies them before the agent does, and later operations of the call can use the result. A resized volume
 * cannot be used until it is offered again. A rejected operation changes nothing. See src/wire/proto/DESIGN.md#accept.
 */

import { isRejection, type Rejection, reject } from '../../../../base/rejection.js';
import { applyConversion, type ResourceConversion } from '../../../../offers/resources/operations.js';
import { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { rescindOffer } from '../offers/outstanding-offers.js';
import { startOperation } from '../operations/lifecycle.js';
import { applyConversionToAgentTotal } from '../operations/totals.js';
import { authorizeOperation } from '../validation/authorization.js';
import { normalizeOperation } from '../validation/normalization.js';
import { validateAndBuildConversion } from '../validation/operation.js';
import type { AcceptCallContext } from './accept-scope.js';
import { validateTeamPorts } from './launch-teams.js';
import { refuseOperation } from './operation-feedback.js';

export function applyResourceOperation(scope: AcceptCallContext, operation: mesos.Offer_Operation): void {
  const { context, framework, agent } = scope;
  const info = normalizeOperation(operation, scope.role);
  const conversion = isRejection(info) ? info : coveredConversion(scope, info);
  if (isRejection(info) || isRejection(conversion)) {
    const { message } = rejectionOf(info, conversion);
    refuseOperation(context, framework, operation, message);
    const name = operation.type ?? 'UNKNOWN';
    const ids = { agentId: agent.id, frameworkId: framework.id, role: scope.role, taskId: name };
    context.taskEvidence.onRefusal({ ...ids, message, name, refused: 'operation' }, context.now.unixMs);
    return;
  }
  const { consumed, converted } = conversion;
  const isResize = operation.type === 'GROW_VOLUME' || operation.type === 'SHRINK_VOLUME';
  const rest = scope.remaining.subtract(consumed);
  scope.remaining = isResize ? rest : rest.add(converted);
  if (isResize) scope.withheld = scope.withheld.add(converted);
  scope.offered = scope.offered.subtract(consumed).add(converted);
  rescindSharers(scope, consumed);
  context.allocator.updateAllocation(framework.id, agent.id, consumed, converted);
  applyConversionToAgentTotal(context, agent, consumed, converted);
  startOperation(context, agent, framework, info);
}

function rejectionOf(...outcomes: readonly unknown[]): Rejection {
  return outcomes.find(isRejection) ?? reject('invalid', 'the operation cannot be applied');
}

/** Returns the operation's conversion if it is valid, authorized, and covered by the remaining offered resources. */
function coveredConversion(scope: AcceptCallContext, info: mesos.Offer_Operation): ResourceConversion | Rejection {
  const { context, framework, agent, caller, remaining } = scope;
  const { principal } = framework.info;
  const seesAllRoles = context.approver.approvesAll(caller, 'view_roles');
  const conversion = validateAndBuildConversion(
    { agent, framework, principal, roles: context.config.roles, seesAllRoles },
    info,
  );
  if (isRejection(conversion)) return conversion;
  const forbidden = authorizeOperation(context.approver, caller, info);
  if (forbidden !== undefined) return reject('forbidden', forbidden);
  const after = applyConversion(remaining, conversion);
  if (isRejection(after))
    return reject('conflict', `the offers do not contain the resources for this operation: ${after.message}`);
  const { consumed, converted } = conversion;
  const excess = info.type === 'RESERVE' ? validateTeamPorts(scope, [{ resources: consumed }]) : undefined;
  if (excess !== undefined) return reject('conflict', excess);
  return info.type === 'DESTROY' ? { consumed: allCopies(remaining, consumed), converted } : conversion;
}

/** Includes every offered copy of a shared volume, because destroying it consumes them all. */
function allCopies(remaining: Resources, volumes: Resources): Resources {
  if (!volumes.hasShared) return volumes;
  const keys = sharedKeys(volumes);
  return Resources.sum([volumes.nonShared(), remaining.filter(({ kind }) => kind.shared && keys.has(kind.key))]);
}

/** Rescinds other offers that contain a destroyed shared volume. */
function rescindSharers({ context, agent }: AcceptCallContext, consumed: Resources): void {
  if (!consumed.hasShared) return;
  const keys = sharedKeys(consumed);
  for (const offer of [...agent.offers.values()])
    if (offer.resources.shared().entries.some(({ kind }) => keys.has(kind.key))) rescindOffer(context, offer);
}

function sharedKeys(resources: Resources): ReadonlySet<string> {
  return new Set(resources.shared().entries.map(({ kind }) => kind.key));
}
