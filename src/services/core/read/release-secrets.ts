/** Determines which secret versions a release changes, and keeps them in a rollback. Pure. */
import { mapValues } from '../../../base/map-values.js';
import { canUpdateWithoutRestart } from '../../api/messages/describe-change.js';
import type { ReleaseResource } from '../../api/projects.js';
import type { DeployedService, Release } from '../../records/projects.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { ProjectSpec, ServiceSpec } from '../../spec/project-spec.js';
import { type SecretVersions, secretVersionIn } from '../../spec/secrets/secret-references.js';
import { versionsReadByTasks } from '../model/pinned-versions.js';
import { findService } from '../model/releases.js';
import { secretsNamedBy } from '../model/secret-catalog.js';
import type { ServicesView } from '../model/view.js';
import { workloadOf } from './project-definitions.js';

/** Compares the release's services with those in `before`. Returns undefined if no version changes. */
export function secretChangesOf(
  view: ServicesView,
  { endedAt, plan, steps }: Release,
  before = plan.before ?? {},
): ReleaseResource['secrets'] {
  const storedVersions = (id: string, configId: string | undefined) =>
    view.versionsOf(id).find((app) => app.lastConfigChangeAt === configId)?.secretVersions;
  const changes = Object.entries(steps).flatMap(([id, { change, configId }]) => {
    const [old, next] = [before[id], findService(plan.spec, id)];
    if (change !== 'update' || !old || next === undefined) return [];
    // A configuration that the release has yet to create gets the newest versions.
    const getsNewest =
      endedAt === undefined &&
      old.kind === 'app' &&
      next.kind === 'app' &&
      !(canUpdateWithoutRestart(old.spec, next.spec) && isDeepEqual(old.imageDigests, next.imageDigests));
    const newest = getsNewest ? view.secrets.newestVersionsFor(next.spec) : undefined;
    const used = versionsUsedBy(old, storedVersions(id, old.configId));
    return [...versionsUsedBy(next, storedVersions(id, configId) ?? newest)].flatMap(([name, to]) => {
      const from = used.get(name);
      return from === undefined || to === undefined || from === to ? [] : { name, from, to };
    });
  });
  return changes.length === 0 ? undefined : [...new Map(changes.map((one) => [JSON.stringify(one), one])).values()];
}

/** Maps the service's secrets to their versions. `unpinned` has those of the references that name no version. */
function versionsUsedBy(service: DeployedService, unpinned?: SecretVersions) {
  const references = secretsNamedBy(workloadOf(service));
  const versions = service.kind === 'app' ? versionsReadByTasks(service.spec, unpinned) : undefined;
  return new Map(references.map(({ name, version }) => [name, version ?? secretVersionIn(versions, name)]));
}

/** Returns `target` with the versions of the project's secrets that `current` uses. */
export function withSecretsOf(target: ProjectSpec, current: ProjectSpec): ProjectSpec {
  const secrets = mapValues(target.secrets, (version, key) => secretVersionIn(current.secrets, key) ?? version);
  const services = mapValues(target.services, (service) => {
    // After a partial rollback, the services use different versions.
    const running = findService(current, service.spec.id);
    const references = Object.entries(target.secrets).map(([key, version]) => {
      const name = `${target.name}/${key}`;
      return [
        `${name}@${version}`,
        `${name}@${(running && versionsUsedBy(running).get(name)) ?? secrets[key]}`,
      ] as const;
    });
    return replaceStrings(service, new Map(references)) as ServiceSpec;
  });
  return { ...target, secrets, services };
}

/** Replaces keys as well as values, because a reference is also the key of its declaration. */
function replaceStrings(value: unknown, replacements: ReadonlyMap<string, string>): unknown {
  if (typeof value === 'string') return replacements.get(value) ?? value;
  if (Array.isArray(value)) return value.map((one) => replaceStrings(one, replacements));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(replaceStrings(Object.entries(value), replacements) as [string, unknown][]);
}
