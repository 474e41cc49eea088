/**
 * Breaks a task from a Mesos master's `/state` into the features that it uses, each with a name and a support level.
 */
import { isRejection } from '../../../base/rejection.js';
import { hasGpus } from '../../../runtime/validation/support.js';
import { csiVolumesOf } from '../../../wire/csi-volumes.js';
import * as mesos from '../../../wire/gen/mesos.js';
import { decodeJsonValue } from '../../../wire/json/json.js';
import type { MessageType } from '../../../wire/schema.js';
import { listSecretReferences } from '../../../wire/secret-references.js';
import { checkTaskSupport, findTaskRefusal, type TaskSupportResult, withoutIgnoredTaskFields } from './task-support.js';
import { isolationArgs } from './translate-flags.js';

export type SupportLevel = 'works' | 'ignored' | 'otherwise' | 'no';

export interface FeatureUse {
  /** Display name of the feature, such as "host volumes". Rewording one needs an entry in `JSON_FEATURE_NAMES`. */
  readonly what: string;
  readonly verdict: SupportLevel;
  /** The required migration step, or why the feature is unsupported. */
  readonly hint: string | undefined;
  /** Non-default agent features that it requires: isolator names and `docker`. */
  readonly needs: readonly string[];
}

/** An item of `tasks` in `/state`. */
export type MesosStateTask = Readonly<Record<string, unknown>>;

/** Cache size limit. Tasks of one application use the same features, so they are analyzed once. */
const MAX_CACHE_ENTRIES = 10_000;
const ENGINE = 'agents with a Docker engine and --containerizers mesos,docker';
const OF_CAPABILITIES = /capabilit/;

export class TaskFeatureAnalyzer {
  readonly #cache = new Map<string, readonly FeatureUse[]>();

  /** Returns the features that the task uses, without duplicates. */
  of(task: MesosStateTask): readonly FeatureUse[] {
    return [...this.#applied(task), ...ignoredUses(task)];
  }

  #applied(task: MesosStateTask): readonly FeatureUse[] {
    const { container, health_check: healthCheck, limits, resources } = task;
    const usesGpus = Number((resources as { gpus?: unknown } | undefined)?.gpus ?? 0) > 0;
    const key = JSON.stringify([
      containerCacheKey(container),
      healthCheck,
      Object.keys(limits ?? {}),
      usesGpus,
      hasExecutor(task),
    ]);
    const known = this.#cache.get(key);
    if (known !== undefined) return known;
    const all = [
      ...usesOfContainer(container, hasExecutor(task)),
      ...usesOfHealthCheck(healthCheck),
      ...(usesGpus ? [toFeatureUse('GPUs', checkTaskSupport({ resources: [scalar('gpus')] }))] : []),
      ...usesOfLimits(limits),
    ];
    const uses = [...new Map(all.map((one) => [featureKey(one), one])).values()];
    if (this.#cache.size < MAX_CACHE_ENTRIES) this.#cache.set(key, uses);
    return uses;
  }
}

export function featureKey({ hint, verdict, what }: FeatureUse): string {
  return JSON.stringify([what, verdict, hint]);
}

/**
 * A task with an executor is checked as a member of a group. The report omits the features of a framework that has only
 * custom executors.
 */
function hasExecutor({ executor_id: id }: MesosStateTask): boolean {
  return id !== undefined && id !== '';
}

/** These are not cached, because they depend on values that `containerCacheKey` omits. */
function ignoredUses(task: MesosStateTask): readonly FeatureUse[] {
  const container = read(mesos.ContainerInfo, task.container);
  const check = read(mesos.HealthCheck, task.health_check);
  if (container === undefined && check === undefined) return [];
  const { ignored } = withoutIgnoredTaskFields({ container, health_check: check }, hasExecutor(task));
  return ignored.map(({ field, reason }) => ({ what: field, verdict: 'ignored', hint: reason, needs: [] }));
}

/**
 * Returns why the task as a whole would be refused, or undefined. `/state` has no commands and no persistent volumes of tasks, so those are not
 * checked. `executor` is undefined for a command task.
 */
export function findUnsupportedFeatureUse(
  task: MesosStateTask,
  executor: mesos.ExecutorInfo | undefined,
): FeatureUse | undefined {
  const { container, health_check: healthCheck, limits, resources } = task;
  const amounts = resourcesOf(resources);
  // Most tasks have nothing that could be refused.
  if ([container, healthCheck, limits].every((part) => part === undefined) && !hasGpus(amounts)) return undefined;
  const hint = findTaskRefusal({
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'A' },
    command: executor?.command === undefined ? { value: 'true' } : undefined,
    executor,
    container: read(mesos.ContainerInfo, container),
    health_check: read(mesos.HealthCheck, healthCheck),
    limits: Object.fromEntries(Object.entries(limits ?? {}).map(([name, limit]) => [name, { value: Number(limit) }])),
    resources: amounts,
  });
  return hint === undefined ? undefined : { what: 'task definitions', verdict: 'no', hint, needs: [] };
}

