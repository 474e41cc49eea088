/**
 * Decides whether each Marathon, Metronome or Chronos definition is imported, left unchanged or unsupported, and why. This
 * module is pure.
 */

import {
  convertChronosJob,
  type GroupSettings,
  jobWarnings,
  normalizeJobDefinition,
  readAppOrPod,
  toAppRequest,
  toJobRequest,
} from '../../services/api/definition-formats.js';
import {
  type AccountDefaults,
  type AppSpec,
  cycleMessage,
  describeDockerEngineRequirement,
  formatWarning,
  hasDockerSemantics,
  hasPersistentVolumes,
  type ImageWorkload,
  isDeepEqual,
  isSpecErrors,
  isWithinGroup,
  type OnWarnings,
  parentsFirst,
  type SpecErrors,
  type SpecWithSecrets,
  secretReferencesOf,
} from '../../services/api/definitions.js';
import { describeChange } from '../../services/api/messages/describe-change.js';
import type { AppReport, JobReport } from '../../services/api/reports.js';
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
  /** The complete definition of an app or pod. */
  readonly spec?: AppSpec;
  /** Whether the image determines the user when the definition names none. */
  readonly usesImageUser?: boolean;
  readonly parents?: readonly string[] | undefined;
  /** An app's definition as read from the source, or a job's complete definition. */
  readonly json: Json;
}

export function planImport(found: ImportedDefinition, present: ExistingDefinitions): ImportItem {
  switch (found.kind) {
    case 'app':
    case 'pod':
      return planApp(found, present);
    case 'group':
      return planGroup(found, present);
    case 'job':
      return found.isChronos ? planChronosJob(found, present) : planJob(found, present);
  }
}

/**
 * Splits the apps and pods into deployments. Those that use secrets, and those that depend on them, get a second one: they may wait for an
 * operator, and an unfinished deployment locks all of its apps. For the same reason each role gets its own, unless a
 * dependency connects two roles. `groups` has the dependencies that apps inherit.
 */
export function splitIntoDeployments(
  apps: readonly ImportItem[],
  groups: readonly Pick<GroupSettings, 'dependencies' | 'id'>[],
): readonly (readonly Json[])[] {
  const needs = apps
    .map((app) => ({
      app,
      ids: [app.spec, ...groups.filter(({ id }) => isWithinGroup(app.id, id))].flatMap(
        (one) => one?.dependencies ?? [],
      ),
    }))
    .filter(({ ids }) => ids.length > 0);
  const late = new Set(apps.filter(({ spec }) => spec !== undefined && secretReferencesOf(spec).length > 0));
  // Iterating over a set also visits the items that are added meanwhile.
  for (const { id } of late)
    for (const { app, ids } of needs) if (ids.some((needed) => isWithinGroup(id, needed))) late.add(app);
  const crossesRoles = needs.some(({ app, ids }) =>
    apps.some((other) => roleOf(other) !== roleOf(app) && ids.some((needed) => isWithinGroup(other.id, needed))),
  );
  const roles = [...new Set(apps.map(roleOf))];
  return [apps.filter((app) => !late.has(app)), [...late]]
    .flatMap((items) => (crossesRoles ? [items] : roles.map((role) => items.filter((app) => roleOf(app) === role))))
    .filter(({ length }) => length > 0)
    .map((items) => items.map(documentOf));
}

function roleOf({ spec }: ImportItem): string | undefined {
  return spec?.role;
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
): ImportItem {
  const before = apps.find((app) => app.id === id && app.state !== 'deleting');
  let warnings: readonly string[] = [];
  const onWarnings: OnWarnings = (found) => {
    warnings = found.map((warning) => `warning: ${formatWarning(warning)}`);
  };
  const spec = readAppOrPod(json, { existing: before?.spec, isPartial: false, enforceRole, defaults, onWarnings });
  if (isSpecErrors(spec)) return impossible({ kind, id }, spec);
  const { hasChanges, text } = describeChange(before, spec);
  const left = ignored.length === 0 ? [] : [`ignored keys: ${ignored.join(', ')}`];
  const fate = before === undefined ? 'new' : hasChanges ? 'differs' : 'same';
  return {
    kind,
    id,
    fate,
    text,
    notes: [...needsOf(spec), ...secretNotes(spec), ...userNotes(spec, defaultUser), ...left, ...warnings],
    usesImageUser: hasDockerSemantics(spec),
    spec,
    json,
  };
}

function needsOf(spec: AppSpec): readonly string[] {
  const { container, networks } = spec;
  const engine = describeDockerEngineRequirement(spec);
  const names = networks.flatMap(({ mode, name }) => (mode === 'container' && name !== undefined ? [name] : []));
  return [
    ...(engine === undefined ? [] : [`its ${engine}`]),
    ...(names.length === 0 ? [] : [`needs agents with the network ${names.join(' and ')}`]),
    ...(hasPersistentVolumes({ container }) ? ['its data is not migrated: its persistent volumes start empty'] : []),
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
  return {
    kind,
    id,
    fate: isEqual ? 'same' : 'differs',
    text: isEqual ? 'no changes.' : 'different definition.',
    ...complete,
  };
}

function planChronosJob({ id, json, kind }: DefinitionOf<'job'>, present: ExistingDefinitions): ImportItem {
  const converted = convertChronosJob(json);
  if (isSpecErrors(converted)) return impossible({ kind, id }, converted);
  const item = planJob({ kind, id, json: converted.json }, present);
  return { ...item, notes: [...item.notes, ...converted.warnings.map((one) => `warning: ${formatWarning(one)}`)] };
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
