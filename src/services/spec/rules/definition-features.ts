/**
 * The features of definitions that earlier releases would ignore or misread. A change that uses one is refused while such a master could take over,
 * and `upgrade check` reports the definitions that use one before a downgrade. Pure.
 */

import { labelOfJob } from '../../../wire/job-label.js';
import type { AppSpec } from '../app-spec.js';
import { hasPrivatePorts } from '../app-traits.js';
import { usesCsiVolumes } from '../csi-volume.js';
import { APP_FIELDS, type Field, fieldsWith, JOB_FIELDS, RUN_FIELDS } from '../fields.js';
import { hasBuiltInSettings } from '../images/docker-requirements.js';
import { INSTANCE_PLACEHOLDER, imageOptionsOfParameters } from '../images/image-options.js';
import {
  ENV_FILE_VARIABLE,
  type JobSpec,
  type RequestedRunCondition,
  type RunSpec,
  SUBMIT_DIR_VARIABLE,
} from '../job-spec.js';
import type { ProjectSpec, ProjectVolume } from '../project-spec.js';
import { hasFileOwners, hasFiles, hidesDirectory } from '../secrets/file-map.js';
import { secretReferencesOf } from '../secrets/secret-references.js';
import { changesReservation } from './resident-rules.js';

interface DefinitionFeature {
  /** The feature's name in messages, which completes "/shop/web uses ...". */
  readonly name: string;
  /** The feature level (`Member.features`) from which a master's scheduler supports the feature. The default is 5. */
  readonly level?: number | undefined;
  /** Whether an app or pod uses the feature. `before` is the definition that a change replaces. */
  isUsedBy?(spec: AppSpec, before: AppSpec | undefined): boolean;
  isUsedByJob?(run: RunSpec, job: JobSpec): boolean;
}

/** The lowest feature level in `DEFINITION_FEATURES`. */
export const DEFINITION_FEATURE_LEVEL = 5;
/** The feature level from which a scheduler reads the journal of instance changes. */
export const JOURNAL_FEATURE_LEVEL = 6;

export const PROJECTS_FEATURE = 'project releases';
export const STOPPED_INDEXES_FEATURE = 'stopping single indexes';
export const RUN_CHANGES_FEATURE = 'changes of active runs';
const RUN_CONDITIONS_FEATURE = 'dependencies between runs';
export const CONDITION_GROUPS_FEATURE = '--after-failure for several runs';

const FIELD_FEATURES = [
  ...fieldFeatures(APP_FIELDS, (name) => ({ isUsedBy: (spec) => isSet(spec[name]) })),
  ...fieldFeatures(RUN_FIELDS, (name) => ({ isUsedByJob: (run) => isSet(run[name]) })),
  ...fieldFeatures(JOB_FIELDS, (name) => ({ isUsedByJob: (_, job) => isSet(job[name]) })),
];
const ofFields = (...names: string[]) => names.flatMap((name) => FIELD_FEATURES.filter((one) => one.name === name));

/** Responses list features in this released order. Those of new fields follow without an entry. */
const ORDERED_FEATURES: readonly DefinitionFeature[] = [
  ...ofFields('instances: all', 'autoscaling'),
  { name: 'secrets', isUsedBy: hasSecrets, isUsedByJob: hasSecrets },
  { name: 'files', isUsedBy: hasFiles, isUsedByJob: hasFiles },
  ...ofFields('shared volumes', 'routes', 'restart', 'backup', 'scope'),
  { name: 'private ports', level: 6, isUsedBy: hasPrivatePorts },
  { name: 'cap_add or cap_drop', isUsedBy: changesCapabilities, isUsedByJob: changesCapabilities },
  {
    name: 'hosts, dns, sysctls, tmpfs or read_only',
    level: 6,
    isUsedBy: hasBuiltInSettings,
    isUsedByJob: hasBuiltInSettings,
  },
  { name: 'directories in files', level: 6, isUsedBy: hidesDirectory, isUsedByJob: hidesDirectory },
  { name: '{instance} in hostname', level: 6, isUsedBy: hasInstanceHostname, isUsedByJob: hasInstanceHostname },
  ...ofFields('run.resourceLimits'),
  { name: 'rollout.on_secret_change', isUsedBy: ({ rollout }) => rollout?.onSecretChange !== undefined },
  ...ofFields('array', 'nodes', 'priority', 'preemptible', 'dependencies between jobs'),
  { name: 'schedule.start', isUsedByJob: (_, job) => job.schedules.some(({ start }) => start !== undefined) },
  ...ofFields('workdir', 'output', 'error', 'interactive'),
  { name: 'the current directory', level: 6, isUsedByJob: ({ env }) => SUBMIT_DIR_VARIABLE in env },
  { name: STOPPED_INDEXES_FEATURE, level: 6 },
  { name: RUN_CONDITIONS_FEATURE },
  { name: PROJECTS_FEATURE, level: 6 },
  {
    name: 'resizing with persistent volumes',
    isUsedBy: (spec, before) => before !== undefined && changesReservation(spec, before),
  },
  { name: RUN_CHANGES_FEATURE, level: 7 },
  { name: 'uid or gid in files', level: 7, isUsedBy: hasFileOwners, isUsedByJob: hasFileOwners },
  {
    name: '--name or --export',
    level: 7,
    isUsedByJob: ({ env }, job) => ENV_FILE_VARIABLE in env || labelOfJob(job) !== undefined,
  },
  { name: 'CSI volumes', level: 8, isUsedBy: usesCsiVolumes },
  { name: CONDITION_GROUPS_FEATURE, level: 8 },
];
const DEFINITION_FEATURES = [...new Set<DefinitionFeature>([...ORDERED_FEATURES, ...FIELD_FEATURES])];

