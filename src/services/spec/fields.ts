/** The properties of each field of the stored types. A field without a row does not compile. Pure, and free of zod. */
import type { AppSpec } from './app-spec.js';
import type { JobSpec, RunSpec } from './job-spec.js';

export interface Field {
  /**
   * Marathon's and Metronome's clients do not see the field, so it survives a request that omits it. A document without
   * `kind` resets an `extension` that it omits, and only a native document resets a `native` field. New fields are `native`.
   */
  readonly hidden?: 'extension' | 'native';
  /** The key in Metronome's requests, if it differs from the field's name. */
  readonly key?: string;
  /** A change of the field restarts no task of the app. */
  readonly inPlace?: true;
  /** The feature level (`Member.features`) from which a master's scheduler supports the field. */
  readonly level?: number;
  /** The name of that feature, if it differs from the field's name. */
  readonly feature?: string;
}

type FieldTable<Spec> = { readonly [Name in keyof Spec]-?: Field };

const COMMON_FIELDS = {
  ...{ cmd: {}, args: {}, env: {}, secrets: {}, fetch: {}, container: {}, taskKillGracePeriodSeconds: {} },
  ...{ cpus: {}, mem: {}, disk: {}, gpus: {}, networks: {}, constraints: {} },
  ...{ role: {}, user: {}, hostUser: {}, imageSemantics: {} },
  accountDefaults: { inPlace: true },
  maxLaunchDelaySeconds: { inPlace: true },
  files: { hidden: 'extension' },
  sharedVolumes: { hidden: 'native', level: 6, feature: 'shared volumes' },
  scope: { hidden: 'extension', level: 5 },
  // This has no level, because tasks wait for an agent that reports the feature through an upgraded master.
  reaches: { hidden: 'native' },
  priority: { hidden: 'extension', inPlace: true, level: 5 },
  rateLimits: { hidden: 'native', level: 8, feature: 'network or disk limits' },
} as const;

/** The fields of apps and pods. */
export const APP_FIELDS = {
  ...{ id: {}, labels: {}, pod: {}, executor: {}, tty: {}, resourceLimits: {}, acceptedResourceRoles: {} },
  ...{ portDefinitions: {}, requirePorts: {}, listsHostPortsOnly: {} },
  ...{ healthChecks: {}, check: {}, readinessChecks: {} },
  instances: { inPlace: true },
  dependencies: { inPlace: true },
  backoffSeconds: { inPlace: true },
  backoffFactor: { inPlace: true },
  upgradeStrategy: { inPlace: true },
  killSelection: { inPlace: true },
  unreachableStrategy: { inPlace: true },
  allAgents: { inPlace: true, level: 5, feature: 'instances: all' },
  autoscale: { hidden: 'extension', inPlace: true, level: 6, feature: 'autoscaling' },
  routes: { hidden: 'extension', inPlace: true, level: 5 },
  restart: { hidden: 'extension', level: 6 },
  backup: { hidden: 'extension', inPlace: true, level: 6 },
  ...COMMON_FIELDS,
  aliases: { hidden: 'extension', inPlace: true },
  rollout: { hidden: 'extension', inPlace: true },
  // This needs no level, because a scheduler that ignores the field does not check requests either.
  requestCheck: { hidden: 'native', inPlace: true },
  volumeClasses: { hidden: 'native', level: 8, feature: 'class' },
  volumeProtection: { hidden: 'native', inPlace: true, level: 8, feature: 'protect' },
  hasMembers: { hidden: 'native', inPlace: true, level: 8, feature: 'members' },
  leader: { hidden: 'native', inPlace: true, level: 8 },
} as const satisfies FieldTable<AppSpec>;

/** The fields of a job's `run`. */
export const RUN_FIELDS = {
  ...{ retries: {}, timeoutSeconds: {}, retryDeadlineSeconds: {} },
  pullSecret: { hidden: 'extension', key: 'pull_secret' },
  resourceLimits: { hidden: 'extension', level: 5, feature: 'run.resourceLimits' },
  array: { hidden: 'extension', level: 5 },
  maxFailures: { hidden: 'extension', key: 'max_failures' },
  nodes: { hidden: 'extension', level: 5 },
  ...COMMON_FIELDS,
  preemptible: { hidden: 'extension', level: 5 },
  workdir: { hidden: 'extension', level: 6 },
  output: { hidden: 'native', level: 6 },
  error: { hidden: 'native', level: 6 },
  interactive: { level: 6 },
  startAt: { level: 8, feature: '--start-at' },
  requeue: { hidden: 'native', level: 7 },
} as const satisfies FieldTable<RunSpec>;

export const JOB_FIELDS: Record<keyof JobSpec, Pick<Field, 'feature' | 'level'>> = {
  ...{ id: {}, description: {}, labels: {}, run: {}, schedules: {}, suspended: {} },
  dependencies: { level: 5, feature: 'dependencies between jobs' },
};

export type HiddenName<Table> = {
  [Name in keyof Table]: Table[Name] extends { hidden: string } ? Name : never;
}[keyof Table];

/** Lists the rows that have the given property. */
export function fieldsWith<Name extends string>(table: Readonly<Record<Name, Field>>, property: keyof Field) {
  const rows = Object.entries<Field>(table).filter(([, field]) => property in field);
  return rows.map(([name, field]) => ({ name: name as Name, key: name, feature: name, ...field }));
}

/** Returns the request keys of all extensions with their values in `request`. An absent one is null, which resets it. */
export function explicitExtensions(table: Readonly<Record<string, Field>>, request: object): Record<string, unknown> {
  const rows = fieldsWith(table, 'hidden').filter(({ hidden }) => hidden === 'extension');
  return Object.fromEntries(rows.map(({ key }) => [key, Reflect.get(request, key) ?? null]));
}

/** Returns the hidden fields that are set. */
export function hiddenFieldsOf<Table extends Readonly<Record<string, Field>>, Values extends object>(
  table: Table,
  values: Values,
) {
  const entries = fieldsWith<string>(table, 'hidden').map(({ name }) => [name, Reflect.get(values, name)] as const);
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as Pick<
    Values,
    HiddenName<Table> & keyof Values
  >;
}
