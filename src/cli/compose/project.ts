/** Reads a Compose document into a project: interpolated, type-checked, and with its profiles and start order resolved. Pure. */

import { basename, resolve } from 'node:path';
import type { z } from 'zod';
import { isJsonObject } from '../../base/json-object.js';
import { isRejection, type Rejection } from '../../base/rejection.js';
import { findNearest } from '../../base/text/nearest.js';
import type { YAMLMap } from '../../base/text/yaml.js';
import { parseWithSchema } from '../../services/api/definition-formats.js';
import {
  type FieldError,
  type FieldPath,
  ID_SEGMENT_PATTERN,
  isEmpty,
  validateAppId,
} from '../../services/api/definitions.js';
import { pairsOf } from '../../views/operations/parse-definitions.js';
import type { FileEntry } from '../config-files/local-files.js';
import {
  CONFIG_KEYS,
  type ComposeService,
  EXTENSION_KEY,
  FILE_KEYS,
  IGNORED_KEYS,
  type Json,
  REFUSED_KEYS,
  SECRET_KEYS,
  SERVICE_KEYS,
  type ValuesOf,
  VOLUME_KEYS,
} from './compose-schema.js';
import { type DotenvContext, type Interpolation, interpolate, parseDotenv } from './variables.js';
import { composeValueOf } from './yaml-values.js';

/** Twice the size of a request to the scheduler. */
const MAX_TOTAL_MIB = 32;

/** Collects errors and warnings by their path in the Compose file, so that one run reports all of them. */
export class Diagnostics {
  constructor(
    readonly path: FieldPath = [],
    readonly errors: FieldError[] = [],
    readonly warnings: FieldError[] = [],
    private readonly budget = { chars: MAX_TOTAL_MIB * 2 ** 20 },
  ) {}

  /** Returns a view that reports at a path below this one. */
  at(...path: FieldPath): Diagnostics {
    return new Diagnostics([...this.path, ...path], this.errors, this.warnings, this.budget);
  }

  readonly fail = (why: string): undefined => void this.errors.push({ at: this.path, why });
  readonly warn = (why: string): undefined => void this.warnings.push({ at: this.path, why });

  /** Counts a value against the limit for the whole project, which a few variables could otherwise multiply. Beyond it, values are empty. */
  readonly limit = (value: string): string => {
    if (this.budget.chars < 0) return '';
    this.budget.chars -= value.length;
    if (this.budget.chars >= 0) return value;
    // The error has no path, because those of disabled services are dropped.
    const why = `the project's values exceed ${MAX_TOTAL_MIB} MiB in total after interpolation: shorten its variables, or use them less often`;
    this.errors.push({ at: [], why });
    return '';
  };
}

/** Reads the user's files by absolute path. */
export interface LocalFiles {
  /** Returns undefined if the file does not exist. */
  text(path: string): string | undefined | Rejection;
  secret(path: string): Uint8Array | Rejection;
  entries(target: string, path: string): readonly FileEntry[] | Rejection;
}

export interface ProjectOptions {
  readonly name: string | undefined;
  readonly profiles: readonly string[] | undefined;
  /** Absolute paths of the files that replace `.env`. */
  readonly envFiles: readonly string[] | undefined;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** The absolute directory of relative paths. */
  readonly directory: string;
  /** True if the file came through a pipe, so that `docker compose config` may have made its paths absolute. */
  readonly isPiped: boolean;
  readonly files: LocalFiles;
}

export interface Service {
  readonly name: string;
  readonly id: string;
  readonly kind: 'app' | 'job';
  readonly keys: ComposeService;
}

export interface ActiveService extends Service {
  /** Stages are deployed in ascending order, and the jobs of a stage run before its apps start. */
  readonly stage: number;
  readonly dependencies: readonly Service[];
}

export interface Project {
  /** The name of the group, the scope and the secrets' prefix. */
  readonly name: string;
  /** The name under Compose, which may contain underscores. */
  readonly composeName: string;
  readonly options: ProjectOptions;
  readonly variables: ReadonlyMap<string, string>;
  /** The services of the selected profiles, each after its dependencies. */
  readonly services: readonly ActiveService[];
  readonly allServices: readonly Service[];
  readonly volumes: ReadonlyMap<string, ValuesOf<typeof VOLUME_KEYS>>;
  readonly configs: ReadonlyMap<string, ValuesOf<typeof CONFIG_KEYS>>;
  readonly secrets: ReadonlyMap<string, ValuesOf<typeof SECRET_KEYS>>;
}

