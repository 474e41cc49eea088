/** Converts a Compose project to a project document. */

import { getErrorMessage } from '../base/error.js';
import { groupBy } from '../base/group-by.js';
import { isJsonObject } from '../base/json-object.js';
import { mapValues } from '../base/map-values.js';
import { shellCommand } from '../base/text/shell-word.js';
import { parseImageReference } from '../runtime/provision/reference.js';
import { valueAt } from '../services/formats/native/draft-builder.js';
import { DURATION, SIZE } from '../services/formats/native/units.js';
import { PORT_VARIABLES_LABEL } from '../services/spec/app-traits.js';
import { INSTANCE_PLACEHOLDER } from '../services/spec/images/image-options.js';
import { INDEX_PLACEHOLDER } from '../services/spec/members.js';
import { COMPOSE_ENTRYPOINT_LABEL, COMPOSE_FILES_LABEL, COMPOSE_PROJECT_LABEL } from '../services/spec/project-spec.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { withoutEmpty } from '../services/spec/warnings.js';
import { EXTENSION_KEY, type Json } from './compose-schema.js';
import { convertBuild } from './convert-build.js';
import { convertPlacement, convertResources, convertUpdates, hasMembers, instancesOf } from './convert-deploy.js';
import { MountConverter, readSecretValue } from './convert-mounts.js';
import { convertNetwork, isInScope, isTraefikLabel, withPublishedPorts } from './convert-network.js';
import type { Diagnostics } from './diagnostics.js';
import { expandHome } from './local-paths.js';
import { merge, withOverrides } from './overrides.js';
import type { Project, ServiceContext } from './project.js';
import { readEnvFiles } from './user-files.js';

const PROJECT_OVERRIDES = ['backup', 'labels', 'private_ports', 'pull_secret', 'release', 'volumes'];
/** Maximum length of a generated host name without its instance id, so that both fit a 63-character DNS label. */
const MAX_HOSTNAME_PREFIX = 54;

/**
 * Builds the project document. In the result, `sourceOf` maps a path in the document to its path in the merged Compose
 * file, and `readValues` reads the secrets.
 */
export function convertProject(project: Project, role: string | undefined, root: Diagnostics) {
  const mounts = new MountConverter(project, root);
  const routes = new Map<string, string>();
  const contexts = new Map(
    project.services.map((service): [string, ServiceContext] => [
      service.key,
      { project, service, root, report: root.at('services', service.name), origins: new Map(), routes },
    ]),
  );
  const services = mapValues(Object.fromEntries(contexts), (context) => convertService(context, mounts));
  const volumes = mapValues(Object.fromEntries(mounts.volumes), ({ keys }) => keys);
  for (const key of Object.keys(project.overrides).filter((one) => !PROJECT_OVERRIDES.includes(one)))
    root.at(EXTENSION_KEY, key).fail(`not supported at the top level, which takes ${PROJECT_OVERRIDES.join(', ')}`);
  const own = merge(withoutEmpty({ kind: 'project', name: project.name, role, volumes }), project.overrides) as Json;
  const exclude = valueAt(own, ['backup', 'exclude']);
  const backup = Array.isArray(exclude) && {
    ...(own.backup as Json),
    exclude: exclude.flatMap((one) => mounts.labelsOf(one)),
  };
  const document: Json = { ...own, ...(backup && { backup }), services };
  const sourceOf = (at: FieldPath): FieldPath => {
    const [section, name = '', ...rest] = at;
    const context = section === 'services' ? contexts.get(String(name)) : undefined;
    if (context !== undefined) return sourceInService(rest, context);
    if (valueAt(project.overrides, at.slice(0, 2)) !== undefined) return [EXTENSION_KEY, ...at];
    return (section === 'volumes' && mounts.volumes.get(String(name))?.report.path) || at;
  };
  return {
    document,
    sourceOf,
    hasFilesInVolumes: mounts.hasFilesInVolumes,
    volumeKeys: mounts.volumeKeys,
    formerVolumeNames: mounts.formerNames,
    readValues: () => readSecrets(own, Object.values(services), project, root),
  };
}

