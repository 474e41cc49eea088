/** Translates an app's image settings into task settings for a specific agent. Pure. */
import { formatTmpfs } from '../../../wire/container-settings.js';
import { translateCapabilityParameters } from '../../../wire/docker-capabilities.js';
import { dockerSemanticsLabels } from '../../../wire/docker-semantics.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { parseTaskId, uuidOf } from '../../records/instance-id.js';
import type { TaskTemplate } from '../../spec/app-spec.js';
import { hasDockerSemantics } from '../../spec/app-traits.js';
import { type ImageDigests, pinnedName } from '../../spec/image-digests.js';
import { prefersDockerEngine } from '../../spec/images/docker-requirements.js';
import { INSTANCE_PLACEHOLDER, SHORT_ID_LENGTH } from '../../spec/images/image-options.js';
import { ROOT_USER } from '../../spec/images/image-semantics.js';
import type { AgentSupport } from '../scheduler-agent.js';

interface ImageLaunch {
  readonly usesEngine: boolean;
  /** The value of `command.user`. */
  readonly hostUser: string | undefined;
  readonly labels: readonly mesos.Label[];
}

/**
 * Returns `spec` with its image pinned to its digest, if it has one. A digest cannot move, so a pinned image may come
 * from the agent's cache even if its tag is always pulled.
 */
export function withPinnedImage(spec: TaskTemplate, digests: ImageDigests | undefined): TaskTemplate {
  const { container } = spec;
  if (container?.docker === undefined) return spec;
  const image = pinnedName(digests, container.docker.image);
  if (image === container.docker.image) return spec;
  return { ...spec, container: { ...container, docker: { ...container.docker, image, forcePullImage: false } } };
}

export function buildImageLaunchSettings(
  spec: TaskTemplate,
  { features }: AgentSupport,
  taskId: string,
  isJob: boolean,
): ImageLaunch {
  const { healthChecks, hostUser, user } = spec;
  const usesEngine = features?.docker === true && prefersDockerEngine(spec);
  if (!hasDockerSemantics(spec)) return { usesEngine, hostUser: user, labels: [] };
  // An agent without Docker semantics ignores the image's USER and would run the program as root.
  if (features?.['docker-semantics'] === false && hostUser === ROOT_USER)
    return { usesEngine, hostUser: usesEngine ? undefined : user, labels: [] };
  const parameters = usesEngine ? [] : translateCapabilityParameters(buildDockerRunParameters(spec, taskId)).parameters;
  // A job often runs a client from the image of a server, whose HEALTHCHECK would kill it.
  const labels = dockerSemanticsLabels({ parameters, usesImageHealthCheck: !isJob && healthChecks.length === 0 });
  return { usesEngine, hostUser, labels };
}

/** Returns the flags of `docker run`. A parameter named `user` overrides the app's `user`. */
export function buildDockerRunParameters(spec: TaskTemplate, taskId: string): readonly mesos.Parameter[] {
  const { container, files = {}, user } = spec;
  const given = (container?.docker?.parameters ?? []).map(({ key, value }) => ({
    key,
    value: key === 'hostname' ? value.replaceAll(INSTANCE_PLACEHOLDER, shortIdOf(taskId)) : value,
  }));
  const directories = Object.keys(files)
    .filter((path) => files[path]?.directory)
    .map((path) => ({ key: 'tmpfs', value: formatTmpfs(path, { readOnly: true, mode: '755' }) }));
  return [...(user && hasDockerSemantics(spec) ? [{ key: 'user', value: user }] : []), ...given, ...directories];
}

/** Returns a short id: the start of an app instance's UUID, which survives restarts, or the end of a job's task id. */
function shortIdOf(taskId: string): string {
  const { instanceId } = parseTaskId(taskId) ?? {};
  if (instanceId !== undefined) return uuidOf(instanceId).slice(0, SHORT_ID_LENGTH);
  return taskId.replace(/[\W_]/g, '').slice(-SHORT_ID_LENGTH).toLowerCase();
}
