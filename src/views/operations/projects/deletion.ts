/** Lists and deletes what belongs to a project, for `project delete` and the web UI. */
import { getErrorMessage } from '../../../base/error.js';
import { subjectName } from '../../../base/text/format.js';
import type { ProjectResource } from '../../../services/api/projects.js';
import { sharedVolumeIn } from '../../../services/records/reservations.js';
import { callSecretsApi } from '../secrets.js';
import { callScheduler, fetchProject, type ProjectSession } from './session.js';

export interface ProjectDeletion {
  readonly name: string;
  readonly project: ProjectResource;
  readonly volumes: readonly string[];
  /** Those of `volumes` that have a class. */
  readonly networkVolumes?: readonly string[] | undefined;
  readonly secrets: readonly string[];
  readonly hasOrphanedVolumes: boolean;
}

export async function planProjectDeletion(name: string, session: ProjectSession): Promise<ProjectDeletion> {
  const project = await fetchProject(name, session);
  // Lists the stored volumes, which include those that are no longer in the project's definition.
  const all = (await callScheduler(session, (signal) => session.services.volumes(signal))).volumes.filter(
    (one) => one.role === project.role && one.appId.split(/[/:]/, 2)[1] === name && one.appId !== `/${name}`,
  );
  const stored = all.filter(({ state }) => state !== 'orphaned');
  const nameOf = (one: (typeof all)[number]) => sharedVolumeIn(one) ?? `${one.appId.slice(1)}:${one.name}`;
  return {
    name,
    project,
    volumes: [...new Set(stored.map(nameOf))],
    networkVolumes: stored.filter(({ storage }) => storage).map(nameOf),
    secrets: Object.keys(project.definition.secrets ?? {}).map((key) => `${name}/${key}`),
    hasOrphanedVolumes: stored.length < all.length,
  };
}

/** Lists the services, which are always deleted, and the data, which is deleted only on request. */
export function listDeletedItems({ networkVolumes, project, secrets, volumes }: ProjectDeletion) {
  const describe = (name: string) =>
    `volume ${name}${networkVolumes?.includes(name) ? ' at its storage provider' : ''}`;
  return {
    services: project.services.map(({ id, kind }) => `${kind} ${subjectName(kind, id)}`),
    data: [...volumes.map(describe), ...secrets.map((one) => `secret ${one}`)],
  };
}

/** Deletes the project, and does not wait for its tasks to stop. Returns a warning for each secret that remains. */
export async function applyProjectDeletion(
  { name, secrets }: ProjectDeletion,
  deletesData: boolean,
  session: ProjectSession,
): Promise<readonly string[]> {
  const { cluster, services } = session;
  await callScheduler(session, (signal) =>
    services.native.delete({ kind: 'project', name, volumes: deletesData }, signal),
  );
  const warnings: string[] = [];
  for (const secret of deletesData ? secrets : [])
    await callSecretsApi(cluster, (options) => cluster.client.deleteSecret({ name: secret }, options)).catch((error) =>
      warnings.push(`warning: the secret ${secret} was not deleted: ${getErrorMessage(error)}`),
    );
  return warnings;
}

/** Describes what remains after the deletion. */
export function describeRemains(deletion: ProjectDeletion, deletesData: boolean): readonly string[] {
  const { hasOrphanedVolumes, name, secrets, volumes } = deletion;
  const { data } = listDeletedItems(deletion);
  const messages: string[] = [];
  if (hasOrphanedVolumes)
    messages.push(
      `warning: ${name} has orphaned volumes, which stay. A new deployment waits until you import or delete them. See: mesoctl volume list --orphaned`,
    );
  if (!deletesData && data.length > 0)
    messages.push(
      `Kept for its next deployment: ${data.join(', ')}. To remove one, use "mesoctl volume delete" or "mesoctl secret delete".`,
    );
  if (!deletesData && volumes.length === 0 && secrets.length > 0)
    messages.push('Secrets do not reserve the name: any role can now use it for a project.');
  return messages;
}
