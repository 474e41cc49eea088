/**
 * Advances the active release of each changed project through its states. A step of a release is stored in the same
 * write as the deployment or run that it starts, so a takeover repeats no step. A takeover does restart the release's
 * timers and image pulls.
 */

import { formatDuration } from '../../../base/text/duration.js';
import type { TimerHandle } from '../../../base/timers.js';
import { findAwaitedVerdict } from '../../diagnosis/release-verdict.js';
import { nameOf } from '../../plan/planner.js';
import { isReleaseActive, type Release, type ReleaseFailure } from '../../records/projects.js';
import { isResidentApp, neverRunsTwice } from '../../spec/app-traits.js';
import { isDeepEqual } from '../../spec/configuration.js';
import { markConfigurationHealthy } from '../apps/history.js';
import { reserveScopeNames } from '../apps/scope-tracker.js';
import { imagesOfService, targetOf } from '../model/releases.js';
import type { ServicesEvent } from '../protocol/protocol.js';
import { releaseFactsOf } from '../read/project-reports.js';
import { isSuspect } from '../rollouts/check-requests.js';
import { ProgressClock } from '../state/progress-clock.js';
import { deployedServiceOf } from '../state/projects.js';
import type { RequestCheck } from '../state/request-check.js';
import type { ServicesContext } from '../step/context.js';
import { findAwaitedVolume } from '../volumes/shared-volumes.js';
import { applySteps, removedBy } from './apply-release.js';
import { checkCallers } from './check-callers.js';
import { observeWriters } from './data-risk.js';
import { awaitMigrations, recordMigrations } from './migrations.js';
import { reviewRestore } from './review-restore.js';
import { endRelease, failRelease, rollBack } from './roll-back.js';
import { appStatusOf, deployService } from './services.js';
import { awaitIngresses, withObstacle, withStep } from './steps.js';
import { releaseIdOf, storeRelease } from './store-release.js';
import { reviewStops } from './volume-switches.js';

/** Interval at which an active release is re-evaluated, because its verdict can change with time alone. */
const REVIEW_INTERVAL_MS = 1000;

/** In-memory state of an active release. */
interface Progress {
  readonly plan: Release['plan'];
  readonly clock: ProgressClock;
  readonly callerChecks: Map<string, RequestCheck>;
  /** The states of the release and its steps when the clock was last reset. */
  states?: string;
  /** Since when the changed services have been ready, in monotonic ms. */
  stableSinceMs?: number | undefined;
  /** Pending and failed image pulls, by pull id. The entry of a failed pull holds the cause. */
  pulls?: Map<string, ReleaseFailure>;
  timer?: TimerHandle;
}

export class ReleaseRunner {
  readonly #context: ServicesContext;
  readonly #progress = new Map<string, Progress>();

  constructor(context: ServicesContext) {
    this.#context = context;
  }

