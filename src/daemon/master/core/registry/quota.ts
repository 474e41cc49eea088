/**
 * Handles UPDATE_QUOTA and the deprecated SET_QUOTA and REMOVE_QUOTA (src/wire/proto/DESIGN.md#quota). Changes are
 * validated sequentially against cluster capacity and usage, committed atomically, and then passed to the allocator.
 * Afterwards, offers that exceed a new limit or are needed for a new guarantee are rescinded on a best-effort basis.
 */
import { type Rejection, reject } from '../../../../base/rejection.js';
import type { RoleUsage } from '../../../../offers/allocator/allocator.js';
import { type QuotaAmounts, validateQuotaTree } from '../../../../offers/allocator/quota-tree.js';
import { toMilli } from '../../../../offers/resources/resource-value.js';
import type { Resources } from '../../../../offers/resources/resources.js';
import { listRoleAndAncestors, parentRole } from '../../../../offers/resources/roles.js';
import type * as master from '../../../../wire/gen/master.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import type * as quota from '../../../../wire/gen/quota.js';
import { toGuaranteeMap } from '../../../../wire/validation/quota.js';
import { publishChange } from '../events/publish.js';
import { rescindOffer } from '../offers/outstanding-offers.js';
import type { RegistryState, RequestId } from '../protocol.js';
import type { Context } from '../step/context.js';
import { validateRolesListed } from '../validation/listed-roles.js';
import type { Precondition } from './preconditions.js';
import { type CallError, enqueueRegistryChange } from './queued-change.js';

export const QUOTA_QUEUE_KEY = 'quota';

type Quotas = ReadonlyMap<string, quota.QuotaConfig>;
/** Amounts in natural units, keyed by resource name. */
type Amounts = ReadonlyMap<string, number>;
type Uses = ReadonlyMap<string, RoleUsage>;
type Excess = Map<string, Map<string, number>>;

export function recoverQuotas(context: Context, registered: RegistryState['quotas']): void {
  for (const config of registered.values()) apply(context, config);
}

/**
 * Handles UPDATE_QUOTA, whose role names and amounts are already validated. An empty config removes its role's quota.
 */
export function updateQuota(
  context: Context,
  requestId: RequestId,
  call: master.Call_UpdateQuota,
  precondition: Precondition,
): void {
  change(context, requestId, quotaUpdate(call), precondition);
}

/** Returns the error with which UPDATE_QUOTA would be rejected now. */
export function validateQuotaUpdate(context: Context, call: master.Call_UpdateQuota): Rejection | undefined {
  return validateChange(context, quotaUpdate(call))?.rejection;
}

function quotaUpdate({ quota_configs: configs = [], force = false }: master.Call_UpdateQuota): QuotaChange {
  return { configs, force, overcommitted: 400, validate: () => undefined };
}

/** Handles a validated SET_QUOTA. The guarantee is also the limit, as in Mesos. */
export function setQuota(context: Context, requestId: RequestId, request: quota.QuotaRequest): void {
  const { role = '', guarantee = [], force = false } = request;
  const guarantees = toGuaranteeMap(guarantee);
  change(context, requestId, {
    configs: [{ role, guarantees, limits: guarantees }],
    force,
    overcommitted: 409,
    validate: () =>
      context.state.quotas.has(role)
        ? invalid(
            `Failed to validate set quota request: role '${role}' already has a quota: change it with UPDATE_QUOTA, or remove it first`,
          )
        : undefined,
  });
}

export function removeQuota(context: Context, requestId: RequestId, role: string): void {
  change(context, requestId, {
    configs: [{ role }],
    force: false,
    overcommitted: 400,
    validate: () => (context.state.quotas.has(role) ? undefined : invalid(`role '${role}' has no quota`)),
  });
}

interface QuotaChange {
  readonly configs: readonly quota.QuotaConfig[];
  readonly force: boolean;
  /** The HTTP status to return if the guarantees exceed the cluster's capacity. */
  readonly overcommitted: 400 | 409;
  /** Runs the call-specific validation against the current state. */
  validate(): Rejection | undefined;
}

function change(context: Context, requestId: RequestId, wanted: QuotaChange, precondition?: Precondition): void {
  const { configs } = wanted;
  if (configs.length === 0 && !context.changeQueue.isFull(QUOTA_QUEUE_KEY)) {
    context.outbox.respond(requestId, 200);
    return;
  }
  enqueueRegistryChange(context, requestId, {
    queueKey: QUOTA_QUEUE_KEY,
    of: 'quota',
    precondition,
    operation: { update_quota: { quota_configs: [...configs] } },
    validate: () => validateChange(context, wanted),
    apply: () => applyQuotas(context, configs),
  });
}

