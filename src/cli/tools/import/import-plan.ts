/**
 * Decides whether each Marathon, Metronome or Chronos definition is imported, left unchanged or unsupported, and why. This
 * module is pure.
 */

import { MesoError } from '../../../base/error.js';
import { formatCountWithNoun } from '../../../base/text/format.js';
import { describeChange } from '../../../services/api/messages/describe-change.js';
import type { AppReport, JobReport } from '../../../services/api/reports.js';
import type { GroupSettings } from '../../../services/formats/marathon/read-group.js';
import { readAppOrPod } from '../../../services/formats/marathon/read-pod.js';
import { convertChronosJob } from '../../../services/formats/metronome/chronos-job.js';
import { jobWarnings } from '../../../services/formats/metronome/job-warnings.js';
import { normalizeJobDefinition } from '../../../services/formats/metronome/normalize-job.js';
import { toAppRequest, toJobRequest } from '../../../services/formats/write-files.js';
import type { AccountDefaults } from '../../../services/spec/account-defaults.js';
import { absoluteId, isWithinGroup, jobIdOfName } from '../../../services/spec/app-id.js';
import type { AppSpec } from '../../../services/spec/app-spec.js';
import { hasDockerSemantics, hasPersistentVolumes } from '../../../services/spec/app-traits.js';
import { isDeepEqual } from '../../../services/spec/configuration.js';
import { describeDockerEngineRequirement } from '../../../services/spec/images/docker-requirements.js';
import type { ImageWorkload } from '../../../services/spec/images/image-semantics.js';
import type { JobSpec } from '../../../services/spec/job-spec.js';
import { cycleMessage, parentsFirst } from '../../../services/spec/rules/dependency-graph.js';
import { type SpecWithSecrets, secretReferencesOf } from '../../../services/spec/secrets/secret-references.js';
import { isSpecErrors, type SpecErrors } from '../../../services/spec/spec-errors.js';
import { formatWarning, type OnWarnings } from '../../../services/spec/warnings.js';
import type { ImportedDefinition, Json } from './extract-definitions.js';

export interface ExistingDefinitions {
  readonly apps: readonly AppReport[];
  readonly groups: readonly GroupSettings[];
  readonly jobs: readonly JobReport[];
  /** The Unix user for definitions that specify none. */
  readonly defaultUser: string;
  readonly defaults?: AccountDefaults | undefined;
  readonly nowMs: number;
}

export interface ImportOptions {
  /** The user for definitions that would otherwise run as the default user. */
  readonly user?: string | undefined;
  /** Whether apps with persistent volumes keep their current number of instances, which is 0 for a new one. */
  readonly awaitsData?: boolean | undefined;
}

export type ImportStatus =
  | 'new'
  /** An identical definition already exists. */
  | 'same'
  /** A different definition with this ID exists. Only --force overwrites it. */
  | 'differs'
  | 'impossible';

export interface ImportItem {
  readonly kind: ImportedDefinition['kind'];
  readonly id: string;
  readonly fate: ImportStatus;
  /** Description of the change, or the reason why the import is impossible. */
  readonly text: string;
  /** Notes on requirements and on omitted fields. */
  readonly notes: readonly string[];
  /** What is lost by overwriting the existing definition, as clauses. */
  readonly losses?: readonly string[];
  /** The number of instances in the source, if the app stays stopped until its data is copied. */
  readonly heldInstances?: number | undefined;
  /** The complete definition of an app or pod. */
  readonly spec?: AppSpec;
  /** Whether the image determines the user when the definition names none. */
  readonly usesImageUser?: boolean;
  readonly parents?: readonly string[] | undefined;
  /** An app's definition as read from the source, or a job's complete definition. */
  readonly json: Json;
}

const REVERTS = 'reverts every change since the first import that the source lacks';

export function planImport(
  found: ImportedDefinition,
  present: ExistingDefinitions,
  { awaitsData = false, user }: ImportOptions = {},
): ImportItem {
  const item = planDefinition(found, present, awaitsData);
  if (user === undefined || found.kind === 'group' || !runsAsDefaultUser(item)) return item;
  const ofJob = 'isChronos' in found ? { runAsUser: user } : { run: { ...(found.json.run as Json), user } };
  const json = { ...found.json, ...(found.kind === 'job' ? ofJob : { user }) };
  return planDefinition({ ...found, json }, present, awaitsData);
}

