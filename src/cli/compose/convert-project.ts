/** Converts a Compose project to the documents of ordinary definition files. Pure. */

import { createHash } from 'node:crypto';
import { getErrorMessage } from '../../base/error.js';
import { isJsonObject } from '../../base/json-object.js';
import { parseImageReference } from '../../runtime/provision/reference.js';
import { type FieldPath, PORT_VARIABLES_LABEL, withoutEmpty } from '../../services/api/definitions.js';
import { EXTENSION_KEY, type Json } from './compose-schema.js';
import { convertPlacement, convertResources, convertUpdates } from './convert-deploy.js';
import { convertMounts, readSecretValue } from './convert-mounts.js';
import { convertNetwork, isInScope, isTraefikLabel } from './convert-network.js';
import {
  type ActiveService,
  type Diagnostics,
  type Project,
  readEnvFiles,
  type Service,
  type ServiceContext,
} from './project.js';

/** Marks the apps and jobs that a project owns. Its value is the name under Compose, because several names map to one group. */
export const PROJECT_LABEL = 'mesoctl.compose.project';
/** Records the ports that an app's image exposes, so that later deployments need no registry. */
export const IMAGE_PORTS_LABEL = 'mesoctl.compose.image-ports';
/** Identifies the definition with which a run started. The run itself does not report the contents of its files. */
export const DIGEST_LABEL = 'mesoctl.compose.digest';

/** The inputs of a conversion that come from the cluster. */
export interface ClusterInputs {
  readonly role: string;
  /** Returns entries such as `80/tcp`, or undefined if they are unknown. */
  readonly imagePortsOf: (service: Service) => readonly string[] | undefined;
  readonly secretVersions?: ReadonlyMap<string, number>;
}

export interface ConvertedService {
  readonly service: ActiveService;
  readonly document: Json;
  /** Maps a path in `document` to its source in the Compose file. */
  readonly originOf: (at: FieldPath) => FieldPath;
}

export function convertProject(project: Project, inputs: ClusterInputs, root: Diagnostics) {
  const secrets = new Map<string, Uint8Array>();
  const pinSecret = (name: string): string => {
    const key = name.slice(project.name.length + 1);
    if (name !== `${project.name}/${key}` || !project.secrets.has(key) || project.secrets.get(key)?.external)
      return name;
    const value = secrets.get(name) ?? readSecretValue(key, project, root.at('secrets', key));
    if (value !== undefined) secrets.set(name, value);
    const version = inputs.secretVersions?.get(name);
    return version === undefined ? name : `${name}@${version}`;
  };
  const services = project.services.map((service): ConvertedService => {
    const context = { project, service, root, report: root.at('services', service.name), origins: new Map() };
    const document = convertService(context, inputs, pinSecret);
    return { service, document, originOf: (at) => originOf(at[0] === 'run' ? at.slice(1) : at, context) };
  });
  return { services, secrets };
}

export function imageOf({ keys }: Service): string {
  return String(keys[EXTENSION_KEY]?.image ?? keys.image ?? '');
}

function convertService(context: ServiceContext, inputs: ClusterInputs, pinSecret: (name: string) => string): Json {
  const { project, report, service } = context;
  const { id, keys, kind } = service;
  const { id: ownId, image: _, labels: ownLabels = {}, role, ...overrides } = keys[EXTENSION_KEY] ?? {};
  if ((ownId ?? role) !== undefined)
    report.at(EXTENSION_KEY).fail('"id" and "role" belong to the whole project: use --project and --role');
  checkService(context);
  const { files, volumes } = convertMounts(context);
  const imagePorts = kind === 'app' && isInScope(service) ? inputs.imagePortsOf(service) : undefined;
  const generated = {
    role: inputs.role,
    scope: isInScope(service) ? project.name : undefined,
    ...convertCommand(context),
    ...convertResources(context),
    ...(kind === 'app' ? appKeys(context, volumes, imagePorts) : jobKeys(context, volumes)),
    ...withoutEmpty({
      ...{
        user: keys.user,
        workdir: keys.working_dir,
        hostname: convertHostname(context),
        stop_signal: keys.stop_signal,
      },
      ...{ shm_size: keys.shm_size, cap_add: keys.cap_add, cap_drop: keys.cap_drop, ulimits: sorted(keys.ulimits) },
      grace: keys.stop_grace_period && keys.stop_grace_period / 1000,
      env: convertEnvironment(context),
      files,
    }),
  };
  const task = withSecrets(merge(generated, overrides) as Json, pinSecret);
  const given = Object.entries({ ...keys.labels, ...keys.deploy?.labels }).filter(([name]) => !isTraefikLabel(name));
  const labels = {
    [PORT_VARIABLES_LABEL]: 'none',
    ...(merge(Object.fromEntries(given.map(([name, value]) => [name, value ?? ''])), ownLabels) as Json),
    [PROJECT_LABEL]: project.composeName,
    ...(imagePorts && { [IMAGE_PORTS_LABEL]: imagePorts.join(',') }),
  };
  if (kind === 'app') return { id, ...task, labels };
  const digest = createHash('sha256').update(JSON.stringify([task, labels], (_key, value) => sorted(value)));
  return { id, run: task, labels: { ...labels, [DIGEST_LABEL]: digest.digest('hex').slice(0, 16) } };
}

