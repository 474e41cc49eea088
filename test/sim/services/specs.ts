/** Builds app definitions for tests, with the defaults that `src/services/spec` would fill in. */

import { readPod } from '../../../src/services/formats/marathon/read-pod.js';
import type { AppSpec, HealthCheck } from '../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';

export function appSpec(id: string, given: Partial<AppSpec> = {}): AppSpec {
  return {
    id,
    cmd: 'sleep 1000',
    instances: 1,
    cpus: 0.5,
    mem: 64,
    disk: 0,
    gpus: 0,
    executor: '',
    env: {},
    secrets: {},
    labels: {},
    role: '*',
    constraints: [],
    fetch: [],
    networks: [{ mode: 'host' }],
    portDefinitions: [],
    requirePorts: false,
    healthChecks: [],
    readinessChecks: [],
    dependencies: [],
    backoffSeconds: 1,
    backoffFactor: 1.15,
    maxLaunchDelaySeconds: 300,
    upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
    killSelection: 'YOUNGEST_FIRST',
    unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
    ...given,
  };
}

/**
 * Returns the fields that turn an app into a pod with these containers. Those in `checked` get an agent-run health
 * check.
 */
export function podKeys(names: readonly string[], checked: readonly string[] = []): Partial<AppSpec> {
  const exec = { command: { shell: 'sleep 1000' } };
  const containers = names.map((name) => ({
    name,
    exec,
    resources: {},
    healthCheck: checked.includes(name) ? { exec, gracePeriodSeconds: 0 } : undefined,
  }));
  const spec = readPod({ id: '/pod', containers });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return { pod: spec.pod, healthChecks: spec.healthChecks };
}

export function httpCheck(given: Partial<HealthCheck> = {}): HealthCheck {
  return {
    protocol: 'HTTP',
    path: '/',
    portIndex: 0,
    gracePeriodSeconds: 300,
    intervalSeconds: 60,
    timeoutSeconds: 20,
    maxConsecutiveFailures: 3,
    delaySeconds: 15,
    ipProtocol: 'IPv4',
    ignoreHttp1xx: false,
    ...given,
  };
}
