/**
 * Expands a native document to the request that the parsers of apps, pods and jobs accept. The parsers keep some stored
 * settings that a request omits, but a document is the whole definition, so omitted settings are reset with null. Pure.
 */

import { withoutUndefined } from '../../../base/json-object.js';
import { defaultTeamNetwork } from '../../../security/rules/team-policy.js';
import { jobIdOfName } from '../app-id.js';
import type { AppNetwork, AppSpec } from '../app-spec.js';
import { isSingleInstance } from '../app-traits.js';
import { defaultStrategy } from '../apps/complete-app.js';
import { expandRollout } from '../apps/short-forms.js';
import type { Constraint } from '../common-spec.js';
import { isDeepEqual } from '../configuration.js';
import {
  IMAGE_OPTION_KEYS,
  type ImageOptions,
  validateImageOptions,
  withImageOptions,
} from '../images/image-options.js';
import { UNLIMITED_RETRIES, UNLIMITED_WAIT_SECONDS } from '../job-spec.js';
import { expandNetwork } from '../network/scope.js';
import { withDeclaredSecrets } from '../secrets/declare-secrets.js';
import type { FieldPath } from '../spec-errors.js';
import type {
  AppDocument,
  ContainerKeys,
  JobDocument,
  NativeDocument,
  PodDocument,
  ScheduleKeys,
} from './document-schema.js';
import { expandAppHealth, expandPodHealth, IMAGE_CHECK_SETTINGS } from './health.js';
import { expandPlacement } from './placement.js';
import { defaultNetworkOf, expandAppPorts, expandEndpoints, modeOf } from './ports.js';
import { compact, itemsOf, type Json, type RequestDraft, valueAt } from './request-draft.js';
import { amountOf, DURATION, PERCENTAGE, SIZE, wholeAmountOf } from './units.js';
import { expandPodVolumes, expandSharedVolumes, expandTmpfs, expandVolumes } from './volumes.js';

export const DEFAULT_RESOURCES = { cpus: 0.1, mem: 128, disk: 0, gpus: 0 };

export function expandDocument(document: NativeDocument, draft: RequestDraft): Json {
  if (document.kind === 'job') return expandJob(document, draft);
  return withDeclaredSecrets(document.kind === 'app' ? expandApp(document, draft) : expandPod(document, draft));
}

function expandApp(app: AppDocument, draft: RequestDraft): Json {
  const { health, marathon = {} } = app;
  const image = imageOf(app);
  const networks = networksOf(app, [app], marathon, draft);
  const { portMappings, ...hostPorts } = expandAppPorts(app, modeOf({ networks: networks.all }), draft);
  const ports = [
    ...(portMappings ?? hostPorts.portDefinitions ?? []),
    ...listAt<object>(marathon, portMappings ? ['container', 'portMappings'] : ['portDefinitions']),
  ];
  const invalid = [...validateImageOptions(imageOptionsOf(app), image !== undefined)];
  // Drop the options if any is invalid, or that option would get a second error about needing Docker Engine.
  const options = invalid.length > 0 ? {} : imageOptionsOf(app);
  for (const { at, native, why } of invalid) draft.fail(at[0] === 'tmpfs' ? at.with(0, 'volumes') : at, native ?? why);
  const volumes = expandVolumes(app.volumes, 'app', draft);
  const sharedVolumes = expandSharedVolumes(app, draft);
  const isPinned =
    sharedVolumes !== null ||
    [...volumes, ...listAt<Json>(marathon, ['container', 'volumes'])].some(
      ({ external, persistent }) => external ?? persistent,
    );
  const ofImage = image && IMAGE_CHECK_SETTINGS.find((setting) => isDeepEqual(setting.health, health));
  const check = health && !ofImage ? expandAppHealth(health, ports, ['health'], draft) : undefined;
  const docker = image && {
    image: image.name,
    forcePullImage: image.pull === 'always',
    pullConfig: image.pull_secret && { secret: image.pull_secret },
    parameters: withImageOptions(ofImage ? [ofImage.parameter] : [], options),
  };
  const needsContainer = (docker ?? portMappings ?? volumes[0] ?? marathon.container) !== undefined;
  const type = valueAt(marathon, ['container', 'type']) ?? 'MESOS';
  const request = {
    ...expandService(app, isPinned, draft),
    ...expandProcess(app, [], draft),
    ...expandResources(app),
    ...expandImageSettings(app, marathon),
    ...hostPorts,
    container: needsContainer ? { type, docker, volumes, portMappings } : undefined,
    sharedVolumes,
    networks: networks.own,
    scope: app.scope ?? null,
    aliases: app.aliases ?? null,
    backup: app.backup ?? null,
    constraints: expandConstraints(app, draft, (constraint) => [...constraint]),
    fetch: expandFetch(app, [], draft),
    healthChecks: check === undefined ? [] : [check],
    taskKillGracePeriodSeconds: wholeAmountOf(DURATION, app.grace),
    tty: app.tty || undefined,
  };
  return draft.overlay(request, marathon, ['marathon']) as Json;
}

