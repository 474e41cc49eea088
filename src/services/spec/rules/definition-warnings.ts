/**
 * Finds the known keys of apps, pods, jobs and groups that do not have the effect that their author expects. Default values are not reported, because
 * Marathon's responses and clients contain them although no user asked for them. Pure.
 */

import { absoluteId, isWithinGroup } from '../app-id.js';
import type { AppSpec } from '../app-spec.js';
import { DEFAULT_CHECK_DELAY_SECONDS, isAgentCheck, isOnHostNetwork } from '../app-traits.js';
import { gainsCapabilities } from '../images/image-semantics.js';
import type { JobSpec } from '../job-spec.js';
import { accessLabelWarnings } from '../network/marathon-lb-access.js';
import { dcosNameWarnings, vipWarnings } from '../network/vip-warnings.js';
import { differsBetweenDialects } from '../schedule/cron-dialect.js';
import type { AppDraft, Optional, PodDraft, RunDraft, ScheduleDraft } from '../schemas/drafts.js';
import type { FieldPath } from '../spec-errors.js';
import { isEmpty, type SpecWarning } from '../warnings.js';
import { maxInstancesOf } from './autoscale-rules.js';
import { hasCharClassSetOperators } from './constraint-pattern.js';
import { isConstraintValueMissing } from './constraint-rules.js';

type Warnings = Iterable<SpecWarning>;
type Ports = readonly Pick<AppDraft, 'labels'>[];

/** A draft that may still have Marathon's deprecated and ineffective keys, so that a warning names the written key. */
type WrittenApp = AppDraft &
  Optional<Record<'executorResources' | 'ports' | 'residency', unknown>> &
  Optional<{
    uris: readonly string[];
    ipAddress: Optional<{ groups: unknown; discovery: { ports: Ports } }>;
    container: Optional<{ docker: Optional<{ image: string; portMappings: Ports }> }>;
  }>;

/** Linux's limit on one argument or variable, with its terminator. It is higher on hosts with pages above 4 KiB. */
const MAX_ARG_STRLEN = 128 * 1024;
const PLAIN_HTTP = 'HTTPS is ignored: a check that is not a health check always uses HTTP';

/** Yields the warnings for an app. `app` has only the keys that were written, and `spec` is the complete resulting definition. */
export function* appWarnings(app: WrittenApp, spec: AppSpec): Warnings {
  const { args = [], check, cmd, constraints, env, executorResources, residency, uris = [] } = app;
  yield* networkWarnings(app, spec);
  yield* accessLabelWarnings(spec);
  if (app.scope !== undefined && spec.container?.portMappings?.some(({ containerPort }) => containerPort === 0))
    yield { at: ['scope'], why: 'a port without a fixed number cannot be reached by name: give each port a number' };
  yield* healthCheckWarnings(app);
  yield* volumeWarnings(app, { ...spec, instances: maxInstancesOf(spec) });
  if (app.container !== undefined) yield* capabilityWarnings(spec);
  yield* environmentWarnings(spec, env, ['env']);
  yield* dcosNameWarnings(spec, cmd, ['cmd']);
  yield* dcosNameWarnings(spec, args.join(' '), ['args']);
  if (constraints !== undefined) yield* constraintWarnings(spec, ['constraints']);
  for (const [i, uri] of uris.entries()) if (uri === '') yield { at: ['uris', i], why: 'an empty URI is ignored' };
  if (check?.http?.scheme === 'HTTPS') yield { at: ['check', 'http', 'scheme'], why: PLAIN_HTTP };
  if (!isEmpty(executorResources))
    yield { at: ['executorResources'], why: 'ignored for apps: add the amounts to "cpus", "mem" and "disk"' };
  const { taskLostBehavior } = (residency ?? {}) as { readonly taskLostBehavior?: unknown };
  if (typeof taskLostBehavior === 'string' && taskLostBehavior.toUpperCase() !== 'WAIT_FOREVER')
    yield { at: ['residency'], why: 'ignored: an instance with persistent volumes always waits for its agent' };
}

function* capabilityWarnings(spec: Pick<AppSpec, 'container'>): Warnings {
  if (gainsCapabilities(spec))
    yield { at: [], why: 'cap_add takes effect only on agents that have linux/capabilities in --isolation' };
}

