/** Expands a native document to the draft of an app, pod or job. Pure. */

import { withoutUndefined } from '../../../base/json-object.js';
import { defaultTeamNetwork } from '../../../security/rules/team-policy.js';
import { parseRateLimit, RATE_LIMIT_NAMES, type RateLimits } from '../../../wire/rate-limits.js';
import { jobIdOfName } from '../../spec/app-id.js';
import type { AppSpec } from '../../spec/app-spec.js';
import { isSingleInstance } from '../../spec/app-traits.js';
import type { Constraint } from '../../spec/common-spec.js';
import { defaultStrategy } from '../../spec/completion/app-defaults.js';
import { isDeepEqual } from '../../spec/configuration.js';
import {
  IMAGE_OPTION_KEYS,
  type ImageOptions,
  NO_IMAGE_MESSAGE,
  validateImageOptions,
  withImageOptions,
} from '../../spec/images/image-options.js';
import { UNLIMITED_RETRIES, UNLIMITED_WAIT_SECONDS } from '../../spec/job-spec.js';
import { expandNetwork } from '../../spec/network/scope.js';
import type { PodContainer } from '../../spec/pod-spec.js';
import { INVALID_WAIT_MESSAGE } from '../../spec/rules/batch-rules.js';
import { instanceCountOf } from '../../spec/rules/instance-count.js';
import type { AppDraft, JobDraft, PodDraft, RunDraft, ScheduleDraft } from '../../spec/schemas/drafts.js';
import { withDeclaredSecrets } from '../../spec/secrets/declare-secrets.js';
import type { FieldPath } from '../../spec/spec-errors.js';
import type {
  AppDocument,
  ContainerKeys,
  JobDocument,
  NativeDocument,
  PodDocument,
  ScheduleKeys,
} from './document-schema.js';
import { compact, type DraftBuilder, itemsOf, type Json } from './draft-builder.js';
import { expandAppHealth, expandPodHealth, IMAGE_CHECK_SETTINGS } from './health.js';
import { expandImageCheck } from './image-check.js';
import { companionChecksOf, expandLeader, withMemberDefaults } from './members.js';
import { expandPlacement } from './placement.js';
import { defaultNetworkOf, expandAppPorts, expandEndpoints, modeOf } from './ports.js';
import { amountOf, DURATION, PERCENTAGE, SIZE, wholeAmountOf } from './units.js';
import { expandPodVolumes, expandSharedVolumes, expandTmpfs, expandVolumeSettings, expandVolumes } from './volumes.js';

export const DEFAULT_RESOURCES = { cpus: 0.1, mem: 128, disk: 0, gpus: 0 };
export const DEFAULT_DRAIN_SECONDS = 5;