/** Returns the values of the project's own secrets that are in use, including those that `x-mesoctl` names. */
function readSecrets(own: Json, services: readonly Json[], project: Project, root: Diagnostics) {
  const used = services.flatMap(({ env = {}, files = {}, image }) => [
    ...[...Object.values(env as Json), ...Object.values(files as Json)].map((entry) => valueAt(entry, ['secret'])),
    valueAt(image, ['pull_secret']),
  ]);
  const names = new Set([own.pull_secret, valueAt(own, ['backup', 'secret']), ...used]);
  const values = new Map<string, Uint8Array>();
  for (const [key, { external }] of project.secrets) {
    const value =
      !external && names.has(`${project.name}/${key}`) && readSecretValue(key, project, root.at('secrets', key));
    if (value) values.set(key, value);
  }
  return values;
}

function convertService(context: ServiceContext, mounts: MountConverter): Json {
  const { project, report, service } = context;
  const { keys, kind } = service;
  const { id, image: ownImage, role, ...given } = keys[EXTENSION_KEY] ?? {};
  if ((id ?? role) !== undefined)
    report.at(EXTENSION_KEY).fail('"id" and "role" belong to the whole project: use --project and --role');
  const { files, volumes } = mounts.convert(context);
  const hasVolume = Object.values(volumes).some((volume) => valueAt(volume, ['name']) !== undefined);
  const labels = Object.entries({ ...keys.labels, ...keys.deploy?.labels }).filter(([name]) => !isTraefikLabel(name));
  const build = convertBuild(context);
  const converted = {
    ...(kind === 'job' && { kind }),
    // Validating the overrides requires an image, so a service with `build` gets the placeholder `unbuilt`, which is
    // removed below.
    ...(build === undefined ? { image: convertImage(ownImage, context) } : { image: 'unbuilt', build }),
    ...convertCommand(context),
    ...withoutEmpty({
      ...convertContainer(context),
      hostname: convertHostname(context, volumes),
      ...convertResources(context),
      ...{ env: convertEnvironment(context), files, volumes, network: isInScope(service) ? undefined : 'host' },
      ...(merge(kind === 'app' ? appKeys(context, hasVolume) : jobKeys(context), convertPlacement(context)) as Json),
      needs: convertDependencies(context),
      labels: {
        [PORT_VARIABLES_LABEL]: 'none',
        ...Object.fromEntries(labels.map(([name, value]) => [name, value ?? ''])),
      },
    }),
  };
  const { directory } = project.originOf([...report.path, EXTENSION_KEY, 'files']);
  const inliner = project.options.files.createInliner(directory);
  const overrides = inliner.inline(given) as Json;
  for (const { at, why } of inliner.errors) report.at(EXTENSION_KEY, ...at).fail(why);
  const entrypointArgs =
    (given.cmd ?? given.args ?? given.entrypoint) === undefined && keys.entrypoint?.words.slice(1).length;
  return merge(withPublishedPorts(withOverrides(converted, overrides, context), context), {
    ...(build !== undefined && { image: null }),
    // `scope: null` becomes false, because a service without `scope` would join the project's scope.
    ...(given.scope === null && { scope: false }),
    labels: {
      [COMPOSE_PROJECT_LABEL]: project.composeName,
      ...(!project.options.hasEarlierRules && {
        ...(Object.keys(files).length > 0 && { [COMPOSE_FILES_LABEL]: 'true' }),
        ...(entrypointArgs && { [COMPOSE_ENTRYPOINT_LABEL]: String(entrypointArgs) }),
      }),
    },
  }) as Json;
}

function convertImage(override: unknown, { report, service }: ServiceContext): unknown {
  const { build, image, pull_policy } = service.keys;
  const own = isJsonObject(override) ? override : { name: override ?? undefined };
  const name = String(own.name ?? image ?? '');
  if (name === '') report.fail('the service has no image: add "image" or "build"');
  else if (build !== undefined)
    report.at('build').note(`ignored: agents pull ${name}, so push it first, or deploy with --build`);
  else if (pull_policy === 'never')
    report.at('pull_policy').note(`ignored: an agent that lacks ${name} pulls it from its registry, so push it first`);
  try {
    if (name !== '') parseImageReference(name);
  } catch (error) {
    report.at('image').fail(`"${name}" ${getErrorMessage(error)}. Write [REGISTRY/]NAME[:TAG]`);
  }
  const keys = withoutEmpty({ pull: pull_policy === 'always' ? 'always' : undefined, ...own, name: name || 'missing' });
  return Object.keys(keys).length === 1 ? keys.name : keys;
}

