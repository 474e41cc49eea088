/** Reads Compose files into a project: merged, type-checked, and with its profiles and dependencies resolved. */

import { basename } from 'node:path';
import type { z } from 'zod';
import { MesoError } from '../base/error.js';
import { isJsonObject } from '../base/json-object.js';
import { findNearest } from '../base/text/nearest.js';
import type { Node } from '../base/text/yaml.js';
import type { DefinitionSource } from '../services/formats/parse-definitions.js';
import { toIdSegment, validateAppId } from '../services/spec/app-id.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { isEmpty } from '../services/spec/warnings.js';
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
import type { DeployRules } from './deploy-rules.js';
import { type Diagnostics, readValue } from './diagnostics.js';
import { childOf, expand, FileMerger } from './merge-files.js';
import { type EnvFileGroups, readVariables, type UserFiles } from './user-files.js';
import { countItems, type Origin, originAt, originsIn, plainValueOf, readNode } from './yaml-values.js';

export interface ProjectOptions extends DeployRules {
  readonly name: string | undefined;
  readonly profiles: readonly string[] | undefined;
  readonly files: UserFiles;
  /** The files with the variables for interpolation. */
  readonly envFiles: EnvFileGroups;
  readonly environment: ReadonlyMap<string, string>;
  /** The absolute directory of the first file. */
  readonly directory: string;
  /** True if the file came through a pipe, so that `docker compose config` may have made its paths absolute. */
  readonly isPiped: boolean;
  /** Also builds the services that have both `image` and `build`. */
  readonly prefersBuild?: boolean | undefined;
}

export interface Service {
  readonly name: string;
  /** The key in the document's `services`. */
  readonly key: string;
  readonly kind: 'app' | 'job';
  readonly keys: ComposeService;
}

export interface ActiveService extends Service {
  readonly dependencies: readonly Service[];
}

export interface Project {
  /** The name of the group, the scope and the secrets' prefix. */
  readonly name: string;
  /** The name under Compose, which may contain underscores. */
  readonly composeName: string;
  readonly options: ProjectOptions;
  /** The top-level `x-mesoctl` section of the Compose file. */
  readonly overrides: Json;
  readonly originOf: (at: FieldPath) => Origin;
  /** The origins of the values in `services`, including those inherited from a service of an inactive profile. */
  readonly activeOrigins: ReadonlySet<Origin>;
  /** The variables from the environment and the env files, without those of included projects. */
  readonly variables: ReadonlyMap<string, string>;
  /** The services of the selected profiles, each after its dependencies. */
  readonly services: readonly ActiveService[];
  readonly allServices: readonly Service[];
  readonly volumes: ReadonlyMap<string, ValuesOf<typeof VOLUME_KEYS>>;
  readonly configs: ReadonlyMap<string, ValuesOf<typeof CONFIG_KEYS>>;
  readonly secrets: ReadonlyMap<string, ValuesOf<typeof SECRET_KEYS>>;
}

export function readProject(
  sources: readonly DefinitionSource[],
  options: ProjectOptions,
  report: Diagnostics,
): Project {
  const { directory, files } = options;
  const variables = readVariables(files, options.environment, options.envFiles, report);
  const context = { directory, variables };
  // The project name is read first, because other values can refer to it as a variable.
  const written = sources.flatMap(({ documents, file }) =>
    documents.map(({ document, lines }) => {
      const node = document.get('name', true);
      const origin = { ...context, file, lines, offset: (node as Node | undefined)?.range?.[0] ?? 0 };
      return readNode(node, ['name'], origin, (text, at) => expand(text, at, origin, report)).value;
    }),
  );
  const given =
    options.name ?? (variables.get('COMPOSE_PROJECT_NAME') || written.findLast(Boolean) || basename(directory));
  const composeName = String(given)
    .toLowerCase()
    .replace(/[^\w-]/g, '')
    .replace(/^[_-]+/, '');
  const name = toIdSegment(composeName);
  const remedy = files.isPasted ? 'enter one under "Project name"' : 'set it with --project';
  if (name === '') report.at('name').fail(`the project name needs a letter from a-z or a digit: ${remedy}`);
  variables.set('COMPOSE_PROJECT_NAME', composeName);
  const root = new FileMerger(files, report).merge(sources, context);
  if (root === undefined)
    throw new MesoError(
      'BAD_INPUT',
      `${sources[0]?.file} is not a Compose or project file: it needs "services", and no "kind" other than project. For apps and jobs, use "mesoctl app deploy"`,
    );
  report.spend(countItems(root));
  const file = readKeys(FILE_KEYS, plainValueOf(root), report);
  const section = <Keys extends z.ZodRawShape>(key: 'services' | 'volumes' | 'configs' | 'secrets', keys: Keys) =>
    new Map(Object.entries(file[key] ?? {}).map(([own, value]) => [own, readKeys(keys, value, report.at(key, own))]));
  const profiles =
    options.profiles ??
    variables
      .get('COMPOSE_PROFILES')
      ?.trim()
      .split(/\s*,\s*/) ??
    [];
  const allServices = nameServices(section('services', SERVICE_KEYS), report);
  warnOfUnknownProfiles(allServices, profiles, report.at('services'));
  const services = orderServices(allServices, profiles, report.at('services'));
  // Warns about piped services that are skipped because of a profile. `docker compose config` keeps the `profiles` key
  // in its output, so the user must select the profile again here.
  for (const { keys, name: own } of options.isPiped && profiles.length === 0 ? allServices : [])
    if (keys.profiles?.[0] !== undefined)
      report.at('services').warn(`${own} is not deployed, because it has a profile: add --profile ${keys.profiles[0]}`);
  noteNetworks(services, file.networks ?? {}, report.at('networks'));
  const active = services.flatMap((service) => childOf(childOf(root, 'services'), service.name) ?? []);
  return {
    ...{ name: name || 'project', composeName, options, services, allServices, variables },
    activeOrigins: new Set(active.flatMap(originsIn)),
    overrides: file[EXTENSION_KEY] ?? {},
    originOf: (at) => originAt(root, at),
    volumes: section('volumes', VOLUME_KEYS),
    configs: section('configs', CONFIG_KEYS),
    secrets: section('secrets', SECRET_KEYS),
  };
}

