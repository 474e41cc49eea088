/** Compares a project document with the cluster, and produces the definition of its next release. Pure. */

import type { ProjectChangeResponse } from '../api/changes.js';
import { invalidFieldsError } from '../api/invalid-fields.js';
import type { Release } from '../api/records/projects.js';
import type { AppSpec } from '../spec/app-spec.js';
import type { ImageDigests } from '../spec/images/image-digests.js';
import type { JobSpec } from '../spec/job-spec.js';
import type { NativeDocument, ProjectDocument, ServiceDocument } from '../spec/native/document-schema.js';
import { recordedImagePortsOf, takesImagePorts, withImagePorts } from '../spec/native/image-ports.js';
import { targetOfDocument } from '../spec/native/read-document.js';
import { expandService, readProjectDocument, toProjectSpec } from '../spec/native/read-project.js';
import { compact, type Json } from '../spec/native/request-draft.js';
import type { ProjectSpec, ServiceSpec } from '../spec/project-spec.js';
import type { FieldError, FieldPath } from '../spec/spec-errors.js';
import { prefixWarningPaths } from '../spec/warnings.js';
import { forEarlierScheduler, isDeferred } from './adoption.js';
import { describePlannedObject } from './describe-plan.js';
import type { PlannedObject, PlanState } from './plan-state.js';
import { type Plan, Planner } from './planner.js';
import { type ExistingVolume, planVolumes } from './project-volumes.js';

export interface ProjectRequest {
  readonly document: Json;
  /** The path of the document in the request. */
  readonly at: FieldPath;
  readonly prune?: boolean | undefined;
  /** The services that `prune` leaves. */
  readonly keep?: readonly string[] | undefined;
  readonly pull?: boolean | undefined;
  /** Plans for a scheduler before 0.3.0: each instance has its own volumes, and Compose services lack the rules of 0.3.0. */
  readonly isForEarlierScheduler?: boolean | undefined;
}

export interface ProjectState extends PlanState {
  /** The services that exist, with the instance counts and schedules that a stopped project starts with. Undefined for a new project. */
  readonly current: ProjectSpec | undefined;
  /** Newest first. */
  readonly releases: readonly Release[];
  /** The project's shared volumes, and those that its deleted apps have left. Those of `current` need no entry. */
  readonly volumes: readonly ExistingVolume[];
}

export interface ResolvedImages {
  /** The pins of each entry of `ProjectPlan.images`. */
  readonly digests: readonly ImageDigests[];
  /** By reference. An image is absent if it could not be read. */
  readonly exposedPorts: ReadonlyMap<string, readonly { readonly port: number; readonly protocol: string }[]>;
}

export interface ServiceImages {
  readonly spec: AppSpec | JobSpec;
  readonly at: FieldPath;
  /** The pins of the project. The service's own take precedence. */
  readonly pinned: ImageDigests;
  readonly isUnchanged: boolean;
  /** True if the app takes the ports of its image, and none are recorded for it. */
  readonly lacksPorts: boolean;
}

/** `objects` has the definitions of the document, also for a service whose change is deferred. */
export interface ProjectPlan
  extends Plan,
    Pick<ProjectChangeResponse, 'left_over' | 'removed' | 'services' | 'volumes'> {
  readonly spec: ProjectSpec;
  readonly images: readonly ServiceImages[];
}

const SHORT_DIGEST_LENGTH = 'sha256:'.length + 12;
const UNKNOWN_PORTS_WARNING =
  'the ports of its image could not be read, so other services can reach only its declared and earlier ports';

/**
 * Call this twice: first without `resolved`, which finds the errors and the `images`, and then with the result of resolving those. Only the second plan
 * may be submitted. Throws BAD_INPUT with every error.
 */
export function planProject(request: ProjectRequest, state: ProjectState, resolved?: ResolvedImages): ProjectPlan {
  const { at, isForEarlierScheduler = false, keep = [], prune = false } = request;
  const { document: written, errors } = readProjectDocument(request.document);
  if (written === undefined) throw invalidFieldsError(prefixWarningPaths(at, errors));
  const { current, defaults, enforcesRole } = state;
  const role = written.role ?? current?.role ?? (enforcesRole(`/${written.name}`) ? written.name : defaults?.role);
  const whole = { ...written, role };
  const volumes = planVolumes(isForEarlierScheduler ? forEarlierScheduler(whole) : whole, state, isForEarlierScheduler);
  const { document } = volumes;
  const running = new Map(Object.values(current?.services ?? {}).map((one) => [one.spec.id, one]));
  const planner = new Planner({ ...withDefinitions(state, running), isService: !isForEarlierScheduler });
  planner.fail(prefixWarningPaths(at, [...errors, ...volumes.errors, ...validateSecrets(document)]));
  const portsByName = new Map<string, ImagePorts | undefined>();
  for (const [name, service] of Object.entries(document.services)) {
    const own = expandService(document, name, service);
    const ports = findImagePorts(own, running.get(targetOfDocument(own).id), resolved);
    portsByName.set(name, ports);
    planner.add(withImagePorts(own, ports?.entries), [...at, 'services', name]);
  }
  const plan = planner.finish();
  const pins: ImageDigests = Object.assign({}, ...Array.from(running.values(), ({ imageDigests }) => imageDigests));
  const steps = plan.objects.map((planned, i) => {
    const name = String(planned.definition.at.at(-1));
    const before = running.get(planned.spec.id);
    const digests = resolved === undefined ? before?.imageDigests : resolved.digests[i];
    const service = toServiceSpec(planned, document.services[name], digests);
    const entry = describeService(name, planned, service, before);
    const defers =
      !isForEarlierScheduler &&
      entry.keys.length > 0 &&
      isDeferred(name, service, before, state.releases, request.pull);
    const lacksPorts = portsByName.get(name)?.isKnown === false;
    if (lacksPorts && resolved !== undefined) entry.warnings.push(UNKNOWN_PORTS_WARNING);
    const images = {
      ...{ spec: planned.spec, at: planned.definition.at, lacksPorts },
      pinned: { ...pins, ...before?.imageDigests },
      isUnchanged: defers || planned.change === 'none',
    };
    if (!defers) return { service, entry, images };
    const summary = `no changes. Deferred until its next change or a restart: ${entry.keys.join(', ')}.`;
    const deferred = { change: 'none' as const, keys: [], restarts: false, files: [], summary, deferred: entry.keys };
    return { service: { ...service, deferred: entry.keys }, entry: { ...entry, ...deferred }, images };
  });
  const others = Object.keys(current?.services ?? {}).filter(
    (name) => !Object.hasOwn(document.services, name) && !keep.includes(name),
  );
  return {
    ...plan,
    spec: toProjectSpec(document, Object.fromEntries(steps.map(({ entry, service }) => [entry.name, service]))),
    services: steps.map(({ entry }) => entry),
    images: steps.map(({ images }) => images),
    volumes: volumes.changes,
    removed: prune ? others : [],
    left_over: prune ? [] : others,
  };
}