/** Reports the settings that produce no key. */
function checkService({ report, service }: ServiceContext): void {
  const { build, network_mode = 'bridge', pull_policy, security_opt = [] } = service.keys;
  const image = imageOf(service);
  if (image !== '' && build !== undefined) report.at('build').warn(`ignored: agents pull ${image}, so push it first`);
  else if (build !== undefined)
    report.at('build').fail('mesoctl builds no images: add "image", and run "docker compose build --push"');
  else if (image === '') report.fail('the service has no image: add "image"');
  else if (pull_policy === 'never')
    report.at('pull_policy').warn(`ignored: an agent that lacks ${image} pulls it from its registry, so push it first`);
  try {
    if (image !== '') parseImageReference(image);
  } catch (error) {
    report.at('image').fail(`"${image}" ${getErrorMessage(error)}. Write [REGISTRY/]NAME[:TAG]`);
  }
  if (!['host', 'bridge', 'default', ''].includes(network_mode))
    report.at('network_mode').fail('only host and bridge are supported: remove it. To share a network, define a pod');
  for (const [i, option] of security_opt.entries()) {
    const { fail, warn } = report.at('security_opt', i);
    if (/^no-new-privileges|[:=](unconfined|disable)$/.test(option)) warn("ignored: the agent's --isolation applies");
    else fail('not supported: remove it, and configure --isolation on the agents');
  }
}

function convertHostname({ report, service }: ServiceContext): string | undefined {
  const { hostname } = service.keys;
  if (!hostname?.includes('_')) return hostname;
  return report.at('hostname').warn('a host name cannot contain "_", so it is used only as an alias');
}

function convertCommand({ report, service: { keys } }: ServiceContext): Json {
  for (const key of ['entrypoint', 'command'] as const)
    if (keys[key]?.cutAt !== undefined)
      report
        .at(key)
        .warn(`as in Compose, no shell runs, and everything from "${keys[key].cutAt}" on is dropped: use sh -c '...'`);
  const [program = '', ...words] = keys.entrypoint?.words ?? [];
  const args = [...words, ...(keys.command?.words ?? [])];
  if (keys[EXTENSION_KEY]?.cmd !== undefined) return {};
  return { ...(keys.entrypoint && { entrypoint: program }), ...withoutEmpty({ args }) };
}

function convertEnvironment({ project, report, service }: ServiceContext): Json {
  const { env_file = [], environment = {} } = service.keys;
  const inherit = (name: string) => {
    const value = project.variables.get(name);
    return value && report.at('environment').limit(value);
  };
  const own = new Map(Object.entries(environment).map(([name, value]) => [name, value ?? inherit(name)]));
  const lookUp = (name: string) => project.variables.get(name) ?? own.get(name);
  const all = new Map([...readEnvFiles(env_file, project.options, lookUp, report.at('env_file')), ...own]);
  return Object.fromEntries([...all].filter(([, value]) => value !== undefined));
}

function appKeys(context: ServiceContext, volumes: readonly Json[], imagePorts: readonly string[] | undefined): Json {
  const { service } = context;
  const { group_add = [], init, pull_policy, tty, [EXTENSION_KEY]: overrides } = service.keys;
  const { portDefinitions, portMappings, ...network } = convertNetwork(context, imagePorts);
  const parameters = [
    ...Object.entries({ init, ...healthParameters(context) }),
    ...group_add.map((group) => ['group-add', group]),
  ]
    .filter(([, value]) => value)
    .map(([key, value]) => ({ key, value: String(value) }));
  const docker = withoutEmpty({
    image: imageOf(service) || 'missing',
    forcePullImage: pull_policy === 'always' || undefined,
    parameters,
  });
  return {
    imageSemantics: 'docker',
    container: withoutEmpty({ type: 'MESOS', docker, portMappings: overrides?.ports ? [] : portMappings, volumes }),
    portDefinitions,
    ...convertUpdates(
      context,
      volumes.some((volume) => 'persistent' in volume),
    ),
    ...withoutEmpty({
      ...network,
      tty: tty || undefined,
      constraints: convertPlacement(context),
      dependencies: service.dependencies.flatMap(({ id, kind }) => (kind === 'app' ? id : [])),
    }),
  };
}

