/** Prints a stored definition as the shortest native document with the same meaning. It loads no schemas, so commands that only read stay fast. Pure. */
import { mapValues } from '../../../base/map-values.js';
import { workloadName } from '../../../base/text/format.js';
import { formatRateLimits } from '../../../wire/rate-limits.js';
import { DEFAULT_ROLE } from '../../../wire/validation/roles.js';
import type { AppSpec } from '../../spec/app-spec.js';
import {
  DEFAULT_CHECK_DELAY_SECONDS,
  declaredPortsOf,
  hasDockerSemantics,
  isOnHostNetwork,
  UNCHECKED_SECONDS,
  writtenOnFailureOf,
} from '../../spec/app-traits.js';
import type { Constraint } from '../../spec/common-spec.js';
import { withAppDefaults } from '../../spec/completion/app-defaults.js';
import { isDeepEqual } from '../../spec/configuration.js';
import {
  IMAGE_OPTION_KEYS,
  type ImageOptions,
  imageOptionsOfParameters,
  parametersOfOption,
  validateImageOptions,
  withImageOptions,
} from '../../spec/images/image-options.js';
import { ROOT_USER } from '../../spec/images/image-semantics.js';
import {
  type JobSpec,
  type RunSpec,
  type Schedule,
  UNLIMITED_RETRIES,
  UNLIMITED_WAIT_SECONDS,
} from '../../spec/job-spec.js';
import { containerAsApp } from '../../spec/pod-as-app.js';
import { DEFAULT_EXECUTOR_RESOURCES, type PodContainer, type PodSpec } from '../../spec/pod-spec.js';
import { instanceCountOf } from '../../spec/rules/instance-count.js';
import { dialectToStore } from '../../spec/schedule/cron-dialect.js';
import { secretReferencesOf, secretSourceOf } from '../../spec/secrets/secret-references.js';
import type { AppDocument, ContainerKeys, JobDocument, NativeDocument, PodDocument } from './document-schema.js';
import { compact, type Json, oneOrList, shorten } from './draft-builder.js';
import { DEFAULT_DRAIN_SECONDS, DEFAULT_RESOURCES } from './expand-document.js';
import { IMAGE_CHECK_SETTINGS, printAppHealth, printPodHealth } from './health.js';
import { printMembers, writtenChecksOf } from './members.js';
import { printPlacement } from './placement.js';
import { defaultNetworkOf, printAppPorts, printEndpoints, printNetwork, printRoutes } from './ports.js';
import { DURATION, formatUnlessDefault, PERCENTAGE, SIZE } from './units.js';
import { hasVolumeKeys, printPodVolumes, printSharedVolumes, printTmpfs, printVolumes } from './volumes.js';

type Workload = AppSpec | RunSpec;

/** Marathon's defaults of the keys in its checks and ports. */
const FOREIGN_DEFAULTS = {
  intervalSeconds: 60,
  timeoutSeconds: 20,
  gracePeriodSeconds: 300,
  delaySeconds: DEFAULT_CHECK_DELAY_SECONDS,
  maxConsecutiveFailures: 3,
  ipProtocol: 'IPv4',
  ignoreHttp1xx: false,
  protocol: 'tcp',
  servicePort: 0,
};

export function toNativeDocument(stored: AppSpec | JobSpec): NativeDocument {
  const document = 'run' in stored ? printJob(stored) : printService(withSecretNames(stored));
  // The JSON round trip removes undefined values, and copies shared objects, which YAML would write as aliases.
  return JSON.parse(JSON.stringify(document));
}

function printService(spec: AppSpec): NativeDocument {
  return spec.pod === undefined ? printMembers(printApp(spec), spec) : printPod(spec, spec.pod);
}

