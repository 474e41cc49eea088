/** Stateless validation of the calls for claims and preemption. Source: mesoctl/claims.proto. */

import { type Rejection, reject } from '../../base/rejection.js';
import { CLAIM_LIMITS, PRIORITY } from '../claims.js';
import type * as api from '../gen/mesoctl-api.js';
import type { Claim } from '../gen/mesoctl-claims.js';
import type * as mesos from '../gen/mesos.js';
import { validateRunLimits } from '../run-limits.js';
import { validateRole } from './roles.js';

export function validateClaimCall({ claim, set_preemptible, set_run_limits, type }: api.Call): Rejection | undefined {
  if (type === 'SET_PREEMPTIBLE' && set_preemptible !== undefined) return validateRole(set_preemptible.role);
  if (type === 'SET_RUN_LIMITS' && set_run_limits !== undefined) return validateRunLimits(set_run_limits.limits);
  return type === 'CLAIM' && claim !== undefined ? validateClaim(claim) : undefined;
}

/** The master validates the amounts when it parses them, and the constraints with its configured limits. */
function validateClaim(claim: Claim): Rejection | undefined {
  const [expected] = unmetExpectations(claim);
  return expected === undefined ? validateRole(claim.role) : reject('invalid', `Expecting ${expected}`);
}

function* unmetExpectations(claim: Claim): Iterable<string> {
  const { count = 1, excluded_agents = [], name = '', priority = PRIORITY.default, resources = [] } = claim;
  const limits = CLAIM_LIMITS;
  if (count < 1 || count > limits.pieces) yield `'claim.count' to be between 1 and ${limits.pieces}`;
  if ((claim.id ?? 0) >= limits.claimsPerRole) yield `'claim.id' to be below ${limits.claimsPerRole}`;
  if ((claim.preferred_agents?.length ?? 0) > limits.pieces) yield `at most ${limits.pieces} 'claim.preferred_agents'`;
  const range = `between ${PRIORITY.min} and ${PRIORITY.max}`;
  if (!isPriority(priority)) yield `'claim.priority' to be ${range}`;
  const { task_priorities = [] } = claim;
  if (task_priorities.length > limits.taskPriorities || !task_priorities.every((one) => isPriority(one.priority)))
    yield `at most ${limits.taskPriorities} 'claim.task_priorities', each ${range}`;
  if (name.length > limits.nameChars || /\p{Cc}/u.test(name))
    yield `'claim.name' to have at most ${limits.nameChars} characters and no control characters`;
  if (excluded_agents.length > limits.excludedAgents) yield `at most ${limits.excludedAgents} 'claim.excluded_agents'`;
  if (resources.length > limits.resources) yield `at most ${limits.resources} 'claim.resources'`;
  if (!resources.every(isPlain)) yield "'claim.resources' to have no reservations, volumes or revocable resources";
}

function isPriority(value: number): boolean {
  return value >= PRIORITY.min && value <= PRIORITY.max;
}

export function isPlain({ disk, provider_id, reservations, revocable, role = '*' }: mesos.Resource): boolean {
  return role === '*' && !(disk || provider_id || reservations?.length || revocable);
}
