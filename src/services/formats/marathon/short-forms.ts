/**
 * Expands the short forms of definition files to API fields: named ports, sizes, volumes, secrets, a health check and placement.
 * Using both a short form and its long form is an error, because one would be lost. Expansion is idempotent. Pure.
 */

import { withoutUndefined } from '../../../base/json-object.js';
import type { DockerImage } from '../../spec/app-spec.js';
import { PORT_VARIABLES_LABEL } from '../../spec/app-traits.js';
import {
  definedImageOptionKeys,
  type ImageOptions,
  NO_IMAGE_MESSAGE,
  validateImageOptions,
  withImageOptions,
} from '../../spec/images/image-options.js';
import { withDeclaredSecrets } from '../../spec/secrets/declare-secrets.js';
import type { FieldError } from '../../spec/spec-errors.js';
import type { AppInFile, HealthInFile, PodInFile, RolloutInFile } from './file-schemas.js';

type Json = Readonly<Record<string, unknown>>;

export interface ExpandedDefinition {
  readonly json: Json;
  readonly errors: readonly FieldError[];
  /** Maps each generated key of `json` to the short form that it came from, for error positions. */
  readonly origins: ReadonlyMap<string, string>;
}

/** Labels for short-form ports, which let a command listen on $PORT_NAME with or without an image. */
const SHORT_PORT_LABELS = { [PORT_VARIABLES_LABEL]: 'container' };
/**
 * Key that marks an app whose port labels were generated from short-form ports. When planning a file that a client has
 * already expanded, the scheduler uses it to tell these labels from user-written ones.
 */
export const SHORT_PORTS_MARK = 'x-mesoctl-short-ports';

/** Returns an expanded app as earlier releases expanded it, without the labels of short-form ports. Undefined if it has no such ports. */
export function withoutShortPortLabels(json: Json): Json | undefined {
  const container = json.container as { readonly portMappings?: readonly Json[] } | undefined;
  if (json[SHORT_PORTS_MARK] !== true || container?.portMappings === undefined) return undefined;
  const portMappings = container.portMappings.map(({ labels: _, ...mapping }) => mapping);
  return { ...json, container: { ...container, portMappings } };
}

export function expandApp(app: AppInFile): ExpandedDefinition {
  const { cap_add, cap_drop, entrypoint, hostname, init, shm_size, stop_signal, ulimits, workdir, ...others } = app;
  const imageOptions = { cap_add, cap_drop, entrypoint, hostname, init, shm_size, stop_signal, ulimits, workdir };
  const { grace, health, image, ports, pull_secret, rollout, spread, unique, volumes, where, ...long } = others;
  const errors: FieldError[] = [];
  const origins = new Map<string, string>();
  const json: Record<string, unknown> = { ...long };
  const set = (key: string, value: unknown, short: string): void => {
    if (json[key] === undefined) {
      json[key] = value;
      origins.set(key, short);
    } else errors.push({ at: [short], why: `cannot be combined with its long form "${key}"` });
  };

  if (image !== undefined) {
    set('container', { type: 'MESOS', docker: { image } }, 'image');
    json.imageSemantics ??= 'auto';
  }
  errors.push(...addImageOptions(imageOptions, json));
  if (pull_secret !== undefined) errors.push(...addPullSecret(pull_secret, json));
  if (grace !== undefined) set('taskKillGracePeriodSeconds', grace, 'grace');
  if (Array.isArray(ports)) json.ports = ports;
  else if (ports !== undefined) expandNamedPorts(ports, json, set);
  // Add volumes after ports, so that a container that exists only for volumes stays on the host network.
  if (volumes !== undefined && !addVolumes(volumes, json))
    errors.push({ at: ['volumes'], why: 'cannot be combined with its long form "container.volumes"' });
  if (volumes !== undefined && long.container === undefined && image === undefined) origins.set('container', 'volumes');
  const { constraints, short } = expandPlacement({ spread, unique, where });
  if (constraints.length > 0) set('constraints', constraints, short);
  if (health !== undefined) {
    const check = expandHealth(health, portNamesOf(json));
    if (typeof check === 'string') errors.push({ at: ['health'], why: check });
    else set('healthChecks', [check], 'health');
  }
  if (rollout !== undefined) json.rollout = expandRollout(rollout);
  return { json: withDeclaredSecrets(json), errors, origins };
}

