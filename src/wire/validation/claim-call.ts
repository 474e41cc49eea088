/** Stateless validation of the calls for claims and preemption. Source: mesoctl/claims.proto. */
import { type Rejection, reject } from '../../base/rejection.js';
import { CLAIM_LIMITS, PRIORITY } from '../claims.js';
import type * as api from '../gen/mesoctl-api.js';
import type { Claim } from '../gen/mesoctl-claims.js';
import type * as mesos from '../gen/mesos.js';
import { validateOfferConstraints } from './offer-constraints.js';
import { validateRole } from './roles.js';

const MIN_AMOUNT = 0.001;
/** Keeps the sum of all pieces, in thousandths, a safe integer. */
const MAX_AMOUNT = 1e9;

export function validateClaimCall({ claim, set_preemptible, type }: api.Call): Rejection | undefined {
  if (type === 'SET_PREEMPTIBLE' && set_preemptible !== undefined) return validateRole(set_preemptible.role);
  return type === 'CLAIM' && claim !== undefined ? validateClaim(claim) : undefined;
}

function validateClaim(claim: Claim): Rejection | undefined {
  const { constraints, role } = claim;
  const [expected] = unmetExpectations(claim);
  if (expected !== undefined) return reject('invalid', `Expecting ${expected}`);
  return validateRole(role) ?? (constraints && validateOfferConstraints({ role_constraints: { [role]: constraints } }));
}

function* unmetExpectations(claim: Claim): Iterable<string> {
  const { count = 1, excluded_agents = [], name = '', priority = PRIORITY.default, resources = [] } = claim;
  const limits = CLAIM_LIMITS;
  if (count < 1 || count > limits.pieces) yield `'claim.count' to be between 1 and ${limits.pieces}`;
  if (priority < PRIORITY.min || priority > PRIORITY.max)
    yield `'claim.priority' to be between ${PRIORITY.min} and ${PRIORITY.max}`;
  if (name.length > limits.nameChars || /\p{Cc}/u.test(name))
    yield `'claim.name' to have at most ${limits.nameChars} characters and no control characters`;
  if (excluded_agents.length > limits.excludedAgents) yield `at most ${limits.excludedAgents} 'claim.excluded_agents'`;
  if (resources.length > limits.resources) yield `at most ${limits.resources} 'claim.resources'`;
  if (!resources.every(isPlainScalar))
    yield `'claim.resources' to be named scalars between 0 and ${MAX_AMOUNT} that are not reserved, revocable or volumes`;
  if (!resources.some(({ scalar }) => (scalar?.value ?? 0) >= MIN_AMOUNT))
    yield `'claim.resources' to have an amount of at least ${MIN_AMOUNT}`;
}

function isPlainScalar(resource: mesos.Resource): boolean {
  const { disk, name, provider_id, reservation, reservations, revocable, role = '*', scalar, shared, type } = resource;
  if (disk || provider_id || reservation || reservations?.length || revocable || shared || role !== '*') return false;
  if (name === '' || name.length > CLAIM_LIMITS.nameChars) return false;
  return type === 'SCALAR' && scalar !== undefined && scalar.value >= 0 && scalar.value <= MAX_AMOUNT;
}