function printApp(spec: AppSpec): AppDocument {
  const { container, secrets } = spec;
  const healthChecks = writtenChecksOf(spec);
  const { options, parameters, tmpfs } = printParameters(container);
  const { others: constraints, ...placement } = printPlacement(spec.constraints);
  const { others: foreignVolumes, volumes } = printVolumes(container?.volumes, spec);
  const ports = printAppPorts(spec);
  const foreignPorts = ports === undefined ? declaredPortsOf(spec).map(withoutForeignDefaults) : [];
  const health = healthChecks[0] && printAppHealth(healthChecks[0], declaredPortsOf(spec));
  const ofImage = health
    ? undefined
    : IMAGE_CHECK_SETTINGS.find(({ parameter }) => isDeepEqual(parameters[0], parameter));
  const { process, resources } = printContainer(spec);
  const { network, networks } = printNetworks(spec, [{ ...process, ports }]);
  const { foreign, instances, ...service } = printServiceKeys(spec);
  const hasFixedPort = ports !== undefined && spec.portDefinitions.some(({ port }) => port > 0);
  return compact({
    kind: 'app',
    name: spec.id.slice(1),
    ...process,
    ...options,
    ...printOwners(spec),
    instances,
    ...resources,
    volumes: { ...volumes, ...printSharedVolumes(spec.sharedVolumes), ...tmpfs },
    ports,
    health: ofImage?.health ?? health,
    network,
    scope: spec.scope,
    reaches: spec.reaches?.slice(),
    aliases: spec.aliases?.slice(),
    backup: spec.backup,
    ...placement,
    ...service,
    marathon: compact({
      executor: spec.executor || undefined,
      imageSemantics: printImageSemantics(spec),
      container: compact({
        type: container?.type === 'DOCKER' ? container.type : undefined,
        docker: compact({
          privileged: container?.docker?.privileged || undefined,
          parameters: parameters.slice(ofImage ? 1 : 0),
        }),
        volumes: foreignVolumes,
        portMappings: isOnHostNetwork(spec) ? [] : foreignPorts,
        linuxInfo: container?.linuxInfo,
      }),
      secrets,
      networks,
      portDefinitions: isOnHostNetwork(spec) ? foreignPorts : [],
      requirePorts: (spec.requirePorts && !hasFixedPort) || undefined,
      healthChecks: healthChecks.slice(health === undefined ? 0 : 1).map(withoutForeignDefaults),
      check: spec.check && withoutForeignDefaults(spec.check),
      readinessChecks: spec.readinessChecks,
      constraints,
      ...foreign,
    }),
  });
}

function printPod(spec: AppSpec, pod: PodSpec): PodDocument {
  const volumes = printPodVolumes(pod, spec);
  const parts = pod.containers.map((own) => printPodContainer(spec, own, volumes.ofContainer(own)));
  const { others: constraints, ...placement } = printPlacement(spec.constraints);
  const { network, networks } = printNetworks(
    spec,
    parts.map(({ keys }) => keys),
  );
  const { foreign, instances, ...service } = printServiceKeys(spec);
  const { acceptedResourceRoles, backoffFactor, backoffSeconds: backoff, killSelection, unreachableStrategy } = foreign;
  return compact({
    kind: 'pod',
    name: spec.id.slice(1),
    ...printOwners(spec),
    instances,
    containers: Object.fromEntries(parts.map(({ keys, name }) => [name, keys])),
    limits: printRateLimits(spec),
    network,
    ...placement,
    ...service,
    marathon: compact({
      user: spec.user,
      environment: spec.env,
      files: spec.files,
      secrets: spec.secrets,
      containers: parts.flatMap(({ name, others }) => (Object.keys(others).length === 0 ? [] : { name, ...others })),
      volumes: volumes.others,
      networks,
      routes: foreign.routes,
      dependencies: foreign.dependencies,
      scheduling: compact({
        backoff: compact({ backoff, backoffFactor, maxLaunchDelay: foreign.maxLaunchDelaySeconds }),
        placement: compact({ constraints: namedConstraints(constraints, 'fieldName'), acceptedResourceRoles }),
        killSelection,
        unreachableStrategy,
      }),
      executorResources: compact(pod.executorResources, DEFAULT_EXECUTOR_RESOURCES),
      legacySharedCgroups: pod.legacySharedCgroups || undefined,
    }),
  });
}