function expandPod(pod: PodDocument, draft: RequestDraft): Json {
  const { containers: _, ...marathon } = pod.marathon ?? {};
  const foreignContainers = new Map<unknown, [Json, FieldPath]>();
  for (const [own, at] of itemsOf(listAt<Json>(pod.marathon, ['containers']), ['marathon', 'containers'])) {
    const isKnown = typeof own.name === 'string' && Object.hasOwn(pod.containers, own.name);
    if (isKnown && !foreignContainers.has(own.name)) foreignContainers.set(own.name, [own, at]);
    else draft.fail(at, 'each entry needs the "name" of a different container of the pod');
  }
  const networks = networksOf(pod, Object.values(pod.containers), marathon, draft);
  const { mounts, volumes } = expandPodVolumes(pod.containers, draft);
  const containers = Object.entries(pod.containers).map(([name, own], i) => {
    const at = ['containers', name];
    const [foreign, from = []] = foreignContainers.get(name) ?? [];
    const endpoints = expandEndpoints(own, modeOf({ networks: networks.all }), at, draft);
    const ports = [...endpoints, ...listAt<object>(foreign, ['endpoints'])];
    const healthCheck = own.health ? expandPodHealth(own.health, ports, [...at, 'health'], draft) : undefined;
    const container = { name, ...expandPodContainer(own, at, draft), endpoints, healthCheck, volumeMounts: mounts[i] };
    return draft.from(at, draft.overlay(container, foreign, from, ['containers', i]) as Json);
  });
  const isPinned = [...volumes, ...listAt<Json>(marathon, ['volumes'])].some(({ persistent }) => persistent);
  const { upgradeStrategy: upgrade, ...service } = expandService(pod, isPinned, draft);
  const constraints = expandConstraints(pod, draft, ([fieldName, operator, value]) => ({ fieldName, operator, value }));
  const request = {
    ...service,
    containers,
    volumes,
    networks: networks.own,
    scheduling: { upgrade, placement: { constraints } },
    dependencies: [],
  };
  return draft.overlay(request, marathon, ['marathon']) as Json;
}

function expandPodContainer(own: ContainerKeys, at: FieldPath, draft: RequestDraft): Json {
  const { args = [], cmd, env: environment, ...process } = expandProcess(own, at, draft);
  const { resourceLimits, ...resources } = expandResources(own);
  const { entrypoint } = own;
  const image = imageOf(own);
  if (entrypoint !== undefined && (image === undefined || cmd !== undefined || entrypoint === ''))
    draft.fail([...at, 'entrypoint'], 'in a pod, this key needs an image and a program, and excludes "cmd"');
  // With an image, `args` requires `entrypoint`. Pods use Mesos semantics, which would otherwise pass the arguments to
  // the first word of the image's CMD.
  if (entrypoint === undefined && image !== undefined && args.length > 0)
    draft.fail(
      [...at, 'args'],
      'in a pod, the arguments of an image need a program: name it in "entrypoint", or use "cmd"',
    );
  const argv = entrypoint === undefined ? args : [entrypoint, ...args];
  const command = cmd === undefined ? argv.length > 0 && { argv } : { shell: cmd };
  return {
    ...process,
    exec: command ? { command, overrideEntrypoint: entrypoint ? true : undefined } : undefined,
    image: image && {
      id: image.name,
      forcePull: image.pull === 'always' || undefined,
      pullConfig: image.pull_secret && { secret: image.pull_secret },
    },
    resources,
    resourceLimits,
    environment,
    artifacts: expandFetch(own, at, draft),
    lifecycle: own.grace && { killGracePeriodSeconds: amountOf(DURATION, own.grace) },
    tty: own.tty || undefined,
  };
}

