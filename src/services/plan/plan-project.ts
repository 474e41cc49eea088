/** Compares a project document with the cluster, and produces the definition of its next release. Pure. */

import { formatCountWithNoun } from '../../base/text/format.js';
import type { ProjectChangeResponse } from '../api/changes.js';
import { invalidFieldsError } from '../api/invalid-fields.js';
import { BACKUP_REMOVAL_WARNING, describeBackupChange } from '../api/messages/describe-change.js';
import type { NativeDocument, ProjectDocument, ServiceDocument } from '../formats/native/document-schema.js';
import { type Json, valueAt } from '../formats/native/draft-builder.js';
import { recordedImagePortsOf, takesImagePorts, withImagePorts } from '../formats/native/image-ports.js';
import { withPrivateDefault } from '../formats/native/ports.js';
import { targetOfDocument } from '../formats/native/read-document.js';
import { expandService, readProjectDocument, toProjectSpec } from '../formats/native/read-project.js';
import type { Release } from '../records/projects.js';
import type { AppSpec } from '../spec/app-spec.js';
import { isPrivatePort, PRIVATE_PORT_LABEL } from '../spec/app-traits.js';
import { validateBackupExclusions, warnOfUncoveredMounts } from '../spec/backup-coverage.js';
import { isDeepEqual, withBackupOf } from '../spec/configuration.js';
import { digestOf, type ImageDigests } from '../spec/image-digests.js';
import type { JobSpec } from '../spec/job-spec.js';
import { routesOf } from '../spec/network/routes.js';
import { keepServicePorts } from '../spec/network/service-ports.js';
import { type ProjectSpec, type ServiceSpec, serviceNameOf } from '../spec/project-spec.js';
import { withAutoscaledCount } from '../spec/rules/autoscale-rules.js';
import type { FieldError, FieldPath } from '../spec/spec-errors.js';
import { mustStopBefore } from '../spec/succession.js';
import { prefixWarningPaths } from '../spec/warnings.js';
import { isDeferred } from './adoption.js';
import { describePlannedObject } from './describe-plan.js';
import { withStoredMark } from './earlier-file-rules.js';
import { isRenamed, warnOfHostPaths, warnOfUnknownHome } from './mount-changes.js';
import { warnOfLocalData, withGrowthRestarts } from './network-volumes.js';
import { compareApp } from './plan-app.js';
import { compareJob } from './plan-job.js';
import type { PlannedObject, PlanState } from './plan-state.js';
import { type Plan, Planner } from './planner.js';
import {
  describeVolume,
  type ExistingVolume,
  planVolumes,
  separateStrayCopies,
  volumeReferenceOf,
  warnOfUnusedData,
} from './project-volumes.js';
import { warnOfProjectProtection } from './protection-warnings.js';
import { withSimultaneousStops } from './simultaneous-stops.js';
import { withPins } from './with-pins.js';

export interface ProjectRequest {
  readonly document: Json;
  /** The path of the document in the request. */
  readonly at: FieldPath;
  readonly prune?: boolean | undefined;
  /** The services that `prune` must not remove. */
  readonly keep?: readonly string[] | undefined;
  readonly isStopped?: boolean | undefined;
}

export interface ProjectState extends PlanState {
  /**
   * The project's existing services. For a stopped project, it has the instance counts and schedules that a start would
   * restore. Undefined for a new project.
   */
  readonly current: ProjectSpec | undefined;
  /** The project's releases, newest first. */
  readonly releases: readonly Release[];
  /**
   * The project's shared volumes, and the volumes retained from its deleted apps. Per-instance volumes of the services
   * in `current` may be omitted.
   */
  readonly volumes: readonly ExistingVolume[];
  /** The project's orphans and the outdated copies of its shared volumes, which `volumes` omits. */
  readonly strayCopies?: readonly ExistingVolume[] | undefined;
  /** Whether a snapshot restore may have forgotten where the app last ran. */
  readonly isUnlocated?: (id: string) => boolean;
}

export interface ResolvedImages {
  /** The pinned image digests for each entry of `ProjectPlan.images`. */
  readonly digests: readonly ImageDigests[];
  /** The ports that each image exposes, by reference. An image is absent if it could not be read. */
  readonly exposedPorts: ReadonlyMap<string, readonly { readonly port: number; readonly protocol: string }[]>;
}