function printPodContainer(
  spec: AppSpec,
  own: PodContainer,
  mounts: Pick<ContainerKeys, 'volumes'> & { others: unknown },
) {
  const { check, endpoints, exec, files, healthCheck, image, labels, lifecycle, linuxInfo, name, user } = own;
  const asApp = containerAsApp({ ...spec, files: undefined, rateLimits: undefined }, own);
  const hasEntrypoint = exec?.overrideEntrypoint === true && image !== undefined;
  const hasMesosArgs = image !== undefined && !hasEntrypoint && asApp.args !== undefined;
  const { process, resources } = printContainer({
    ...asApp,
    args: hasMesosArgs ? undefined : asApp.args?.slice(hasEntrypoint ? 1 : 0),
    user,
    files,
    taskKillGracePeriodSeconds: lifecycle?.killGracePeriodSeconds,
  });
  const ports = printEndpoints(endpoints, spec);
  const health = healthCheck && printPodHealth(healthCheck, endpoints);
  const entrypoint = hasEntrypoint ? asApp.args?.[0] : undefined;
  const others = compact({
    exec: hasMesosArgs ? { command: { argv: asApp.args } } : undefined,
    image: compact({ labels: image?.labels }),
    endpoints: ports === undefined ? endpoints.map((endpoint) => compact(endpoint)) : [],
    healthCheck: health === undefined && healthCheck ? withoutForeignDefaults(healthCheck) : undefined,
    check: check && withoutForeignDefaults(check),
    volumeMounts: mounts.others,
    labels,
    linuxInfo,
  });
  return {
    name,
    others,
    keys: compact({ ...process, entrypoint, ...resources, volumes: mounts.volumes, ports, health }),
  };
}

function printJob(job: JobSpec): JobDocument {
  const run = withSecretNames(job.run);
  const { container, maxLaunchDelaySeconds: wait, retries } = run;
  const { options, parameters, tmpfs } = printParameters(container);
  const { others: constraints, ...placement } = printPlacement(run.constraints);
  const { others: foreignVolumes, volumes } = printVolumes(container?.volumes);
  const { process, resources } = printContainer(run, run.pullSecret);
  const { network, networks } = printNetworks(run, []);
  const hasNativeSchedules = job.schedules.every(isNativeSchedule);
  const docker = compact({ privileged: container?.docker?.privileged || undefined, parameters });
  const foreignRun = {
    ...compact({
      imageSemantics: printImageSemantics(run),
      secrets: run.secrets,
      volumes: foreignVolumes,
      networks,
      placement: compact({ constraints: namedConstraints(constraints, 'attribute') }),
      restart: compact({ activeDeadlineSeconds: run.retryDeadlineSeconds }),
      maxLaunchDelay: wait === 0 ? wait : undefined,
    }),
    ...(container?.type === 'DOCKER' && { docker }),
  };
  return compact({
    kind: 'job',
    name: workloadName(job.id),
    ...process,
    ...options,
    ...printOwners(run),
    ...resources,
    volumes: { ...volumes, ...printSharedVolumes(run.sharedVolumes), ...tmpfs },
    network,
    scope: run.scope,
    reaches: run.reaches?.slice(),
    ...placement,
    schedule: hasNativeSchedules ? oneOrList(job.schedules.map(printSchedule)) : undefined,
    after: job.dependencies?.map(workloadName),
    retries: retries === UNLIMITED_RETRIES ? ('unlimited' as const) : retries || undefined,
    timeout: formatUnlessDefault(DURATION, run.timeoutSeconds),
    requeue: run.requeue || undefined,
    wait: wait > 0 && wait < UNLIMITED_WAIT_SECONDS ? DURATION.format(wait) : undefined,
    ...(run.workdir && { workdir: run.workdir }),
    output: run.output,
    error: run.error,
    array: run.array,
    max_failures: run.maxFailures,
    nodes: run.nodes,
    priority: run.priority,
    preemptible: run.preemptible,
    labels: job.labels,
    metronome: compact({
      description: job.description || undefined,
      suspended: job.suspended,
      schedules: hasNativeSchedules ? [] : job.schedules,
      run: foreignRun,
    }),
  });
}

function isNativeSchedule({ cron, dialect, start }: Schedule): boolean {
  return start === undefined && (dialect === undefined || dialect === dialectToStore(cron, 'vixie'));
}

function printSchedule(schedule: Schedule, index: number) {
  const keys = {
    cron: schedule.cron,
    name: schedule.id,
    timezone: schedule.timezone,
    overlap: schedule.concurrencyPolicy.toLowerCase() as Lowercase<Schedule['concurrencyPolicy']>,
    catch_up: DURATION.format(schedule.startingDeadlineSeconds),
    enabled: schedule.enabled,
  };
  const name = index === 0 ? 'default' : `schedule-${index + 1}`;
  return shorten(compact(keys, { name, timezone: 'UTC', overlap: 'allow', catch_up: '15m', enabled: true }), 'cron');
}

