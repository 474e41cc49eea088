/**
 * The task labels that make an image behave as under `docker run`, whichever containerizer runs it. Labels carry the request because the
 * messages of Mesos have no field for it, and older agents ignore them. Pure. See docs/reference/protocol.md#running-as-under-docker.
 */
import type * as mesos from './gen/mesos.js';
import { isSystemContainer } from './system-container.js';

const SEMANTICS_LABEL = 'mesoctl.docker.semantics';
const HEALTH_CHECK_LABEL = 'mesoctl.docker.health-check';
const PARAMETER_PREFIX = 'mesoctl.docker.parameter.';

export interface DockerSemantics {
  /** Flags of `docker run` for a MESOS container. A DOCKER container has them in `docker.parameters` instead. */
  readonly parameters: readonly mesos.Parameter[];
  /** Whether the image's HEALTHCHECK applies if the task has no `health_check`. */
  readonly usesImageHealthCheck: boolean;
}

export function dockerSemanticsLabels({ parameters, usesImageHealthCheck }: DockerSemantics): mesos.Label[] {
  return [
    { key: SEMANTICS_LABEL, value: 'true' },
    ...(usesImageHealthCheck ? [{ key: HEALTH_CHECK_LABEL, value: 'true' }] : []),
    ...parameters.map(({ key, value }) => ({ key: `${PARAMETER_PREFIX}${key}`, value })),
  ];
}

/** Parses a task's Docker semantics labels. Returns undefined if the task has Mesos semantics or no image. */
export function parseDockerSemantics({
  container,
  labels,
}: Pick<mesos.TaskInfo, 'container' | 'labels'>): DockerSemantics | undefined {
  const hasImage = container?.type === 'DOCKER' ? !isSystemContainer(container) : container?.mesos?.image !== undefined;
  const all = labels?.labels ?? [];
  const isSet = (name: string) => all.some(({ key, value }) => key === name && value === 'true');
  if (!hasImage || !isSet(SEMANTICS_LABEL)) return undefined;
  const labelled = all.flatMap(({ key, value = '' }) =>
    key.startsWith(PARAMETER_PREFIX) ? [{ key: key.slice(PARAMETER_PREFIX.length), value }] : [],
  );
  return {
    parameters: container?.type === 'DOCKER' ? (container.docker?.parameters ?? []) : labelled,
    usesImageHealthCheck: isSet(HEALTH_CHECK_LABEL),
  };
}
