/** CLAIM, RELEASE_CLAIM and LIST_CLAIMS of the extension API. Source: mesoctl/claims.proto. */

import { type Rejection, reject } from '../../../../base/rejection.js';
import { Resources } from '../../../../offers/resources/resources.js';
import { validateResources } from '../../../../offers/resources/validation.js';
import type { Caller } from '../../../../security/caller.js';
import { FORBIDDEN } from '../../../../security/rules/approver.js';
import { teamShareOf } from '../../../../security/rules/shares.js';
import { teamOf } from '../../../../security/rules/teams.js';
import { CLAIM_LIMITS } from '../../../../wire/claims.js';
import type { Claim, ClaimStatus, ReleaseClaim } from '../../../../wire/gen/mesoctl-claims.js';
import { validateOfferConstraints } from '../../../../wire/validation/offer-constraints.js';
import { releaseClaim, setClaim } from '../claims/lifecycle.js';
import { applyTaskPriorities, preemptForClaim } from '../claims/preemption.js';
import { validateRunsOnly } from '../frameworks/runs-only.js';
import { type ClaimRecord, claimKeyOf } from '../model/claim.js';
import type { FrameworkRecord } from '../model/framework.js';
import type { MasterEvent } from '../protocol.js';
import { describeClaim, listKept } from '../read/claims.js';
import { listLaunchedTasks } from '../read/launched-tasks.js';
import type { Context } from '../step/context.js';
import { validateFrameworkPrincipal } from '../validation/authorization.js';
import { ViewAuthorizer } from '../validation/view-authorizer.js';

type CallEvent = Extract<MasterEvent, { kind: 'extension-call' }>;

const STATUS: Partial<Record<Rejection['code'], 400 | 403 | 501>> = {
  invalid: 400,
  forbidden: 403,
  unimplemented: 501,
};
const NOT_SUBSCRIBED = reject('conflict', 'Cannot claim resources: the framework is not subscribed to this role');

export function handleClaim(context: Context, event: CallEvent, call: Claim): void {
  const { allocator, state } = context;
  const framework = state.frameworks.get(call.framework_id.value);
  const runsOnly = validateRunsOnly(context, event.caller, call.role);
  const error =
    validateCaller(context, event.caller, call) ??
    (runsOnly === undefined ? undefined : reject('forbidden', runsOnly)) ??
    validateRequest(context, call) ??
    findConflict(context, framework, call);
  if (error !== undefined || framework === undefined) {
    refuse(context, event, error ?? NOT_SUBSCRIBED);
    return;
  }
  framework.claimEpoch = Number(call.epoch ?? 0);
  // A call can cross the ACCEPT that launches its pieces, so only the pieces that were already waiting cause preemption.
  const waiting = allocator.claims.status({ frameworkId: framework.id, role: call.role, id: call.id })?.remaining ?? 0;
  context.work.add(preemptAndRespond(context, event, setClaim(context, framework, call), waiting));
}

/** The response waits for the search, because a scheduler may give up a claim that is reported as blocked. */
function* preemptAndRespond(
  context: Context,
  event: CallEvent,
  record: ClaimRecord,
  waiting: number,
): Generator<void, void> {
  const { approver, outbox, state } = context;
  yield* applyTaskPriorities(context, record, event.call.claim?.task_priorities);
  if (waiting > 0 && record.message.preempt !== false) yield* preemptForClaim(context, record, waiting, event.caller);
  if (!state.claims.has(record)) {
    refuse(context, event, reject('conflict', 'Cannot claim resources: the claim was released during this call'));
    return;
  }
  const claim = yield* describeClaim(context, record, new ViewAuthorizer(approver, event.caller, state));
  outbox.respondExtension(event.requestId, { type: 'CLAIM', claim });
}

export function handleReleaseClaim(context: Context, event: CallEvent, call: ReleaseClaim): void {
  const error = validateCaller(context, event.caller, call);
  if (error !== undefined) {
    refuse(context, event, error);
    return;
  }
  const framework = context.state.frameworks.get(call.framework_id.value);
  const claim = framework?.claims.get(claimKeyOf(call));
  if (framework !== undefined && claim !== undefined) releaseClaim(context, framework, claim);
  context.outbox.respondExtension(event.requestId, { type: 'RELEASE_CLAIM' });
}

