/** Interprets an image's HEALTHCHECK, VOLUME and ENTRYPOINT instructions for a task with Docker semantics. Pure. */
import { posix } from 'node:path';
import { SANDBOX_PATH_IN_CONTAINER } from '../../../runtime/containerizer.js';
import { parseDockerRunOptions } from '../../../runtime/docker-semantics/run-options.js';
import type { ImageDockerSettings, ImageHealthCheck } from '../../../runtime/provision/images.js';
import { isAtOrBelow } from '../../../runtime/util/path-below.js';
import { parseDockerSemantics } from '../../../wire/docker-semantics.js';
import type * as checkpoint from '../../../wire/gen/mesoctl-checkpoint.js';
import type * as mesos from '../../../wire/gen/mesos.js';

const DOCKER_DEFAULTS = {
  intervalSeconds: 30,
  timeoutSeconds: 30,
  startPeriodSeconds: 0,
  startIntervalSeconds: 5,
  retries: 3,
};
const FIRST_CHECK_SECONDS = 1;
const MAX_RETRIES = 0xffff_ffff;
/** Limits on reported volume paths. Every task status repeats them, and an image can declare any number. */
const MAX_REPORTED_VOLUMES = 16;
const MAX_PATH_CHARS = 256;

export function toCheckpointTaskImage(task: mesos.TaskInfo, image: ImageDockerSettings): checkpoint.TaskImage {
  const usesCheck = task.health_check === undefined && parseDockerSemantics(task)?.usesImageHealthCheck;
  return {
    ...(usesCheck === true ? healthCheckOf(image, parseDockerRunOptions({ task })?.healthCheck) : {}),
    unbacked_volumes: unbackedVolumes(task, image),
    bypassed_entrypoint: image.hasEntrypoint === true && namesOwnProgram(task),
  };
}

/**
 * Converts an image's HEALTHCHECK to a Mesos health check. Docker first checks after one interval. This check starts
 * earlier so that the task is ready sooner, and ignores failures during that interval.
 */
function healthCheckOf(
  { healthCheck, shell = ['/bin/sh', '-c'] }: ImageDockerSettings,
  override: ImageHealthCheck | undefined,
): checkpoint.TaskImage {
  const [form, ...words] = override?.test ?? healthCheck?.test ?? [];
  if ((form !== 'CMD' && form !== 'CMD-SHELL') || words.length === 0) return {};
  const setting = (name: keyof typeof DOCKER_DEFAULTS) =>
    override?.[name] ?? healthCheck?.[name] ?? DOCKER_DEFAULTS[name];
  const argv = form === 'CMD' ? words : [...shell, ...words];
  const interval = setting('intervalSeconds');
  return {
    health_check: {
      type: 'COMMAND',
      command: { shell: false, value: argv[0], arguments: argv },
      delay_seconds: Math.min(FIRST_CHECK_SECONDS, interval),
      interval_seconds: interval,
      timeout_seconds: setting('timeoutSeconds'),
      grace_period_seconds: Math.max(setting('startPeriodSeconds'), interval),
      consecutive_failures: Math.min(setting('retries'), MAX_RETRIES),
    },
    start_interval_seconds: Math.min(setting('startIntervalSeconds'), interval),
  };
}

/**
 * Returns whether the task's command overrides the image's entrypoint. With Docker Engine, a non-shell `value` is only
 * the first argument.
 */
function namesOwnProgram({ command, container }: mesos.TaskInfo): boolean {
  return command?.shell !== false || (container?.type === 'MESOS' && Boolean(command.value));
}

function unbackedVolumes(task: mesos.TaskInfo, { volumes = [] }: ImageDockerSettings): string[] {
  const mounted = [
    ...(task.container?.volumes ?? []),
    ...(task.resources ?? []).flatMap(({ disk }) => disk?.volume ?? []),
  ];
  const targets = mounted.map(({ container_path: path }) => posix.resolve(SANDBOX_PATH_IN_CONTAINER, path));
  targets.push(...(parseDockerRunOptions({ task })?.settings.tmpfs ?? []).map(([path]) => path));
  return volumes
    .map((path) => posix.resolve('/', path))
    .filter((path) => !targets.some((target) => isAtOrBelow(path, target)))
    .slice(0, MAX_REPORTED_VOLUMES)
    .map((path) => path.slice(0, MAX_PATH_CHARS));
}