export function runsAsDefaultUser({ fate, json, kind, usesImageUser }: ImportItem): boolean {
  if (fate === 'impossible' || kind === 'group' || usesImageUser) return false;
  return typeof ((kind === 'job' ? json.run : json) as Json).user !== 'string';
}

function planDefinition(found: ImportedDefinition, present: ExistingDefinitions, awaitsData: boolean): ImportItem {
  switch (found.kind) {
    case 'app':
    case 'pod':
      return planApp(found, present, awaitsData);
    case 'group':
      return planGroup(found, present);
    case 'job':
      return found.isChronos ? planChronosJob(found, present) : planJob(found, present);
  }
}

/**
 * Splits the apps and pods into deployments. A deployment locks its apps until all are ready, and each of its steps waits
 * for the previous one, so new apps share one only if they run and dependencies connect them. The overwritten apps of a
 * role share one and go first, because a port or a route may move between them or to a new app. Apps that use
 * secrets, and their dependents, are separate from the others, because they may wait for an operator. `groups` has the
 * dependencies that apps inherit.
 */
export function splitIntoDeployments(
  apps: readonly ImportItem[],
  groups: readonly Pick<GroupSettings, 'dependencies' | 'id'>[],
): readonly (readonly Json[])[] {
  const running = apps.filter(({ spec }) => spec?.instances !== 0);
  const dependents = new Map(running.map((app) => [app, new Set<ImportItem>()]));
  for (const app of running)
    for (const owner of [app.spec, ...groups.filter(({ id }) => isWithinGroup(app.id, id))])
      for (const id of owner?.dependencies ?? [])
        for (const [needed, others] of dependents) if (isWithinGroup(needed.id, id)) others.add(app);
  const late = new Set(running.filter(({ spec }) => spec !== undefined && secretReferencesOf(spec).length > 0));
  // Iterating over a set also visits the items that are added meanwhile.
  for (const needed of late) for (const app of dependents.get(needed) ?? []) late.add(app);
  const deploymentOf = new Map<ImportItem, ImportItem[]>();
  const deployments = new Map<string, ImportItem[]>();
  for (const app of new Set([
    ...apps.filter(({ fate }) => fate !== 'new'),
    ...apps.filter((one) => !late.has(one)),
    ...late,
  ])) {
    const key = app.fate === 'new' ? app.id : `${late.has(app)} ${app.spec?.role}`;
    const deployment = deployments.get(key) ?? [];
    deployment.push(app);
    deployments.set(key, deployment);
    deploymentOf.set(app, deployment);
  }
  for (const [needed, others] of dependents)
    for (const app of others) {
      const [first = [], second = []] = [deploymentOf.get(needed), deploymentOf.get(app)];
      if (first === second || late.has(app) !== late.has(needed)) continue;
      first.push(...second);
      for (const moved of second) deploymentOf.set(moved, first);
    }
  return Array.from(new Set(deploymentOf.values()), (items) => items.map(documentOf));
}

/**
 * Returns the definition to submit. It uses the older format, because the native format lacks the service ports that
 * load balancers use.
 */
export function documentOf({ json, spec }: ImportItem): Json {
  return spec === undefined ? json : toAppRequest(spec);
}

type DefinitionOf<Kind extends ImportedDefinition['kind']> = Extract<ImportedDefinition, { readonly kind: Kind }>;

function planApp(
  { enforceRole, id, ignored, json, kind }: DefinitionOf<'app' | 'pod'>,
  { apps, defaults, defaultUser }: ExistingDefinitions,
  awaitsData: boolean,
): ImportItem {
  const before = apps.find((app) => app.id === id && app.state !== 'deleting');
  let warnings: readonly string[] = [];
  const onWarnings: OnWarnings = (found) => {
    warnings = found.map((warning) => `warning: ${formatWarning(warning)}`);
  };
  const read = readAppOrPod(json, { existing: before?.spec, isPartial: false, enforceRole, defaults, onWarnings });
  if (isSpecErrors(read)) return impossible({ kind, id }, read);
  const keepsCount = awaitsData && hasPersistentVolumes(read);
  const spec = keepsCount ? { ...read, instances: before?.spec.instances ?? 0 } : read;
  const heldInstances = keepsCount && spec.instances === 0 ? read.instances : undefined;
  const { hasChanges, text } = describeChange(before, spec);
  const left = ignored.length === 0 ? [] : [`ignored keys: ${ignored.join(', ')}`];
  const fate = before === undefined ? 'new' : hasChanges ? 'differs' : 'same';
  return {
    kind,
    id,
    fate,
    text,
    notes: [
      ...needsOf(spec),
      ...(heldInstances === undefined ? dataNotes(spec, before?.spec) : ['stopped until its data is copied']),
      ...secretNotes(spec),
      ...userNotes(spec, defaultUser),
      ...left,
      ...warnings,
    ],
    losses: before !== undefined && hasChanges ? lossesOf(before, spec) : [],
    heldInstances,
    usesImageUser: hasDockerSemantics(spec),
    spec,
    json,
  };
}

