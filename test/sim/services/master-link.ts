/** Connects a services core to a real master core, as the scheduler's shell does. */

import { isRejection } from '../../../src/base/rejection.js';
import type { OperationToReconcile, ServicesEffect } from '../../../src/services/core/protocol/protocol.js';
import { RECLAIMS_LABEL } from '../../../src/wire/claims.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { toOfferBudgetRequest } from '../../../src/wire/offer-budget.js';
import { encodeOfferRequestUpdate, parseOfferReport } from '../../../src/wire/offer-requests.js';
import { parseTaskDigest } from '../../../src/wire/task-digests.js';
import type { FakeScheduler } from '../../unit/master/support/fake-scheduler.js';
import type { Harness } from '../../unit/master/support/harness.js';
import { FakeCluster } from './cluster.js';
import type { ServicesSimulation } from './services-simulation.js';

export const PORTS: mesos.Resource = {
  name: 'ports',
  type: 'RANGES',
  ranges: { range: [{ begin: 31_000, end: 32_000 }] },
};

/** Ignores the scheduler's calls, which go to the real master instead. */
export class UnusedCluster extends FakeCluster {
  override offer(): void {}
  override accept(): void {}
  override reconcile(): void {}
}

export class MasterLink {
  readonly scheduler: FakeScheduler;
  readonly #revived = new Set<string>();
  /** The calls for offers of a core that was told of a subscription before `subscribe` was called. */
  readonly #early: ServicesEffect[] = [];

  constructor(
    private readonly harness: Harness,
    private readonly world: ServicesSimulation,
    info: Partial<mesos.FrameworkInfo>,
  ) {
    this.scheduler = harness.scheduler({ ...info, labels: { labels: [{ key: RECLAIMS_LABEL, value: 'true' }] } });
  }

  /** Posts the master's events to the core, and returns whether there were any. */
  deliver(): boolean {
    const { scheduler, world } = this;
    if (scheduler.events.length === 0) return false;
    for (const { message, offers, rescind, update, update_operation_status: operation } of scheduler.events.splice(0)) {
      if (offers?.offers !== undefined) world.post({ kind: 'offers', offers: offers.offers });
      const report = message && parseOfferReport(message);
      if (report !== undefined) world.post({ kind: 'offer-report', report });
      const digest = message && parseTaskDigest(message);
      if (digest !== undefined && !isRejection(digest)) world.post({ kind: 'digest', digest });
      if (rescind !== undefined) world.post({ kind: 'rescinded', offerId: rescind.offer_id.value });
      if (update !== undefined) world.post({ kind: 'status', status: update.status });
      if (operation !== undefined) world.post({ kind: 'operation', status: operation.status });
    }
    return true;
  }

  /** Without `hasSeveralClaims`, the master acts like a release before 0.3.0. */
  perform(effect: ServicesEffect, hasSeveralClaims = true): void {
    const { scheduler } = this;
    if (scheduler.isClosed && ['request-offers', 'revive', 'suppress'].includes(effect.kind)) this.#early.push(effect);
    else if (effect.kind === 'accept') {
      const [accept, ...more_accepts] = (effect.parts ?? [effect]).map(({ offerIds, operations }) => ({
        offer_ids: offerIds.map((value) => ({ value })),
        operations: [...operations],
        filters: { refuse_seconds: 0 },
      }));
      scheduler.call({ type: 'ACCEPT', accept, more_accepts });
    } else if (effect.kind === 'decline') {
      const offer_ids = effect.offerIds.map((value) => ({ value }));
      scheduler.call({ type: 'DECLINE', decline: { offer_ids, filters: { refuse_seconds: effect.refuseSeconds } } });
    } else if (effect.kind === 'revive' || effect.kind === 'suppress') this.#changeOffers(effect);
    else if (effect.kind === 'request-offers') this.#requestOffers(effect);
    else if (effect.kind === 'kill') scheduler.kill(effect.taskId, effect.agentId);
    else if (effect.kind === 'acknowledge') scheduler.acknowledge(effect.status);
    else if (effect.kind === 'reconcile') scheduler.reconcile(...effect.tasks);
    else if (effect.kind === 'reconcile-operations') this.#reconcileOperations(effect.operations);
    else if (effect.kind === 'claim') this.#claim(effect, hasSeveralClaims);
  }

  #reconcileOperations(all: readonly OperationToReconcile[]): void {
    const operations = all.map(({ agentId, id }) => ({ operation_id: { value: id }, agent_id: { value: agentId } }));
    this.scheduler.call({ type: 'RECONCILE_OPERATIONS', reconcile_operations: { operations } });
  }

  setRoles(roles: readonly string[]): void {
    for (const role of this.scheduler.info.roles ?? []) if (!roles.includes(role)) this.#revived.delete(role);
    const framework_info = { ...this.scheduler.info, roles: [...roles] };
    this.scheduler.info = framework_info;
    const suppressed_roles = roles.filter((role) => !this.#revived.has(role));
    this.scheduler.call({ type: 'UPDATE_FRAMEWORK', update_framework: { framework_info, suppressed_roles } });
  }

  subscribe(): void {
    this.#revived.clear();
    this.scheduler.subscribe({ suppressed_roles: this.scheduler.info.roles ?? [this.scheduler.info.role ?? '*'] });
    for (const effect of this.#early.splice(0)) this.perform(effect);
  }

  #requestOffers({ update }: Extract<ServicesEffect, { readonly kind: 'request-offers' }>): void {
    if (this.scheduler.info.roles?.includes(update.role) === false) return;
    const outcome = this.scheduler.call({
      type: 'REQUEST',
      request: { requests: encodeOfferRequestUpdate(update) },
    });
    if (outcome?.status === 400) throw new Error(`REQUEST failed: ${JSON.stringify(outcome)}`);
  }

  #changeOffers(effect: Extract<ServicesEffect, { readonly kind: 'revive' | 'suppress' }>): void {
    const { scheduler } = this;
    if (effect.kind === 'revive' && effect.budgets.length > 0)
      scheduler.call({ type: 'REQUEST', request: { requests: effect.budgets.map(toOfferBudgetRequest) } });
    for (const role of effect.roles) this.#revived[effect.kind === 'suppress' ? 'delete' : 'add'](role);
    const roles = effect.roles.filter((role) => scheduler.info.roles?.includes(role));
    if (roles.length === 0 && effect.roles.length > 0) return;
    scheduler.call(
      effect.kind === 'revive' ? { type: 'REVIVE', revive: { roles } } : { type: 'SUPPRESS', suppress: { roles } },
    );
  }

  #claim({ id, request, role }: Extract<ServicesEffect, { readonly kind: 'claim' }>, hasSeveralClaims: boolean): void {
    const ignored = hasSeveralClaims ? {} : { id: 0, position: undefined, preferred_agents: [] };
    const key = { framework_id: { value: this.scheduler.id }, role, id, ...ignored };
    const outcome = this.harness.extensionCall(
      request ? { type: 'CLAIM', claim: { ...request, ...key } } : { type: 'RELEASE_CLAIM', release_claim: key },
    );
    if (outcome === undefined || !('extension' in outcome)) throw new Error(`CLAIM failed: ${JSON.stringify(outcome)}`);
    const { claim } = outcome.extension;
    const status = claim && { ...claim, max_claims: hasSeveralClaims ? claim.max_claims : undefined };
    this.world.post({
      kind: 'claim-result',
      role,
      id,
      result: status ? { type: 'status', status } : { type: 'released' },
    });
  }
}
