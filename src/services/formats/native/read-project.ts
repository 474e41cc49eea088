/** Reads a project document. Each service becomes the document of an app, pod or job, which `read-document.ts` reads. Pure. */
import { mapValues } from '../../../base/map-values.js';
import { isRejection } from '../../../base/rejection.js';
import { DEFAULT_RELEASE_SETTINGS, type NeedCondition, type ProjectSpec } from '../../spec/project-spec.js';
import { parentsFirst } from '../../spec/rules/dependency-graph.js';
import { DEFAULT_RESIDENT_ROLE, validateNetworkVolume } from '../../spec/rules/resident-rules.js';
import { type FieldError, isSpecErrors } from '../../spec/spec-errors.js';
import { type OnWarnings, prefixWarningPaths } from '../../spec/warnings.js';
import type {
  AppDocument,
  NativeDocument,
  ProjectDocument,
  ProjectVolumeKeys,
  ServiceDocument,
  VolumeKeys,
} from './document-schema.js';
import { compact, type Json } from './draft-builder.js';
import { withImagePorts } from './image-ports.js';
import { type ParsedDocument, parseProject, type TextAt } from './parse-document.js';
import { joinsScope, pinnedSecretsOf, withSecretsRenamed } from './print-project.js';
import { readNativeDocument } from './read-document.js';
import { amountOf, DURATION, SIZE, wholeAmountOf } from './units.js';

/** Validates a project document and its services offline, and returns all errors. */
export function checkProject(value: Json, textAt: TextAt, onWarnings: OnWarnings): readonly FieldError[] {
  const { document, errors } = readProjectDocument(value, textAt);
  if (document === undefined) return errors;
  const ofServices = Object.entries(document.services).flatMap(([name, service]) => {
    const at = ['services', name];
    const spec = readNativeDocument(withImagePorts(expandService(document, name, service), undefined), {
      onWarnings: (warnings) => onWarnings(prefixWarningPaths(at, warnings)),
    });
    return isSpecErrors(spec) ? prefixWarningPaths(at, spec.errors) : [];
  });
  return [...errors, ...ofServices];
}

/** Parses a project document against its schema, and validates the rules that span services: `needs` and volumes. */
export function readProjectDocument(value: Json, textAt?: TextAt): ParsedDocument<ProjectDocument> {
  const { document, errors } = parseProject(value, textAt);
  if (document === undefined) return { document, errors };
  const names = Object.keys(value.services as Json);
  return { document, errors: [...errors, ...validateNeeds(document, names), ...validateVolumes(document)] };
}

/** Validates each service's `needs`. `names` lists all services, including invalid ones that the parser dropped. */
function* validateNeeds({ services }: ProjectDocument, names: readonly string[]): Iterable<FieldError> {
  const byName = new Map(Object.entries(services));
  for (const [name, { needs = {} }] of byName)
    for (const [other, condition] of Object.entries(needs)) {
      const why = names.includes(other)
        ? whyNeverMet(other, byName.get(other), condition)
        : `the project has no service "${other}": correct the name, or remove this entry`;
      if (why !== undefined) yield { at: ['services', name, 'needs', other], why };
    }
  const { cycle } = parentsFirst(names, (name) => Object.keys(byName.get(name)?.needs ?? {}));
  const [first, second = first] = cycle ?? [];
  if (first !== undefined && second !== undefined)
    yield {
      at: ['services', first, 'needs', second],
      why: `dependency cycle: ${cycle?.join(' needs ')} needs ${first}. Remove one of these entries`,
    };
}

function whyNeverMet(name: string, needed: ServiceDocument | undefined, condition: NeedCondition): string | undefined {
  if (needed === undefined) return undefined;
  if (needed.kind === 'job')
    return condition === 'ready' ? `${name} is a job, so it is never ready: write "succeeded" or "started"` : undefined;
  if (condition !== 'succeeded' || (needed.restart ?? 'always') !== 'always') return undefined;
  return `${name} restarts whenever it exits, so it never succeeds: give it "kind: job" or "restart: on-failure", or write "ready"`;
}

function* validateVolumes(project: ProjectDocument): Iterable<FieldError> {
  const volumes = volumesOf(project);
  for (const [name, { class: className, disk, fill, per_instance, size }] of volumes) {
    const at = ['volumes', name];
    if (isSize(name)) yield { at, why: 'a mount would read this name as a size: choose another name' };
    if (disk !== undefined && per_instance !== true)
      yield { at: [...at, 'disk'], why: 'a shared volume is on the root disk: remove this key, or set "per_instance"' };
    // The rules of apps cover a per-instance volume.
    const why = className && !per_instance && validateNetworkVolume({ size: wholeAmountOf(SIZE, size) ?? 0 });
    if (why) yield { at: [...at, 'size'], why };
    if (fill === false && per_instance === true)
      yield {
        at: [...at, 'fill'],
        why: 'a volume of one instance is always filled: remove this key or "per_instance"',
      };
  }
  for (const [service, keys] of Object.entries(project.services))
    for (const { at, name } of mountsOf(keys)) {
      const why = whyNotMountable(name, volumes.get(name), keys);
      if (why !== undefined) yield { at: ['services', service, ...at], why };
    }
}