/** Converts the options of `docker run` that apps and jobs share. */
function convertContainer({ report, service: { keys } }: ServiceContext): Json {
  const { extra_hosts = [], network_mode = 'bridge', security_opt = [], shm_size, stop_grace_period: grace } = keys;
  if (!['host', 'bridge', 'default', ''].includes(network_mode))
    report.at('network_mode').fail('only host and bridge are supported: remove it. To share a network, define a pod');
  for (const [i, option] of security_opt.entries()) {
    const { fail, note } = report.at('security_opt', i);
    if (/^no-new-privileges|[:=](unconfined|disable)$/.test(option)) note("ignored: the agent's --isolation applies");
    else fail('not supported: remove it, and configure --isolation on the agents');
  }
  const hosts = Object.fromEntries(groupBy(extra_hosts.flat(), ([name]) => name));
  return {
    ...{ user: keys.user, groups: keys.group_add, workdir: keys.working_dir, stop_signal: keys.stop_signal },
    ...{ cap_add: keys.cap_add, cap_drop: keys.cap_drop, ulimits: keys.ulimits, sysctls: keys.sysctls },
    ...{ init: keys.init || undefined, read_only: keys.read_only || undefined },
    shm_size: shm_size ? SIZE.format(shm_size) : undefined,
    grace: grace === undefined ? undefined : DURATION.format(grace / 1000),
    hosts: mapValues(hosts, (all) => [...new Set(all.map(([, address]) => address))]),
    dns: withoutEmpty({ servers: keys.dns, search: keys.dns_search, options: keys.dns_opt }),
  };
}

/**
 * Returns the container's host name. The default contains the instance id, except for a single-instance app with a
 * writable volume, because programs such as RabbitMQ store their data under the host name. On the host network there is
 * no default.
 */
function convertHostname({ project, report, service }: ServiceContext, volumes: Json): string | undefined {
  const { hostname } = service.keys;
  if (hostname && !hostname.includes('_')) return hostname;
  if (hostname) report.at('hostname').note('a host name cannot contain "_", so it is used only as an alias');
  if (!isInScope(service) || project.options.hasEarlierRules) return undefined;
  const hasData = (Object.values(volumes) as Json[]).some(({ read_only, tmpfs }) => !read_only && !tmpfs);
  const name = service.key.slice(0, MAX_HOSTNAME_PREFIX).replace(/[.-]+$/, '');
  if (hasMembers(service)) return `${name}-${INDEX_PLACEHOLDER}`;
  return hasData && service.kind === 'app' && instancesOf(service) === 1 ? name : `${name}-${INSTANCE_PLACEHOLDER}`;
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
  const originOf = (...at: FieldPath) => project.originOf([...report.path, ...at]);
  const inherit = (name: string) => {
    const value = originOf('environment', name).variables.get(name);
    return value && report.at('environment').limit(value);
  };
  const own = new Map(Object.entries(environment).map(([name, value]) => [name, value ?? inherit(name)]));
  const files = env_file.map((file, i) => ({
    ...file,
    path: expandHome(project.options.files, file.path, project.options.environment),
    directory: originOf('env_file', i).directory,
  }));
  // As in Compose, a repeated file keeps its first position and its last options.
  const distinct = new Map(files.map((file) => [`${file.directory}\0${file.path}`, file]));
  const lookUp = (name: string) => project.variables.get(name) ?? own.get(name);
  const listed = readEnvFiles(project.options.files, [...distinct.values()], lookUp, report.at('env_file'));
  const all = new Map([...listed, ...own]);
  return Object.fromEntries([...all].filter(([, value]) => value !== undefined));
}

function convertDependencies({ report, service: { dependencies, keys } }: ServiceContext): Json {
  const entries = dependencies.map(({ key, kind, name }) => {
    const { condition = 'service_started', required, restart } = keys.depends_on?.[name] ?? {};
    const own = report.at('depends_on', name);
    if (restart === true)
      own
        .at('restart')
        .note(`ignored: the service keeps running when ${name} changes, and reaches it at the same address`);
    if (required === false) own.at('required').note(`a failure of ${name} still fails the release`);
    if (condition === 'service_started') return [key, 'started'];
    return [key, kind === 'job' ? 'succeeded' : 'ready'];
  });
  return Object.fromEntries(entries);
}

