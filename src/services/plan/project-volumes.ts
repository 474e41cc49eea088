/**
 * Matches the volumes of a project document with existing data, and rejects mounts that would hide that data behind a
 * new, empty volume. Pure.
 */
import { mapValues } from '../../base/map-values.js';
import { sh } from '../../base/text/shell-word.js';
import type { ProjectChangeResponse } from '../api/changes.js';
import type { ProjectDocument, ProjectVolumeKeys } from '../formats/native/document-schema.js';
import { mountsOf, volumesOf } from '../formats/native/read-project.js';
import { SIZE, wholeAmountOf } from '../formats/native/units.js';
import { persistentVolumesOf } from '../spec/app-traits.js';
import type { PersistentVolume } from '../spec/common-spec.js';
import { listMounts } from '../spec/mounts.js';
import type { ProjectSpec } from '../spec/project-spec.js';
import { keyOfDockerVolume } from '../spec/shared-volumes.js';
import type { FieldError } from '../spec/spec-errors.js';

export interface ExistingVolume {
  /** The name within the project. */
  readonly name: string;
  /** The size in MB. */
  readonly size: number;
  /** The service that owns this per-instance volume. Undefined for a shared volume. */
  readonly service?: string | undefined;
  /** The host name of an agent that stores the volume. */
  readonly host?: string | undefined;
  readonly type?: PersistentVolume['type'] | undefined;
}

interface OwnVolume extends ExistingVolume {
  /** The container paths at which the service currently mounts the volume. */
  readonly paths?: readonly string[];
}

/**
 * Plans the project's volumes, setting `per_instance` on each one whose existing data belongs to an instance.
 * `sharesNone` is for schedulers before 0.3.0, which have no shared volumes.
 */
export function planVolumes(
  project: ProjectDocument,
  state: {
    readonly current: ProjectSpec | undefined;
    readonly volumes: readonly ExistingVolume[];
    readonly strayCopies?: readonly ExistingVolume[] | undefined;
  },
  sharesNone = false,
) {
  const existing: readonly OwnVolume[] = [...instanceVolumesOf(state.current), ...state.volumes];
  const mounts = Object.entries(project.services).flatMap(([service, keys]) =>
    keys.kind === 'pod' ? [] : mountsOf(keys).map((mount) => ({ ...mount, service, kind: keys.kind })),
  );
  const errors: FieldError[] = [];
  const changes: ProjectChangeResponse['volumes'] = [];
  const volumes = mapValues(Object.fromEntries(volumesOf(project)), (keys, name): ProjectVolumeKeys => {
    const shared = existing.find((one) => one.name === name && one.service === undefined);
    const owned = shared === undefined ? existing.filter((one) => one.name === name) : [];
    const users = mounts.filter((mount) => mount.name === name);
    // An orphan keeps a service from starting empty only if the volume is of its kind.
    const data = shared ?? owned[0] ?? state.strayCopies?.find((one) => one.name === name);
    const isPerInstance = keys.per_instance === true || data?.service !== undefined || sharesNone;
    if (data !== undefined && data.service === undefined && isPerInstance) {
      const why = `the data of ${project.name}:${name} is in a shared volume, which this would hide: remove this key, or use another name`;
      errors.push({ at: ['volumes', name, 'per_instance'], why });
    }
    for (const { at, kind, path, service } of users) {
      // With `per_instance`, an app that newly mounts the volume is meant to get an empty one. Report hidden data only
      // if an app that has data no longer mounts the volume.
      const others = owned.filter(
        (one) => keys.per_instance !== true || !users.some((user) => user.service === one.service),
      );
      const ofOther = owned.some((one) => one.service === service && kind !== 'job') ? undefined : others[0];
      const atPath = existing.find((one) => one.service === service && one.paths?.includes(path));
      const isReplaced = !isPerInstance && shared === undefined && !mounts.some((one) => one.name === atPath?.name);
      const hidden = ofOther ?? (isReplaced ? atPath : undefined);
      if (hidden !== undefined)
        errors.push({ at: ['services', service, ...at], why: hidesData(project, service, name, hidden, existing) });
      else if (sharesNone && keys.per_instance !== true && (kind === 'job' || service !== users[0]?.service))
        errors.push({ at: ['services', service, ...at], why: NO_SHARED_VOLUMES });
    }
    changes.push(describeVolume(name, wholeAmountOf(SIZE, keys.size) ?? 0, shared ?? owned[0]));
    return isPerInstance ? { ...keys, per_instance: true, disk: keys.disk ?? owned[0]?.type, fill: true } : keys;
  });
  return { document: { ...project, volumes }, changes, errors };
}

export function describeVolume(name: string, size: number, before: ExistingVolume | undefined) {
  const change = before === undefined ? 'create' : size > before.size ? 'grow' : 'none';
  return { name, change, size_mb: size } as const;
}

/** Returns the name by which commands take a volume of the project. */
export function volumeReferenceOf(project: string, { name, service }: ExistingVolume): string {
  return `${project}${service === undefined ? '' : `/${service}`}:${name}`;
}