export function readProject(root: YAMLMap, options: ProjectOptions, report: Diagnostics): Project {
  const variables = readVariables(options, report);
  const expand = (text: string, at: FieldPath) => {
    const { fail, limit, warn } = report.at(...at);
    if (at.at(-1) === '<<') fail('only maps can be merged: write <<: *ANCHOR');
    if (text.includes('\u00A0'))
      warn('a non-breaking space is kept as it is. If you pasted the value, retype its spaces');
    return limit(interpolate(text, { fail, warn, lookUp: (name) => variables.get(name) }));
  };
  const written = composeValueOf(pairsOf(root).get('name')?.value, ['name'], expand);
  const given = options.name ?? (variables.get('COMPOSE_PROJECT_NAME') || written || basename(options.directory));
  const composeName = String(given)
    .toLowerCase()
    .replace(/[^\w-]/g, '')
    .replace(/^[_-]+/, '');
  const name = toIdSegment(composeName);
  if (name === '') report.at('name').fail('the project name needs a letter from a-z or a digit: set it with --project');
  variables.set('COMPOSE_PROJECT_NAME', composeName);
  const file = readKeys(FILE_KEYS, composeValueOf(root, [], expand), report);
  const section = <Keys extends z.ZodRawShape>(key: 'services' | 'volumes' | 'configs' | 'secrets', keys: Keys) =>
    new Map(Object.entries(file[key] ?? {}).map(([own, value]) => [own, readKeys(keys, value, report.at(key, own))]));
  const profiles = options.profiles ?? variables.get('COMPOSE_PROFILES')?.split(/\s*,\s*/) ?? [];
  const allServices = nameServices(name || 'project', section('services', SERVICE_KEYS), report);
  warnOfUnknownProfiles(allServices, profiles, report.at('services'));
  const services = orderServices(allServices, profiles, report.at('services'));
  warnOfNetworks(services, file.networks ?? {}, report.at('networks'));
  return {
    ...{ name: name || 'project', composeName, options, variables, services, allServices },
    volumes: section('volumes', VOLUME_KEYS),
    configs: section('configs', CONFIG_KEYS),
    secrets: section('secrets', SECRET_KEYS),
  };
}

type VariableSources = Pick<ProjectOptions, 'directory' | 'envFiles' | 'environment' | 'files'>;

export function readVariables(options: VariableSources, report: Diagnostics): Map<string, string> {
  const { envFiles, environment } = options;
  const exported = new Map(Object.entries(environment) as [string, string][]);
  const files = (envFiles ?? ['.env']).map((path) => ({ path, required: envFiles !== undefined }));
  return new Map([...readEnvFiles(files, options, (name) => exported.get(name), report), ...exported]);
}

export function readEnvFiles(
  list: NonNullable<ComposeService['env_file']>,
  { directory, files }: VariableSources,
  lookUp: Interpolation['lookUp'],
  { fail, limit, warn }: Diagnostics,
): Map<string, string> {
  const values = new Map<string, string>();
  for (const { format, path, required } of list) {
    const text = files.text(resolve(directory, path));
    const context: DotenvContext = {
      lookUp,
      limit,
      fail: (why) => fail(`${path} ${why}`),
      warn: (why) => warn(`${path} ${why}`),
    };
    if (isRejection(text)) fail(`cannot read ${path}: ${text.message}`);
    else if (text !== undefined) parseDotenv(text, values, context, format === 'raw');
    else if (required) fail(`the env file ${path} does not exist: create it, or correct the path`);
  }
  return values;
}

/** Parses each key separately and omits the invalid ones, so that the remaining keys are still converted and checked. */
function readKeys<Keys extends z.ZodRawShape>(keys: Keys, given: unknown, report: Diagnostics): ValuesOf<Keys> {
  const values: Record<string, unknown> = {};
  if (given !== null && !isJsonObject(given)) report.fail('must be an object with keys and values');
  for (const [key, value] of Object.entries(isJsonObject(given) ? given : {})) {
    if (!Object.hasOwn(keys, key)) reportOtherKey(key, value, Object.keys(keys), report.at(key));
    else if (value !== null) {
      const read = parseWithSchema(
        (keys[key] as z.ZodType).transform((data) => ({ data })),
        value,
      );
      if ('data' in read) values[key] = read.data;
      else for (const { at, why } of read) report.at(key, ...at).fail(why);
    }
  }
  return values as ValuesOf<Keys>;
}

function reportOtherKey(key: string, value: unknown, known: readonly string[], { fail, warn }: Diagnostics): undefined {
  if (key === EXTENSION_KEY) return fail('has no meaning here: move it into a service or a volume');
  if (key.startsWith('x-') || isEmpty(value) || value === false || value === 'false') return;
  if (IGNORED_KEYS.has(key)) return warn(`ignored: ${IGNORED_KEYS.get(key)}`);
  const meant = findNearest(key, known);
  return fail(`not supported: ${REFUSED_KEYS.get(key) ?? `remove it${meant ? `, or write "${meant}"` : ''}`}`);
}