/** Returns the native keys that apps and pods share. Settings without a native key are returned in `foreign`. */
function printServiceKeys(spec: AppSpec) {
  const { rollout, upgradeStrategy } = spec;
  const defaults = withAppDefaults(
    { container: spec.container as never, sharedVolumes: spec.sharedVolumes, labels: spec.labels },
    { id: '', base: '', role: '', isPod: spec.pod !== undefined },
  );
  const routes = printRoutes(spec.routes);
  const shareOf = (key: keyof typeof upgradeStrategy) =>
    formatUnlessDefault(PERCENTAGE, upgradeStrategy[key], defaults.upgradeStrategy[key]);
  const unlessDefault = <Key extends keyof AppSpec>(key: Key) =>
    isDeepEqual(spec[key], defaults[key]) ? undefined : spec[key];
  const pacing = rollout && {
    canary: rollout.canary || undefined,
    auto_promote: rollout.autoPromote || undefined,
    min_healthy: formatUnlessDefault(DURATION, rollout.minHealthySeconds, spec.healthChecks[0] ? 0 : UNCHECKED_SECONDS),
    deadline: formatUnlessDefault(DURATION, rollout.deadlineSeconds),
    on_failure: writtenOnFailureOf(rollout),
    on_secret_change: rollout.onSecretChange,
  };
  // Print even the default `drain` if no other pacing key is printed: the pacing defaults apply only if at least one
  // key is set.
  const drain =
    pacing &&
    formatUnlessDefault(
      DURATION,
      rollout.drainSeconds,
      Object.values(pacing).some(Boolean) ? DEFAULT_DRAIN_SECONDS : undefined,
    );
  return {
    instances: spec.autoscale
      ? { ...spec.autoscale, cpu: PERCENTAGE.format(spec.autoscale.cpu) }
      : instanceCountOf(spec),
    routes,
    request_check: spec.requestCheck,
    rollout: compact({
      min_ready: shareOf('minimumHealthCapacity'),
      max_extra: shareOf('maximumOverCapacity'),
      ...pacing,
      drain,
    }),
    restart: spec.restart,
    priority: spec.priority,
    labels: spec.labels,
    foreign: {
      acceptedResourceRoles: spec.acceptedResourceRoles,
      routes: routes === undefined ? spec.routes : undefined,
      dependencies: spec.dependencies,
      backoffSeconds: unlessDefault('backoffSeconds'),
      backoffFactor: unlessDefault('backoffFactor'),
      maxLaunchDelaySeconds: unlessDefault('maxLaunchDelaySeconds'),
      killSelection: unlessDefault('killSelection'),
      unreachableStrategy: unlessDefault('unreachableStrategy'),
    },
  };
}

/**
 * Returns a container's native keys in two groups, `process` and `resources`, which go in different places in the
 * document.
 */
function printContainer(spec: Workload & Pick<AppSpec, 'tty'>, pullSecret?: string) {
  const docker = spec.container?.docker;
  const { cpus, mem } = spec.resourceLimits ?? {};
  const image =
    docker &&
    compact({
      name: docker.image,
      pull_secret: pullSecret ?? docker.pullConfig?.secret,
      pull: docker.forcePullImage ? ('always' as const) : undefined,
    });
  const downloads = spec.fetch
    .filter(({ uri }) => uri !== '')
    .map(({ destPath, uri, ...others }) =>
      shorten(
        compact({ url: uri, path: destPath, ...others }, { extract: true, executable: false, cache: false }),
        'url',
      ),
    );
  return {
    process: {
      image: image && shorten(image, 'name'),
      // Placeholder that makes `entrypoint` print before `cmd`. The caller sets the value.
      entrypoint: undefined,
      cmd: spec.cmd,
      args: spec.args?.slice(),
      user: spec.user,
      tty: spec.tty || undefined,
    },
    resources: {
      cpus: spec.cpus === DEFAULT_RESOURCES.cpus ? undefined : spec.cpus,
      mem: formatUnlessDefault(SIZE, spec.mem, DEFAULT_RESOURCES.mem),
      disk: formatUnlessDefault(SIZE, spec.disk, DEFAULT_RESOURCES.disk),
      gpus: spec.gpus || undefined,
      limits: compact({ cpus, mem: typeof mem === 'number' ? SIZE.format(mem) : mem, ...printRateLimits(spec) }),
      grace: formatUnlessDefault(DURATION, spec.taskKillGracePeriodSeconds),
      env: spec.env,
      files: spec.files,
      fetch: downloads,
    },
  };
}