export function expandApp(written: AppDocument, existing: AppSpec | undefined, builder: DraftBuilder): AppDraft {
  const app = withMemberDefaults(written, builder);
  const hasMembers = app.members !== undefined || undefined;
  const { aliases, backup, health, image_check, scope } = app;
  const marathon: AppDraft = app.marathon ?? {};
  const foreign = marathon.container;
  const image = imageOf(app);
  const networks = networksOf(app, [app], marathon, builder);
  const { portMappings, ...hostPorts } = expandAppPorts(app, modeOf({ networks: networks.all }), builder);
  const ports = [
    ...(portMappings ?? hostPorts.portDefinitions ?? []),
    ...((portMappings ? foreign?.portMappings : marathon.portDefinitions) ?? []),
  ];
  const invalid = [...validateImageOptions(imageOptionsOf(app), image !== undefined)];
  // Drop the options if any is invalid, or that option would get a second error about needing Docker Engine.
  const options = invalid.length > 0 ? {} : imageOptionsOf(app);
  for (const { at, native, why } of invalid)
    builder.fail(at[0] === 'tmpfs' ? at.with(0, 'volumes') : at, native ?? why);
  const volumes = expandVolumes(app.volumes, 'app', builder);
  const sharedVolumes = expandSharedVolumes(app, builder);
  const isPinned =
    sharedVolumes.length > 0 || [...volumes, ...(foreign?.volumes ?? [])].some((one) => one.external ?? one.persistent);
  const ofImage = image && IMAGE_CHECK_SETTINGS.find((setting) => isDeepEqual(setting.health, health));
  const check = health && !ofImage ? expandAppHealth(health, ports, ['health'], builder) : undefined;
  if (image_check !== undefined && image === undefined) builder.fail(['image_check'], NO_IMAGE_MESSAGE);
  if (image_check && ofImage && (health === false || image_check.grace))
    builder.fail(
      ['image_check'],
      `"health" ${health ? 'also sets the grace period of' : 'disables'} this check: remove one of the two`,
    );
  const docker = image && {
    image: image.name,
    forcePullImage: image.pull === 'always',
    privileged: foreign?.docker?.privileged ?? false,
    parameters: [...withImageOptions(ofImage ? [ofImage.parameter] : [], options), ...expandImageCheck(image_check)],
    pullConfig: image.pullConfig,
  };
  const needsContainer = (docker ?? portMappings ?? volumes[0] ?? foreign) !== undefined;
  const own: AppDraft = {
    ...expandService(app, isPinned, builder),
    ...expandInstances(app.instances, existing),
    ...expandProcess(app, [], builder),
    ...expandResources(app),
    ...expandImageSettings(app, marathon),
    ...hostPorts,
    container: needsContainer ? { type: foreign?.type ?? 'MESOS', docker, volumes, portMappings } : undefined,
    ...{ sharedVolumes, networks: networks.own, scope, reaches: reachesOf(app), aliases, backup },
    ...expandVolumeSettings([[app.volumes, []]], 'app', builder),
    constraints: expandConstraints(app, builder, (constraint) => constraint.filter((word) => word !== undefined)),
    fetch: expandFetch(app, [], builder),
    healthChecks: check === undefined ? [] : [check, ...(hasMembers ? companionChecksOf(check, ports) : [])],
    hasMembers,
    leader: expandLeader(app, ports, builder),
    taskKillGracePeriodSeconds: wholeAmountOf(DURATION, app.grace),
    tty: app.tty || undefined,
  };
  return withDeclaredSecrets(builder.overlay(own, marathon, ['marathon']));
}

export function expandPod(pod: PodDocument, existing: AppSpec | undefined, builder: DraftBuilder): PodDraft {
  const { containers: listed, ...marathon }: Partial<PodDraft> = pod.marathon ?? {};
  const foreignContainers = new Map<unknown, [Partial<PodContainer>, FieldPath]>();
  for (const [own, at] of itemsOf<Partial<PodContainer>>(listed, ['marathon', 'containers'])) {
    const isKnown = own.name !== undefined && Object.hasOwn(pod.containers, own.name);
    if (isKnown && !foreignContainers.has(own.name)) foreignContainers.set(own.name, [own, at]);
    else builder.fail(at, 'each entry needs the "name" of a different container of the pod');
  }
  const networks = networksOf(pod, Object.values(pod.containers), marathon, builder);
  const { mounts, volumes } = expandPodVolumes(pod.containers, builder);
  const containers = Object.entries(pod.containers).map(([name, own], i) => {
    const at = ['containers', name];
    const [foreign, from = []] = foreignContainers.get(name) ?? [];
    const endpoints = expandEndpoints(own, modeOf({ networks: networks.all }), at, builder);
    const ports = [...endpoints, ...(foreign?.endpoints ?? [])];
    const healthCheck = own.health
      ? expandPodHealth(own.health, foreign?.healthCheck, ports, [...at, 'health'], builder)
      : undefined;
    const volumeMounts = mounts[i] ?? [];
    const container = { name, ...expandPodContainer(own, at, builder), endpoints, healthCheck, volumeMounts };
    return builder.from(at, builder.overlay<PodContainer>(container, foreign, from, ['containers', i]));
  });
  const isPinned = [...volumes, ...(marathon.volumes ?? [])].some(({ persistent }) => persistent);
  const { upgradeStrategy: upgrade, ...service } = expandService(pod, isPinned, builder);
  const constraints = expandConstraints(pod, builder, ([fieldName, operator, value]) => ({
    fieldName,
    operator,
    value,
  }));
  const scheduling = { upgrade, placement: { constraints } };
  const own: PodDraft = {
    ...service,
    ...expandInstances(pod.instances, existing),
    ...{ containers, volumes, networks: networks.own, scheduling, dependencies: [] },
    ...expandVolumeSettings(
      Object.entries(pod.containers).map(([name, { volumes }]) => [volumes, ['containers', name]]),
      'pod',
      builder,
    ),
  };
  return withDeclaredSecrets(builder.overlay(own, marathon, ['marathon']));
}

