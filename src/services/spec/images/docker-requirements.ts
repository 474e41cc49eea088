/** Decides which agents can run the container of an app. Pure. */
import { isClusterImage } from '../../../wire/cluster-images.js';
import { isContainerSetting } from '../../../wire/container-settings.js';
import { needsDockerEngine } from '../../../wire/docker-parameters.js';
import { hasDockerSemantics } from '../app-traits.js';
import { imagesOf } from '../image-digests.js';
import { hidesDirectory } from '../secrets/file-map.js';
import { type ImageWorkload, ROOT_USER } from './image-semantics.js';

/** Returns the keys of the definition that only a Docker Engine can honour. */
export function dockerEngineOnlyFields(workload: ImageWorkload): readonly string[] {
  const { container } = workload;
  if (container?.type !== 'DOCKER' || container.docker === undefined) return [];
  const { parameters, privileged } = container.docker;
  // Container settings count as engine-only too, because stored definitions rely on them to be placed on an agent with
  // Docker Engine.
  const hasParameters = parameters.some(
    (one) => !hasDockerSemantics(workload) || needsDockerEngine(one) || isContainerSetting(one),
  );
  return [...(hasParameters ? ['docker.parameters'] : []), ...(privileged ? ['docker.privileged'] : [])];
}

/** Describes why the workload needs a Docker Engine. Returns undefined if it does not. */
export function describeDockerEngineRequirement(workload: ImageWorkload): string | undefined {
  const fields = dockerEngineOnlyFields(workload);
  if (fields.length === 0) return undefined;
  const need = fields.length === 1 ? 'needs' : 'need';
  return `${fields.join(' and ')} ${need} an agent with a Docker engine and --containerizers mesos,docker`;
}

/**
 * Whether the workload may run on a Docker Engine, which uses real host uids and so cannot confine a container to a
 * host user.
 */
export function mayUseDockerEngine(workload: ImageWorkload): boolean {
  return workload.container?.type === 'DOCKER' && (!hasDockerSemantics(workload) || workload.hostUser === ROOT_USER);
}

/**
 * Like `mayUseDockerEngine`, but false for an image hosted by the masters, which Docker Engine cannot pull. This
 * exception does not apply to workloads with engine-only settings, because those settings may select LXC, which can
 * pull the image.
 */
export function prefersDockerEngine(workload: ImageWorkload): boolean {
  const isBuiltInOnly =
    isClusterImage(workload.container?.docker?.image) && dockerEngineOnlyFields(workload).length === 0;
  return mayUseDockerEngine(workload) && !isBuiltInOnly;
}

/** Whether the workload uses an image hosted by the masters. */
export function usesClusterImage(spec: Parameters<typeof imagesOf>[0]): boolean {
  return imagesOf(spec).some(({ name }) => isClusterImage(name));
}

/**
 * Whether the workload runs without Docker Engine, but has parameters that releases before 0.3.0 support only with
 * Docker Engine.
 */
export function hasBuiltInSettings(workload: ImageWorkload): boolean {
  return !mayUseDockerEngine(workload) && (workload.container?.docker?.parameters ?? []).some(isContainerSetting);
}

/** Whether an agent without the feature `container-settings` might reject the workload's tasks. */
export function needsContainerSettings(workload: ImageWorkload): boolean {
  return hasBuiltInSettings(workload) || hidesDirectory(workload);
}

/** Whether the containerizer of an earlier release would ignore one of the workload's parameters or its user. */
export function needsDockerSemantics(workload: ImageWorkload): boolean {
  if (!hasDockerSemantics(workload)) return false;
  const { container, hostUser, user = hostUser } = workload;
  const losesUser = user !== hostUser && (hostUser !== ROOT_USER || /^\d+$|:/.test(user ?? ''));
  return losesUser || (container?.docker?.parameters ?? []).some(({ key }) => key !== 'label');
}