function expandJob(job: JobDocument, draft: RequestDraft): Json {
  const { metronome = {}, retries } = job;
  const foreignRun = (metronome.run ?? {}) as Json;
  const { resourceLimits = null, ...resources } = expandResources(job);
  const wait = job.wait === 'unlimited' ? undefined : amountOf(DURATION, job.wait);
  const run = {
    ...expandProcess(job, [], draft),
    ...resources,
    ...expandJobImage(job, foreignRun),
    ...expandImageSettings(job, foreignRun),
    ...imageOptionsOf(job),
    resourceLimits,
    role: job.role,
    networks: networksOf(job, [], foreignRun, draft).own,
    placement: {
      constraints: expandConstraints(job, draft, ([attribute, operator, value]) => ({ attribute, operator, value })),
    },
    artifacts: expandFetch(job, [], draft),
    volumes: expandVolumes(job.volumes, 'job', draft),
    sharedVolumes: expandSharedVolumes(job, draft),
    grace: amountOf(DURATION, job.grace),
    retries: retries === 'unlimited' ? UNLIMITED_RETRIES : (retries ?? 0),
    timeout: amountOf(DURATION, job.timeout),
    wait: wait ?? (foreignRun.maxLaunchDelay === undefined ? UNLIMITED_WAIT_SECONDS : undefined),
    ...Object.fromEntries(
      (
        ['scope', 'priority', 'array', 'max_failures', 'nodes', 'preemptible', 'workdir', 'output', 'error'] as const
      ).map((key) => [key, job[key] ?? null]),
    ),
  };
  const request = {
    id: jobIdOfName(job.name),
    labels: job.labels,
    run,
    after: itemsOf(job.after, []).map(([name]) => jobIdOfName(name)),
    schedules: itemsOf(job.schedule, ['schedule']).map(([one, at]) => draft.from(at, expandSchedule(one))),
  };
  const whole = draft.overlay(request, metronome, ['metronome']) as Json;
  return { ...whole, run: withDeclaredSecrets(whole.run as Json) };
}

/**
 * Returns the image keys of a job request. Only `docker` selects a Docker Engine, and only `docker` and `ucr` can force
 * a pull.
 */
function expandJobImage(job: JobDocument, foreignRun: Json): Json {
  const image = imageOf(job);
  if (image === undefined) return {};
  const { name, pull, pull_secret = null } = image;
  if (foreignRun.docker !== undefined)
    return { pull_secret, docker: { image: name, forcePullImage: pull === 'always' } };
  return { pull_secret, ...(pull === 'always' ? { ucr: { image: { id: name, forcePull: true } } } : { image: name }) };
}

function expandSchedule(written: string | ScheduleKeys): Json {
  const { catch_up, name, ...others }: ScheduleKeys = typeof written === 'string' ? { cron: written } : written;
  return { ...others, id: name, dialect: 'vixie', catch_up: amountOf(DURATION, catch_up) };
}

function expandInstances(instances: AppDocument['instances']) {
  if (typeof instances === 'object') return { autoscale: { ...instances, cpu: amountOf(PERCENTAGE, instances.cpu) } };
  return instances === undefined ? {} : { instances, autoscale: null };
}

/**
 * Expands the keys that apps and pods share. `isPinned` is true if instances use persistent, external or shared
 * volumes.
 */