export interface ServiceImages {
  readonly spec: AppSpec | JobSpec;
  readonly at: FieldPath;
  /** The service's existing image digests. A service that changes also gets those of the project's other services. */
  readonly pinned: ImageDigests;
  readonly isUnchanged: boolean;
  /** True if the app uses the ports that its image exposes, and those ports are not known yet. */
  readonly lacksPorts: boolean;
}

/**
 * The plan of a project's next release. `objects` holds the definitions from the document, even for a service whose
 * change is deferred.
 */
export interface ProjectPlan
  extends Plan,
    Pick<ProjectChangeResponse, 'backup' | 'left_over' | 'removed' | 'services' | 'volumes'> {
  readonly spec: ProjectSpec;
  readonly images: readonly ServiceImages[];
}

const UNKNOWN_PORTS_WARNING =
  'the ports of its image could not be read, so other services can reach only its declared and earlier ports';

/**
 * Plans a project's next release. Call this twice: first without `resolved`, which finds the errors and the `images`,
 * and then with the result of resolving those. Only the second plan may be submitted. Throws BAD_INPUT with every
 * error.
 */
export function planProject(request: ProjectRequest, state: ProjectState, resolved?: ResolvedImages): ProjectPlan {
  const { at, keep = [], prune = false } = request;
  const { document: written, errors } = readProjectDocument(request.document);
  if (written === undefined) throw invalidFieldsError(prefixWarningPaths(at, errors));
  const { current, defaults, enforcesRole } = state;
  const ofAccount = defaults?.role ?? defaults?.fallbackRole;
  const role = written.role ?? current?.role ?? (enforcesRole(`/${written.name}`) ? written.name : ofAccount);
  const { changes, document, errors: ofVolumes } = planVolumes({ ...written, role }, state);
  const existing = new Map(Object.values(current?.services ?? {}).map((one) => [one.spec.id, one]));
  const planner = new Planner({ ...asIfStarted(state, existing), isService: true });
  planner.fail(prefixWarningPaths(at, [...errors, ...ofVolumes, ...validateSecrets(document)]));
  const withoutPorts = new Set<string>();
  for (const [name, service] of Object.entries(document.services)) {
    const own = expandService(document, name, service);
    const { id } = targetOfDocument(own);
    const { entries, isKnown } = findImagePorts(own, existing.get(id), resolved);
    if (!isKnown) withoutPorts.add(id);
    planner.add(withPrivateDefault(withImagePorts(own, entries), document.private_ports), [...at, 'services', name]);
  }
  const { objects, warnings } = planner.finish();
  const pins: ImageDigests = Object.assign({}, ...Array.from(existing.values(), ({ imageDigests }) => imageDigests));
  const steps = objects.map((unpinned, i) => {
    const { definition, spec } = unpinned;
    const own = existing.get(spec.id)?.imageDigests ?? {};
    const step = planService(
      withPins(withStoredMark(unpinned, state.nowMs), resolved?.digests[i] ?? own),
      document,
      state,
    );
    const [isUnchanged, lacksPorts] = [step.entry.change === 'none', withoutPorts.has(spec.id)];
    if (lacksPorts && resolved !== undefined) step.entry.warnings.push(UNKNOWN_PORTS_WARNING);
    step.entry.summary = withStartOrStop(step.entry.summary, unpinned, state, request.isStopped);
    if (unpinned.kind === 'app')
      step.entry.warnings.push(
        ...warnOfOpenPorts(
          unpinned.spec,
          step.service.deferred && unpinned.before?.spec,
          document.services[step.entry.name],
        ),
      );
    // An unchanged service keeps only its own digests, because inheriting another service's digest would restart it.
    const pinned = isUnchanged ? own : { ...pins, ...own };
    const service = withoutAssignedValues(step.service, existing.get(spec.id), state.app(spec.id)?.spec);
    return { ...step, service, images: { spec, at: definition.at, pinned, isUnchanged, lacksPorts } };
  });
  const others = Object.keys(current?.services ?? {}).filter(
    (name) => !Object.hasOwn(document.services, name) && !keep.includes(name),
  );
  const kept = Object.entries(current?.services ?? {}).flatMap(([name, service]) =>
    Object.hasOwn(document.services, name) || (prune && others.includes(name)) ? [] : service,
  );
  const deployed = [...objects, ...kept].map(({ spec }) => spec);
  const unmatched = prefixWarningPaths(at, validateBackupExclusions(deployed, document.backup));
  // An exclusion may belong to a service of an inactive profile, whose mounts are unknown until it is deployed.
  if (unmatched.length > 0 && keep.every((name) => current?.services[name])) throw invalidFieldsError(unmatched);
  const uncovered = deployed.flatMap((spec) => warnOfUncoveredMounts(spec, document.backup));
  if (current?.backup && !document.backup) uncovered.push(BACKUP_REMOVAL_WARNING);
  const ofHostPaths = objects.flatMap((one, i) => {
    const { change, name = '' } = steps[i]?.entry ?? {};
    const found = change === 'none' ? [] : [...warnOfHostPaths(one, document.services[name], deployed)];
    if (one.kind === 'app' && state.isUnlocated?.(one.spec.id)) found.push(...warnOfUnknownHome(one.spec));
    return found.map((why) => ({ at: one.definition.at, why }));
  });
  const strays = separateStrayCopies(changes, state.strayCopies);
  const spec = toProjectSpec(document, Object.fromEntries(steps.map(({ entry, service }) => [entry.name, service])));
  for (const { entry, service } of steps)
    if (entry.change !== 'none' && (service.kind === 'job' ? service.spec.run : service.spec).sharedVolumes)
      entry.warnings.push(...warnOfLocalData(service.spec, spec.volumes));
  const entries = withSimultaneousStops(
    steps.map(({ entry }) => entry),
    spec,
  );
  const growth = withGrowthRestarts(entries, request.isStopped ? [] : changes, spec, state);
  return {
    objects,
    backup: describeBackupChange(current?.backup, document.backup) || undefined,
    warnings: [
      ...warnings,
      ...unmatched,
      ...ofHostPaths,
      ...prefixWarningPaths(at, [...strays.warnings, ...warnOfUnusedData(document, strays.others, state)]),
      ...prefixWarningPaths(at, warnOfProjectProtection(document, deployed, current)),
      ...prefixWarningPaths(at, growth.warnings),
      ...uncovered.map((why) => ({ at: [...at, 'backup'], why })),
    ],
    spec,
    services: growth.services,
    images: steps.map(({ images }) => images),
    volumes: changes,
    removed: prune ? others : [],
    left_over: prune ? [] : others,
  };
}