/** Sets the `pullConfig` of the image in `json`, and returns the errors that prevent it. */
function addPullSecret(secret: string, json: Record<string, unknown>): readonly FieldError[] {
  const at = ['pull_secret'];
  const container = json.container as { readonly docker?: Partial<DockerImage> } | undefined;
  if (container?.docker === undefined) return [{ at, why: NO_IMAGE_MESSAGE }];
  if (container.docker.pullConfig !== undefined)
    return [{ at, why: 'cannot be combined with its long form "pullConfig"' }];
  json.container = { ...container, docker: { ...container.docker, pullConfig: { secret } } };
  return [];
}

/** Adds the image options to the Docker parameters in `json`, and returns their validation errors. */
function addImageOptions(options: ImageOptions, json: Record<string, unknown>): Iterable<FieldError> {
  const container = json.container as { readonly docker?: Partial<DockerImage> } | undefined;
  const docker = container?.docker;
  if (docker !== undefined && definedImageOptionKeys(options).length > 0)
    json.container = {
      ...container,
      docker: { ...docker, parameters: withImageOptions(docker.parameters ?? [], options) },
    };
  return validateImageOptions(options, docker !== undefined);
}

/** Expands a pod's short forms, and moves its instance count to `instances`, as in apps. */
export function expandPod(pod: PodInFile): ExpandedDefinition {
  const { constraints: listed, grace: sharedGrace, pull_secret: secret, rollout, spread, unique, where, ...long } = pod;
  // The pod's pull secret and grace period are the defaults of its containers.
  const containers = long.containers.map(({ grace, ...own }) => {
    const killGracePeriodSeconds = own.lifecycle?.killGracePeriodSeconds ?? grace ?? sharedGrace;
    return {
      ...own,
      ...(secret !== undefined && own.image && { image: { pullConfig: { secret }, ...own.image } }),
      ...(killGracePeriodSeconds !== undefined && { lifecycle: { killGracePeriodSeconds } }),
    };
  });
  const lacksImage = secret !== undefined && containers.every(({ image }) => image === undefined);
  const errors: FieldError[] = lacksImage ? [{ at: ['pull_secret'], why: NO_IMAGE_MESSAGE }] : [];
  for (const [i, { grace, lifecycle }] of long.containers.entries())
    if (grace !== undefined && lifecycle?.killGracePeriodSeconds !== undefined)
      errors.push({ at: ['containers', i, 'grace'], why: 'cannot be combined with its long form "lifecycle"' });
  const json: Record<string, unknown> = withDeclaredSecrets({
    ...long,
    containers,
    ...(rollout && { rollout: expandRollout(rollout) }),
  });
  if (long.instances === undefined) Object.assign(json, { instances: long.scaling?.instances, scaling: undefined });
  const { constraints, short } = expandPlacement({ constraints: listed, spread, unique, where });
  if (constraints.length === 0) return { json, errors, origins: new Map() };
  const { placement } = long.scheduling ?? {};
  const named = constraints.map(([fieldName, operator, value]) => ({ fieldName, operator, value }));
  json.scheduling = { ...long.scheduling, placement: { ...placement, constraints: named } };
  const why = 'cannot be combined with its long form "constraints"';
  return {
    json,
    errors: placement?.constraints === undefined ? errors : [...errors, { at: [short], why }],
    origins: new Map(long.scheduling === undefined ? [['scheduling', short]] : []),
  };
}

type PlacementKeys = Pick<AppInFile, 'constraints' | 'spread' | 'unique' | 'where'>;

/** Expands the placement keys to constraints. `short` names the first key that is present, for use in error paths. */
export function expandPlacement(keys: PlacementKeys) {
  const { constraints: listed = [], spread = [], unique = [], where = {} } = keys;
  const constraints = [
    ...listed,
    ...spread.map((field) => [field, 'GROUP_BY']),
    ...unique.map((field) => [field, 'UNIQUE']),
    ...Object.entries(where).map(([field, value]) => [field, 'IS', value]),
  ];
  return { constraints, short: (['constraints', 'spread', 'unique'] as const).find((key) => keys[key]) ?? 'where' };
}