/** A stopped project stores other instance counts and schedules than its services have. */
function withDefinitions(state: PlanState, running: ReadonlyMap<string, ServiceSpec>): PlanState {
  const replace = <Stored extends { readonly spec: { readonly id: string } }>(stored: Stored | undefined) =>
    stored && { ...stored, spec: running.get(stored.spec.id)?.spec ?? stored.spec };
  return { ...state, app: (id) => replace(state.app(id)), job: (id) => replace(state.job(id)) };
}

function validateSecrets({ name, secrets = {} }: ProjectDocument): readonly FieldError[] {
  return Object.entries(secrets).flatMap(([key, { version }]) => {
    const why = `only "mesoctl project deploy" reads local files and variables: set the secret ${name}/${key}, and send its "version"`;
    return version === undefined ? { at: ['secrets', key], why } : [];
  });
}

interface ImagePorts {
  /** Undefined until the image is resolved. */
  readonly entries: readonly string[] | undefined;
  readonly isKnown: boolean;
}

/** The recorded ports apply until the image or its pin changes, and also if the new image cannot be read. */
function findImagePorts(
  document: NativeDocument,
  before: ServiceSpec | undefined,
  resolved: ResolvedImages | undefined,
): ImagePorts | undefined {
  if (!takesImagePorts(document)) return undefined;
  const image = typeof document.image === 'object' ? document.image.name : (document.image ?? '');
  const spec = before?.kind === 'app' ? before.spec : undefined;
  const recorded = recordedImagePortsOf(spec);
  const isRecorded = recorded !== undefined && spec?.container?.docker?.image === image;
  const pin = before?.imageDigests?.[image];
  const hasMoved = pin !== undefined && resolved?.digests.some((digests) => (digests[image] ?? pin) !== pin) === true;
  const exposed = isRecorded && !hasMoved ? undefined : resolved?.exposedPorts.get(image);
  if (exposed === undefined)
    return { entries: isRecorded ? recorded : resolved && (recorded ?? []), isKnown: isRecorded };
  const entries = exposed.flatMap(({ port, protocol }) => (protocol === 'sctp' ? [] : `${port}/${protocol}`));
  return { entries, isKnown: true };
}

function toServiceSpec(
  { kind, spec }: PlannedObject,
  keys: ServiceDocument | undefined,
  imageDigests: ImageDigests | undefined,
): ServiceSpec {
  const common = { needs: keys?.needs ?? {}, ...compact({ imageDigests }) };
  if (kind === 'app') return { ...common, kind, spec };
  return { ...common, kind, spec, ...(keys?.kind === 'job' && keys.irreversible === true && { isIrreversible: true }) };
}

/** A pin that changes while its tag stays counts as a change of `image`. */
function describeService(
  name: string,
  planned: PlannedObject,
  { imageDigests = {} }: ServiceSpec,
  before: ServiceSpec | undefined,
): ProjectPlan['services'][number] {
  const { change, files, keys, kind, restarts, summary, warnings } = describePlannedObject(planned);
  const entry = { kind, name, change, keys, restarts, summary, warnings: [...warnings], files, deferred: [] };
  const earlier = before === undefined ? [] : imagesOf(before.spec);
  const moves = Object.entries(imageDigests)
    .filter(([image, digest]) => earlier.includes(image) && digest !== before?.imageDigests?.[image])
    .map(([image, digest]) => `image ${image} is now ${digest.slice(0, SHORT_DIGEST_LENGTH)}.`);
  if (moves.length === 0) return entry;
  return {
    ...entry,
    change: kind === 'app' ? 'restart' : 'update',
    keys: [...new Set([...keys, 'pod' in planned.spec && planned.spec.pod ? 'containers' : 'image'])],
    restarts: planned.kind === 'app' && planned.before?.wanted !== 0,
    summary: [...moves, ...(change === 'none' ? [] : [summary])].join(' '),
  };
}

function imagesOf(spec: AppSpec | JobSpec): readonly string[] {
  const { container, pod } = 'run' in spec ? { ...spec.run, pod: undefined } : spec;
  return [container?.docker?.image, ...(pod?.containers ?? []).map(({ image }) => image?.id)].flatMap(
    (one) => one ?? [],
  );
}