function whyNotMountable(name: string, volume: ProjectVolumeKeys | undefined, { kind }: ServiceDocument) {
  // A pod cannot mount the project's volumes. In a pod, any other name is allowed, and means a temporary volume.
  if (kind === 'pod')
    return (
      volume &&
      `a pod cannot mount the project's volume "${name}": add a "size" for a volume of its own, or use "kind: app"`
    );
  if (volume === undefined)
    return `the project has no volume "${name}": add it to the top-level "volumes", or write a size such as 2G`;
  return kind === 'job' && volume.per_instance === true
    ? `a job cannot mount "${name}", because each instance of an app has its own: use a shared volume`
    : undefined;
}

export function volumesOf({ volumes = {} }: ProjectDocument): ReadonlyMap<string, ProjectVolumeKeys> {
  return new Map(Object.entries(mapValues(volumes, (one) => (typeof one === 'string' ? { size: one } : one))));
}

/** Lists the service's mounts that refer to a volume by name only, without defining it. */
export function mountsOf(service: ServiceDocument) {
  const owners =
    service.kind === 'pod'
      ? Object.entries(service.containers).map(([name, { volumes }]) => ({ at: ['containers', name], volumes }))
      : [{ at: [], volumes: service.volumes }];
  return owners.flatMap(({ at, volumes = {} }) =>
    Object.entries(volumes).flatMap(([path, written]) => {
      const name = referenceOf(written);
      return name === undefined ? [] : { name, path, at: [...at, 'volumes', path] };
    }),
  );
}

function referenceOf(written: string | VolumeKeys): string | undefined {
  if (typeof written === 'string') return isSize(written) ? undefined : written;
  return (written.size ?? written.host ?? written.driver ?? written.tmpfs) === undefined ? written.name : undefined;
}

function isSize(text: string): boolean {
  return !isRejection(SIZE.parse(text));
}

/** Converts a service to a standalone document. Keys keep their relative paths, so that errors can be mapped back. */
export function expandService(project: ProjectDocument, name: string, service: ServiceDocument): NativeDocument {
  const { pull_secret, role = DEFAULT_RESIDENT_ROLE } = project;
  const { irreversible: _irreversible, needs: _needs, ...keys }: Json = service;
  const withPullSecret = <Container extends Pick<AppDocument, 'image'>>(container: Container) => {
    const { image } = container;
    const own = typeof image === 'string' ? { name: image } : image;
    return { ...container, image: pull_secret === undefined ? image : own && { pull_secret, ...own } };
  };
  const declared = volumesOf(project);
  const expandMount = (written: string | VolumeKeys) => {
    const reference = referenceOf(written);
    if (reference === undefined) return written;
    const { class: className, disk, per_instance, protect, size } = declared.get(reference) ?? {};
    const own: VolumeKeys = typeof written === 'string' ? { name: reference } : written;
    // A mount with a class of its own stays a reference, for which that key is refused.
    return per_instance === true && service.kind !== 'job' && own.class === undefined
      ? compact({ ...own, size, disk, class: className, protect: own.protect ?? protect })
      : own;
  };
  const own =
    service.kind === 'pod'
      ? { ...keys, containers: mapValues(service.containers, withPullSecret) }
      : {
          ...withPullSecret(keys),
          scope: (service.scope ?? (joinsScope(service) && project.name)) || undefined,
          volumes: mapValues(service.volumes ?? {}, expandMount),
        };
  const document = { ...own, kind: service.kind ?? 'app', name: `${project.name}/${name}`, role };
  return withSecretsRenamed(document, pinnedSecretsOf({ ...project, secrets: versionsOf(project) })) as NativeDocument;
}

function versionsOf({ secrets = {} }: ProjectDocument): ProjectSpec['secrets'] {
  return Object.fromEntries(Object.entries(secrets).flatMap(([key, { version }]) => (version ? [[key, version]] : [])));
}

/** Builds the project definition to store from its document and its parsed services. */
export function toProjectSpec(project: ProjectDocument, services: ProjectSpec['services']): ProjectSpec {
  const { backup, labels = {}, name, release = {}, role = DEFAULT_RESIDENT_ROLE } = project;
  const volumes = mapValues(Object.fromEntries(volumesOf(project)), ({ disk = 'root', ...keys }) => ({
    size: wholeAmountOf(SIZE, keys.size) ?? 0,
    ...(keys.per_instance === true && { perInstance: { type: disk } }),
    isFilled: keys.fill !== false,
    allowsRollback: keys.rollback === 'allow',
    ...(keys.protect !== undefined && { protect: keys.protect }),
    ...(keys.class !== undefined && { storageClass: keys.class }),
  }));
  const settings = compact({
    stableForSeconds: amountOf(DURATION, release.stable_for),
    deadlineSeconds: amountOf(DURATION, release.deadline) ?? DEFAULT_RELEASE_SETTINGS.deadlineSeconds,
    onFailure: release.on_failure ?? DEFAULT_RELEASE_SETTINGS.onFailure,
  });
  return {
    name,
    role,
    labels,
    services,
    volumes,
    secrets: versionsOf(project),
    release: settings,
    ...(backup && { backup }),
  };
}