function expandService(service: AppDocument | PodDocument, isPinned: boolean, draft: RequestDraft) {
  const { instances, labels = {}, marathon, name, priority = null, restart = null, role, routes = [] } = service;
  const { deadline, drain, max_extra, min_healthy, min_ready, ...others } = service.rollout ?? {};
  const [minReady, maxExtra] = [amountOf(PERCENTAGE, min_ready), amountOf(PERCENTAGE, max_extra)];
  const strategy = defaultStrategy(isPinned, isSingleInstance({ labels }));
  const rollout = expandRollout({
    ...others,
    min_healthy: amountOf(DURATION, min_healthy),
    deadline: amountOf(DURATION, deadline),
    drain: amountOf(DURATION, drain),
  });
  return {
    id: name,
    role,
    labels,
    ...expandInstances(instances),
    priority,
    restart,
    routes: itemsOf(routes, ['routes']).map(([one, at]) =>
      draft.from(at, typeof one === 'string' ? { url: one } : one),
    ),
    files: marathon?.files === undefined ? null : undefined,
    rollout: Object.keys(rollout).length === 0 ? null : rollout,
    upgradeStrategy: {
      minimumHealthCapacity: minReady ?? strategy.minimumHealthCapacity,
      maximumOverCapacity: maxExtra ?? strategy.maximumOverCapacity,
    },
  };
}

function expandProcess({ args = [], cmd, env, files, image, user }: ContainerKeys, at: FieldPath, draft: RequestDraft) {
  if (cmd === undefined && args.length === 0 && image === undefined)
    draft.fail(at, 'there is nothing to run: set "image", "cmd" or "args"');
  if (cmd !== undefined && args.length > 0)
    draft.fail(
      [...at, 'args'],
      'cannot be combined with "cmd": add the arguments to "cmd", or put the program first in "args"',
    );
  return { cmd, args: args.length === 0 ? undefined : args, user, env, files: files ?? null };
}

function expandResources({ cpus, disk, gpus, limits = {}, mem }: ContainerKeys) {
  const memLimit = limits.mem === 'unlimited' ? limits.mem : amountOf(SIZE, limits.mem);
  return {
    ...DEFAULT_RESOURCES,
    ...withoutUndefined({ cpus, mem: amountOf(SIZE, mem), disk: amountOf(SIZE, disk), gpus }),
    ...compact({ resourceLimits: compact({ cpus: limits.cpus, mem: memLimit }) }),
  };
}

/**
 * Returns the request's `hostUser` and `imageSemantics`. The default `auto` keeps an existing workload's semantics,
 * because file ownership in its volumes depends on them.
 */
function expandImageSettings({ host_user, image }: AppDocument | JobDocument, foreign: Json): Json {
  return { hostUser: host_user, imageSemantics: foreign.imageSemantics ?? (image && 'auto') };
}

function imageOf({ image }: ContainerKeys) {
  return typeof image === 'string' ? { name: image } : image;
}

function imageOptionsOf(container: ContainerKeys): ImageOptions {
  const options = Object.fromEntries(IMAGE_OPTION_KEYS.map((key) => [key, (container as Json)[key]]));
  return withoutUndefined({
    ...options,
    shm_size: amountOf(SIZE, container.shm_size),
    tmpfs: expandTmpfs(container.volumes),
  });
}

function expandFetch({ fetch }: ContainerKeys, at: FieldPath, draft: RequestDraft): readonly Json[] {
  return itemsOf(fetch, [...at, 'fetch']).map(([written, from]) => {
    const { path, url, ...others } = typeof written === 'string' ? { url: written } : written;
    return draft.from(from, { ...others, uri: url, destPath: path });
  });
}

function expandConstraints(document: NativeDocument, draft: RequestDraft, write: (constraint: Constraint) => object) {
  return expandPlacement(document).map(([constraint, at]) => draft.from(at, write(constraint)));
}

/**
 * Returns the workload's networks. `own` comes from the `network` key or its default. `all` also includes the networks
 * in the `marathon` or `metronome` section.
 */
function networksOf(
  document: NativeDocument,
  containers: readonly ContainerKeys[],
  foreign: Json,
  { team }: RequestDraft,
) {
  const others = listAt<AppNetwork>(foreign, ['networks']);
  const scope = document.kind === 'pod' ? undefined : document.scope;
  const name =
    document.network ??
    (others.length === 0 ? defaultTeamNetwork(team, defaultNetworkOf(containers, scope)) : undefined);
  const own: AppSpec['networks'] = name === undefined ? [] : [expandNetwork(name)];
  return { own, all: [...own, ...others] };
}

function listAt<Item>(section: Json | undefined, at: FieldPath): readonly Item[] {
  return (valueAt(section, at) ?? []) as readonly Item[];
}
