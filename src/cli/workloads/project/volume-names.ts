/** Finds the data of Compose volumes that have a `name`. Version 0.2.0 stored it under their key instead. */
import { mapValues } from '../../../base/map-values.js';
import type { DeployRules } from '../../../compose/deploy-rules.js';
import type { AppDocument, ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { persistentVolumesOf } from '../../../services/spec/app-traits.js';
import { keyOfDockerVolume } from '../../../services/spec/shared-volumes.js';
import { type ServicesSession, send } from '../../shared/sessions/services-session.js';
import type { LocalProject } from './read-project.js';

/**
 * Calls a volume by its key if the project has no volume of its name, and either an app has a volume of that key or
 * the earlier rules apply. As under Docker, the name `shop_data` also finds an existing volume with the key `data`.
 */
export async function withStoredVolumeNames(
  project: LocalProject,
  session: ServicesSession,
  { hasEarlierRules }: DeployRules = {},
): Promise<LocalProject> {
  const { source, volumeKeys = [] } = project;
  const { backup, services, volumes = {} } = source.value as ProjectDocument;
  const candidates = [...volumeKeys];
  if (candidates.length === 0) return project;
  const [apps, report] = await send(session, (signal) =>
    Promise.all([session.services.apps(signal), session.services.volumes(signal)]),
  );
  const stored = [
    ...report.volumes.filter(({ state }) => !['deleting', 'failed', 'orphaned'].includes(state)),
    ...apps.flatMap(({ id, spec }) => persistentVolumesOf(spec).map((one) => ({ appId: id, name: one.containerPath }))),
  ];
  const isOfApp = (name: string) =>
    stored.some((one) => one.appId.startsWith(`/${project.name}/`) && one.name === name);
  const exists = (name: string) => isOfApp(name) || stored.some(({ appId }) => appId === `/${project.name}:${name}`);
  const isUnused = (key: string | undefined): key is string => key !== undefined && !Object.hasOwn(volumes, key);
  const keys = new Map<string, string>();
  for (const [name, key] of candidates.filter(([name]) => !exists(name))) {
    const formerKey = keyOfDockerVolume(project.name, name);
    if (isUnused(key) && (hasEarlierRules || isOfApp(key))) keys.set(name, key);
    else if (isUnused(formerKey) && exists(formerKey)) keys.set(name, formerKey);
  }
  const rename = (name: string) => keys.get(name) ?? name;
  const renameMounts = ({ volumes: mounts }: AppDocument) =>
    mounts &&
    mapValues(mounts, (one) => {
      if (typeof one === 'string') return rename(one);
      return one.name === undefined || one.driver !== undefined ? one : { ...one, name: rename(one.name) };
    });
  const value = {
    ...source.value,
    ...(Array.isArray(backup?.exclude) && { backup: { ...backup, exclude: backup.exclude.map(rename) } }),
    volumes: Object.fromEntries(Object.entries(volumes).map(([name, volume]) => [rename(name), volume])),
    services: mapValues(services, (service) => ({ ...service, volumes: renameMounts(service as AppDocument) })),
  };
  return { ...project, source: { ...source, value } };
}