function appKeys(context: ServiceContext, hasVolume: boolean): Json {
  return {
    ...convertNetwork(context),
    ...convertUpdates(context, hasVolume),
    ...convertHealth(context),
    tty: context.service.keys.tty || undefined,
  };
}

/**
 * Converts `healthcheck` to options of `docker run`, so that omitted settings come from the image's HEALTHCHECK, as in
 * Compose. `project convert` prints them as `image_check`.
 */
function convertHealth({ project, report, service }: ServiceContext): Json {
  const { keys } = service;
  const { disable, retries, test = [], ...durations } = keys.healthcheck ?? {};
  const [form, ...words] = test;
  const { container, health, healthChecks, image_check } = keys[EXTENSION_KEY] ?? {};
  if (image_check !== undefined) return {};
  const isOwn = (health ?? healthChecks ?? valueAt(container, ['docker', 'parameters'])) !== undefined;
  const isDisabled = disable === true || form === 'NONE';
  if (isDisabled && !isOwn) return { health: false };
  if (!isDisabled && form !== undefined && (!['CMD', 'CMD-SHELL'].includes(form) || words.length === 0))
    report.at('healthcheck', 'test').fail('invalid test: write a string, or a list of CMD and a command');
  // Members need a check of their own, whose failures stop nothing.
  if (hasMembers(service) && !isOwn && words.length > 0) {
    const [interval, timeout] = [durations.interval, durations.timeout].map((ms) => ms && DURATION.format(ms / 1000));
    return { health: withoutEmpty({ cmd: form === 'CMD' ? shellCommand(words) : words[0], interval, timeout }) };
  }
  const hasStartPeriod = isOwn || project.options.hasEarlierRules;
  const times = Object.entries(durations).filter(([key]) => hasStartPeriod || key !== 'start_period');
  const options = {
    'health-cmd': form === 'CMD' ? JSON.stringify(test) : words[0],
    'health-retries': retries,
    ...Object.fromEntries(times.map(([key, ms]) => [`health-${key.replace('_', '-')}`, ms && `${ms}ms`])),
  };
  const parameters = Object.entries(isDisabled ? { 'no-healthcheck': true } : options)
    .filter(([, value]) => value)
    .map(([key, value]) => ({ key, value: String(value) }));
  return {
    health: hasStartPeriod ? undefined : { grace: 'unlimited' },
    ...(parameters.length > 0 && { marathon: { container: { docker: { parameters } } } }),
  };
}

function jobKeys({ report, service }: ServiceContext): Json {
  const { deploy, restart = '', scale = 1 } = service.keys;
  if ((deploy?.replicas ?? scale) !== 1 || deploy?.mode === 'global')
    report
      .at(scale === 1 ? 'deploy' : 'scale')
      .fail('a service that runs to completion runs exactly once: remove the replica count or mode');
  for (const key of ['ports', 'tty'] as const)
    if (service.keys[key]) report.at(key).note('ignored for a service that runs to completion');
  return { retries: Number(/^on-failure:(\d+)$/.exec(restart)?.[1]) || undefined };
}

/** The Compose keys from which a key of another name may come. */
const SOURCE_KEYS: Readonly<Record<string, readonly string[]>> = {
  args: ['command'],
  dns: ['dns', 'dns_search', 'dns_opt'],
  env: ['environment', 'env_file'],
  files: ['volumes', 'configs'],
  grace: ['stop_grace_period'],
  groups: ['group_add'],
  hosts: ['extra_hosts'],
  instances: ['deploy', 'scale'],
  limits: ['mem_limit', 'cpus', 'deploy'],
  marathon: ['healthcheck', 'deploy'],
  needs: ['depends_on', 'links'],
  rollout: ['deploy'],
  routes: ['ports', 'labels'],
  volumes: ['tmpfs', 'volumes'],
  where: ['deploy'],
  workdir: ['working_dir'],
};

function sourceInService(at: FieldPath, { origins, report, service: { keys } }: ServiceContext): FieldPath {
  const key = String(at[0]);
  if (valueAt(keys[EXTENSION_KEY], at.slice(0, 2)) !== undefined && at.length > 0)
    return [...report.path, EXTENSION_KEY, ...at];
  const source = SOURCE_KEYS[key]?.find((one) => one in keys);
  return origins.get(at.slice(0, 2).join('.')) ?? [...report.path, ...(source === undefined ? at : [source])];
}
