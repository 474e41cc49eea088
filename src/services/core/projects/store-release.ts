/** Stores the releases of a project. At most 20 are retained: the last successful one and the newest others. */

import type { Release } from '../../records/projects.js';
import type { ServicesContext } from '../step/context.js';
import { declareProjectVolumes } from '../volumes/shared-volumes.js';

const MAX_RELEASES = 20;

/** Adds a release, or replaces the one with its number. */
export function storeRelease(context: ServicesContext, release: Release): void {
  const { outbox, state } = context;
  const { plan, ...progress } = release;
  const stored = state.projects.get(release.project) ?? [];
  const others = stored.filter(({ number }) => number !== release.number);
  if (others.length === stored.length) outbox.put({ kind: 'release-plan', id: releaseIdOf(release), plan });
  outbox.put({ kind: 'release', id: releaseIdOf(release), release: progress });
  const lastSuccess = others.find((one) => one.state === 'succeeded');
  const evicted = others.length < MAX_RELEASES ? undefined : others.findLast((one) => one !== lastSuccess);
  if (evicted !== undefined) removeRelease(context, evicted);
  const releases: [Release, ...Release[]] = [release, ...others.filter((one) => one !== evicted)];
  state.setProject(
    release.project,
    releases.sort((a, b) => b.number - a.number),
  );
  state.haveBackupInputsChanged = true;
  context.projectChanged(release.project);
  if (stored[0]?.plan !== plan || release.endedAt !== undefined) declareProjectVolumes(context);
}

export function removeRelease({ outbox, state }: ServicesContext, release: Release): void {
  state.haveBackupInputsChanged = true;
  for (const kind of ['release', 'release-plan'] as const) outbox.remove({ kind, id: releaseIdOf(release) });
}

export function releaseIdOf({ number, project }: Release): string {
  return `${project}/${number}`;
}
