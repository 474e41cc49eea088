/** Starts each service of a release once its dependencies are met, and tracks its progress. */

import { canUpdateWithoutRestart } from '../../api/messages/describe-change.js';
import { judgeRun } from '../../diagnosis/run-verdict.js';
import { nameOf } from '../../plan/planner.js';
import { isRunFinished } from '../../records/jobs.js';
import type { Release, ReleaseFailure, ReleaseStep } from '../../records/projects.js';
import { needsNewTasks } from '../../spec/configuration.js';
import type { NeedCondition, ServiceSpec } from '../../spec/project-spec.js';
import { needsOf, prerequisitesOf, runsMigrations, targetOf } from '../model/releases.js';
import type { ServicesContext } from '../step/context.js';
import { findKeptServices } from './data-risk.js';
import { findReleaseRefusal } from './guard-volumes.js';
import { appStatusOf, changeRun, deployService, handOverRoutes } from './services.js';
import { awaitPredecessors, awaitsRouteMove, watchApp, withStep } from './steps.js';
import { awaitSwitch, findAppsToStop, findInterruptedSwitch, stopApp } from './volume-switches.js';

type Outcome = Partial<ReleaseStep> | ReleaseFailure;

/** Returns the release with the progress of its steps, and the first failure among them. */
export function applySteps(context: ServicesContext, active: Release): readonly [Release, ReleaseFailure?] {
  const interruption = findInterruptedSwitch(context, active);
  if (interruption !== undefined) return [active, interruption];
  let release = keepUpgradedServices(context, active);
  const ids = Object.keys(release.steps);
  for (const id of release.plan.isStopped ? ids.toReversed() : ids) {
    const [step, target] = [release.steps[id], targetOf(release.plan, id)];
    if (step === undefined || target === undefined) continue;
    const users = step.state === 'waiting' && isDue(context, release, id) ? findAppsToStop(context, release, id) : [];
    for (const user of users) {
      const stopped = stopApp(context, release, user);
      if ('code' in stopped) return [release, stopped];
      release = stopped;
    }
    if (users.length > 0) continue;
    const outcome =
      step.state === 'waiting' ? begin(context, release, step, target) : follow(context, release, step, target);
    if ('code' in outcome) return [release, outcome];
    release = withStep(release, id, outcome);
  }
  const failure = handOverRoutes(context, release);
  return failure === undefined ? [release] : [release, failure];
}

/**
 * Marks the waiting services of a rollback as `kept` if going back would now risk their data. A new image may have
 * started since the rollback was requested.
 */
function keepUpgradedServices(context: ServicesContext, active: Release): Release {
  const { number, plan, steps } = active;
  if (plan.action !== 'rollback' || plan.acceptsDataRisk) return active;
  const waiting = Object.keys(steps).filter((id) => steps[id]?.state === 'waiting');
  const restored = Object.fromEntries(waiting.map((id) => [id, targetOf(plan, id) ?? null]));
  let release = active;
  for (const [id, keptBecause] of findKeptServices(context, active, { spec: plan.spec, restored, target: number })) {
    const configId = context.state.apps.get(id)?.lastConfigChangeAt;
    release = withStep(release, id, { change: 'none', state: 'kept', keptBecause, configId });
  }
  return release;
}

/** Returns the ids of the services that the release removes, with dependents before their dependencies. */
export function removedBy({ steps }: Release): readonly string[] {
  return Object.keys(steps)
    .filter((id) => steps[id]?.change === 'remove')
    .toReversed();
}