export function supportedDefinitionFeatures(): readonly string[] {
  return [...new Set(DEFINITION_FEATURES.map(({ name }) => name))];
}

/** Returns the feature level that masters need for all of these features. */
export function featureLevelOf(names: readonly string[]): number {
  const levels = DEFINITION_FEATURES.flatMap(({ level, name }) => (names.includes(name) ? (level ?? []) : []));
  return Math.max(DEFINITION_FEATURE_LEVEL, ...levels);
}

export function newFeaturesOfApp(spec: AppSpec, before?: AppSpec): readonly string[] {
  return DEFINITION_FEATURES.filter((feature) => feature.isUsedBy?.(spec, before)).map(({ name }) => name);
}

/** Returns the features of the project's own keys. Its services have theirs. */
export function newFeaturesOfProject({ volumes }: ProjectSpec): readonly string[] {
  const uses = (key: keyof ProjectVolume) => Object.values(volumes).some((volume) => volume[key] !== undefined);
  return [
    PROJECTS_FEATURE,
    ...(uses('storageClass') ? [APP_FIELDS.volumeClasses.feature] : []),
    ...(uses('protect') ? [APP_FIELDS.volumeProtection.feature] : []),
  ];
}

export function newFeaturesOfJob(job: JobSpec): readonly string[] {
  return DEFINITION_FEATURES.filter((feature) => feature.isUsedByJob?.(job.run, job)).map(({ name }) => name);
}

/** `spec` includes the run's own settings. `conditions` are those that block it. */
export function newFeaturesOfRun(spec: JobSpec, conditions: readonly RequestedRunCondition[] = []): readonly string[] {
  return [
    ...newFeaturesOfJob(spec),
    ...(conditions.length > 0 ? [RUN_CONDITIONS_FEATURE] : []),
    ...(conditions.some(({ group }) => group !== undefined) ? [CONDITION_GROUPS_FEATURE] : []),
  ];
}

/** Earlier releases apply these parameters only to containers of type DOCKER. */
function changesCapabilities({ container }: AppSpec | RunSpec): boolean {
  return container?.type === 'MESOS' && (container.docker?.parameters ?? []).some(({ key }) => key.startsWith('cap-'));
}

function hasInstanceHostname({ container }: AppSpec | RunSpec): boolean {
  return (
    imageOptionsOfParameters(container?.docker?.parameters ?? []).hostname?.includes(INSTANCE_PLACEHOLDER) === true
  );
}

function fieldFeatures<Name extends string>(
  table: Record<Name, Field>,
  testOf: (name: Name) => Omit<DefinitionFeature, 'name'>,
) {
  return fieldsWith(table, 'level').map(({ feature, level, name }) => ({ name: feature, level, ...testOf(name) }));
}

function isSet(value: unknown): boolean {
  return value !== undefined && value !== false;
}

/** Includes unused declarations, because an earlier release would refuse every later update of the definition. */
function hasSecrets(spec: AppSpec | RunSpec): boolean {
  return Object.keys(spec.secrets).length > 0 || secretReferencesOf(spec).length > 0;
}
