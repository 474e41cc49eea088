/**
 * The functional core of the services scheduler: events in, effects out (base/core.ts). A step handles its events in
 * order, runs due timers, reconciles changed apps and matches offers, each within a budget. Leftover work schedules
 * another step immediately.
 */

import { assert, unreachable } from '../../base/assert.js';
import type { Instant } from '../../base/clock.js';
import type { Core } from '../../base/core.js';
import { runDueTimers } from '../../base/timers.js';
import { isDeepEqual } from '../spec/configuration.js';
import { handleAgentReturns } from './agents/agent-returns.js';
import { applyAgentUpdates } from './agents/maintenance-drain.js';
import { autoscaleApps } from './apps/autoscale.js';
import { recordTraffic } from './apps/record-traffic.js';
import { ScopeTracker } from './apps/scope-tracker.js';
import { withAcceptedLosses } from './changes/accept-losses.js';
import { handleSecretListChange } from './changes/secret-updates.js';
import { TestAppExpiry } from './changes/test-app-expiry.js';
import { RunLimitTable } from './model/run-limits.js';
import type { ServicesView } from './model/view.js';
import { handleFailedAccept } from './offers/not-accepted.js';
import { OfferManager } from './offers/offer-manager.js';
import { findRollbackRisk } from './projects/data-risk.js';
import { handleGuardedRequest } from './projects/guard-volumes.js';
import { ReleaseRunner } from './projects/release-runner.js';
import { handleProjectRequest } from './projects/requests.js';
import type { JobsView } from './protocol/job-protocol.js';
import type { ServicesEffect, ServicesEvent } from './protocol/protocol.js';
import { reconcileChangedApps } from './reconcile/reconcile-loop.js';
import { recordAcknowledgement, recordForce, setIngresses } from './rollouts/ingress-blockers.js';
import { handleProbeResult } from './status/health.js';
import { handleStatus } from './status/status-updates.js';
import { ServicesContext, type ServicesCoreOptions } from './step/context.js';
import { StorageReconciler } from './storage/storage-reconciler.js';
import { handleDigest } from './takeover/reconcile-tasks.js';
import { handleConnected, handleDisconnected, load } from './takeover/take-over.js';
import { reconcileBackupJobs } from './volumes/backups.js';
import { handleIdentityReports } from './volumes/identities.js';
import { handleOperationStatus } from './volumes/operation-updates.js';
import { ReservationReconciler } from './volumes/reservation-reconciler.js';

export type { ServicesCoreOptions } from './step/context.js';

const DEFAULT_STEP_BUDGET = 500;

export class ServicesCore implements Core<ServicesEvent, ServicesEffect> {
  readonly #context: ServicesContext;
  readonly #scopes: ScopeTracker;
  readonly #releases: ReleaseRunner;
  readonly #testApp = new TestAppExpiry();
  readonly #stepBudget: number;
  #hasMore = false;

  constructor(options: ServicesCoreOptions) {
    const volumes = new ReservationReconciler(new StorageReconciler());
    this.#context = new ServicesContext(options, new OfferManager(), volumes, (old) =>
      findRollbackRisk(this.#context, old),
    );
    this.#scopes = new ScopeTracker(this.#context);
    this.#releases = new ReleaseRunner(this.#context);
    this.#stepBudget = options.stepBudget ?? DEFAULT_STEP_BUDGET;
  }

  /** Read-only state of the core. Consistent only between steps. */
  get view(): ServicesView {
    return this.#context.state;
  }

  get jobs(): JobsView {
    return this.#context.jobs;
  }