/** Applies committed quotas, and rescinds the offers that conflict with them. */
export function applyQuotas(context: Context, configs: readonly quota.QuotaConfig[]): void {
  for (const config of configs) apply(context, config);
  context.outbox.log('info', 'quota changed', { roles: configs.length });
  context.work.add(rescindConflictingOffers(context, configs));
  context.allocation.requestAtInterval(context.now.monotonicMs);
}

/** Applies a committed quota to the state and the allocator. */
function apply(context: Context, config: quota.QuotaConfig): void {
  const { state, allocator } = context;
  const { role } = config;
  const amounts = quotaAmounts(config);
  if (amounts.guarantees.size === 0 && amounts.limits.size === 0) state.quotas.delete(role);
  else state.quotas.set(role, config);
  allocator.updateQuota(role, amounts);
  publishChange(context, { type: 'sums-changed' });
}

function validateChange(context: Context, wanted: QuotaChange): CallError | undefined {
  const { configs, force, overcommitted } = wanted;
  const after = quotasAfter(context.state.quotas, configs);
  const rejection =
    validateRolesListed(
      context.config,
      configs.map(({ role }) => role),
    ) ??
    wanted.validate() ??
    validateQuotaTree(new Map([...after].map(([role, config]) => [role, quotaAmounts(config)]))) ??
    (force ? undefined : validateLimits(context, configs));
  if (rejection !== undefined) return { status: 400, rejection };
  const tooMuch = force ? undefined : validateCapacity(context, after);
  return tooMuch === undefined ? undefined : { status: overcommitted, rejection: tooMuch };
}

function quotasAfter(before: Quotas, configs: readonly quota.QuotaConfig[]): Quotas {
  const after = new Map(before);
  for (const config of configs) {
    after.delete(config.role);
    if (amountsOf(config.guarantees).size > 0 || amountsOf(config.limits).size > 0) after.set(config.role, config);
  }
  return after;
}

/** Rejects a limit below the role's current usage. */
function validateLimits({ allocator }: Context, configs: readonly quota.QuotaConfig[]): Rejection | undefined {
  const uses = new Map(allocator.roles().map(({ name, consumed }) => [name, consumed]));
  for (const { role, limits } of configs)
    for (const [name, limit] of amountsOf(limits)) {
      const used = uses.get(role)?.get(name) ?? 0;
      if (used > limit)
        return invalid(
          `Invalid QuotaConfig: role '${role}' uses ${used} ${name}, more than the limit of ${limit}: use 'force' to set it anyway`,
        );
    }
  return undefined;
}

/**
 * Rejects guarantees that exceed the cluster's capacity. Only resources whose total guarantee increases are checked.
 */
function validateCapacity({ state }: Context, after: Quotas): Rejection | undefined {
  const before = guaranteedBy(state.quotas);
  const wanted = guaranteedBy(after);
  const raised = [...wanted].filter(([name, amount]) => amount > (before.get(name) ?? 0));
  if (raised.length === 0) return undefined;
  const capacity = new Map<string, number>();
  for (const { total } of state.agents.values()) addScalars(capacity, total, ({ kind }) => !kind.revocable);
  for (const [name, amount] of raised) {
    const available = (capacity.get(name) ?? 0) / 1000;
    if (amount > available)
      return reject(
        'conflict',
        `Invalid QuotaConfig: guarantees of ${amount} ${name} exceed the cluster capacity of ${available}: use 'force' to set them anyway`,
      );
  }
  return undefined;
}

/** Sums all guarantees in natural units. A role's guarantee already includes those of its descendants. */
function guaranteedBy(quotas: Quotas): Amounts {
  const sums = new Map<string, number>();
  for (const { role, guarantees = {} } of quotas.values())
    for (const [name, { value }] of Object.entries(guarantees))
      if (!isCovered(quotas, role, name)) sums.set(name, (sums.get(name) ?? 0) + value);
  return sums;
}

function isCovered(quotas: Quotas, role: string, name: string): boolean {
  for (let above = parentRole(role); above !== undefined; above = parentRole(above))
    if (quotas.get(above)?.guarantees?.[name] !== undefined) return true;
  return false;
}

/**
 * Rescinds outstanding offers that exceed a limit or are needed for a guarantee in `configs`. Best effort; stops once
 * no conflict remains.
 */