function printRateLimits({ rateLimits }: Workload) {
  return compact({ ...formatRateLimits(rateLimits), disk_iops: rateLimits?.disk_iops });
}

/** Converts Docker parameters to native keys where that is lossless, and returns the remaining parameters unchanged. */
function printParameters(container: AppSpec['container']) {
  let parameters = container?.docker?.parameters ?? [];
  const options: Record<string, unknown> = {};
  for (const option of IMAGE_OPTION_KEYS) {
    const own = parametersOfOption(parameters, option);
    const read = imageOptionsOfParameters(own);
    const { shm_size, tmpfs, ulimits } = read;
    if (!isDeepEqual(withImageOptions([], read), own) || [...validateImageOptions(read, true)].length > 0) continue;
    if (Object.values(ulimits ?? {}).some((limit) => !isRlimit(limit))) continue;
    if (tmpfs && !hasVolumeKeys(tmpfs, container?.volumes)) continue;
    parameters = parameters.filter((one) => !own.includes(one));
    Object.assign(
      options,
      read,
      shm_size && { shm_size: SIZE.format(shm_size) },
      ulimits && { ulimits: shortenLimits(ulimits) },
    );
  }
  const { tmpfs, ...keys } = options;
  return { options: keys as ContainerKeys, parameters, tmpfs: printTmpfs(tmpfs as ImageOptions['tmpfs']) };
}

function isRlimit(limit: number | object): boolean {
  return Object.values(limit).every((value) => Number.isSafeInteger(value) && value >= -1);
}

function shortenLimits(limits: NonNullable<ContainerKeys['ulimits']>): Json {
  return mapValues(limits, (limit) => (typeof limit === 'object' && limit.soft === limit.hard ? limit.soft : limit));
}

function printOwners({ hostUser, role }: Workload) {
  return { role: role === DEFAULT_ROLE ? undefined : role, host_user: hostUser === ROOT_USER ? undefined : hostUser };
}

function printImageSemantics(spec: Workload): string | undefined {
  return spec.container?.docker === undefined || hasDockerSemantics(spec) ? undefined : 'mesos';
}

function printNetworks({ networks, scope }: Workload, containers: readonly ContainerKeys[]) {
  const name = printNetwork(networks);
  if (name === undefined) return { networks };
  return { network: name === defaultNetworkOf(containers, scope) ? undefined : name };
}

function namedConstraints(constraints: readonly Constraint[], key: string): readonly Json[] {
  return constraints.map(([field, operator, value]) => ({ [key]: field, operator, value }));
}

function withoutForeignDefaults(fields: object): object {
  // Keep `http` and `tcp` even if empty, because their presence selects the type of the check.
  const { http, tcp, ...others }: Json = { ...fields };
  return { http, tcp, ...compact(others, FOREIGN_DEFAULTS) };
}

/**
 * Rewrites secret references to use the secret's name instead of its key in Marathon's `secrets` map. Returns `spec`
 * unchanged if a declaration is unused or missing.
 */
function withSecretNames<Spec extends Workload>(spec: Spec): Spec {
  const uses = secretReferencesOf(spec);
  const used = new Set(uses.map(({ key }) => key));
  const isDeclared = uses.every(({ key, kind }) => kind === 'extension' || Object.hasOwn(spec.secrets, key));
  if (!isDeclared || Object.keys(spec.secrets).some((key) => !used.has(key))) return spec;
  const resolve = (value: unknown, key?: string): unknown => {
    if (typeof value === 'string')
      return key === 'secret' || key === 'pullSecret' ? secretSourceOf(spec, value) : value;
    if (typeof value !== 'object' || value === null || key === 'labels' || key === 'options' || key === 'check')
      return value;
    if (Array.isArray(value)) return value.map((item) => resolve(item));
    const hasUserKeys = key === 'env' || key === 'environment' || key === 'files';
    return mapValues(value as Json, (item, name) => resolve(item, hasUserKeys ? undefined : name));
  };
  return { ...(uses.length === 0 ? spec : (resolve(spec) as Spec)), secrets: {} };
}
