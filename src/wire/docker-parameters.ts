/** The flags of `docker run` that the agent's own containerizer implements, or that have no effect on a task. Pure. */
import { isContainerSetting } from './container-settings.js';
import type * as mesos from './gen/mesos.js';

const WITHOUT_ENGINE: ReadonlySet<string> = new Set([
  'annotation',
  'cap-drop',
  'entrypoint',
  'env',
  'expose',
  'group-add',
  'health-cmd',
  'health-interval',
  'health-retries',
  'health-start-interval',
  'health-start-period',
  'health-timeout',
  'hostname',
  'init',
  'label',
  'no-healthcheck',
  'shm-size',
  'stop-signal',
  'ulimit',
  'user',
  'workdir',
]);

/** Parameter values that match the default behaviour of every task. Docker treats a size of 0 as unset. */
const REDUNDANT: ReadonlyMap<string, string> = new Map([
  ['cpu-period', '0'],
  ['cpu-quota', '0'],
  ['cpu-shares', '0'],
  ['cpus', '0'],
  ['detach', 'true'],
  ['interactive', 'false'],
  ['memory', '0'],
  ['memory-reservation', '0'],
  ['publish-all', 'false'],
  ['pull', 'missing'],
  ['restart', 'no'],
  ['rm', 'true'],
]);

/**
 * Values that are safe to ignore: Docker's defaults, and settings for its local log files, which the sandbox's rotated
 * logs replace.
 */
const HARMLESS_VALUES: ReadonlyMap<string, RegExp> = new Map([
  ['log-driver', /^(json-file|local|none)$/],
  ['log-opt', /^(max-size|max-file|compress)=/],
  ['oom-kill-disable', /^false$/],
  ['privileged', /^false$/],
  ['read-only', /^false$/],
  ['tty', /^false$/],
]);

export function isRedundantParameter({ key, value }: mesos.Parameter): boolean {
  return REDUNDANT.get(key) === value;
}

/** Whether only a Docker Engine can honour the parameter. */
export function needsDockerEngine(parameter: mesos.Parameter): boolean {
  const { key, value } = parameter;
  return !(
    WITHOUT_ENGINE.has(key) ||
    isContainerSetting(parameter) ||
    isRedundantParameter(parameter) ||
    HARMLESS_VALUES.get(key)?.test(value) === true
  );
}