/** Parses resources from `/state`, which writes scalars as numbers and ports as `[31000-31001, 31005-31005]`. */
function resourcesOf(written: unknown): mesos.Resource[] {
  const { cpus, gpus, mem, ports, ...others } = (written ?? {}) as Readonly<Record<string, unknown>>;
  const amounts = Object.entries({ cpus, gpus, mem }).map(([name, amount]) =>
    scalar(name, Number(amount ?? 0) + Number(others[`${name}_revocable`] ?? 0)),
  );
  const range = Array.from(String(ports ?? '').matchAll(/(\d+)-(\d+)/g), ([, begin, end]) => ({
    begin: Number(begin),
    end: Number(end),
  }));
  return [...amounts, { name: 'ports', type: 'RANGES', ranges: { range } }];
}

/**
 * Returns a cache key for a container, omitting per-task values that do not affect support: paths, ports and labels.
 */
function containerCacheKey(container: unknown): unknown {
  if (typeof container !== 'object' || container === null) return container;
  const { docker, network_infos: networks, volumes, ...more } = container as Readonly<Record<string, unknown>>;
  const { parameters, port_mappings: ports, ...engine } = (docker ?? {}) as Readonly<Record<string, unknown>>;
  return [
    more,
    engine,
    Array.isArray(ports),
    objectsIn(parameters).filter(({ key }) => key !== 'label'),
    objectsIn(networks).map((network) => [network.name, Object.keys(network)]),
    objectsIn(volumes).map(({ container_path: inside, host_path: path, ...volume }) => [
      ...[inside, path].map((one) => (typeof one === 'string' ? one.startsWith('/') : undefined)),
      volume,
    ]),
  ];
}

function objectsIn(list: unknown): readonly Readonly<Record<string, unknown>>[] {
  return Array.isArray(list) ? list : [];
}

export function toFeatureUse(
  what: string,
  { isolators, needsEngine, refused }: TaskSupportResult,
  hint?: string,
): FeatureUse {
  if (refused !== undefined) return { what, verdict: 'no', hint: refused, needs: [] };
  if (needsEngine) {
    return { what, verdict: 'otherwise', hint: hint === undefined ? ENGINE : `${ENGINE}; ${hint}`, needs: ['docker'] };
  }
  const isolation = isolators.length === 0 ? undefined : `agents with ${isolationArgs(isolators).join(' ')}`;
  const all = [isolation, hint].filter((one) => one !== undefined).join('; ');
  return isolation === undefined && hint === undefined
    ? { what, verdict: 'works', hint, needs: [] }
    : { what, verdict: 'otherwise', hint: all, needs: isolators };
}

const UNKNOWN_CONTAINER: FeatureUse = {
  what: 'containers',
  verdict: 'no',
  hint: 'unknown container type',
  needs: [],
};

function usesOfContainer(written: unknown, isInGroup: boolean): readonly FeatureUse[] {
  const { container } = withoutIgnoredTaskFields({ container: read(mesos.ContainerInfo, written) }, isInGroup).task;
  if (written === undefined || written === null) return [];
  if (container === undefined) return [UNKNOWN_CONTAINER];
  const {
    docker,
    linux_info: linux = {},
    mesos: own,
    network_infos: networks = [],
    type,
    volumes = [],
    ...more
  } = container;
  // Docker containers are validated with all these fields together.
  const base = type === 'DOCKER' ? { type, docker, network_infos: networks, hostname: more.hostname } : { type };
  const checkPart = (part: Partial<mesos.ContainerInfo>) => checkTaskSupport({ container: { ...base, ...part } });
  const named = networks.filter(({ name }) => name !== undefined && name !== '');
  return [
    ...(type === 'DOCKER' ? [toFeatureUse('Docker Engine containers', checkPart({ docker }))] : []),
    ...(own?.image === undefined
      ? []
      : [toFeatureUse(nameOfImage(own.image), checkPart({ mesos: own }), secretHint(own.image.docker?.config))]),
    ...volumes.map((volume) =>
      withoutEngine(toFeatureUse(nameOfVolume(volume), checkPart({ volumes: [volume] }), volumeHint(volume))),
    ),
    ...named.map((network) => useOfNetwork(network, checkPart({ network_infos: [network] }))),
    ...(named.length < networks.length && type !== 'DOCKER'
      ? [toFeatureUse('host networking', checkPart({ network_infos: networks.filter((one) => !named.includes(one)) }))]
      : []),
    ...Object.entries(linux).map(([field, value]) =>
      withoutEngine(
        toFeatureUse(nameOfField(field), checkPart({ linux_info: { ipc_mode: linux.ipc_mode, [field]: value } })),
      ),
    ),
    ...Object.entries(more)
      .filter(([, value]) => value !== undefined)
      .map(([field, value]) => withoutEngine(toFeatureUse(nameOfField(field), checkPart({ [field]: value })))),
  ];
}