/** Responds to LIST_CLAIMS. */
export function* listClaims(context: Context, { call, caller, requestId }: CallEvent): Generator<void, void> {
  const { approver, outbox, state } = context;
  const viewer = new ViewAuthorizer(approver, caller, state);
  const claims: ClaimStatus[] = [];
  for (const claim of [...state.claims]) {
    if (!state.claims.has(claim) || !viewer.seesOffer(claim.request)) continue;
    claims.push(yield* describeClaim(context, claim, viewer));
  }
  const launched_tasks = call.list_claims?.launched_tasks ? yield* listLaunchedTasks(context, viewer) : undefined;
  const preemptible_roles = [...state.preemption.preemptibleRoles].filter((role) => viewer.seesQuota(role)).sort();
  const run_limits = context.runLimits.filter(({ role }) => viewer.seesQuota(role));
  const kept = listKept(context, viewer);
  outbox.respondExtension(requestId, {
    type: 'LIST_CLAIMS',
    claims,
    preemptible_roles,
    run_limits,
    ...(kept.length > 0 && { kept }),
    ...(launched_tasks && { launched_tasks }),
  });
}

function refuse({ outbox }: Context, { requestId }: CallEvent, error: Rejection): void {
  outbox.refuse(requestId, STATUS[error.code] ?? 409, error);
}

/** All of the framework's roles are authorized, because its epoch fences the claims in each of them. */
function validateCaller(
  { approver, config, state }: Context,
  caller: Caller,
  call: ReleaseClaim,
): Rejection | undefined {
  if (!config.claims) return reject('unimplemented', 'Claims are disabled: the leading master runs with --no-claims');
  const framework = state.frameworks.get(call.framework_id.value);
  if (framework === undefined) return undefined;
  const mayUse = (value: string) => approver.approves(caller, 'register_frameworks', { value });
  if (
    validateFrameworkPrincipal(caller, framework.info) !== undefined ||
    ![call.role, ...framework.roles].every(mayUse)
  )
    return FORBIDDEN;
  if (Number(call.epoch ?? 0) >= framework.claimEpoch) return undefined;
  return reject('conflict', 'Cannot change the claim: a call with a higher epoch has been applied');
}

function validateRequest({ config }: Context, { constraints, resources = [], role }: Claim): Rejection | undefined {
  const limits = {
    maxTextBytes: config.offerConstraintsRe2MaxMem,
    maxProgramSize: config.offerConstraintsRe2MaxProgramSize,
  };
  return (
    validateResources(resources) ??
    (Resources.of(resources).isEmpty ? reject('invalid', "Expecting 'claim.resources' not to be empty") : undefined) ??
    (constraints && validateOfferConstraints({ role_constraints: { [role]: constraints } }, limits))
  );
}

function findConflict(
  { state, teams }: Context,
  framework: FrameworkRecord | undefined,
  { id, role }: Claim,
): Rejection | undefined {
  if (!framework?.active || !framework.roles.includes(role)) return NOT_SUBSCRIBED;
  if (framework.claims.has(claimKeyOf({ id, role }))) return undefined;
  const team = teamOf(teams, role);
  const ofTeam = team ? [...state.claims].filter(({ request }) => teamOf(teams, request.role) === team).length : 0;
  if (team !== undefined && ofTeam >= Math.max(1, teamShareOf(CLAIM_LIMITS.claims, team)))
    return reject(
      'conflict',
      `Cannot claim resources: team ${team.name} has all the claims that its "share" allows. Retry later`,
    );
  // Once half of the cluster's claim limit is used, only a framework's first claim in a role is accepted.
  const isFirst = ![...framework.claims.values()].some(({ request }) => request.role === role);
  const limit = CLAIM_LIMITS.claims / (isFirst ? 1 : 2);
  if (state.claims.size < limit) return undefined;
  return reject('conflict', `Cannot claim resources: the cluster already has ${state.claims.size} claims. Retry later`);
}