function expandPodContainer(own: ContainerKeys, at: FieldPath, builder: DraftBuilder) {
  const { args = [], cmd, env: environment = {}, ...process } = expandProcess(own, at, builder);
  const { resourceLimits, ...resources } = expandResources(own);
  const { entrypoint } = own;
  const image = imageOf(own);
  if (entrypoint !== undefined && (image === undefined || cmd !== undefined || entrypoint === ''))
    builder.fail([...at, 'entrypoint'], 'in a pod, this key needs an image and a program, and excludes "cmd"');
  // With an image, `args` requires `entrypoint`. Pods use Mesos semantics, which would otherwise pass the arguments to
  // the first word of the image's CMD.
  if (entrypoint === undefined && image !== undefined && args.length > 0)
    builder.fail(
      [...at, 'args'],
      'in a pod, the arguments of an image need a program: name it in "entrypoint", or use "cmd"',
    );
  const argv = entrypoint === undefined ? args : [entrypoint, ...args];
  const command = cmd === undefined ? argv.length > 0 && { argv } : { shell: cmd };
  return {
    ...process,
    exec: command ? { command, overrideEntrypoint: entrypoint ? true : undefined } : undefined,
    image: image && {
      kind: 'DOCKER' as const,
      id: image.name,
      forcePull: image.pull === 'always' || undefined,
      pullConfig: image.pullConfig,
    },
    ...{ resources, resourceLimits, environment, labels: {} },
    artifacts: expandFetch(own, at, builder),
    lifecycle: own.grace ? { killGracePeriodSeconds: amountOf(DURATION, own.grace) } : undefined,
    tty: own.tty || undefined,
  };
}

export function expandJob(job: JobDocument, builder: DraftBuilder): JobDraft {
  const { array, error, metronome, nodes, output, preemptible, priority, retries = 0, role, scope } = job;
  const foreign: Partial<RunDraft> & { readonly maxLaunchDelay?: number } = metronome?.run ?? {};
  const image = imageOf(job);
  const privileged = foreign.docker?.privileged ?? false;
  const wait = job.wait === 'unlimited' ? undefined : wholeAmountOf(DURATION, job.wait);
  if (wait === 0) builder.fail(['wait'], INVALID_WAIT_MESSAGE);
  const run: RunDraft = {
    ...expandProcess(job, [], builder),
    ...expandResources(job),
    ...expandImageSettings(job, foreign),
    ...imageOptionsOf(job),
    ...{ role, scope, priority, array, maxFailures: job.max_failures, nodes, preemptible, output, error },
    docker: image && { image: image.name, forcePullImage: image.pull === 'always', privileged, parameters: [] },
    reaches: reachesOf(job),
    rateLimits: expandRateLimits(job),
    containerType: foreign.docker && 'DOCKER',
    pullSecret: image?.pull_secret,
    networks: networksOf(job, [], foreign, builder).own,
    placement: {
      constraints: expandConstraints(job, builder, ([attribute, operator, value]) => ({ attribute, operator, value })),
    },
    fetch: expandFetch(job, [], builder),
    volumes: expandVolumes(job.volumes, 'job', builder),
    sharedVolumes: expandSharedVolumes(job, builder),
    taskKillGracePeriodSeconds: wholeAmountOf(DURATION, job.grace),
    retries: retries === 'unlimited' ? UNLIMITED_RETRIES : retries,
    timeoutSeconds: amountOf(DURATION, job.timeout),
    requeue: job.requeue || undefined,
    maxLaunchDelaySeconds: wait
      ? Math.min(wait, UNLIMITED_WAIT_SECONDS)
      : (foreign.maxLaunchDelay ?? UNLIMITED_WAIT_SECONDS),
  };
  const after = itemsOf(job.after, []).map(([name]) => jobIdOfName(name));
  const schedules = itemsOf(job.schedule, ['schedule']).map(([one, at]) => builder.from(at, expandSchedule(one)));
  const own: JobDraft = { id: jobIdOfName(job.name), labels: job.labels, run, after, schedules };
  const whole = builder.overlay(own, metronome, ['metronome']);
  return { ...whole, run: withDeclaredSecrets(whole.run) };
}