/** Separates the volumes that are new only because their copies are orphaned or outdated, and warns of each. */
export function separateStrayCopies(changes: ProjectChangeResponse['volumes'], strays: readonly ExistingVolume[] = []) {
  const copyOf = ({ change, name }: (typeof changes)[number]) =>
    change === 'create' ? strays.find((one) => one.name === name) : undefined;
  const warnings = changes
    .flatMap((one) => copyOf(one) ?? [])
    .map(({ host, name }) => ({
      at: ['volumes', name],
      why: `${host} has an orphaned or outdated copy of this volume, which may hold its data: import or delete that copy. See "mesoctl volume list"`,
    }));
  return { others: changes.filter((one) => copyOf(one) === undefined), warnings };
}

/** Warns of each new volume that has the Docker name of one of `others`, or its key if that project may be renamed. */
export function warnOfRenamedProject(
  changes: ProjectChangeResponse['volumes'],
  others: readonly (ExistingVolume & { readonly project: string })[],
  mayBeRenamed: (project: string) => boolean,
): readonly FieldError[] {
  return changes.flatMap(({ change, name }) => {
    const namesakes = others.filter((one) =>
      one.name === name ? mayBeRenamed(one.project) : one.name === keyOfDockerVolume(one.project, name),
    );
    const references = [...new Set(namesakes.map((one) => volumeReferenceOf(one.project, one)))];
    const why = `this volume starts empty, because each project has its own. If you have renamed the project, its data stays in ${references.slice(0, 3).join(' or ')}: deploy under that project's name, or copy it with "mesoctl volume export"`;
    return change === 'create' && references.length > 0 ? { at: ['volumes', name], why } : [];
  });
}

/**
 * Warns of each volume that a new service gets empty, while the project has data that nothing mounts. After a deletion,
 * no earlier definition shows at which path that data was.
 */
export function warnOfUnusedData(
  project: ProjectDocument,
  changes: ProjectChangeResponse['volumes'],
  { current, volumes }: Parameters<typeof planVolumes>[1],
): readonly FieldError[] {
  const mounted = Object.values(current?.services ?? {}).flatMap(({ spec }) =>
    listMounts(spec).map(({ name }) => name),
  );
  const unused = volumes.filter(
    ({ name }) =>
      ![name, `${project.name}:${name}`].some((one) => mounted.includes(one)) &&
      !changes.some((one) => one.name === name),
  );
  const references = [...new Set(unused.map((one) => volumeReferenceOf(project.name, one)))];
  const why = `this volume starts empty, and no service mounts the earlier data in ${references.slice(0, 3).join(' or ')}. If that is its data, restore the mount as it was, or copy it with "mesoctl volume export"`;
  const ofNewServices = Object.entries(project.services).flatMap(([service, keys]) =>
    keys.kind === 'pod' || current?.services[service] ? [] : mountsOf(keys).map(({ name }) => name),
  );
  return changes.flatMap(({ change, name }) =>
    change === 'create' && unused.length > 0 && ofNewServices.includes(name) ? { at: ['volumes', name], why } : [],
  );
}

const NO_SHARED_VOLUMES =
  'jobs and several apps can share a volume only from mesoctl 0.3.0 on: upgrade the cluster and unset MESOCTL_COMPOSE_RULES, or use a volume for each app';

function instanceVolumesOf(current: ProjectSpec | undefined): readonly OwnVolume[] {
  return Object.entries(current?.services ?? {}).flatMap(([service, { kind, spec }]) => {
    if (kind === 'job') return [];
    return persistentVolumesOf(spec).map(({ containerPath: name, persistent: { size, type } }) => {
      const mounts = (spec.container?.volumes ?? []).filter((one) => 'hostPath' in one && one.hostPath === name);
      return { name, size, type, service, paths: [name, ...mounts.map(({ containerPath }) => containerPath)] };
    });
  });
}

/**
 * Returns the error for a mount that would hide the data in `hidden` behind an empty volume. Commands to copy the data
 * are suggested only if the names match, as an import requires.
 */
function hidesData(
  project: ProjectDocument,
  user: string,
  volume: string,
  hidden: ExistingVolume,
  all: readonly OwnVolume[],
): string {
  const { name, service } = hidden;
  const app = `${project.name}/${service}`;
  const cause = `this mount would be empty, because the volume "${name}" belongs to the instances of ${app}`;
  if (name !== volume)
    return `${cause}. To keep its data, name the project's volume "${name}". To start empty, deploy without this mount first`;
  const keys = project.services[user];
  if (keys !== undefined && 'members' in keys && keys.members !== undefined)
    return `${cause}. Members cannot be renamed: keep the name "${service}", and add further names with "aliases"`;
  const own = all.filter((one) => one.name === name && one.service === service);
  // Commands first match a relative name against the ends of app ids, so an ambiguous name needs a leading slash.
  const target = `${all.some((one) => one.service === project.name) ? '/' : ''}${project.name}:${name}`;
  const agent = own.find(({ host }) => host)?.host ?? 'AGENT';
  const stop = own.some(({ paths }) => paths) ? `${sh`mesoctl app scale ${app} 0`} && ` : '';
  const move = sh`mesoctl volume export ${`${app}:${name}`} | mesoctl volume import ${target} --agent ${agent}`;
  return `${cause}. Move its data to a shared volume, and deploy again without "per_instance": ${stop}${move}`;
}
