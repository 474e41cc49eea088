/** Builds the API reports of projects and releases. Any account that may see the project's role may read them. Pure. */

import type { ProjectSummary, ReleaseResource } from '../../api/projects.js';
import { judgeProject, judgeRelease, type ReleaseFacts } from '../../diagnosis/release-verdict.js';
import { judgeJob } from '../../diagnosis/run-verdict.js';
import { nameOf } from '../../plan/planner.js';
import { isReleaseActive, type Project, type Release, type ReleaseStep } from '../../records/projects.js';
import type { Verdict } from '../../records/verdict.js';
import { formatRoute } from '../../spec/network/routes.js';
import { type ServiceSpec, serviceNameOf } from '../../spec/project-spec.js';
import { findService, imagesOfService, needsOf, rollbackTargetOf, runsMigrations } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import { currentReleaseOf, currentServicesOf } from '../state/projects.js';
import { appFactsOf, assessmentOf } from './app-facts.js';
import { jobFactsOf } from './job-facts.js';
import { secretChangesOf } from './release-secrets.js';

/** Collects the inputs of a release's verdict, including the current verdict of each service. */
export function releaseFactsOf(view: ServicesView, jobs: JobsView, release: Release, now: number): ReleaseFacts {
  const services = new Map<string, Verdict>();
  for (const id of Object.keys(release.steps)) {
    const [app, job] = [view.apps.get(id), jobs.jobs.get(id)];
    if (app !== undefined) services.set(id, assessmentOf(view, app, now).verdict);
    if (job !== undefined) services.set(id, judgeJob(jobFactsOf(jobs, job)));
  }
  return { release, services, needsOf: (id) => needsOf(release.plan.spec, id).map(([needed]) => needed) };
}

export function projectSummaryOf(view: ServicesView, jobs: JobsView, project: Project, now: number): ProjectSummary {
  const facts = releaseFactsOf(view, jobs, project[0], now);
  const { isStopped, spec } = currentReleaseOf(project).plan;
  const services = currentServicesOf(view, jobs, project).flatMap(({ deployed, isModified, service }) => {
    const { id } = service.spec;
    const [app, verdict] = [view.apps.get(id), facts.services.get(id)];
    if (verdict === undefined) return [];
    const { ready, wanted } = app === undefined ? { ready: undefined, wanted: undefined } : appFactsOf(view, app, now);
    const routes = app?.spec.routes?.map(formatRoute) ?? [];
    return {
      ...describeService(id, deployed),
      wanted,
      ready,
      routes,
      modified: isModified,
      deferred: service.deferred ?? [],
      verdict,
    };
  });
  return {
    name: spec.name,
    role: spec.role,
    labels: spec.labels,
    stopped: isStopped === true,
    modified: services.some(({ modified }) => modified),
    release: toReleaseResource(view, facts),
    rollback_to: rollbackTargetOf(project)?.number,
    services,
    verdict: judgeProject(facts),
  };
}

export function releaseResourceOf(view: ServicesView, jobs: JobsView, release: Release, now: number): ReleaseResource {
  const facts = isReleaseActive(release) ? releaseFactsOf(view, jobs, release, now) : undefined;
  return toReleaseResource(view, facts ?? { release, services: new Map(), needsOf: () => [] });
}

function toReleaseResource(view: ServicesView, facts: ReleaseFacts): ReleaseResource {
  const { endedAt, number, plan, project, state, steps } = facts.release;
  return {
    project,
    number,
    action: plan.action,
    restores: plan.restores,
    state,
    by: plan.by.principal,
    created_at: new Date(plan.createdAt).toISOString(),
    ended_at: endedAt === undefined ? undefined : new Date(endedAt).toISOString(),
    services: Object.entries(steps).map(([id, step]) => {
      const isAsBefore =
        step.state === 'restoring' || step.state === 'restored' || (step.state === 'waiting' && endedAt !== undefined);
      const earlier = isAsBefore && step.change !== 'none' ? (plan.before?.[id] ?? null) : undefined;
      const kept = step.state === 'kept' && plan.action === 'rollback' ? plan.before?.[id] : undefined;
      return {
        ...describeService(id, kept ?? (earlier === undefined ? findService(plan.spec, id) : earlier)),
        change: step.change,
        state: step.state,
        migrates: (step.migration === 'due' && runsMigrations(plan)) || step.runId !== undefined,
        run: step.runId,
        message: step.keptBecause ?? describeProgress(facts, id, step),
      };
    }),
    secrets: secretChangesOf(view, facts.release),
    verdict: judgeRelease(facts),
  };
}

function describeProgress(
  { needsOf, release, services }: ReleaseFacts,
  id: string,
  { state, stop }: ReleaseStep,
): string | undefined {
  if (!isReleaseActive(release)) return release.failure?.serviceId === id ? release.failure.reason : undefined;
  if (state === 'applying' || state === 'restoring') return services.get(id)?.message;
  const jobs = Object.keys(release.steps).filter((job) =>
    release.steps[job]?.switches?.some(({ from }) => from === id),
  );
  if (stop !== undefined && jobs.length > 0)
    return `${nameOf(id)} is stopped for ${jobs.map(serviceNameOf).join(', ')}.`;
  const awaited = needsOf(id).filter((needed) => release.steps[needed]?.state !== 'applied');
  return state === 'waiting' && release.state === 'applying' && awaited.length > 0
    ? `${nameOf(id)} waits for ${awaited.map(serviceNameOf).join(', ')}.`
    : undefined;
}

function describeService(id: string, service: ServiceSpec | null | undefined) {
  const images = service ? imagesOfService(service) : [];
  return {
    name: serviceNameOf(id),
    kind: id.startsWith('/') ? ('app' as const) : ('job' as const),
    id: nameOf(id),
    images,
  };
}