function reachesOf({ reaches = [] }: AppDocument | JobDocument): readonly string[] | undefined {
  return reaches.length === 0 ? undefined : [...new Set(reaches)];
}

function expandSchedule(written: string | ScheduleKeys): ScheduleDraft {
  const { catch_up, name, ...others }: ScheduleKeys = typeof written === 'string' ? { cron: written } : written;
  return { ...others, id: name, dialect: 'vixie', catch_up: amountOf(DURATION, catch_up) };
}

/** A document without `instances` keeps the current scaling. */
function expandInstances(written: AppDocument['instances'], existing: AppSpec | undefined) {
  if (written === undefined) return existing && { instances: instanceCountOf(existing), autoscale: existing.autoscale };
  if (typeof written !== 'object') return { instances: written };
  // When autoscaling is first enabled, request one instance. That replaces `instances: all`, and starts a stopped app.
  const instances = existing?.autoscale ? existing.instances : 1;
  return { instances, autoscale: { ...written, cpu: amountOf(PERCENTAGE, written.cpu) ?? 0 } };
}

/**
 * Expands the keys that apps and pods share. `isPinned` is true if instances use persistent, external or shared
 * volumes.
 */
function expandService(service: AppDocument | PodDocument, isPinned: boolean, builder: DraftBuilder) {
  const { labels = {}, priority, restart, role, routes } = service;
  const { max_extra, min_ready, ...pacing } = service.rollout ?? {};
  const [minReady, maxExtra] = [amountOf(PERCENTAGE, min_ready), amountOf(PERCENTAGE, max_extra)];
  const strategy = defaultStrategy(isPinned, isSingleInstance({ labels }));
  const rollout: AppDraft['rollout'] = {
    canary: pacing.canary ?? 0,
    autoPromote: pacing.auto_promote ?? false,
    minHealthySeconds: amountOf(DURATION, pacing.min_healthy),
    deadlineSeconds: amountOf(DURATION, pacing.deadline),
    onFailure: pacing.on_failure ?? 'none',
    ...(pacing.on_failure === 'none' && { keepsFailedVersion: true }),
    drainSeconds: amountOf(DURATION, pacing.drain) ?? DEFAULT_DRAIN_SECONDS,
    onSecretChange: pacing.on_secret_change === 'none' ? 'none' : undefined,
  };
  return {
    ...{ role, labels, priority, restart },
    rateLimits: expandRateLimits(service),
    requestCheck: service.request_check === false ? service.request_check : undefined,
    routes: itemsOf(routes, ['routes']).map(([one, at]) =>
      builder.from(at, typeof one === 'string' ? { url: one } : one),
    ),
    rollout: Object.values(pacing).some((value) => value !== undefined) ? rollout : undefined,
    upgradeStrategy: {
      minimumHealthCapacity: minReady ?? strategy.minimumHealthCapacity,
      maximumOverCapacity: maxExtra ?? strategy.maximumOverCapacity,
    },
  };
}