/** Describes the release that the core has prepared for a rollback, in the form of a deployment's plan. */
export function planRollback({ plan, steps }: Release, state: ProjectState) {
  const existing = new Map(Object.values(state.current?.services ?? {}).map((one) => [one.spec.id, one]));
  const started = asIfStarted(state, existing);
  const services = Object.entries(steps).flatMap(([id, { change, keptBecause }]): ProjectPlan['services'] => {
    const name = serviceNameOf(id);
    const service = plan.spec.services[name];
    if (change === 'remove') return [];
    if (change === 'none' || service === undefined) {
      const summary = keptBecause ? `not rolled back without --accept-data-risk: ${keptBecause}.` : 'no changes.';
      const nothing = { keys: [], restarts: false, files: [], warnings: [], deferred: [] };
      return [{ kind: id.startsWith('/') ? 'app' : 'job', name, change: 'none', summary, ...nothing }];
    }
    const definition = { id, kind: service.kind, at: [name], json: {}, written: {} };
    const app = existing.has(id) ? started.app(id) : undefined;
    const restored = (spec: AppSpec) => (app ? withBackupOf(withAutoscaledCount(spec, app.spec), app.spec) : spec);
    const planned =
      service.kind === 'app'
        ? compareApp(definition, restored(service.spec), app)
        : compareJob(definition, service.spec, started.job(id), state.nowMs);
    const entry = describeService(withPins(planned, service.imageDigests ?? {}), plan.spec, state);
    return [{ ...entry, summary: withStartOrStop(entry.summary, planned, state, plan.isStopped) }];
  });
  const stored = new Map(state.volumes.map((one) => [one.name, one]));
  return {
    services: withSimultaneousStops(services, plan.spec),
    volumes: Object.entries(plan.spec.volumes).map(([name, { size }]) => describeVolume(name, size, stored.get(name))),
    removed: [...existing.keys()].filter((id) => steps[id]?.change === 'remove').map(serviceNameOf),
  };
}

/**
 * Adds to each service's summary the migration jobs for which the release, as the core has prepared it, stops an app.
 * `deployed` must be from before the request, because a stored release may already have stopped the app.
 */
