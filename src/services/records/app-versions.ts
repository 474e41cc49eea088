/** Chooses the version that a rollback restores. `versions` are those of one app, newest first, including the current one. Pure. */

import { hasPersistentVolumes } from '../spec/app-traits.js';
import { isDeepEqual } from '../spec/configuration.js';
import type { App, Rollout } from './apps.js';

/**
 * Sets `isUnproven` in the versions that an earlier release stored. A configuration is unproven if it is newer than the one that the rollout replaces,
 * or if the app later returned to an older configuration, which was possible only while the update was incomplete.
 */
export function withInferredHealth(versions: readonly App[], rollout: Rollout | undefined): readonly App[] {
  // Configuration ids are timestamps. Without a rollout, the current configuration is the newest that can have been
  // healthy.
  let limit = rollout === undefined ? undefined : (rollout.from ?? '');
  const unproven = new Set<string>();
  for (const { lastConfigChangeAt } of versions)
    if (limit !== undefined && lastConfigChangeAt > limit) unproven.add(lastConfigChangeAt);
    else limit = lastConfigChangeAt;
  return versions.map((app) =>
    app.isUnproven === undefined ? { ...app, isUnproven: unproven.has(app.lastConfigChangeAt) } : app,
  );
}

/**
 * Returns the newest version that has passed its stability period. If `versions[0]` has persistent volumes, skips the
 * versions that have none, because their tasks would run without the data.
 */
export function findLastHealthyVersion(versions: readonly App[]): App | undefined {
  const needsVolumes = hasPersistentVolumes(versions[0]?.spec ?? {});
  return versions.find(({ isUnproven, spec }) => isUnproven !== true && (!needsVolumes || hasPersistentVolumes(spec)));
}

/**
 * Returns the newest healthy version that differs from the current one in more than its scaling, backups and protection. If
 * there is none and the app has zero instances, returns the newest differing version, because a version without
 * instances cannot become healthy.
 *
 * After a default rollback it returns the current version. A script that answers a failed deployment with a rollback
 * would otherwise go back one version too far.
 */
export function previousReleaseOf(versions: readonly App[]): App | undefined {
  const [current, ...older] = versions;
  if (followsDefaultRollback(versions)) return current;
  const releases = older.filter((app) => !isSameRelease(app, current));
  return findLastHealthyVersion(releases) ?? (current?.spec.instances === 0 ? releases[0] : undefined);
}

/** Whether the default rollback of a crash loop restored the current release, and no other was deployed since. */
export function followsDefaultRollback([current, ...older]: readonly App[]): boolean {
  const wasRolledBack = (app: App | undefined) => app?.failure?.isDefaultRollback === true;
  return wasRolledBack(older.find((app) => wasRolledBack(app) || !isSameRelease(app, current)));
}

function isSameRelease(one: App, other: App | undefined): boolean {
  const releaseOf = (app: App | undefined) => [
    {
      ...app?.spec,
      instances: 0,
      allAgents: undefined,
      autoscale: undefined,
      backup: undefined,
      volumeProtection: undefined,
    },
    app?.imageDigests,
  ];
  return isDeepEqual(releaseOf(one), releaseOf(other));
}

/** Gives each version without a stored number, such as one from an earlier release, the number after its predecessor's. */
export function withVersionNumbers<Version extends Pick<App, 'number' | 'version'>>(
  versions: readonly Version[],
): readonly (Version & { readonly number: number })[] {
  let number = 0;
  return versions
    .toReversed()
    .map((version) => {
      number = Math.max(number + 1, version.number ?? 0);
      return (version.number === number ? version : { ...version, number }) as Version & { readonly number: number };
    })
    .reverse();
}