export function* podWarnings(pod: PodDraft, spec: AppSpec): Warnings {
  yield* accessLabelWarnings(spec);
  yield* environmentWarnings(spec, pod.environment, ['environment']);
  yield* constraintWarnings(spec, ['scheduling', 'placement', 'constraints']);
  for (const [i, { check, endpoints, environment, exec, image }] of pod.containers.entries()) {
    const at = ['containers', i];
    yield* vipWarnings(spec, endpoints, [...at, 'endpoints']);
    yield* environmentWarnings(spec, environment, [...at, 'environment']);
    yield* dcosNameWarnings(spec, exec?.command.shell ?? exec?.command.argv?.join(' '), [...at, 'exec']);
    if (check?.http?.scheme === 'HTTPS') yield { at: [...at, 'check', 'http', 'scheme'], why: PLAIN_HTTP };
    if (!isEmpty(image?.labels)) yield { at: [...at, 'image', 'labels'], why: 'ignored for Docker images' };
    for (const [j, { containerPort }] of endpoints.entries())
      if (containerPort !== undefined && isOnHostNetwork(spec))
        yield { at: [...at, 'endpoints', j, 'containerPort'], why: 'ignored on the host network: set "networks"' };
  }
}

export function* runWarnings(run: Pick<RunDraft, 'placement' | 'restart'>, spec: JobSpec): Warnings {
  yield* capabilityWarnings(spec.run);
  yield* variableSizeWarnings(spec.run.env, ['run', 'env']);
  for (const [i, constraint] of (run.placement?.constraints ?? []).entries())
    if (isConstraintValueMissing(constraint))
      yield {
        at: ['run', 'placement', 'constraints', i],
        why: 'a constraint without "value" is ignored, as in Metronome',
      };
  if (run.restart?.activeDeadlineSeconds === undefined) return;
  const at = ['run', 'restart', 'activeDeadlineSeconds'];
  if (spec.run.retryDeadlineSeconds === undefined)
    yield {
      at,
      why: "this value equals the job's stored timeout, which still kills runs. To limit only retries, change the value",
    };
  else if (spec.run.retries === 0)
    yield { at, why: 'this key only limits retries, and the job has none. Use "timeout" to kill a long run' };
}

/**
 * Warns about cron patterns that Metronome interprets differently. `schedules` is Metronome's key, so they may have
 * been written for it.
 */
export function* scheduleWarnings(schedules: readonly ScheduleDraft[], spec: JobSpec): Warnings {
  for (const [i, { cron, dialect }] of schedules.entries())
    if (dialect === undefined && spec.schedules[i]?.dialect !== 'metronome' && differsBetweenDialects(cron))
      yield {
        at: ['schedules', i, 'cron'],
        why: 'the job runs when either day field matches, while Metronome requires both. Set "dialect" to "metronome" or "vixie"',
      };
}

export function* groupDependencyWarnings(groupId: string, dependencies: readonly string[] = []): Warnings {
  for (const [i, written] of dependencies.entries()) {
    const id = absoluteId(written, groupId);
    if (groupId !== '/' && !written.startsWith('/') && isWithinGroup(id, groupId))
      yield { at: ['dependencies', i], why: `this means ${id}, inside the group. For a sibling write "../${written}"` };
  }
}

function* networkWarnings(app: WrittenApp, spec: AppSpec): Warnings {
  const { container, ipAddress, labels = {}, portDefinitions, ports, requirePorts } = app;
  const isHost = isOnHostNetwork(spec);
  for (const [mappings, ...at] of [
    [container?.portMappings, 'container', 'portMappings'],
    [container?.docker?.portMappings, 'container', 'docker', 'portMappings'],
    [ipAddress?.discovery?.ports, 'ipAddress', 'discovery', 'ports'],
  ] as const) {
    if (isHost && !isEmpty(mappings))
      yield { at, why: 'ignored on the host network: set "networks", or use "portDefinitions"' };
    yield* vipWarnings(spec, mappings, at);
  }
  yield* vipWarnings(spec, portDefinitions, ['portDefinitions']);
  for (const name of Object.keys(labels))
    if (/^vip_(port)?\d+$/i.test(name))
      yield { at: ['labels', name], why: 'a VIP label has no effect here: move it to the labels of a port' };
  if (!isEmpty(ipAddress?.groups)) yield { at: ['ipAddress', 'groups'], why: 'network groups are ignored' };
  // In a scope, host ports are converted to port mappings.
  if (isHost || (spec.scope !== undefined && isEmpty(container?.portMappings))) return;
  if (requirePorts === true)
    yield { at: ['requirePorts'], why: 'ignored on a container network: set "hostPort" in "container.portMappings"' };
  if (!isEmpty(portDefinitions ?? ports))
    yield {
      at: [portDefinitions === undefined ? 'ports' : 'portDefinitions'],
      why: 'on a container network only the number of entries is used: use "container.portMappings"',
    };
}

