/** Warns of the deployment after which the masters cannot be downgraded, because it is the first to use a feature. Pure. */

import type { ServicesView } from '../core/model/view.js';
import type { JobsView } from '../core/protocol/job-protocol.js';
import type { DefinitionChange, ServicesChange } from '../core/protocol/protocol.js';
import { deferredIdsOf } from '../core/read/project-definitions.js';
import {
  featureLevelOf,
  newFeaturesOfApp,
  newFeaturesOfJob,
  newFeaturesOfProject,
} from '../spec/rules/definition-features.js';

/** The releases that are worth a warning, newest first. Ordinary use, such as the first project, rules out earlier ones. */
const RELEASES = [
  { name: '0.4.0', level: 7 },
  { name: '0.3.0', level: 6 },
];

/** `defined` is the expansion of `requested`. The jobs that `job run` submits are not deployments, and get no warning. */
export function downgradeWarnings(
  requested: ServicesChange,
  defined: DefinitionChange,
  view: ServicesView,
  jobs: JobsView,
): readonly string[] {
  if (defined.type !== 'apps') return [];
  const changes = defined.jobs?.map(({ change }) => change) ?? [];
  if (changes.some(({ type }) => type === 'run-job')) return [];
  const deferred = deferredIdsOf(view, jobs, requested);
  const isDeployment = requested.type === 'project' && requested.action === 'deploy';
  const uses = [
    ...defined.apps.map(({ id, spec }) => ({ id, features: spec === null ? [] : newFeaturesOfApp(spec) })),
    ...changes.flatMap((one) =>
      one.type === 'put-job' ? { id: one.spec.id, features: newFeaturesOfJob(one.spec) } : [],
    ),
    ...(isDeployment ? [{ id: requested.name, features: newFeaturesOfProject(requested.spec) }] : []),
  ];
  for (const { level, name } of RELEASES) {
    const isUnsupported = (feature: string) => featureLevelOf([feature]) > level;
    const first = uses.find(({ features, id }) => !deferred.includes(id) && features.some(isUnsupported));
    if (first === undefined || storesFeature(view, jobs, first.id, isUnsupported)) continue;
    const features = first.features.filter(isUnsupported).join(' and ');
    return [
      `this change applies ${features} to ${first.id.replace(/^\//, '')}. Once it is deployed, the masters can return to ${name} only by restoring an earlier snapshot.`,
    ];
  }
  return [];
}

/** Examines the app or job `id` first, which saves the scan when it is changed again. */
function storesFeature(view: ServicesView, { jobs }: JobsView, id: string, matches: (feature: string) => boolean) {
  const own = jobs.get(id);
  if (own !== undefined && newFeaturesOfJob(own.spec).some(matches)) return true;
  const isUsedIn = (versions: ReturnType<ServicesView['versionsOf']>) =>
    versions.some(({ spec }) => newFeaturesOfApp(spec).some(matches));
  return (
    isUsedIn(view.versionsOf(id)) ||
    [...view.projects.values()].some(([{ plan }]) => newFeaturesOfProject(plan.spec).some(matches)) ||
    [...view.apps.keys()].some((other) => isUsedIn(view.versionsOf(other))) ||
    [...view.archive.values()].some(({ versions }) => isUsedIn(versions)) ||
    [...jobs.values()].some(({ spec }) => newFeaturesOfJob(spec).some(matches))
  );
}