function begin(context: ServicesContext, release: Release, step: ReleaseStep, target: ServiceSpec): Outcome {
  const { id } = target.spec;
  const { action } = release.plan;
  if (awaitsRouteMove(context, release, id, (one) => prerequisitesOf(release.plan.spec, one))) return {};
  if (!isDue(context, release, id) || awaitSwitch(context, release, id)) return {};
  // The version of a superseded release may have started on a protected volume since the request was checked.
  const risk = findReleaseRefusal(context, release, [target]);
  if (risk !== undefined) return { code: 'refused', serviceId: id, reason: `${nameOf(id)} was refused: ${risk}.` };
  if (awaitPredecessors(context, release, target, removedBy(release))) return {};
  const app = context.state.apps.get(id);
  const isSame =
    app !== undefined &&
    target.kind === 'app' &&
    target.spec.instances > 0 &&
    canUpdateWithoutRestart(app.spec, target.spec);
  // Restart a failed app even if its definition is unchanged, so that its failure count starts from zero.
  const restarts = isSame && (action === 'restart' || appStatusOf(context, id)?.verdict.state === 'failed');
  const options = { isRollback: action !== 'deploy', restarts, restores: step.configId };
  const refusal = step.change === 'none' ? undefined : deployService(context, release, id, target, options);
  if (refusal !== undefined) return refusal;
  if (target.kind === 'app')
    return { state: 'applying', configId: context.state.apps.get(id)?.lastConfigChangeAt, stop: undefined };
  if (step.migration !== 'due' || !runsMigrations(release.plan)) return { state: 'applied' };
  const result = changeRun(context, release, { type: 'run-job', jobId: id });
  const [run] = 'jobs' in result ? (result.jobs ?? []) : [];
  if (run?.type === 'run') return { state: 'applying', runId: run.run.id };
  return {
    code: 'refused',
    serviceId: id,
    reason: `${id} could not run: ${result.type === 'refused' ? result.message : 'it was deleted'}.`,
  };
}

/** Whether the service's step may begin. A service starts after those that it needs, and stops before them. */
function isDue(context: ServicesContext, release: Release, id: string): boolean {
  const { plan, steps } = release;
  const isDefined = (other: string) => other.startsWith('/') || steps[other]?.state !== 'waiting';
  if (plan.isStopped === true) {
    const isStopping = (other: string) =>
      steps[other]?.state !== 'applied' && steps[other]?.state !== 'kept' && other.startsWith('/');
    const isNeeded = Object.keys(steps).some(
      (other) => isStopping(other) && needsOf(plan.spec, other).some(([needed]) => needed === id),
    );
    return id.startsWith('/') ? !isNeeded : prerequisitesOf(plan.spec, id).every(isDefined);
  }
  return (
    prerequisitesOf(plan.spec, id).every(isDefined) &&
    needsOf(plan.spec, id).every(([needed, condition]) => isMet(context, release, needed, condition))
  );
}

function isMet(context: ServicesContext, { steps }: Release, id: string, condition: NeedCondition): boolean {
  const step = steps[id];
  if (step === undefined || step.state === 'waiting') return false;
  if (condition === 'started') return step.state !== 'applying' || step.hasStarted === true;
  const status = appStatusOf(context, id);
  if (step.state === 'applying' || status === undefined) return step.state !== 'applying';
  return condition === 'ready'
    ? status.isServing
    : status.verdict.code === 'completed' || status.verdict.code === 'stopped';
}

function follow(context: ServicesContext, release: Release, step: ReleaseStep, target: ServiceSpec): Outcome {
  const { id } = target.spec;
  const overridden = {
    code: 'superseded',
    serviceId: id,
    reason: `${nameOf(id)} was changed outside the release.`,
  } as const;
  if (target.kind === 'app') {
    if (step.change === 'none') return {};
    const app = context.state.apps.get(id);
    if (app === undefined || app.isDeleting) return overridden;
    // Compare definitions rather than configuration ids, because a secret update changes only the id.
    const released = context.state.appEntry(id)?.appOf(step.configId ?? '');
    if (
      released === undefined ||
      needsNewTasks(released.spec, app.spec) ||
      context.state.rolloutOf(id)?.state === 'returning'
    )
      return overridden;
    const areNeedsReady = needsOf(release.plan.spec, id).every(
      ([needed]) => appStatusOf(context, needed)?.isServing !== false,
    );
    return { configId: app.lastConfigChangeAt, ...watchApp(context, release, id, areNeedsReady, 'applied') };
  }
  if (step.state !== 'applying') return {};
  const run = context.jobs.findRun(step.runId ?? '');
  if (run === undefined) return overridden;
  if (!isRunFinished(run)) return {};
  if (run.state === 'succeeded') return { state: 'applied' };
  const { code, message, subject } = judgeRun(run);
  return { code, serviceId: id, reason: message.replace(/\.?$/, '.'), taskId: subject.task };
}
