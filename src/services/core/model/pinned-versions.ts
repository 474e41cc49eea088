/** Decides which secret versions a configuration runs with, and whether a newer version is due to replace it. Pure. */

import { findLastHealthyVersion } from '../../records/app-versions.js';
import type { App, Rollout } from '../../records/apps.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { haveSameTasks, isDeepEqual } from '../../spec/configuration.js';
import type { SecretVersions } from '../../spec/secrets/secret-references.js';
import { pullOnlySecretsOf, type SecretCatalogView } from './secret-catalog.js';

export function restartsOnSecretChange({ rollout }: AppSpec): boolean {
  return rollout?.onSecretChange !== 'none';
}

/** Omits pull secrets. They are still stored, because an earlier release would restart an app whose versions lack one. */
export function versionsReadByTasks(spec: AppSpec, versions: SecretVersions = {}): SecretVersions {
  const pullOnly = pullOnlySecretsOf(spec);
  return Object.fromEntries(Object.entries(versions).filter(([name]) => !pullOnly.has(name)));
}

function areSameForTasks(spec: AppSpec, a: SecretVersions | undefined, b: SecretVersions | undefined): boolean {
  return isDeepEqual(versionsReadByTasks(spec, a), versionsReadByTasks(spec, b));
}

/** Returns the versions that a new task of the configuration requests. The master gives it the newest of any other secret. */
export function requestedSecretVersions(
  catalog: SecretCatalogView,
  { secretVersions, spec }: App,
): SecretVersions | undefined {
  if (secretVersions === undefined || !restartsOnSecretChange(spec)) return undefined;
  const isRetained = ([name, version]: [string, number]) =>
    catalog.unavailabilityOf({ name, version }, spec.role) === undefined;
  return Object.fromEntries(Object.entries(versionsReadByTasks(spec, secretVersions)).filter(isRetained));
}

/** Returns the versions that a task of the configuration gets if it launches now. */
export function launchedSecretVersions(catalog: SecretCatalogView, app: App): SecretVersions | undefined {
  const newest = catalog.newestVersionsFor(app.spec);
  return newest && { ...newest, ...requestedSecretVersions(catalog, app) };
}

/**
 * Returns the newest versions if they are all available, differ from the pinned ones, and the app restarts for them. A
 * pull secret counts only while the app's rollout `isFailing`, which a corrected value may repair.
 */
export function newerSecretVersions(
  catalog: SecretCatalogView,
  { secretVersions, spec }: App,
  isFailing = false,
): SecretVersions | undefined {
  if (secretVersions === undefined || !restartsOnSecretChange(spec)) return undefined;
  const newest = catalog.newestVersionsFor(spec);
  if (isDeepEqual(newest, secretVersions)) return undefined;
  return isFailing || !areSameForTasks(spec, newest, secretVersions) ? newest : undefined;
}

/** Like `newerSecretVersions`, but undefined if a rollout of exactly those versions was rolled back. */
export function dueSecretVersions(catalog: SecretCatalogView, app: App, isFailing = false): SecretVersions | undefined {
  const newer = newerSecretVersions(catalog, app, isFailing);
  const failed = app.failedSecretUpdate?.versions;
  return failed !== undefined && areSameForTasks(app.spec, newer, failed) ? undefined : newer;
}

/**
 * Returns the secret fields of an app that continues with the existing configuration `target`. `history` is newest
 * first. If that undoes an update that changed nothing but secrets, the update has failed for `reason`. An update that
 * also changed the definition proves nothing about the secrets.
 */
export function inheritSecretState(
  history: readonly App[],
  target: App,
  reason: string,
): Pick<App, 'failedSecretUpdate' | 'secretVersions'> {
  const { failedSecretUpdate, secretVersions } = target;
  const undone = history
    .slice(0, history.indexOf(target))
    .find(
      (app) =>
        !areSameForTasks(target.spec, app.secretVersions ?? secretVersions, secretVersions) &&
        haveSameTasks(app, target),
    );
  const versions = undone?.secretVersions;
  return { secretVersions, failedSecretUpdate: versions === undefined ? failedSecretUpdate : { versions, reason } };
}

/**
 * Whether a secret update must wait for an operator. It never overrides a pause or a canary, and never continues a
 * stopped change from a healthy definition to another one.
 */
export function isSecretUpdateBlocked(history: readonly App[], rollout: Rollout | undefined): boolean {
  switch (rollout?.state) {
    case 'awaiting':
      return true;
    case 'blocked':
      return rollout.reason !== undefined;
    case 'paused':
      return rollout.reason === undefined || replacesHealthyDefinition(history);
    case 'failed':
    case 'cancelled':
      return replacesHealthyDefinition(history);
    default:
      return false;
  }
}

function replacesHealthyDefinition(history: readonly App[]): boolean {
  const [current] = history;
  const healthy = findLastHealthyVersion(history);
  return current !== undefined && healthy !== undefined && !haveSameTasks(healthy, current);
}
