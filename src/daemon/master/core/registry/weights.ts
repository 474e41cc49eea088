/**
 * Role weights. UPDATE_WEIGHTS takes effect once the registry has committed it (src/wire/proto/DESIGN.md#weights). If
 * the weight of a role in use changes, every share changes, so all outstanding offers are rescinded, as in Mesos. The
 * resources are offered under the new weights at the next allocation interval.
 */
import { reject } from '../../../../base/rejection.js';
import { DEFAULT_WEIGHT } from '../../../../offers/allocator/allocator-state.js';
import { listRoleAndAncestors } from '../../../../offers/resources/roles.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { publishChange } from '../events/publish.js';
import { rescindOffer } from '../offers/outstanding-offers.js';
import type { RegistryState, RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';
import { validateRolesListed } from '../validation/listed-roles.js';

type Weights = ReadonlyMap<string, number>;

/**
 * Restores the weights from the registry. --weights only initializes a registry that has none
 * (src/wire/proto/DESIGN.md#weights).
 */
export function recoverWeights(context: Context, registered: RegistryState['weights']): void {
  const given = new Map(Object.entries(context.config.weights));
  applyWeights(context, registered);
  if (given.size === 0) return;
  if (registered.size === 0) initializeWeights(context, given);
  else if (changesOf(context, given).size > 0)
    context.outbox.log(
      'warn',
      'ignoring --weights: the registry already has different weights; change them with UPDATE_WEIGHTS',
      {
        weights: Object.fromEntries(registered),
      },
    );
}

function initializeWeights(context: Context, given: Weights): void {
  context.registry.propose({ update_weights: { weight_infos: infosOf(given) } }, (result) => {
    if (result.ok) applyWeights(context, given);
    else context.outbox.log('error', 'registry refused --weights', { reason: result.message });
  });
}

/**
 * Handles UPDATE_WEIGHTS, whose role names and positive weights are already validated. For a repeated role, the last
 * weight wins.
 */
export function updateWeights(context: Context, requestId: RequestId, infos: readonly mesos.WeightInfo[]): void {
  const weights = new Map(infos.map(({ role = '', weight }) => [role, weight]));
  const unlisted = validateRolesListed(context.config, weights.keys());
  if (unlisted !== undefined) {
    context.outbox.refuse(requestId, 400, unlisted);
    return;
  }
  if (weights.size === 0) {
    context.outbox.respond(requestId, 200);
    return;
  }
  context.registry.propose({ update_weights: { weight_infos: infosOf(weights) } }, (result) => {
    if (!result.ok) {
      context.outbox.refuse(
        requestId,
        409,
        reject('conflict', `the masters rejected the change to the cluster state: ${result.message}`),
      );
      return;
    }
    const rescinds = isAnyInUse(context, changesOf(context, weights));
    applyWeights(context, weights);
    context.outbox.log('info', 'weights changed', { roles: weights.size });
    if (rescinds) context.work.add(rescindAll(context));
    context.outbox.respond(requestId, 200);
  });
}

/** Merges committed weights into the state and the allocator. */
function applyWeights(context: Context, weights: Weights): void {
  for (const [role, weight] of weights) context.state.weights.set(role, weight);
  context.allocator.updateWeights(weights);
  publishChange(context, { type: 'sums-changed' });
}

function infosOf(weights: Weights): mesos.WeightInfo[] {
  return Array.from(weights, ([role, weight]) => ({ role, weight }));
}

/** Returns the roles whose weight would change. */
function changesOf({ state }: Context, weights: Weights): ReadonlySet<string> {
  const changed = [...weights].filter(([role, weight]) => (state.weights.get(role) ?? DEFAULT_WEIGHT) !== weight);
  return new Set(changed.map(([role]) => role));
}

/** Returns whether any framework subscribes to one of `roles` or to a descendant. */
function isAnyInUse({ state }: Context, roles: ReadonlySet<string>): boolean {
  for (const framework of state.frameworks.values())
    for (const own of framework.roles) if (listRoleAndAncestors(own).some((role) => roles.has(role))) return true;
  return false;
}

/** Rescinds the currently outstanding offers. Those made in the meantime already use the new weights. */
function* rescindAll(context: Context): Generator<void, void> {
  const { offers } = context.state;
  for (const offer of [...offers.values()]) {
    if (offers.get(offer.id) === offer) rescindOffer(context, offer);
    yield;
  }
}