/** Parses each key separately and omits the invalid ones, so that the remaining keys are still converted and checked. */
function readKeys<Keys extends z.ZodRawShape>(keys: Keys, given: unknown, report: Diagnostics): ValuesOf<Keys> {
  const values: Record<string, unknown> = {};
  if (given !== null && !isJsonObject(given)) report.fail('must be an object with keys and values');
  for (const [key, value] of Object.entries(isJsonObject(given) ? given : {})) {
    if (!Object.hasOwn(keys, key)) reportOtherKey(key, value, Object.keys(keys), report.at(key));
    else if (value !== null) {
      const read = readValue(keys[key] as z.ZodType, value, report.at(key));
      if (read !== undefined) values[key] = read;
    }
  }
  return values as ValuesOf<Keys>;
}

function reportOtherKey(key: string, value: unknown, known: readonly string[], { fail, note }: Diagnostics): undefined {
  if (key === EXTENSION_KEY) return fail('has no meaning here: move it to a service, a volume or the top level');
  if (key.startsWith('x-') || isEmpty(value) || value === false || value === 'false') return;
  if (IGNORED_KEYS.has(key)) return note(`ignored: ${IGNORED_KEYS.get(key)}`);
  const meant = findNearest(key, known);
  return fail(`not supported: ${REFUSED_KEYS.get(key) ?? `remove it${meant ? `, or write "${meant}"` : ''}`}`);
}

function nameServices(all: ReadonlyMap<string, ComposeService>, report: Diagnostics): Service[] {
  const awaited = [...all.values()]
    .flatMap(({ depends_on = {} }) => Object.entries(depends_on))
    .flatMap(([name, { condition }]) => (condition === 'service_completed_successfully' ? name : []));
  const names = new Map<string, string>();
  return [...all].map(([name, keys]) => {
    const plain = toIdSegment(name);
    const key = validateAppId(`/${plain}`) === undefined ? plain : toIdSegment(`${plain}-service`);
    const { schedule, kind: given = schedule ? 'job' : 'app' } = keys[EXTENSION_KEY] ?? {};
    const kind = awaited.includes(name) || given === 'job' ? 'job' : 'app';
    if (names.has(key)) report.at('services', name).fail(`service ${names.get(key)} also becomes ${key}: rename one`);
    names.set(key, name);
    return { name, key, kind, keys };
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
    const active = { ...service, dependencies };
    ordered.set(service, active);
    return active;
  };
  for (const service of all.filter(isActive)) visit(service, [service.name]);
  if (ordered.size === 0 && report.all.every(({ at, level }) => level !== 'error' || at.join() !== 'services'))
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

function noteNetworks(services: readonly Service[], networks: Json, report: Diagnostics): void {
  const joined = services.flatMap(({ keys }) =>
    keys.network_mode ? [] : [Object.keys(keys.networks ?? { default: null })],
  );
  if (joined.some((own) => joined.some((other) => !own.some((name) => other.includes(name)))))
    report.note('the file separates services by networks, but all services of a project can reach each other');
  for (const [name, network] of Object.entries(networks)) {
    if (!isJsonObject(network) || !joined.flat().includes(name)) continue;
    const isUnreached = ({ keys }: Service) =>
      Object.hasOwn(keys.networks ?? { default: null }, name) && keys[EXTENSION_KEY]?.reaches === undefined;
    // Docker names a project's network PROJECT_default.
    const project = toIdSegment(String(network.name ?? name).replace(/_default$/, ''));
    if (network.external && services.some(isUnreached))
      report
        .at(name)
        .note(
          `the names of services in other projects do not resolve. For a project of the same role, give the service "x-mesoctl: {reaches: [${project}]}"`,
        );
    if (network.internal) report.at(name).note('"internal" is ignored: the services can reach other networks');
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
  /** Maps each route address converted so far to its service, to detect duplicates. */
  readonly routes: Map<string, string>;
}