function lossesOf({ versions, wanted }: AppReport, spec: AppSpec): readonly string[] {
  const stops = wanted > 0 && spec.instances === 0;
  return [
    ...(stops ? [`stops its ${formatCountWithNoun(wanted, 'instance')}`] : []),
    ...((versions[0]?.number ?? versions.length) > 1 ? [REVERTS] : []),
  ];
}

/** An existing app keeps the data of its volumes. */
function dataNotes(spec: AppSpec, before: AppSpec | undefined): readonly string[] {
  if (!hasPersistentVolumes(spec) || (before !== undefined && hasPersistentVolumes(before))) return [];
  return ['its data is not migrated: its persistent volumes start empty, unless you pass --await-data'];
}

function needsOf(spec: AppSpec): readonly string[] {
  const { networks } = spec;
  const engine = describeDockerEngineRequirement(spec);
  const names = networks.flatMap(({ mode, name }) => (mode === 'container' && name !== undefined ? [name] : []));
  return [
    ...(engine === undefined ? [] : [`its ${engine}`]),
    ...(names.length === 0 ? [] : [`needs agents with the network ${names.join(' and ')}`]),
  ];
}

/** Marathon and Metronome know only the names of secrets, so an import cannot copy their values. */
function secretNotes(spec: SpecWithSecrets): readonly string[] {
  const names = new Set(secretReferencesOf(spec).map(({ source }) => source.replace(/^\//, '')));
  if (names.size === 0) return [];
  return [`secret values are not imported: it starts once "mesoctl secret set" has created ${[...names].join(', ')}`];
}

/**
 * Returns a note if the image will run as the non-root default user. With Mesos semantics, the agent's own
 * containerizer ignores the image's USER.
 */
function userNotes(spec: ImageWorkload, defaultUser: string): readonly string[] {
  const { container, user } = spec;
  const hasImageUser = hasDockerSemantics(spec) || describeDockerEngineRequirement(spec) !== undefined;
  if (user !== undefined || defaultUser === 'root' || container?.docker === undefined || hasImageUser) return [];
  const where = container.type === 'DOCKER' ? ' on agents without a Docker engine' : '';
  return [`runs as ${defaultUser}${where}: if its image needs root, give it "user: root"`];
}

function planGroup(
  { dependencies, enforceRole, id, kind }: DefinitionOf<'group'>,
  { groups }: ExistingDefinitions,
): ImportItem {
  const before = groups.find((group) => group.id === id);
  const json = { dependencies, enforceRole };
  const isThere = before !== undefined && (before.dependencies.length > 0 || before.enforceRole);
  const isEqual = isThere && isDeepEqual({ dependencies: before.dependencies, enforceRole: before.enforceRole }, json);
  const words = [
    ...(dependencies.length === 0 ? [] : [`needs ${dependencies.join(', ')}`]),
    ...(enforceRole ? ['enforces its role on its apps'] : []),
  ];
  const fate = isEqual ? 'same' : isThere ? 'differs' : 'new';
  return { kind, id, fate, text: isEqual ? 'no changes.' : `${words.join(', ')}.`, notes: [], json };
}

function planJob(
  { id, json, kind }: DefinitionOf<'job'>,
  { defaults, defaultUser, jobs, nowMs }: ExistingDefinitions,
): ImportItem {
  const before = jobs.find((job) => job.spec.id === id);
  const spec = normalizeJobDefinition(json, nowMs, { before: before?.spec, defaults });
  if (isSpecErrors(spec)) return impossible({ kind, id }, spec);
  const notes = [
    ...secretNotes(spec.run),
    ...userNotes(spec.run, defaultUser),
    ...jobWarnings(json, spec).map(formatWarning),
  ];
  const complete = {
    notes,
    json: toJobRequest(spec),
    parents: spec.dependencies,
    usesImageUser: hasDockerSemantics(spec.run),
  };
  if (before === undefined) return { kind, id, fate: 'new', text: 'new.', ...complete };
  const isEqual = isDeepEqual(before.spec, spec);
  const isScheduled = ({ schedules }: JobSpec) => schedules.some(({ enabled }) => enabled);
  const stops = isScheduled(before.spec) && !isScheduled(spec) ? ['disables its schedules'] : [];
  return {
    kind,
    id,
    fate: isEqual ? 'same' : 'differs',
    text: isEqual ? 'no changes.' : 'different definition.',
    losses: isEqual ? [] : [...stops, REVERTS],
    ...complete,
  };
}

function planChronosJob({ id, json, kind }: DefinitionOf<'job'>, present: ExistingDefinitions): ImportItem {
  const converted = convertChronosJob(json);
  if (isSpecErrors(converted)) return impossible({ kind, id }, converted);
  const item = planJob({ kind, id, json: converted.json }, present);
  return { ...item, notes: [...item.notes, ...converted.warnings.map((one) => `warning: ${formatWarning(one)}`)] };
}

/**
 * Keeps the definitions that `names` select, or all if there are no names. A group selects everything below it. The new
 * groups above a selected app are kept too, because it inherits their settings. Throws NOT_FOUND for an unknown name.
 */
export function selectItems(items: readonly ImportItem[], names: readonly string[]): readonly ImportItem[] {
  if (names.length === 0) return items;
  const matches = ({ id, kind }: ImportItem, name: string) =>
    name !== '' && (kind === 'job' ? id === jobIdOfName(name) : isWithinGroup(id, absoluteId(name)));
  const unknown = names.find((name) => !items.some((item) => matches(item, name)));
  if (unknown !== undefined)
    throw new MesoError('NOT_FOUND', `the source has no app, pod, group or job "${unknown}": nothing was imported`, {
      suggestions: ['--dry-run without --only to list its definitions'],
    });
  const selected = new Set(items.filter((item) => names.some((name) => matches(item, name))));
  const isInherited = ({ fate, id, kind }: ImportItem) =>
    kind === 'group' && fate === 'new' && [...selected].some((item) => isWithinGroup(item.id, id));
  return items.filter((item) => selected.has(item) || isInherited(item));
}

export function isToBeImported({ fate }: ImportItem, force: boolean): boolean {
  return fate === 'new' || (fate === 'differs' && force);
}

/** Puts each job after its parents. A job cannot be imported if it lacks a parent, is in a cycle, or shares its id with another. */
export function orderJobs(
  items: readonly ImportItem[],
  stored: readonly JobReport[],
  force: boolean,
): readonly ImportItem[] {
  const existing = new Map(stored.map(({ spec }) => [spec.id, spec.dependencies]));
  const jobs = new Map<string, ImportItem>();
  const refuse = (item: ImportItem, text: string) => jobs.set(item.id, { ...item, fate: 'impossible', text });
  for (const item of items.filter(({ kind }) => kind === 'job'))
    if (jobs.has(item.id)) refuse(item, 'several jobs of the source would get this id: rename them');
    else jobs.set(item.id, item);
  const dueJob = (id: string) => [jobs.get(id)].find((item) => item && isToBeImported(item, force));
  const { cycle, order } = parentsFirst(jobs.keys(), (id) => (dueJob(id) ? dueJob(id)?.parents : existing.get(id)));
  for (const item of order.flatMap((id) => dueJob(id) ?? [])) {
    const missing = item.parents?.find((parent) => !existing.has(parent));
    if (cycle?.includes(item.id)) refuse(item, cycleMessage(cycle));
    else if (missing !== undefined) refuse(item, `its parent ${missing} does not exist and is not imported`);
    else existing.set(item.id, item.parents);
  }
  return [...items.filter(({ kind }) => kind !== 'job'), ...order.flatMap((id) => jobs.get(id) ?? [])];
}

function impossible(one: Pick<ImportItem, 'kind' | 'id'>, { errors }: SpecErrors): ImportItem {
  const text = errors.map(({ at, why }) => `${at.join('.')}: ${why}`).join('; ');
  return { ...one, fate: 'impossible', text, notes: [], json: {} };
}
