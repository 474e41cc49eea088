/** Finds the data of Compose volumes that an earlier release stored under another name. */
import { mapValues } from '../../../base/map-values.js';
import type { DeployRules } from '../../../compose/deploy-rules.js';
import { merge } from '../../../compose/overrides.js';
import type { AppDocument, ProjectDocument } from '../../../services/formats/native/document-schema.js';
import { persistentVolumesOf } from '../../../services/spec/app-traits.js';
import { keyOfDockerVolume } from '../../../services/spec/shared-volumes.js';
import type { LocalProject } from './local-project.js';
import { callScheduler, type ProjectSession } from './session.js';

/**
 * Calls a volume by its key if the project has no volume of its name, and either an app has a volume of that key or
 * the earlier rules apply. As under Docker, the name `shop_data` also finds an existing volume with the key `data`.
 * The volume of a local directory keeps a name that 0.3.0 derived.
 */
export async function withStoredVolumeNames(
  project: LocalProject,
  session: ProjectSession,
  { hasEarlierRules }: DeployRules = {},
): Promise<LocalProject> {
  const { formerVolumeNames = new Map<string, readonly string[]>(), source, volumeKeys = [] } = project;
  const { backup, services, volumes = {} } = source.value as ProjectDocument;
  const candidates = [...volumeKeys];
  if (candidates.length + formerVolumeNames.size === 0) return project;
  const [apps, report] = await callScheduler(session, (signal) =>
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
  const mountedNames = new Set(
    Object.values(services).flatMap((service) =>
      Object.values((service as AppDocument).volumes ?? {}).map((one) => (typeof one === 'string' ? one : one.name)),
    ),
  );
  const keys = new Map<string, string>();
  for (const [name, key] of candidates.filter(([name]) => !exists(name))) {
    const formerKey = keyOfDockerVolume(project.name, name);
    if (isUnused(key) && (hasEarlierRules || isOfApp(key))) keys.set(name, key);
    else if (isUnused(formerKey) && exists(formerKey)) keys.set(name, formerKey);
  }
  const isMounted = (name: string) =>
    apps.some(({ spec }) => spec.sharedVolumes?.some(({ volume }) => volume === `/${project.name}:${name}`));
  for (const [name, former] of formerVolumeNames) {
    // Deployments from two systems have left two volumes, of which the services use one.
    const existing = [name, ...former.filter((one) => !mountedNames.has(one))].filter(exists);
    keys.set(name, existing.find(isMounted) ?? existing[0] ?? name);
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
    // The top-level `x-mesoctl` may have settings under the former name.
    volumes: Object.entries(volumes).reduce((all, [name, one]) => merge(all, { [rename(name)]: one }), {} as unknown),
    services: mapValues(services, (service) => ({ ...service, volumes: renameMounts(service as AppDocument) })),
  };
  return { ...project, source: { ...source, value } };
}
