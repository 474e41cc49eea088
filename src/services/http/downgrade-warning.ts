/** Warns of the deployment after which the masters cannot be downgraded, because it is the first to use a feature. Pure. */

import type { ServicesView } from '../core/model/view.js';
import type { JobsView } from '../core/protocol/job-protocol.js';
import type { DefinitionChange, ServicesChange } from '../core/protocol/protocol.js';
import { deferredIdsOf } from '../core/read/project-definitions.js';
import { featureLevelOf, newFeaturesOfApp, newFeaturesOfJob } from '../spec/rules/definition-features.js';

/** The earliest release that is worth a warning. Ordinary use, such as the first project, rules out those before it. */
const RELEASE = { name: '0.3.0', level: 6 };

const isUnsupported = (feature: string) => featureLevelOf([feature]) > RELEASE.level;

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
  const [first] = [
    ...defined.apps.map(({ id, spec }) => ({ id, features: spec === null ? [] : newFeaturesOfApp(spec) })),
    ...changes.flatMap((one) =>
      one.type === 'put-job' ? { id: one.spec.id, features: newFeaturesOfJob(one.spec) } : [],
    ),
  ].filter(({ features, id }) => !deferred.includes(id) && features.some(isUnsupported));
  if (first === undefined || storesUnsupportedFeature(view, jobs, first.id)) return [];
  const features = first.features.filter(isUnsupported).join(' and ');
  return [
    `this change applies ${features} to ${first.id.replace(/^\//, '')}. Once it is deployed, the masters can return to ${RELEASE.name} only by restoring an earlier snapshot.`,
  ];
}

/** Examines the app or job `id` first, which saves the scan when it is changed again. */
function storesUnsupportedFeature(view: ServicesView, { jobs }: JobsView, id: string): boolean {
  const own = jobs.get(id);
  if (own !== undefined && newFeaturesOfJob(own.spec).some(isUnsupported)) return true;
  const isUsedIn = (versions: ReturnType<ServicesView['versionsOf']>) =>
    versions.some(({ spec }) => newFeaturesOfApp(spec).some(isUnsupported));
  return (
    isUsedIn(view.versionsOf(id)) ||
    [...view.apps.keys()].some((other) => isUsedIn(view.versionsOf(other))) ||
    [...view.archive.values()].some(({ versions }) => isUsedIn(versions)) ||
    [...jobs.values()].some(({ spec }) => newFeaturesOfJob(spec).some(isUnsupported))
  );
}
