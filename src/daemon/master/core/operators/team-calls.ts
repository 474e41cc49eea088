/**
 * Handles SET_TEAM, DELETE_TEAM and LIST_TEAMS. A team and its quota are changed atomically, and these changes are
 * serialized with all other quota changes.
 */

import { assertPresent } from '../../../../base/assert.js';
import { isRejection, type Rejection, type RejectionCode, reject } from '../../../../base/rejection.js';
import type { Teams } from '../../../../security/rules/teams.js';
import type { QuotaConfig } from '../../../../wire/gen/quota.js';
import { publishEvent } from '../events/broadcast.js';
import { publishChange } from '../events/publish.js';
import { sameMessage } from '../model/equality.js';
import type { MasterEvent } from '../protocol.js';
import { checkPrecondition } from '../registry/preconditions.js';
import { applyQuotas, QUOTA_QUEUE_KEY, validateQuotaUpdate } from '../registry/quota.js';
import type { Context } from '../step/context.js';
import type { TeamChange } from '../teams.js';
import { validateRolesListed } from '../validation/listed-roles.js';

type CallEvent = Extract<MasterEvent, { kind: 'extension-call' }>;
type Plan = TeamChange & { readonly quotas: QuotaConfig[]; readonly isDryRun: boolean };

/**
 * Replaces the core's teams and publishes the differences. Teams are compared by identity, so the caller must reuse the
 * objects of unchanged teams.
 */
export function setTeams(context: Context, teams: Teams): void {
  const changed = [...teams.values()].filter((team) => context.teams.get(team.name) !== team);
  const removed = [...context.teams.keys()].filter((name) => !teams.has(name));
  if (removed.length > 0 || teams.size !== context.teams.size) context.allocator.updateTeams(new Set(teams.keys()));
  if (removed.length > 0) context.allocation.requestNow(context.now.monotonicMs, 'all');
  context.teams = teams;
  if (changed.length + removed.length > 0) publishChange(context, { type: 'sums-changed' });
  for (const group of context.watchers.activeGroups) {
    const sees = (name: string) => group.authorizer?.seesRole(name) !== false;
    const teams_updated = { teams: changed.filter(({ name }) => sees(name)), removed: removed.filter(sees) };
    if (group.watches('TEAMS') && teams_updated.teams.length + teams_updated.removed.length > 0)
      publishEvent(context, group, 'TEAMS', { type: 'TEAMS_UPDATED', teams_updated });
  }
}

export function listTeams(
  { approver, outbox, runLimits, state, teams }: Context,
  { caller, requestId }: CallEvent,
): void {
  const limitsOf = new Map(runLimits.filter(({ account }) => account === undefined).map((one) => [one.role, one]));
  const visible = [...teams.values()]
    .filter(({ name }) => approver.approves(caller, 'view_roles', { value: name }))
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((team) => {
      if (!approver.approves(caller, 'get_quotas', { value: team.name })) return team;
      const [quota, run_limits] = [state.quotas.get(team.name), limitsOf.get(team.name)];
      return {
        ...team,
        quota: (quota ?? run_limits) && { guarantees: quota?.guarantees, limits: quota?.limits, run_limits },
      };
    });
  outbox.respondExtension(requestId, { type: 'LIST_TEAMS', teams: visible });
}

export function changeTeam(context: Context, event: CallEvent): void {
  const { changeQueue, outbox } = context;
  const { call, requestId } = event;
  if (changeQueue.isFull(QUOTA_QUEUE_KEY)) {
    outbox.refuseUnavailable(requestId, 'too many pending changes to teams and quotas: try again later');
    return;
  }
  changeQueue.take(QUOTA_QUEUE_KEY, (done) => {
    const finish = (result: Plan | Rejection) => {
      if (isRejection(result)) outbox.refuse(requestId, STATUS_OF_CODE[result.code] ?? 409, result);
      else outbox.respondExtension(requestId, result.response);
      done();
    };
    const makePlan = () => (call.type === 'SET_TEAM' ? planSet(context, event) : planDelete(context, event));
    commit(context, makePlan(), makePlan, finish);
  });
}

/** Commits a plan. Accounts and run limits change outside the queue, so a plan that they overtake is made again. */
function commit(
  context: Context,
  plan: Plan | Rejection,
  makePlan: () => Plan | Rejection,
  finish: (result: Plan | Rejection) => void,
): void {
  if (isRejection(plan) || plan.isDryRun) {
    finish(plan);
    return;
  }
  const { quotas, records } = plan;
  context.registry.propose({ change_teams: { records, quota: { quota_configs: quotas } } }, (result) => {
    if (result.ok && quotas.length > 0) applyQuotas(context, quotas);
    if (result.ok) return finish(plan);
    const next = makePlan();
    if (isRejection(next) || !sameMessage(next.records.expected, records.expected))
      commit(context, next, makePlan, finish);
    else finish(reject('conflict', `the masters rejected the change to the cluster state: ${result.message}`));
  });
}

const STATUS_OF_CODE: Partial<Record<RejectionCode, 404 | 412>> = { 'not-found': 404, 'precondition-failed': 412 };
const NOT_SECURED = reject('conflict', 'teams need a secured cluster: start the masters with --security required');

function planSet(context: Context, { call, caller }: CallEvent): Plan | Rejection {
  const payload = assertPresent(call.set_team, 'a validated call must have its payload');
  const { dry_run = false, force, team } = payload;
  const origin = { created_at: context.now.unixMs / 1000, created_by: caller.principal };
  const change =
    checkPrecondition(context, { caller, expected: call.expected }) ??
    context.teamPlanner?.planSet(payload, origin, call.expected) ??
    NOT_SECURED;
  if (isRejection(change)) return change;
  const quotas =
    team.quota === undefined ? [] : [{ role: team.name, guarantees: team.quota.guarantees, limits: team.quota.limits }];
  const error =
    validateRolesListed(context.config, [team.name]) ?? validateQuotaUpdate(context, { quota_configs: quotas, force });
  return error === undefined
    ? { ...change, quotas, isDryRun: dry_run }
    : reject('conflict', `cannot store team ${team.name}: ${error.message}`);
}

function planDelete(context: Context, { call }: CallEvent): Plan | Rejection {
  const { dry_run = false, name } = assertPresent(call.delete_team, 'a validated call must have its payload');
  const change = context.teamPlanner?.planDelete(name) ?? NOT_SECURED;
  if (isRejection(change)) return change;
  const quotas = context.state.quotas.has(name) ? [{ role: name }] : [];
  const cause = describeUse(context, name) ?? validateQuotaUpdate(context, { quota_configs: quotas })?.message;
  return cause === undefined
    ? { ...change, quotas, isDryRun: dry_run }
    : reject('conflict', `cannot delete team ${name}: ${cause}`);
}

function describeUse({ allocator, state }: Context, role: string): string | undefined {
  const usage = allocator.roles().find(({ name }) => name === role);
  const hasAny = (amounts?: ReadonlyMap<string, number>) => [...(amounts?.values() ?? [])].some((one) => one > 0);
  if (hasAny(usage?.allocated)) return 'it has tasks. Stop them first';
  if (hasAny(usage?.reserved)) return 'it has volumes or reservations. Delete them first';
  return state.recoveredAgents.size > 0
    ? 'some agents have not reported their tasks to this leader yet. Try again later'
    : undefined;
}