  step(events: readonly ServicesEvent[], now: Instant): readonly ServicesEffect[] {
    const context = this.#context;
    context.now = now;
    for (const event of events) this.#handle(event);
    if (!context.state.isLoaded) return context.outbox.take();
    runDueTimers(this.#context.timers, now.monotonicMs);
    context.options.jobs?.run(context.jobsHost);
    context.portCooldown.expireUntil(now.monotonicMs);
    const hasWork = context.incrementalWork.run();
    let hasApps = reconcileChangedApps(context, this.#stepBudget);
    // Reconcile again if a release advanced, so that the services that it starts are placed in this step.
    if (this.#releases.run()) hasApps = reconcileChangedApps(context, this.#stepBudget);
    context.volumes.run(context);
    this.#testApp.review(context);
    this.#scopes.run();
    // Send the roles first: the masters must know a new role before the offer manager sends REVIVE for it.
    this.#sendRoles();
    const hasOffers = context.offerManager.run(context);
    // Retry refused backup jobs after any request, which may have removed the cause of the refusal.
    context.state.haveBackupInputsChanged ||=
      context.state.backupRefusals.size > 0 && events.some(({ kind }) => kind === 'request' || kind === 'job-request');
    context.state.haveBackupInputsChanged ||= context.state.stoppingWithBackup.some(
      (id) => context.state.instancesOf(id).size === 0,
    );
    if (context.state.haveBackupInputsChanged || events.some(({ kind }) => kind === 'teams' || kind === 'connected'))
      reconcileBackupJobs(context);
    context.state.haveBackupInputsChanged = false;
    context.kills.send(context);
    this.#sendRoles();
    const hasChanges = hasApps || context.changed.size + context.changedProjects.size > 0;
    this.#hasMore = hasWork || hasOffers || hasChanges;
    return context.outbox.take();
  }

  nextDeadlineMs(): number | undefined {
    const { now, timers, options } = this.#context;
    if (this.#hasMore) return now.monotonicMs;
    const deadlines = [timers.nextDeadlineMs(), options.jobs?.nextDeadlineMs()].filter((ms) => ms !== undefined);
    return deadlines.length === 0 ? undefined : Math.min(...deadlines);
  }

  #sendRoles(): void {
    const { state, outbox } = this.#context;
    if (!state.haveRolesChanged()) return;
    const roles = [...state.roles].sort();
    outbox.push({ type: 'now', kind: 'roles', roles: roles.length === 0 ? ['*'] : roles });
  }

  #handle(event: ServicesEvent): void {
    const context = this.#context;
    const { state, offerManager, outbox, options, jobsHost, volumes } = context;
    const needsNoState = event.kind === 'loaded' || event.kind === 'tick' || event.kind === 'ingresses';
    assert(state.isLoaded || needsNoState, 'stored state must be loaded before other events are handled');
    switch (event.kind) {
      case 'loaded':
        load(context, event);
        break;
      case 'connected':
        context.connectedAtMs = context.now.monotonicMs;
        handleConnected(context, event);
        state.principal = event.principal;
        state.restoreRecord.observeCount(event.snapshotRestores);
        volumes.connected(context);
        context.invalidateCapacity();
        break;
      case 'disconnected':
        handleDisconnected(context);
        break;
      case 'offers':
        offerManager.offered(context, event.offers);
        break;
      case 'offer-report':
        offerManager.reported(event.report);
        break;
      case 'rescinded':
        offerManager.rescinded(event.offerId);
        break;
      case 'inverse-offers': {
        const offerIds = event.offers.map(({ id }) => id.value);
        outbox.push({ type: 'now', kind: 'accept-inverse', offerIds });
        break;
      }
      case 'image-pulled':
        this.#releases.handlePull(event);
        break;
      case 'tick':
        break;
      case 'status':
        handleStatus(context, event.status);
        break;
      case 'digest':
        handleDigest(context, event.digest);
        break;
      case 'operation':
        handleOperationStatus(context, event.status);
        break;
      case 'not-accepted':
        handleFailedAccept(context, event);
        break;
      case 'agents':
        if (handleIdentityReports(context, event)) break;
        handleAgentReturns(context, event);
        volumes.agentsChanged(context, event);
        applyAgentUpdates(context, event);
        offerManager.plans.invalidate();
        offerManager.claims.requestReview();
        break;
      case 'controller-result':
        volumes.storage.handleResult(context, event);
        break;
      case 'claim-result':
        offerManager.claims.handleResult(context, event);
        break;
      case 'secrets':
        handleSecretListChange(context, event);
        break;
      case 'teams': {
        const before = state.teams;
        state.teams = event.teams;
        options.jobs?.teamsChanged(before, jobsHost);
        context.invalidateCapacity();
        context.offerManager.reconsiderOffersForCapabilities();
        break;
      }
      case 'usage':
        state.usage = event.usage;
        autoscaleApps(context);
        break;
      case 'traffic':
        recordTraffic(context, event);
        break;
      case 'ingresses':
        setIngresses(context, event.ingresses);
        break;
      case 'routes-acknowledged':
        recordAcknowledgement(context, event.ingressId, event.revision);
        break;
      case 'run-limits': {
        const { all, deletedAccounts } = context.state.runLimits;
        if (isDeepEqual([all, deletedAccounts], [event.limits, event.deletedAccounts ?? []])) break;
        context.state.runLimits = new RunLimitTable(event.limits, event.deletedAccounts);
        options.jobs?.limitsChanged(jobsHost);
        break;
      }
      case 'quotas':
        if (!isDeepEqual(context.quotas, event.quotas)) offerManager.plans.invalidate();
        context.quotas = event.quotas;
        break;
      case 'probed':
        for (const result of event.results) handleProbeResult(context, result);
        break;
      case 'request': {
        const { by, change } = event;
        const answer = withAcceptedLosses(context, change, () =>
          change.type === 'project'
            ? handleProjectRequest(context, change, by)
            : handleGuardedRequest(context, change, by),
        );
        recordForce(context, change, answer);
        outbox.push({ type: 'afterPersist', kind: 'answer', id: event.id, answer });
        break;
      }
      case 'job-archive':
        options.jobs?.loadArchive(event.entries, jobsHost);
        break;
      case 'job-request':
        options.jobs?.request(event, jobsHost);
        break;
      default:
        unreachable(event);
    }
  }
}
