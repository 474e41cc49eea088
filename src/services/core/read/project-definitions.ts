/** Expands a project request into app and job definitions, so that the checks for apps and jobs also cover projects. */
import type { AppSpec } from '../../spec/app-spec.js';
import type { RunSpec } from '../../spec/job-spec.js';
import type { ProjectSpec, ServiceSpec } from '../../spec/project-spec.js';
import { rollbackTargetOf } from '../model/releases.js';
import type { ServicesView } from '../model/view.js';
import type { JobsView } from '../protocol/job-protocol.js';
import type { ProjectChange } from '../protocol/project-protocol.js';
import type { DefinitionChange, ServicesChange } from '../protocol/protocol.js';
import { currentSpecOf, findProject } from '../state/projects.js';

/**
 * Returns the project definition that the request would bring into effect. Undefined if there is none, or if the
 * project or release does not exist.
 */
export function targetSpecOf(view: ServicesView, jobs: JobsView, change: ProjectChange): ProjectSpec | undefined {
  if (change.action === 'deploy') return change.spec;
  const project = findProject(view, jobs, change.name);
  if (project === undefined) return undefined;
  if (change.action === 'restart' || change.action === 'start') return currentSpecOf(view, jobs, project);
  return change.action === 'rollback' ? rollbackTargetOf(project, change.release)?.plan.spec : undefined;
}

/** Returns the request that would store a project's target definitions all at once. Other requests are returned as they are. */
export function toDefinitionChange(view: ServicesView, jobs: JobsView, change: ServicesChange): DefinitionChange {
  if (change.type !== 'project') return change;
  const services = Object.values(targetSpecOf(view, jobs, change)?.services ?? {});
  return {
    type: 'apps',
    apps: services.flatMap(({ kind, spec }) =>
      kind === 'app' ? { id: spec.id, spec, basedOn: view.apps.get(spec.id)?.version ?? null } : [],
    ),
    jobs: services.flatMap(({ kind, spec }) =>
      kind === 'job' ? { change: { type: 'put-job', spec }, basedOn: jobs.jobs.get(spec.id)?.version ?? null } : [],
    ),
    force: false,
    isDryRun: 'isDryRun' in change && change.isDryRun,
    boundRoles: change.boundRoles,
  };
}

/** Returns the ids of the services whose new definitions the request leaves postponed. A restart applies them all. */
export function deferredIdsOf(view: ServicesView, jobs: JobsView, change: ServicesChange): readonly string[] {
  if (change.type !== 'project' || change.action === 'restart') return [];
  const services = Object.values(targetSpecOf(view, jobs, change)?.services ?? {});
  return services.flatMap(({ deferred, spec }) => (deferred ? spec.id : []));
}

export function workloadOf({ kind, spec }: ServiceSpec): AppSpec | RunSpec {
  return kind === 'app' ? spec : spec.run;
}
