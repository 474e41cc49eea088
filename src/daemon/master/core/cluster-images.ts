/** The master core's read-only access to the masters' image store, and the rules for launching its images. */

import { sh } from '../../../base/text/shell-word.js';
import { rolesOfTeam } from '../../../security/rules/teams.js';
import type { AgentFeatures } from '../../../wire/agent-features.js';
import { CLUSTER_REGISTRY, isClusterImage } from '../../../wire/cluster-images.js';
import type { StoredImage } from '../../../wire/gen/mesoctl-images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { isDockerEngineContainer } from '../../../wire/system-container.js';
import { topLevelRole } from '../../../wire/validation/roles.js';

export interface ClusterImages {
  /** Returns the image, or undefined if it is missing or the role may not use it. */
  findForRole(name: string, role: string): StoredImage | undefined;
}

interface Launch {
  readonly context: { readonly images: ClusterImages | undefined };
  readonly agent: { readonly info: mesos.AgentInfo; readonly features: AgentFeatures };
  readonly role: string;
}

/** The text is the same whether or not the image exists, because the caller may not be allowed to know that. */
export function describeMissingImage(name: string, role: string): string {
  const team = topLevelRole(role);
  const remedy =
    team !== role && name.startsWith(`${CLUSTER_REGISTRY}/${team}/`)
      ? `If it exists: a team's new repository allows one role, whereas version 0.3.0 allowed all. For that, push it again with ${sh`--role ${rolesOfTeam({ name: team }).join(',')}`}`
      : 'If it exists for other roles, push it again with --role';
  return `image ${name} not found on the masters for role ${role}. ${remedy}. Try: mesoctl image list --cluster`;
}

export function listClusterImages(container: mesos.ContainerInfo | undefined): readonly string[] {
  if (container === undefined) return [];
  const images = [container.mesos, ...(container.volumes ?? [])].map((one) => one?.image?.docker?.name ?? '');
  return [...new Set([container.docker?.image ?? '', ...images].filter(isClusterImage))];
}

/** Returns why the task or its executor cannot use an image from the masters' store, or undefined if they can. */
export function validateClusterImages({ agent, context, role }: Launch, task: mesos.TaskInfo): string | undefined {
  for (const container of [task.container, task.executor?.container])
    for (const name of listClusterImages(container)) {
      if (context.images?.findForRole(name, role) === undefined) return describeMissingImage(name, role);
      if (isDockerEngineContainer(container))
        return `image ${name} cannot run in Docker Engine: use the built-in runtime, or push it to a registry`;
      if (!agent.features['cluster-images'])
        return `agent ${agent.info.hostname} is too old to pull image ${name}: upgrade it, or use another agent`;
    }
  return undefined;
}

/**
 * Returns the task with its image pinned to the current digest, if the image is in the masters' store. This stops an
 * agent from using an older cached image with the same tag.
 */
export function withPinnedClusterImage({ context, role }: Launch, task: mesos.TaskInfo): mesos.TaskInfo {
  const { container } = task;
  const { docker, mesos: { image } = {} } = container ?? {};
  const name = (container?.type === 'DOCKER' ? docker?.image : image?.docker?.name) ?? '';
  const found = isClusterImage(name) && !name.includes('@') ? context.images?.findForRole(name, role) : undefined;
  if (container === undefined || found === undefined) return task;
  const pinned = `${name}@${found.digest}`;
  const changed: Partial<mesos.ContainerInfo> =
    container.type === 'DOCKER'
      ? { docker: { ...docker, image: pinned } }
      : { mesos: { image: { type: 'DOCKER', ...image, docker: { ...image?.docker, name: pinned } } } };
  return { ...task, container: { ...container, ...changed } };
}