/** Returns options of `docker run`, because they inherit omitted settings from the image's HEALTHCHECK, as in Compose. */
function healthParameters({ report, service }: ServiceContext): Json {
  const { disable, retries, test = [], ...durations } = service.keys.healthcheck ?? {};
  const [form, ...words] = test;
  if (disable === true || form === 'NONE') return { 'no-healthcheck': true };
  if (form !== undefined && (!['CMD', 'CMD-SHELL'].includes(form) || words.length === 0))
    report.at('healthcheck', 'test').fail('invalid test: write a string, or a list of CMD and a command');
  return {
    'health-cmd': form === 'CMD' ? JSON.stringify(test) : words[0],
    'health-retries': retries,
    ...Object.fromEntries(
      Object.entries(durations).map(([key, ms]) => [`health-${key.replace('_', '-')}`, ms && `${ms}ms`]),
    ),
  };
}

function jobKeys(context: ServiceContext, volumes: readonly Json[]): Json {
  const { report, service } = context;
  const { deploy, pull_policy, restart = '', scale = 1 } = service.keys;
  if ((deploy?.replicas ?? scale) !== 1 || deploy?.mode === 'global')
    report
      .at(scale === 1 ? 'deploy' : 'scale')
      .fail('a service that runs to completion runs exactly once: remove the replica count or mode');
  for (const key of ['ports', 'group_add', 'init', 'tty'] as const)
    if (service.keys[key]) report.at(key).warn('ignored for a service that runs to completion');
  const image = imageOf(service) || 'missing';
  const constraints = convertPlacement(context).map(([attribute, operator, value]) => ({ attribute, operator, value }));
  return withoutEmpty({
    ...(pull_policy === 'always'
      ? { ucr: { image: { id: image, forcePull: true } }, imageSemantics: 'docker' }
      : { image }),
    retries: Number(/^on-failure:(\d+)$/.exec(restart)?.[1] ?? 0),
    placement: withoutEmpty({ constraints }),
    volumes,
  });
}

/** Replaces the name in each reference to a secret, including those from `x-mesoctl`. */
function withSecrets(task: Json, pinSecret: (name: string) => string): Json {
  const result = { ...task };
  const replace = (entry: unknown) =>
    isJsonObject(entry) && typeof entry.secret === 'string' ? { ...entry, secret: pinSecret(entry.secret) } : entry;
  for (const key of ['env', 'files'])
    if (isJsonObject(task[key]))
      result[key] = Object.fromEntries(Object.entries(task[key]).map(([name, entry]) => [name, replace(entry)]));
  if (typeof task.pull_secret === 'string') result.pull_secret = pinSecret(task.pull_secret);
  return result;
}

/** Merges as a JSON merge patch (RFC 7396): maps are merged, null removes a key, and other values replace it. */
function merge(base: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch;
  const result = new Map(Object.entries(isJsonObject(base) ? base : {}));
  for (const [key, value] of Object.entries(patch)) result.set(key, merge(result.get(key), value));
  return Object.fromEntries([...result].filter(([, value]) => value !== null && value !== undefined));
}

function sorted(value: unknown): unknown {
  return isJsonObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
}

/** The Compose keys from which a key of another name may come. */
const SOURCE_KEYS: Readonly<Record<string, readonly string[]>> = {
  args: ['command'],
  constraints: ['deploy'],
  container: ['volumes'],
  env: ['environment', 'env_file'],
  files: ['volumes', 'configs'],
  instances: ['deploy', 'scale'],
  resourceLimits: ['mem_limit', 'cpus', 'deploy'],
  routes: ['ports', 'labels'],
  workdir: ['working_dir'],
};

function originOf(at: FieldPath, { origins, report, service: { keys } }: ServiceContext): FieldPath {
  const key = String(at[0]);
  if (key in (keys[EXTENSION_KEY] ?? {})) return [...report.path, EXTENSION_KEY, ...at];
  const source = SOURCE_KEYS[key]?.find((one) => one in keys);
  return origins.get(at.slice(0, 2).join('.')) ?? [...report.path, ...(source === undefined ? at : [source])];
}
