/** What tasks ask of a container of LXC that nobody here does, in the members of DockerInfo. Pure. */
import type * as mesos from '../../wire/gen/mesos.js';
import type { IsolatorName } from '../isolators/names.js';

/** LXC makes a container within one of ours, which has to be one in every respect. */
const NEEDED: readonly IsolatorName[] = ['namespaces/pid', 'namespaces/mnt', 'namespaces/cgroup'];

/** The first field of `docker`, as a dotted path into TaskInfo. */
export function unsupportedBySystem({ docker }: mesos.ContainerInfo): string | undefined {
  const name = (field: string) => `container.docker.${field} in a container of LXC`;
  if (docker?.network === 'NONE') return name('network NONE');
  if (docker?.privileged === true) return name('privileged');
  if (docker?.volume_driver !== undefined) return name('volume_driver');
  const other = docker?.parameters?.find(({ key }) => key !== 'runtime');
  return other === undefined ? undefined : name(`parameters.${other.key}`);
}

/** What the isolation of this agent lacks for it, or has too much. */
export function lackingForSystem(isolation: readonly string[]): string | undefined {
  const missing = NEEDED.find((name) => !isolation.includes(name));
  if (missing !== undefined) return `a container of LXC (needs --isolation with ${missing})`;
  return isolation.includes('namespaces/user')
    ? 'a container of LXC (needs an agent that is root, and --isolation without namespaces/user)'
    : undefined;
}