export function withStopsForJobs(
  services: ProjectPlan['services'],
  { plan, steps }: Release,
  deployed: Readonly<Record<string, ServiceSpec>>,
) {
  const due = Object.entries(steps).filter(([, { migration }]) => migration === 'due' && plan.isStopped !== true);
  return services.map((service) => {
    const sentences = due.flatMap(([job, { switches = [] }]) =>
      switches.flatMap(({ from, to, volumes }) => {
        const old = deployed[from];
        if (serviceNameOf(to) !== service.name || old?.kind !== 'app' || old.spec.instances === 0) return [];
        const subject = from === to ? 'Stops' : `${serviceNameOf(from)} stops`;
        return `${subject} before the job ${serviceNameOf(job)} mounts ${volumes.join(', ')}, and is down while it runs.`;
      }),
    );
    return { ...service, summary: [service.summary, ...sentences].join(' ') };
  });
}

function describeService(
  planned: PlannedObject,
  { name: project, services }: ProjectDocument | ProjectSpec,
  state: ProjectState,
): ProjectPlan['services'][number] {
  const copies = [...state.volumes, ...(state.strayCopies ?? [])];
  const storedVolumes = new Set(copies.map((one) => volumeReferenceOf(project, one)));
  const leaving = Object.entries(state.current?.services ?? {}).flatMap(([name, service]) =>
    Object.hasOwn(services, name) ? [] : service,
  );
  const renamedFrom = leaving.find(({ spec }) => !planned.before && isRenamed(spec, planned.spec))?.spec;
  const { change, files, keys, kind, restarts, summary, warnings } = describePlannedObject({
    ...planned,
    storedVolumes,
    renamedFrom,
  });
  return {
    kind,
    name: String(planned.definition.at.at(-1)),
    change,
    keys,
    restarts,
    summary,
    files,
    warnings: [...warnings, ...leaving.flatMap((old) => warnOfRouteGap(old, planned, state))],
    deferred: [],
  };
}

/** Warns of the routes that have no backend between the stop of their old service and the start of the new one. */
function warnOfRouteGap(old: ServiceSpec, { before, kind, spec }: PlannedObject, state: PlanState): string[] {
  if (kind !== 'app' || old.kind !== 'app' || !state.app(old.spec.id)?.spec.instances) return [];
  const keysOf = (one: AppSpec) => routesOf(one).map(({ key }) => key);
  const moved = keysOf(old.spec).filter((key) => keysOf(spec).includes(key));
  if (moved.length === 0 || !mustStopBefore(old.spec, { kind, spec, needs: {} }, !before)) return [];
  const cause = `${serviceNameOf(old.spec.id)} must stop first to free its data or name`;
  return [`requests to ${moved.join(', ')} fail until this service is ready, because ${cause}`];
}

/** Adds whether the release starts or stops an existing service. Its summary compares only the started definitions. */
function withStartOrStop(summary: string, { kind, spec }: PlannedObject, state: PlanState, isStopped = false): string {
  const isActive = (one: AppSpec | JobSpec) =>
    'run' in one
      ? !one.suspended && (one.dependencies !== undefined || one.schedules.some(({ enabled }) => enabled))
      : one.instances > 0;
  const stored = state[kind](spec.id)?.spec;
  if (stored === undefined || !isActive(spec) || isActive(stored) !== isStopped) return summary;
  const words = summary.replace(/^no changes/, 'same definition');
  if (kind === 'job') return `${words} ${isStopped ? 'Suspends' : 'Enables'} its triggers.`;
  if (isStopped) return `${words} Stops its instances.`;
  return `${words} Starts ${formatCountWithNoun(spec.instances, 'instance')}${spec.allAgents ? ' on each agent' : ''}.`;
}

function planService(planned: PlannedObject, project: ProjectDocument, state: ProjectState) {
  const entry = describeService(planned, project, state);
  const { keys, kind, name } = entry;
  const { irreversible, needs = {} }: Pick<ServiceDocument, 'needs'> & { irreversible?: boolean | undefined } =
    project.services[name] ?? {};
  const { imageDigests, spec } = planned;
  const service = { kind, spec, imageDigests, needs, ...(irreversible && { isIrreversible: true }) } as ServiceSpec;
  if (keys.length === 0 || !isDeferred(name, planned, state.releases)) return { service, entry };
  const words = `no changes. At its next change or restart, these keys change too: ${keys.join(', ')}.`;
  const unchanged = { keys: [], restarts: false, files: [], warnings: [...planned.warnings] };
  return {
    service: { ...service, deferred: keys },
    entry: { ...entry, ...unchanged, change: 'none' as const, summary: words, deferred: keys },
  };
}

