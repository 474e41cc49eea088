/**
 * Prints a stored project as a native document, and defines the defaults of its services. It loads no schemas. Pure.
 */
import { mapValues } from '../../../base/map-values.js';
import {
  DEFAULT_RELEASE_SETTINGS,
  type ProjectSpec,
  type ProjectVolume,
  type ServiceSpec,
} from '../../spec/project-spec.js';
import { volumeNameOfPath } from '../marathon/short-forms.js';
import type { AppDocument, ProjectDocument, ServiceDocument, VolumeKeys } from './document-schema.js';
import { compact, type Json, shorten, valueAt } from './draft-builder.js';
import { defaultNetworkOf, mapPortPrivacy } from './ports.js';
import { toNativeDocument } from './print-document.js';
import { DURATION, formatUnlessDefault, SIZE } from './units.js';

export function toProjectDocument(project: ProjectSpec): ProjectDocument {
  const { labels, name, release, role, secrets, services, volumes } = project;
  return compact({
    kind: 'project',
    name,
    role,
    labels,
    volumes: mapValues(volumes, printVolume),
    secrets: mapValues(secrets, (version) => ({ version })),
    release: compact({
      stable_for: formatUnlessDefault(DURATION, release.stableForSeconds),
      deadline: formatUnlessDefault(DURATION, release.deadlineSeconds, DEFAULT_RELEASE_SETTINGS.deadlineSeconds),
      on_failure: release.onFailure === DEFAULT_RELEASE_SETTINGS.onFailure ? undefined : release.onFailure,
    }),
    backup: project.backup,
    services: mapValues(services, (service) => printService(service, project)),
  });
}

function printVolume({ allowsRollback, isFilled, perInstance, protect, size, storageClass }: ProjectVolume) {
  const keys = {
    size: SIZE.format(size),
    per_instance: perInstance && true,
    disk: perInstance?.type,
    class: storageClass,
    fill: isFilled,
    rollback: allowsRollback ? ('allow' as const) : undefined,
    protect,
  };
  return shorten(compact(keys, { disk: 'root', fill: true }), 'size');
}

function printService(service: ServiceSpec, project: ProjectSpec): ServiceDocument {
  const { name: _name, role: _role, ...keys } = toNativeDocument(service.spec);
  const { ports, scope, volumes = {} } = keys as AppDocument;
  const unpinned = new Map(Array.from(pinnedSecretsOf(project), ([plain, pinned]) => [pinned, plain]));
  const own = withSecretsRenamed(keys, unpinned) as ServiceDocument;
  // Make the network of an unscoped service explicit: its default may be `host`, but in a project it would be `bridge`.
  if (scope === undefined && joinsScope(own)) own.network ??= defaultNetworkOf([keys], undefined);
  const printed = {
    ...own,
    ports:
      scope === undefined
        ? ports
        : mapPortPrivacy(ports, ({ host, private: own = false }) => (own === (host === undefined) ? undefined : own)),
    scope: scope === project.name ? undefined : (scope ?? (joinsScope(own) ? false : undefined)),
    volumes: mapValues(volumes, (volume, path) => printMount(volume, path, project)),
    needs: service.needs,
    irreversible: service.kind === 'job' ? service.isIrreversible : undefined,
  };
  return compact(printed, { kind: 'app' }) as ServiceDocument;
}

function printMount(written: string | VolumeKeys, path: string, { volumes }: ProjectSpec): string | VolumeKeys {
  const keys: VolumeKeys = typeof written === 'string' ? { size: written } : written;
  const { disk = 'root', name = volumeNameOfPath(path), protect, read_only, size } = keys;
  const { perInstance, protect: inherited, size: declared = 0, storageClass } = volumes[name] ?? {};
  const isOfProject = perInstance?.type === disk && size === SIZE.format(declared) && keys.class === storageClass;
  if (isOfProject)
    return shorten(compact({ name, read_only, protect: protect === inherited ? undefined : protect }), 'name');
  return typeof written === 'string' ? written : shorten(written, 'name');
}

/** Whether the service joins its project's scope if it does not set `scope`. */
export function joinsScope(service: ServiceDocument): boolean {
  const networks = valueAt(
    service,
    service.kind === 'job' ? ['metronome', 'run', 'networks'] : ['marathon', 'networks'],
  );
  return service.kind !== 'pod' && (service.network ?? 'bridge') === 'bridge' && networks === undefined;
}

/** Maps the name of each project secret to its versioned name, such as `shop/db` to `shop/db@3`. */
export function pinnedSecretsOf({ name, secrets }: Pick<ProjectSpec, 'name' | 'secrets'>): ReadonlyMap<string, string> {
  return new Map(Object.entries(secrets).map(([key, version]) => [`${name}/${key}`, `${name}/${key}@${version}`]));
}

/** Renames the secret references in a document's containers. `names` maps old names to new names. */
export function withSecretsRenamed(document: Json, names: ReadonlyMap<string, string>): Json {
  const rename = (owner: unknown, key: string) => {
    const name = names.get(String(valueAt(owner, [key])).replace(/^\//, ''));
    return name === undefined ? owner : { ...(owner as Json), [key]: name };
  };
  return mapValues(document, (value, key) => {
    if (key === 'containers') return mapValues(value as Record<string, Json>, (own) => withSecretsRenamed(own, names));
    if (key === 'image') return rename(value, 'pull_secret');
    return key === 'env' || key === 'files' ? mapValues((value ?? {}) as Json, (one) => rename(one, 'secret')) : value;
  });
}
