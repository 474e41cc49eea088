/** Derives the temporary job of `project run` from a deployed service. Pure. */
import { sh } from '../../../base/text/shell-word.js';
import { isAgentOnlyConstraint } from '../../placement/fixed-constraints.js';
import { nameOf } from '../../plan/planner.js';
import { isReleaseActive, type Project } from '../../records/projects.js';
import type { AppContainer, AppSpec } from '../../spec/app-spec.js';
import { dataHostPathsOf, hasDockerSemantics } from '../../spec/app-traits.js';
import type { Constraint } from '../../spec/common-spec.js';
import { withImageOptions } from '../../spec/images/image-options.js';
import { type JobSpec, UNLIMITED_WAIT_SECONDS } from '../../spec/job-spec.js';
import { holdsData, listMounts } from '../../spec/mounts.js';
import { COMPOSE_ENTRYPOINT_LABEL, COMPOSE_PROJECT_LABEL, type ServiceSpec } from '../../spec/project-spec.js';
import type { ServicesView } from '../model/view.js';
import { workloadOf } from '../read/project-definitions.js';
import { isHeldByRestore } from '../restore/restored-projects.js';

/**
 * Docker parameters that give a container the service's identity, ports or check. With the service's host name, the
 * command would reach itself instead of the service.
 */
const SERVING_PARAMETER = /^(hostname|name|ip6?|network-alias|publish(-all)?|health-.*|no-healthcheck)$/;

interface OneOffCommand {
  readonly id: string;
  readonly args: readonly string[];
  readonly entrypoint: string | undefined;
}

/** Returns why no command may run with the service's definition now, or undefined if one may. */
export function findOneOffObstacle(view: ServicesView, [latest]: Project, { spec }: ServiceSpec): string | undefined {
  const app = view.apps.get(spec.id);
  if (app?.spec.pod !== undefined) return `it is a pod. Use ${sh`mesoctl app exec ${nameOf(spec.id)}`}`;
  if (app !== undefined && isHeldByRestore(view, app))
    return 'after a snapshot restore, its image may be older than its data. Deploy the project first';
  // A rollback decides by the images that the service's own tasks have run on its data, so it would miss this writer.
  const isChanging = isReleaseActive(latest) && latest.steps[spec.id]?.change !== 'none';
  return isChanging && listMounts(spec).some((mount) => mount.isWritable && holdsData(mount) && !isExclusive(mount))
    ? `release ${latest.number} is changing it, and the command could write to its volumes. Wait for that release`
    : undefined;
}

/** Returns the paths of the volumes that belong to single instances, and that the job therefore lacks. */
export function listOmittedPaths({ spec }: ServiceSpec): readonly string[] {
  return listMounts(spec).flatMap((mount) => (isExclusive(mount) ? mount.path : []));
}

function isExclusive({ kind }: ReturnType<typeof listMounts>[number]): boolean {
  return kind === 'own volume' || kind === 'driver volume';
}

export function buildOneOffJob(view: ServicesView, service: ServiceSpec, command: OneOffCommand): JobSpec {
  const workload = workloadOf(service);
  const { container, cpus, disk, env, fetch, files, gpus, hostUser, imageSemantics, mem, networks } = workload;
  const { priority, resourceLimits, role, scope, secrets, sharedVolumes, taskKillGracePeriodSeconds, user } = workload;
  const { [COMPOSE_PROJECT_LABEL]: _, [COMPOSE_ENTRYPOINT_LABEL]: count = 0, ...labels } = service.spec.labels;
  const entrypoint = hasDockerSemantics(workload) ? command.entrypoint : undefined;
  const entrypointArgs = entrypoint === undefined ? workload.args?.slice(0, Number(count)) : undefined;
  return {
    id: command.id,
    description: `A command with the definition of ${nameOf(service.spec.id)}`,
    labels,
    schedules: [],
    run: {
      ...{ cpus, mem, disk, gpus, resourceLimits, priority, role, user, hostUser, imageSemantics },
      ...{ env, secrets, files, fetch, sharedVolumes, networks, scope, taskKillGracePeriodSeconds },
      args: [...(entrypointArgs ?? []), ...command.args],
      reaches: workload.reaches,
      rateLimits: workload.rateLimits,
      container: container && oneOffContainerOf(container, listOmittedPaths(service), entrypoint),
      constraints: workload.constraints.filter(isAgentOnlyConstraint),
      retries: 0,
      maxLaunchDelaySeconds: UNLIMITED_WAIT_SECONDS,
      ...(service.kind === 'job'
        ? { pullSecret: service.spec.run.pullSecret, workdir: service.spec.run.workdir }
        : { pullSecret: container?.docker?.pullConfig?.secret, ...pinToHostPaths(view, service.spec) }),
    },
  };
}

function oneOffContainerOf(
  { docker, linuxInfo, type, volumes }: AppContainer,
  omitted: readonly string[],
  entrypoint: string | undefined,
): AppContainer {
  const parameters = docker?.parameters.filter(({ key }) => !SERVING_PARAMETER.test(key)) ?? [];
  return {
    type,
    linuxInfo,
    docker: docker && { ...docker, pullConfig: undefined, parameters: withImageOptions(parameters, { entrypoint }) },
    volumes: volumes.filter((one) => !('persistent' in one) && !omitted.includes(one.containerPath)),
  };
}

/** On another agent, the app's writable host paths would have other data. Shared volumes already select the agent. */
function pinToHostPaths(view: ServicesView, spec: AppSpec): { constraints: readonly Constraint[] } | undefined {
  if (spec.sharedVolumes !== undefined || dataHostPathsOf(spec).length === 0) return undefined;
  const places = [...view.instancesOf(spec.id).values()].flatMap(({ place }) => place ?? []);
  const [home] = [...(view.hostPathHomesOf(spec.id)?.agents ?? []), ...places];
  return home && { constraints: [['hostname', 'CLUSTER', home.host]] };
}