function expandProcess(
  { args = [], cmd, env, files, image, user }: ContainerKeys,
  at: FieldPath,
  builder: DraftBuilder,
) {
  if (cmd === undefined && args.length === 0 && image === undefined)
    builder.fail(at, 'there is nothing to run: set "image", "cmd" or "args"');
  if (cmd !== undefined && args.length > 0)
    builder.fail(
      [...at, 'args'],
      'cannot be combined with "cmd": add the arguments to "cmd", or put the program first in "args"',
    );
  return { cmd, args: args.length === 0 ? undefined : args, user, env, files };
}

function expandResources({ cpus, disk, gpus, limits = {}, mem }: ContainerKeys) {
  const memLimit = limits.mem === 'unlimited' ? ('unlimited' as const) : amountOf(SIZE, limits.mem);
  return {
    cpus: cpus ?? DEFAULT_RESOURCES.cpus,
    mem: amountOf(SIZE, mem) ?? DEFAULT_RESOURCES.mem,
    disk: amountOf(SIZE, disk) ?? DEFAULT_RESOURCES.disk,
    gpus: gpus ?? DEFAULT_RESOURCES.gpus,
    ...compact({ resourceLimits: compact({ cpus: limits.cpus, mem: memLimit }) }),
  };
}

function expandRateLimits({ limits = {} }: NativeDocument): RateLimits | undefined {
  const rates = RATE_LIMIT_NAMES.map(
    (name) => [name, parseRateLimit(name, String(limits[name] ?? 'unlimited'))] as const,
  );
  const given = rates.filter(([, rate]) => rate !== undefined);
  return given.length === 0 ? undefined : Object.fromEntries(given);
}

/**
 * Returns `hostUser` and `imageSemantics`. The default `auto` keeps an existing workload's semantics,
 * because file ownership in its volumes depends on them.
 */
function expandImageSettings(
  { host_user, image }: AppDocument | JobDocument,
  foreign: Pick<AppDraft, 'imageSemantics'>,
) {
  return { hostUser: host_user, imageSemantics: foreign.imageSemantics ?? (image ? 'auto' : undefined) } as const;
}

function imageOf({ image }: ContainerKeys) {
  const keys = typeof image === 'string' ? { name: image } : image;
  return keys && { ...keys, pullConfig: keys.pull_secret ? { secret: keys.pull_secret } : undefined };
}

function imageOptionsOf(container: ContainerKeys): ImageOptions {
  const options = Object.fromEntries(IMAGE_OPTION_KEYS.map((key) => [key, (container as Json)[key]]));
  return withoutUndefined({
    ...options,
    shm_size: amountOf(SIZE, container.shm_size),
    tmpfs: expandTmpfs(container.volumes),
  });
}

function expandFetch({ fetch }: ContainerKeys, at: FieldPath, builder: DraftBuilder) {
  return itemsOf(fetch, [...at, 'fetch']).map(([written, from]) => {
    const keys = typeof written === 'string' ? { url: written } : written;
    const { cache = false, executable = false, extract = true, path, url } = keys;
    return builder.from(from, { uri: url, extract, executable, cache, destPath: path });
  });
}

function expandConstraints<Item extends object>(
  document: NativeDocument,
  builder: DraftBuilder,
  write: (constraint: Constraint) => Item,
) {
  return expandPlacement(document).map(([constraint, at]) => builder.from(at, write(constraint)));
}

/**
 * Returns the workload's networks. `own` comes from the `network` key or its default. `all` also includes the networks
 * in the `marathon` or `metronome` section.
 */
function networksOf(
  document: NativeDocument,
  containers: readonly ContainerKeys[],
  { networks: others = [] }: Pick<AppDraft, 'networks'>,
  { team }: DraftBuilder,
) {
  const scope = document.kind === 'pod' ? undefined : document.scope;
  const name =
    document.network ??
    (others.length === 0 ? defaultTeamNetwork(team, defaultNetworkOf(containers, scope)) : undefined);
  const own: AppSpec['networks'] = name === undefined ? [] : [expandNetwork(name)];
  return { own, all: [...own, ...others] };
}