function volumeHint(volume: mesos.Volume): string | undefined {
  const container: mesos.ContainerInfo = { type: 'MESOS', volumes: [volume] };
  const [csi] = csiVolumesOf(container);
  const hints = [
    csi && `the plugin ${csi.plugin_name} as a system service, with its file in the agents' --csi-plugin-config-dir`,
    secretHint(listSecretReferences({ container })[0]),
  ];
  return hints.filter(Boolean).join('; ') || undefined;
}

/** Mesos resolves references with a module, whose values do not move to the new cluster. */
function secretHint(secret: Pick<mesos.Secret, 'reference'> | undefined): string | undefined {
  return secret?.reference === undefined ? undefined : 'each referenced secret, created with mesoctl secret set';
}

/** Removes the hint about Docker from a feature, because it is reported once for the container. */
function withoutEngine(one: FeatureUse): FeatureUse {
  return one.needs.includes('docker') ? { ...one, verdict: 'works', hint: one.hint?.split(`${ENGINE}; `)[1] } : one;
}

function useOfNetwork({ name }: mesos.NetworkInfo, support: TaskSupportResult): FeatureUse {
  const what = `network ${name}`;
  if (support.refused !== undefined) return toFeatureUse(what, support);
  if (support.needsEngine)
    return {
      what,
      verdict: 'otherwise',
      hint: `create it on each Docker host: docker network create ${name}`,
      needs: ['docker'],
    };
  if (name === 'bridge') return toFeatureUse(what, support);
  const byFile = 'agents with its CNI configuration in --network-cni-config-dir';
  // Marathon's name for container/bridge.
  return toFeatureUse(
    what,
    support,
    name === 'mesos-bridge' ? `Marathon with --mesos_bridge_name bridge, or ${byFile}` : byFile,
  );
}

function nameOfImage({ type }: mesos.Image): string {
  return type === 'DOCKER' ? 'registry images' : 'appc images';
}

function nameOfVolume({ host_path: path, image, source }: mesos.Volume): string {
  if (image !== undefined) return 'volumes from images';
  if (source?.docker_volume !== undefined) return `volumes of the driver ${source.docker_volume.driver ?? '?'}`;
  if (source?.secret !== undefined) return 'secrets as files';
  if (source?.type === 'CSI_VOLUME') return 'CSI volumes';
  const isHostVolume = path?.startsWith('/') === true || source?.host_path !== undefined;
  return isHostVolume ? 'host volumes' : 'sandbox volumes';
}

function nameOfField(field: string): string {
  if (OF_CAPABILITIES.test(field)) return 'capabilities';
  return field === 'tty_info' ? 'terminals' : field.replace(/_info$/, 's').replaceAll('_', ' ');
}

/** Checks a task's health check. Before Mesos 1.2, masters do not report its type. */
function usesOfHealthCheck(written: unknown): readonly FeatureUse[] {
  const check = read(mesos.HealthCheck, written);
  return check?.type === undefined
    ? []
    : [toFeatureUse(`health checks (${check.type})`, checkTaskSupport({ health_check: check }))];
}

function usesOfLimits(limits: unknown): readonly FeatureUse[] {
  return Object.keys(limits ?? {}).map((name) =>
    toFeatureUse(`limits of ${name}`, checkTaskSupport({ limits: { [name]: { value: 1 } } })),
  );
}

function scalar(name: string, value = 1): mesos.Resource {
  return { name, type: 'SCALAR', scalar: { value } };
}

/** Decodes a JSON value as a protobuf message. Returns undefined if it is absent or invalid. */
export function read<T extends object>(type: MessageType<T>, written: unknown): T | undefined {
  const message = written === undefined || written === null ? undefined : decodeJsonValue(type, written);
  return message === undefined || isRejection(message) ? undefined : message;
}