/** Warns of ports that look private in the document but are open to every machine. `running` is the definition that stays in effect, if the change is deferred. */
function* warnOfOpenPorts(
  spec: AppSpec,
  running: AppSpec | undefined,
  written: ServiceDocument | undefined,
): Iterable<string> {
  const ports = spec.scope === undefined ? [] : (spec.container?.portMappings ?? []);
  const describe = (open: typeof ports) =>
    `${open.map(({ containerPort, protocol }) => `${containerPort}/${protocol}`).join(', ')} ${open.length === 1 ? 'is' : 'are'} still open to every machine`;
  const isOpen = ({ containerPort, protocol }: (typeof ports)[number]) =>
    running?.container?.portMappings?.some(
      (one) => one.containerPort === containerPort && one.protocol === protocol && !isPrivatePort(one),
    );
  const pending = ports.filter((one) => isPrivatePort(one) && isOpen(one));
  if (pending.length > 0) yield `${describe(pending)}, until the service changes or you run "mesoctl project restart"`;
  const unlabelled = ports.filter(({ hostPort, labels }) => !hostPort && labels?.[PRIVATE_PORT_LABEL] === undefined);
  if (unlabelled.length > 0 && valueAt(written, ['marathon', 'container', 'portMappings']) !== undefined)
    yield `${describe(unlabelled)}: write each port as {container: NUMBER}, or give its mapping the label ${PRIVATE_PORT_LABEL} with "true" or "false"`;
}

/**
 * Removes the service ports and autoscaled count that the scheduler assigned, so that an unchanged document creates no
 * new release.
 */
function withoutAssignedValues(
  planned: ServiceSpec,
  released: ServiceSpec | undefined,
  stored: AppSpec | undefined,
): ServiceSpec {
  if (planned.kind !== 'app') return planned;
  const { autoscale, instances } = planned.spec;
  const service = { ...planned, spec: { ...planned.spec, instances: instances && (autoscale?.min ?? instances) } };
  if (released?.kind !== 'app') return service;
  const isSame = isDeepEqual(keepServicePorts(released.spec, stored), service.spec);
  return isSame ? { ...service, spec: released.spec } : service;
}

/**
 * Returns `state` with the instance counts and schedules that the services have when started. A stopped project stores
 * different ones.
 */
function asIfStarted(state: PlanState, existing: ReadonlyMap<string, ServiceSpec>): PlanState {
  const withKeys = <Stored extends { readonly spec: AppSpec | JobSpec }>(
    stored: Stored | undefined,
    keys: string[],
  ) => {
    const started = stored && existing.get(stored.spec.id)?.spec;
    const entries = keys.map((key) => [key, valueAt(started, [key])]);
    return stored && started ? { ...stored, spec: { ...stored.spec, ...Object.fromEntries(entries) } } : stored;
  };
  return {
    ...state,
    app: (id) => withKeys(state.app(id), ['instances', 'allAgents']),
    job: (id) => withKeys(state.job(id), ['schedules', 'suspended']),
  };
}

function validateSecrets({ name, secrets = {} }: ProjectDocument): readonly FieldError[] {
  return Object.entries(secrets).flatMap(([key, { version }]) => {
    const why = `only "mesoctl project deploy" reads local files and variables: set the secret ${name}/${key}, and send its "version"`;
    return version === undefined ? { at: ['secrets', key], why } : [];
  });
}

/**
 * Returns the ports that the service's image exposes, such as `80/tcp`. The recorded ports apply until the image or its
 * pin changes, and also if the new image cannot be read.
 */
function findImagePorts(
  document: NativeDocument,
  before: ServiceSpec | undefined,
  resolved: ResolvedImages | undefined,
): { readonly entries: readonly string[] | undefined; readonly isKnown: boolean } {
  if (!takesImagePorts(document)) return { entries: [], isKnown: true };
  const image = typeof document.image === 'object' ? document.image.name : (document.image ?? '');
  const spec = before?.kind === 'app' ? before.spec : undefined;
  const recorded = recordedImagePortsOf(spec);
  const isKnown = recorded !== undefined && spec?.container?.docker?.image === image;
  const pin = digestOf(before?.imageDigests, image);
  const hasMoved = pin !== undefined && resolved?.digests.some((digests) => (digestOf(digests, image) ?? pin) !== pin);
  const exposed = isKnown && hasMoved !== true ? undefined : resolved?.exposedPorts.get(image);
  if (exposed === undefined) return { entries: isKnown ? recorded : resolved && (recorded ?? []), isKnown };
  const entries = exposed.flatMap(({ port, protocol }) => (protocol === 'sctp' ? [] : `${port}/${protocol}`));
  return { entries, isKnown: true };
}