  /** Advances the releases of all changed projects. Returns whether a release has changed. */
  run(): boolean {
    const { changedProjects, state, timers } = this.#context;
    let hasChanged = false;
    for (const name of [...changedProjects]) {
      reviewRestore(this.#context, name);
      recordMigrations(this.#context, name);
      changedProjects.delete(name);
      const [before] = state.projects.get(name) ?? [];
      timers.cancel(this.#progress.get(name)?.timer);
      const observed = before && this.#withWriters(before);
      const advanced = observed !== undefined && isReleaseActive(observed) ? this.#advance(observed) : observed;
      const release = advanced && reviewStops(this.#context, advanced);
      if (release !== undefined && release !== before) storeRelease(this.#context, release);
      hasChanged ||= release !== before;
      if ((release === undefined || !isReleaseActive(release)) && this.#progress.delete(name))
        reserveScopeNames(this.#context, name, []);
    }
    return hasChanged;
  }

  handlePull({ failure, id }: Extract<ServicesEvent, { readonly kind: 'image-pulled' }>): void {
    const [name = ''] = id.split('/');
    const pulls = this.#progress.get(name)?.pulls;
    const serviceId = pulls?.get(id)?.serviceId;
    if (serviceId === undefined) return;
    if (failure === undefined) pulls?.delete(id);
    else
      pulls?.set(id, {
        code: 'image-unavailable',
        serviceId,
        reason: `${nameOf(serviceId)} cannot get its image: ${failure}.`,
      });
    this.#context.projectChanged(name);
  }

  /** Records what has run on the volumes. This continues after a release, because an app can be changed outside one. */
  #withWriters(release: Release): Release {
    const { writers, writtenMounts } = observeWriters(this.#context, release, 'hasRun');
    const isSame = writers === release.writers && writtenMounts === release.writtenMounts;
    return isSame ? release : { ...release, writers, writtenMounts };
  }

  #advance(active: Release): Release {
    const context = this.#context;
    const progress = this.#progressOf(active);
    progress.timer = context.after(REVIEW_INTERVAL_MS, () => context.projectChanged(active.project));
    // Do not advance the release or its clocks while disconnected from the master, because task states are unknown.
    if (!context.state.framework.isConnected) {
      progress.stableSinceMs = undefined;
      progress.clock.update(context.now.monotonicMs, false);
      return active;
    }
    const [release, cause] = this.#step(active, progress);
    const failure = cause ?? this.#findMissedDeadline(release, progress);
    if (failure === undefined) return release;
    if (failure.code === 'superseded') return endRelease(context, { ...release, failure }, 'superseded');
    return failRelease(context, release, failure, release.plan.spec.release.onFailure);
  }

  #progressOf({ plan, project, steps }: Release): Progress {
    const known = this.#progress.get(project);
    if (known?.plan === plan) return known;
    const progress = { plan, clock: new ProgressClock(), callerChecks: new Map() };
    this.#progress.set(project, progress);
    const added = Object.keys(steps).flatMap((id) => {
      const target = targetOf(plan, id);
      return target?.kind === 'app' && steps[id]?.change === 'create' ? target.spec : [];
    });
    reserveScopeNames(this.#context, project, added);
    return progress;
  }

  #step(active: Release, progress: Progress): readonly [Release, ReleaseFailure?] {
    const obstacle = awaitIngresses(this.#context, active);
    if (obstacle !== undefined) return [withObstacle(active, obstacle)];
    if (active.state === 'rolling-back') {
      const outcome = rollBack(this.#context, active);
      return 'code' in outcome ? [active, outcome] : [outcome];
    }
    if (active.state === 'preparing') return this.#prepare(active, progress);
    const [release, ofStep] = applySteps(this.#context, withObstacle(active, undefined));
    const failure = ofStep ?? checkCallers(this.#context, release, progress.callerChecks);
    return failure === undefined ? [this.#stabilize(release, progress)] : [release, failure];
  }

  #prepare(active: Release, progress: Progress): readonly [Release, ReleaseFailure?] {
    const context = this.#context;
    progress.pulls ??= this.#pullAhead(active);
    const pulls = [...progress.pulls.values()];
    const failure = pulls.find(({ code }) => code === 'image-unavailable');
    if (failure !== undefined) return [active, failure];
    const volume = active.plan.action === 'stop' ? undefined : findAwaitedVolume(context.state, active.plan);
    const obstacle =
      awaitMigrations(context, active) ??
      pulls[0] ??
      (volume && { code: volume.code, reason: `${volume.cause}.`, advice: volume.advice });
    return [obstacle === undefined ? { ...active, state: 'applying', obstacle } : withObstacle(active, obstacle)];
  }

  /**
   * Starts image pulls for apps that stop before their replacement starts, and returns the pending pulls. Such an app
   * would otherwise be down during the pull, or indefinitely if the pull fails.
   */
  #pullAhead(release: Release): Map<string, ReleaseFailure> {
    const { jobs, outbox, state } = this.#context;
    const pulls = new Map<string, ReleaseFailure>();
    for (const [serviceId, { change }] of Object.entries(release.steps)) {
      const deployed = deployedServiceOf(state, jobs, serviceId);
      const target = targetOf(release.plan, serviceId);
      if (deployed === undefined || change !== 'update') continue;
      if (target?.kind !== 'app' || target.spec.instances === 0) continue;
      const { imageDigests, spec } = target;
      const stopsFirst = isResidentApp(spec) || neverRunsTwice(spec) || spec.upgradeStrategy.minimumHealthCapacity < 1;
      const isSame = isDeepEqual(imagesOfService(target), imagesOfService(deployed));
      const agentIds = [
        ...new Set([...state.instancesOf(serviceId).values()].flatMap(({ place }) => place?.agentId ?? [])),
      ];
      if (!stopsFirst || isSame || agentIds.length === 0) continue;
      const id = `${releaseIdOf(release)}${serviceId}`;
      pulls.set(id, {
        code: 'starting',
        serviceId,
        reason: `The agents of ${nameOf(serviceId)} are pulling its image.`,
      });
      outbox.push({ type: 'afterPersist', kind: 'pull-image', id, agentIds, spec, imageDigests });
    }
    return pulls;
  }

  #stabilize(active: Release, progress: Progress): Release {
    const context = this.#context;
    const { now, state } = context;
    const steps = Object.entries(active.steps).filter(([, { change }]) => change !== 'remove');
    if (steps.some(([, step]) => step.state === 'waiting' || step.state === 'applying')) return active;
    const changed = steps.flatMap(([id, { change }]) => (change === 'none' ? [] : (state.appEntry(id) ?? [])));
    const running = changed.filter(({ app }) => app.spec.instances > 0);
    const isStable = running.every(({ app }) => appStatusOf(context, app.spec.id)?.isSettled);
    progress.stableSinceMs = isStable ? (progress.stableSinceMs ?? now.monotonicMs) : undefined;
    const leftMs =
      (running.length === 0 ? 0 : this.#stableForMs(active)) -
      now.monotonicMs +
      (progress.stableSinceMs ?? now.monotonicMs);
    if (!isStable || leftMs >= 1 || this.#awaitRequests(active, progress)) {
      if (isStable && leftMs >= 1 && leftMs < REVIEW_INTERVAL_MS)
        context.after(leftMs, () => context.projectChanged(active.project));
      return active.state === 'stabilizing' ? active : { ...active, state: 'stabilizing' };
    }
    for (const appEntry of running) markConfigurationHealthy(context, appEntry, appEntry.app.lastConfigChangeAt);
    let release = active;
    // Remove services only after the stability period, because a newly deployed service may be their replacement.
    for (const id of removedBy(active))
      if (deployService(context, active, id, null) === undefined) release = withStep(release, id, { state: 'applied' });
    if (!steps.some(([, step]) => step.state === 'kept')) return endRelease(context, release, 'succeeded');
    return endRelease(
      context,
      { ...release, failure: { code: 'refused', reason: 'It restored only some services.' } },
      'failed',
    );
  }

  /**
   * Starts each check's wait for a first answer, and returns whether further requests must decide about a service. Call it
   * when the release would otherwise succeed.
   */
  #awaitRequests(release: Release, progress: Progress): boolean {
    const checks = this.#checksOf(release, progress);
    for (const check of checks) check.awaitAnswer(this.#context.now.monotonicMs);
    return checks.some((check) => isSuspect(this.#context, check));
  }

  #checksOf({ steps }: Release, { callerChecks }: Progress): readonly RequestCheck[] {
    const changed = Object.keys(steps).filter((id) => steps[id]?.change !== 'none' && steps[id]?.change !== 'remove');
    return [...changed.flatMap((id) => this.#context.state.appEntry(id)?.requestCheck ?? []), ...callerChecks.values()];
  }

  #stableForMs({ plan }: Release): number {
    const seconds = plan.spec.release.stableForSeconds;
    return seconds === undefined ? this.#context.stabilityPeriodMs : seconds * 1000;
  }

  /**
   * Returns a failure if the release has missed its progress deadline. Progress is a step's new state, or more ready
   * instances than before. The clock stops during a migration or a pause, and while a request check waits for more requests.
   */
  #findMissedDeadline(release: Release, progress: Progress): ReleaseFailure | undefined {
    if (!isReleaseActive(release)) return undefined;
    const { jobs, now, state } = this.#context;
    const steps = Object.entries(release.steps);
    const states = [release.state, ...steps.map(([, step]) => step.state)].join();
    if (states !== progress.states) progress.clock.reset();
    progress.states = states;
    const begun = steps.flatMap(([id, step]) => (step.state === 'applying' || step.state === 'restoring' ? id : []));
    progress.clock.noteReady(begun.reduce((sum, id) => sum + (appStatusOf(this.#context, id)?.ready ?? 0), 0));
    const isMigrating = ({ runId }: Release['steps'][string]) =>
      ['starting', 'running'].includes(jobs.findRun(runId ?? '')?.state ?? '');
    const isPaused =
      begun.length > 0 && begun.every((id) => ['awaiting', 'paused'].includes(state.rolloutOf(id)?.state ?? ''));
    const isChecking = this.#checksOf(release, progress).some(
      (check) => check.comparison.failure === undefined && isSuspect(this.#context, check),
    );
    const awaitsWork = release.obstacle?.code === 'running' || steps.some(([, step]) => isMigrating(step));
    const isHalted = isPaused || isChecking || awaitsWork;
    const elapsedMs = progress.clock.update(now.monotonicMs, !isHalted);
    const deadlineMs = release.plan.spec.release.deadlineSeconds * 1000;
    if (elapsedMs < deadlineMs + (release.state === 'stabilizing' ? this.#stableForMs(release) : 0)) return undefined;
    const facts = releaseFactsOf(state, jobs, release, now.unixMs);
    const cause = release.state === 'rolling-back' ? facts.services.get(begun[0] ?? '') : findAwaitedVerdict(facts);
    const serviceId = [...facts.services].find(([, verdict]) => verdict === cause)?.[0];
    const reason =
      `It made no progress for ${formatDuration(deadlineMs)}. ${release.obstacle?.reason ?? cause?.message ?? ''}`.trimEnd();
    return { code: 'deadline-exceeded', serviceId, reason, taskId: cause?.subject.task };
  }
}