export function toIdSegment(name: string): string {
  const lower = name.toLowerCase();
  return ID_SEGMENT_PATTERN.test(lower) ? lower : (lower.match(/[a-z0-9]+/g) ?? []).join('-');
}

function nameServices(project: string, all: ReadonlyMap<string, ComposeService>, report: Diagnostics): Service[] {
  const awaited = [...all.values()]
    .flatMap(({ depends_on = {} }) => Object.entries(depends_on))
    .flatMap(([name, { condition }]) => (condition === 'service_completed_successfully' ? name : []));
  const names = new Map<string, string>();
  return [...all].map(([name, keys]) => {
    const plain = toIdSegment(name);
    const segment = validateAppId(`/${plain}`) === undefined ? plain : toIdSegment(`${plain}-service`);
    const kind = awaited.includes(name) ? 'job' : 'app';
    const id = kind === 'job' ? `${project}.${segment}` : `/${project}/${segment}`;
    if (names.has(id)) report.at('services', name).fail(`service ${names.get(id)} also becomes ${id}: rename one`);
    names.set(id, name);
    return { name, id, kind, keys };
  });
}

function orderServices(all: readonly Service[], profiles: readonly string[], report: Diagnostics): ActiveService[] {
  const isActive = ({ keys: { profiles: own = [] } }: Service) =>
    own.length === 0 || profiles.some((profile) => profile === '*' || own.includes(profile));
  const ordered = new Map<Service, ActiveService>();
  const visit = (service: Service, path: readonly string[]): ActiveService => {
    const known = ordered.get(service);
    if (known !== undefined) return known;
    const { depends_on = {}, links = [] } = service.keys;
    const names = new Set([...Object.keys(depends_on), ...links.map((link) => link.replace(/:.*/, ''))]);
    const dependencies = [...names].sort().flatMap((name) => {
      const { fail } = report.at(service.name, name in depends_on ? 'depends_on' : 'links', name);
      const other = all.find((one) => one.name === name);
      if (other === undefined) fail('there is no such service: define it, or remove the dependency');
      else if (path.includes(name)) fail(`dependency cycle ${[...path, name].join(' -> ')}: remove one dependency`);
      else if (isActive(other)) return visit(other, [...path, name]);
      else if (depends_on[name]?.required !== false)
        fail(`the service is not enabled: add --profile ${other.keys.profiles?.[0]}`);
      return [];
    });
    const stage = Math.max(0, ...dependencies.map((other) => other.stage + (service.kind === 'job' ? 1 : 0)));
    const active = { ...service, stage, dependencies };
    ordered.set(service, active);
    return active;
  };
  for (const service of all.filter(isActive)) visit(service, [service.name]);
  if (ordered.size === 0 && report.errors.every(({ at }) => at.join() !== 'services'))
    report.fail(`no service is enabled: add one, or select a profile with --profile. ${describeProfiles(all)}`);
  return [...ordered.values()];
}

function describeProfiles(all: readonly Service[]): string {
  const known = [...new Set(all.flatMap(({ keys }) => keys.profiles ?? []))].sort();
  return known.length === 0 ? 'The file has no profiles' : `The file's profiles: ${known.join(', ')}`;
}

function warnOfUnknownProfiles(all: readonly Service[], profiles: readonly string[], { warn }: Diagnostics): void {
  for (const profile of profiles)
    if (profile !== '' && profile !== '*' && !all.some(({ keys }) => keys.profiles?.includes(profile)))
      warn(`no service has the profile "${profile}". ${describeProfiles(all)}`);
}

function warnOfNetworks(services: readonly Service[], networks: Json, report: Diagnostics): void {
  const joined = services.flatMap(({ keys }) =>
    keys.network_mode ? [] : [Object.keys(keys.networks ?? { default: null })],
  );
  if (joined.some((own) => joined.some((other) => !own.some((name) => other.includes(name)))))
    report.warn('the file separates services by networks, but all services of a project can reach each other');
  for (const [name, network] of Object.entries(networks)) {
    if (!isJsonObject(network) || !joined.flat().includes(name)) continue;
    if (network.external) report.at(name).warn('the names of services in other projects do not resolve');
    if (network.internal) report.at(name).warn('"internal" is ignored: the services can reach other networks');
  }
}

/** What the functions that convert one service share. */
export interface ServiceContext {
  readonly project: Project;
  readonly service: ActiveService;
  /** Reports at the service. */
  readonly report: Diagnostics;
  /** Reports at the top of the file. */
  readonly root: Diagnostics;
  /** The source of single entries of the definition, such as `routes.0`, for the positions of validation errors. */
  readonly origins: Map<string, FieldPath>;
}