function* variableSizeWarnings(env: AppDraft['env'], at: FieldPath): Warnings {
  for (const [name, value] of Object.entries(env ?? {}))
    if (typeof value === 'string' && new TextEncoder().encode(`${name}=${value}`).length >= MAX_ARG_STRLEN)
      yield {
        at: [...at, name],
        why: 'Linux cannot start a task with a variable above 128 KiB: move the value to "files"',
      };
}

function* environmentWarnings(spec: AppSpec, env: AppDraft['env'], at: FieldPath): Warnings {
  yield* variableSizeWarnings(env, at);
  for (const [name, value] of Object.entries(env ?? {})) {
    if (name.includes('='))
      yield { at: [...at, name], why: 'the name ends at the first "="; the rest joins the value' };
    yield* dcosNameWarnings(spec, value, [...at, name]);
  }
}

function* constraintWarnings({ constraints }: AppSpec, at: FieldPath): Warnings {
  for (const [i, [, operator, pattern = '']] of constraints.entries())
    if (operator.endsWith('LIKE') && hasCharClassSetOperators(pattern))
      yield { at: [...at, i], why: 'unlike in Java, "&&" and "[" inside a character class are plain characters' };
}

function* healthCheckWarnings({ healthChecks = [] }: AppDraft): Warnings {
  const agentCheck = healthChecks.find(isAgentCheck);
  for (const [i, check] of healthChecks.entries()) {
    const { delaySeconds, ignoreHttp1xx, path, port, protocol } = check;
    const at = ['healthChecks', i];
    const unused = `ignored for protocol ${protocol}`;
    if (isAgentCheck(check) && check !== agentCheck)
      yield { at, why: 'this check never runs: an agent runs only the first COMMAND or MESOS_* check' };
    if (ignoreHttp1xx) yield { at: [...at, 'ignoreHttp1xx'], why: 'ignored: a check waits for the final response' };
    if (path && path !== '/' && !protocol.includes('HTTP')) yield { at: [...at, 'path'], why: unused };
    if (port && protocol === 'COMMAND') yield { at: [...at, 'port'], why: unused };
    if (!isAgentCheck(check) && delaySeconds !== 0 && delaySeconds !== DEFAULT_CHECK_DELAY_SECONDS)
      yield { at: [...at, 'delaySeconds'], why: `${unused}: use "gracePeriodSeconds"` };
  }
}

function* volumeWarnings({ container }: AppDraft, { allAgents, instances }: AppSpec): Warnings {
  for (const [i, { containerPath, external, hostPath, persistent, secret }] of (container?.volumes ?? []).entries()) {
    const at = ['container', 'volumes', i];
    const [used, ...unused] = Object.entries({ persistent, external, secret, hostPath }).filter(([, value]) => value);
    for (const [key] of unused) yield { at: [...at, key], why: `ignored, because the volume also has "${used?.[0]}"` };
    if (secret !== undefined && containerPath.startsWith('/') && container?.docker === undefined)
      yield {
        at: [...at, 'containerPath'],
        why: 'without an image, this file must already exist on the agent: use a relative path',
      };
    if (external?.provider === 'csi') {
      for (const key of ['shared', 'size'] as const)
        if (external[key] !== undefined) yield { at: [...at, 'external', key], why: 'ignored for a CSI volume' };
    } else if (external !== undefined && (external.shared !== undefined || instances > 1 || allAgents === true))
      yield {
        at: [...at, 'external', 'shared'],
        why: 'not enforced: only the volume driver can stop two tasks from using the same volume',
      };
  }
}
