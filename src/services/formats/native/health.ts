/** Converts `health` to the checks of apps and pods, and back. Pure. */

import { UNLIMITED_GRACE_SECONDS, UNLIMITED_START_PERIOD } from '../../../wire/health-grace.js';
import type { HealthCheck } from '../../spec/app-spec.js';
import { DEFAULT_CHECK_DELAY_SECONDS } from '../../spec/app-traits.js';
import type { PodEndpoint, PodHealthCheck } from '../../spec/pod-spec.js';
import type { FieldPath } from '../../spec/spec-errors.js';
import { expandHealth } from '../marathon/short-forms.js';
import type { HealthKeys } from './document-schema.js';
import { compact, type DraftBuilder } from './draft-builder.js';
import { NO_CHECK_PARAMETER } from './image-check.js';
import { DURATION, formatUnlessDefault, wholeAmountOf } from './units.js';

/** Health check defaults, the same as for the `--health-*` flags. Durations are in seconds. */
export const DEFAULT_HEALTH = { interval: 10, timeout: 20, grace: 300, failures: 3 };

type NamedPort = Partial<Pick<PodEndpoint, 'containerPort' | 'hostPort'>> & { readonly name?: string | undefined };

/** The values of `health` that concern the image's HEALTHCHECK, with their Docker parameters. */
export const IMAGE_CHECK_SETTINGS = [
  { health: false, parameter: NO_CHECK_PARAMETER },
  { health: { grace: 'unlimited' }, parameter: UNLIMITED_START_PERIOD },
] as const;

/** Converts `health` to an app's health check. If it is invalid, records an error in `builder` and returns undefined. */
export function expandAppHealth(health: HealthKeys, ports: readonly NamedPort[], at: FieldPath, builder: DraftBuilder) {
  const { failures = DEFAULT_HEALTH.failures, grace, interval, timeout, ...probe } = health;
  const names = ports.map(({ name }) => name);
  const check = expandHealth(probe, names);
  if (typeof check === 'string') return builder.fail(at, check);
  if (health.cmd !== undefined && health.port !== undefined)
    return builder.fail([...at, 'port'], 'a check with "cmd" has no port: remove this key');
  if (health.cmd === undefined && health.port === undefined && ports.length === 0)
    return builder.fail(at, 'the check needs a port: add "ports", as in {http: 8000}');
  return builder.from<HealthCheck>(at, {
    ...check,
    gracePeriodSeconds:
      grace === 'unlimited' ? UNLIMITED_GRACE_SECONDS : (wholeAmountOf(DURATION, grace) ?? DEFAULT_HEALTH.grace),
    intervalSeconds: wholeAmountOf(DURATION, interval) ?? DEFAULT_HEALTH.interval,
    timeoutSeconds: wholeAmountOf(DURATION, timeout) ?? DEFAULT_HEALTH.timeout,
    maxConsecutiveFailures: failures,
    ...{ delaySeconds: DEFAULT_CHECK_DELAY_SECONDS, ipProtocol: 'IPv4', ignoreHttp1xx: false },
  });
}

/** `foreign` is the container's check in the `marathon` section, whose settings replace the defaults. */
export function expandPodHealth(
  health: HealthKeys,
  foreign: PodHealthCheck | undefined,
  ports: readonly NamedPort[],
  at: FieldPath,
  builder: DraftBuilder,
): PodHealthCheck | undefined {
  const { port: wanted } = health;
  const port = ports.find((one) => [undefined, one.name, one.containerPort ?? one.hostPort].includes(wanted));
  if (wanted !== undefined && port === undefined)
    return builder.fail([...at, 'port'], `the container has no port ${wanted}: add it to its "ports"`);
  const check = expandAppHealth({ ...health, port: wanted && port?.name }, ports, at, builder);
  if (check === undefined) return undefined;
  const { command, intervalSeconds, path, protocol } = check;
  const [endpoint, fallback] = [port?.name ?? '', foreign ?? check];
  return builder.from<PodHealthCheck>(at, {
    ...(command && { exec: { command: { shell: command.value } } }),
    ...(protocol === 'TCP' && { tcp: { endpoint } }),
    ...((protocol === 'HTTP' || protocol === 'HTTPS') && { http: { endpoint, path: path || '/', scheme: protocol } }),
    intervalSeconds,
    timeoutSeconds: health.timeout === undefined ? defaultPodTimeout(intervalSeconds) : check.timeoutSeconds,
    delaySeconds: fallback.delaySeconds,
    gracePeriodSeconds: (health.grace === undefined ? fallback : check).gracePeriodSeconds,
    maxConsecutiveFailures: health.failures ?? fallback.maxConsecutiveFailures,
  });
}

/** Returns the default timeout of a pod's check in seconds. It must be less than the interval, unless both are 1 s. */
function defaultPodTimeout(interval: number): number {
  return Math.max(1, Math.min(DEFAULT_HEALTH.timeout, interval - 1));
}

/**
 * Converts an app's health check to the native `health` value. Returns undefined if `health` cannot express the check.
 */
export function printAppHealth(check: HealthCheck, ports: readonly NamedPort[]): HealthKeys | undefined {
  const { command, ignoreHttp1xx, ipProtocol, path = '/', port, portIndex = 0, protocol } = check;
  const named = port ?? (portIndex === 0 ? undefined : ports[portIndex]?.name);
  const isLost = named === undefined ? portIndex > 0 : named === 0;
  if (protocol.startsWith('MESOS_') || ignoreHttp1xx || ipProtocol !== 'IPv4' || isLost) return undefined;
  const probe = {
    http: protocol === 'HTTP' ? path : undefined,
    https: protocol === 'HTTPS' ? path : undefined,
    tcp: protocol === 'TCP' || undefined,
    cmd: command?.value,
  };
  return withTimes({ ...probe, port: named }, check, DEFAULT_HEALTH.timeout);
}

export function printPodHealth(check: PodHealthCheck, [first]: readonly PodEndpoint[]): HealthKeys | undefined {
  const { exec, http, intervalSeconds, tcp } = check;
  if (exec?.command.argv !== undefined) return undefined;
  const endpoint = (http ?? tcp)?.endpoint;
  const probe = {
    ...(http && { [http.scheme.toLowerCase()]: http.path ?? '/' }),
    tcp: tcp && true,
    cmd: exec?.command.shell,
    port: endpoint === first?.name ? undefined : endpoint,
  };
  return withTimes(probe, check, defaultPodTimeout(intervalSeconds));
}

function withTimes(probe: HealthKeys, check: HealthCheck | PodHealthCheck, timeout: number): HealthKeys | undefined {
  if (check.delaySeconds !== DEFAULT_CHECK_DELAY_SECONDS) return undefined;
  return compact({
    ...probe,
    interval: formatUnlessDefault(DURATION, check.intervalSeconds, DEFAULT_HEALTH.interval),
    timeout: formatUnlessDefault(DURATION, check.timeoutSeconds, timeout),
    failures: check.maxConsecutiveFailures === DEFAULT_HEALTH.failures ? undefined : check.maxConsecutiveFailures,
    grace:
      check.gracePeriodSeconds === UNLIMITED_GRACE_SECONDS
        ? 'unlimited'
        : formatUnlessDefault(DURATION, check.gracePeriodSeconds, DEFAULT_HEALTH.grace),
  });
}