/**
 * Expands named ports. Without a container they are host ports, where 0 means any. With one they are fixed container
 * ports, mapped to dynamic host ports.
 */
function expandNamedPorts(
  ports: Readonly<Record<string, number>>,
  json: Record<string, unknown>,
  set: (key: string, value: unknown, short: string) => void,
): void {
  const named = Object.entries(ports);
  if (json.container === undefined) {
    set(
      'portDefinitions',
      named.map(([name, port]) => ({ name, port })),
      'ports',
    );
    if (named.some(([, port]) => port > 0)) json.requirePorts ??= true;
    return;
  }
  const container = json.container as Json;
  const mappings = named.map(([name, containerPort]) => ({ name, containerPort, labels: SHORT_PORT_LABELS }));
  if (container.portMappings === undefined) json.container = { ...container, portMappings: mappings };
  else set('container', mappings, 'ports');
  json.networks ??= [{ mode: 'container/bridge' }];
  json[SHORT_PORTS_MARK] = true;
}

/**
 * Adds persistent volumes. An absolute path gets a sandbox volume named after it, which is mounted at that path.
 * Returns false if the container already has volumes.
 */
function addVolumes(sizes: Readonly<Record<string, number>>, json: Record<string, unknown>): boolean {
  const container = (json.container ?? { type: 'MESOS' }) as Json;
  if (Array.isArray(container.volumes) && container.volumes.length > 0) return false;
  const volumes = Object.entries(sizes).flatMap(([path, size]) => {
    const name = volumeNameOfPath(path);
    const volume = { containerPath: name, mode: 'RW', persistent: { size: Math.ceil(size) } };
    return name === path ? [volume] : [volume, { containerPath: path, mode: 'RW', hostPath: name }];
  });
  json.container = { ...container, volumes };
  return true;
}

export function volumeNameOfPath(path: string): string {
  return path.startsWith('/') ? path.split('/').filter(Boolean).join('-') : path;
}

function portNamesOf({ container, portDefinitions }: Json): readonly (string | undefined)[] {
  const ports = (container as Json | undefined)?.portMappings ?? portDefinitions;
  return Array.isArray(ports) ? ports.map(({ name }: { name?: string }) => name) : [];
}

const KINDS = { http: 'HTTP', https: 'HTTPS', tcp: 'TCP', cmd: 'COMMAND' } as const;

/** Expands the `health` short form, or returns an error message. */
export function expandHealth(health: HealthInFile, names: readonly (string | undefined)[]) {
  const { cmd, failures, grace, http, https, interval, port, timeout } = health;
  const kinds = (['http', 'https', 'tcp', 'cmd'] as const).filter((key) => (health[key] ?? false) !== false);
  const [kind] = kinds;
  if (kind === undefined || kinds.length > 1)
    return 'a health check needs exactly one of "http", "https" (with a path), "tcp: true" and "cmd"';
  const portIndex = typeof port === 'string' ? names.indexOf(port) : undefined;
  if (portIndex === -1) return `the app has no port named "${port}"`;
  const settings = withoutUndefined({
    path: http ?? https,
    command: cmd === undefined ? undefined : { value: cmd },
    port: typeof port === 'number' ? port : undefined,
    portIndex,
    intervalSeconds: interval,
    timeoutSeconds: timeout,
    gracePeriodSeconds: grace,
    maxConsecutiveFailures: failures,
  });
  return { protocol: KINDS[kind], ...settings };
}

function expandRollout(rollout: RolloutInFile): Json {
  return withoutUndefined({
    canary: rollout.canary,
    autoPromote: rollout.auto_promote ?? rollout.autoPromote,
    minHealthySeconds: rollout.min_healthy ?? rollout.minHealthySeconds,
    deadlineSeconds: rollout.deadline ?? rollout.deadlineSeconds,
    onFailure: rollout.on_failure ?? rollout.onFailure,
    drainSeconds: rollout.drain ?? rollout.drainSeconds,
    onSecretChange: rollout.on_secret_change ?? rollout.onSecretChange,
  });
}
