/** Determines which store keys belong to which roles, so that their share of the store can be enforced. */

import { isBoundTo } from '../../security/rules/shares.js';
import { SECRET_CLAIM_PREFIX } from '../../security/secrets/project-claims.js';
import type { ServicesView } from '../core/model/view.js';
import { releaseIdOf } from '../core/projects/store-release.js';
import type { JobsView } from '../core/protocol/job-protocol.js';
import { workloadOf } from '../core/read/project-definitions.js';
import { listFiles, type SpecWithFiles } from '../spec/secrets/file-map.js';
import { toStoredFile } from './file-contents.js';
import { deploymentOriginalsPageKey, FILE_CONTENT_PREFIX, instancePageKey, recordStoreKey } from './record-keys.js';

/**
 * Returns a predicate for the keys that hold the projects, apps, groups, jobs and runs of these roles. The archive, receipts and
 * the members of arrays have limits of their own, and belong to no role.
 */
export function createIsOwnedKey(
  boundRoles: readonly string[],
  { jobs, view }: { readonly view: ServicesView; readonly jobs: JobsView },
): (key: string) => boolean {
  const keys = new Set<string>();
  const addFiles = (spec: SpecWithFiles) => {
    for (const file of listFiles(spec)) keys.add(`${FILE_CONTENT_PREFIX}${toStoredFile(file).sha256}`);
  };
  const isOwned = (role: string) => isBoundTo(boundRoles, role);
  for (const [id, app] of view.apps) {
    if (!isOwned(app.spec.role)) continue;
    keys.add(recordStoreKey({ kind: 'app', id })).add(recordStoreKey({ kind: 'versions', id }));
    keys.add(directoryOf(instancePageKey(id, 0)));
    for (const { spec } of view.versionsOf(id)) addFiles(spec);
  }
  for (const { instanceId, role } of view.allReservations())
    if (isOwned(role)) keys.add(recordStoreKey({ kind: 'reservation', id: instanceId }));
  for (const { affectedApps, id } of view.deployments.values())
    if (affectedApps.some((appId) => keys.has(recordStoreKey({ kind: 'app', id: appId }))))
      keys.add(recordStoreKey({ kind: 'deployment', id })).add(directoryOf(deploymentOriginalsPageKey(id, 0)));
  for (const { id, roles } of view.groups.values())
    if (roles?.some(isOwned)) keys.add(recordStoreKey({ kind: 'group', id }));
  for (const [id, job] of jobs.jobs) {
    if (!isOwned(job.spec.run.role)) continue;
    keys.add(recordStoreKey({ kind: 'job', id })).add(recordStoreKey({ kind: 'runs', id }));
    keys.add(directoryOf(recordStoreKey({ kind: 'run', jobId: id, id: '' })));
    for (const { spec } of [job, ...jobs.runsOf(id)]) addFiles(spec.run);
  }
  for (const releases of view.projects.values())
    for (const release of isOwned(releases[0].plan.spec.role) ? releases : []) {
      const id = releaseIdOf(release);
      keys.add(recordStoreKey({ kind: 'release', id })).add(recordStoreKey({ kind: 'release-plan', id }));
      keys.add(SECRET_CLAIM_PREFIX + id);
      for (const service of Object.values(release.plan.spec.services)) addFiles(workloadOf(service));
    }
  return (key) => keys.has(key) || keys.has(directoryOf(key));
}

function directoryOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/') + 1);
}