export function* rescindConflictingOffers(
  context: Context,
  configs: readonly quota.QuotaConfig[],
): Generator<void, void> {
  const { offers } = context.state;
  const uses = new Map(context.allocator.roles().map((use) => [use.name, use]));
  const excess = excessOf(configs, uses);
  const missing = missingOf(configs, uses);
  const isSettled = () => excess.size === 0 && missing.size === 0;
  if (isSettled()) return;
  const guaranteed = new Set(
    configs.filter(({ guarantees }) => amountsOf(guarantees).size > 0).map(({ role }) => role),
  );
  for (const offer of [...offers.values()]) {
    const counted = sumQuotaScalars(offer.resources);
    const roles = listRoleAndAncestors(offer.role);
    const isGuarded = roles.some((role) => guaranteed.has(role));
    const isExcess = roles.some((role) => reduces(counted, excess.get(role)));
    if ((isExcess || (!isGuarded && reduces(counted, missing))) && offers.get(offer.id) === offer) {
      rescindOffer(context, offer);
      for (const role of roles) lessen(excess, role, counted);
      if (!isGuarded) subtract(missing, counted);
    }
    yield;
    if (isSettled()) return;
  }
}

/** Returns how far each role's usage and offers, including descendants, exceed its limits, in thousandths. */
function excessOf(configs: readonly quota.QuotaConfig[], uses: Uses): Excess {
  const excess: Excess = new Map();
  for (const { role, limits } of configs)
    for (const [name, limit] of amountsOf(limits)) {
      const over = usedOrOffered(uses.get(role), name) - toMilli(limit);
      if (over > 0) excess.set(role, (excess.get(role) ?? new Map()).set(name, over));
    }
  return excess;
}

/** Returns the part of the guarantees that neither usage nor offers cover, in thousandths. */
function missingOf(configs: readonly quota.QuotaConfig[], uses: Uses): Map<string, number> {
  const missing = new Map<string, number>();
  for (const { role, guarantees } of configs)
    for (const [name, amount] of amountsOf(guarantees)) {
      const shortfall = toMilli(amount) - usedOrOffered(uses.get(role), name);
      if (shortfall > 0) missing.set(name, (missing.get(name) ?? 0) + shortfall);
    }
  return missing;
}

/** Returns a role's consumed plus offered amount of a resource, in thousandths. */
function usedOrOffered(use: RoleUsage | undefined, name: string): number {
  return toMilli(use?.consumed.get(name) ?? 0) + toMilli(use?.offeredQuota.get(name) ?? 0);
}

function lessen(excess: Excess, role: string, amounts: Amounts): void {
  const over = excess.get(role);
  if (over === undefined) return;
  subtract(over, amounts);
  if (over.size === 0) excess.delete(role);
}

function reduces(amounts: Amounts, wanted: Amounts | undefined): boolean {
  for (const [name, milli] of amounts) if (milli > 0 && (wanted?.get(name) ?? 0) > 0) return true;
  return false;
}

function subtract(from: Map<string, number>, amounts: Amounts): void {
  for (const [name, milli] of amounts) {
    const left = (from.get(name) ?? 0) - milli;
    if (left > 0) from.set(name, left);
    else from.delete(name);
  }
}

/** Returns the scalars that count against quota, in thousandths. */
export function sumQuotaScalars(resources: Resources): Amounts {
  const amounts = new Map<string, number>();
  addScalars(amounts, resources, isQuotaResource);
  return amounts;
}

type Entry = Resources['entries'][number];

/** Returns whether an offered resource counts against quota: it is unreserved and not revocable. */
function isQuotaResource({ kind }: Entry): boolean {
  return kind.reservations.length === 0 && !kind.revocable;
}

/** Adds the scalars that satisfy `counts` to `to`, in thousandths. */
function addScalars(to: Map<string, number>, resources: Resources, counts: (entry: Entry) => boolean): void {
  for (const entry of resources.entries)
    if (entry.kind.type === 'SCALAR' && counts(entry))
      to.set(entry.kind.name, (to.get(entry.kind.name) ?? 0) + entry.milli);
}

function quotaAmounts({ guarantees, limits }: quota.QuotaConfig): QuotaAmounts {
  return { guarantees: amountsOf(guarantees), limits: amountsOf(limits) };
}

function amountsOf(scalars: Readonly<Record<string, mesos.Value_Scalar>> = {}): Amounts {
  return new Map(Object.entries(scalars).map(([name, { value }]) => [name, value]));
}

function invalid(message: string): Rejection {
  return reject('invalid', message);
}
