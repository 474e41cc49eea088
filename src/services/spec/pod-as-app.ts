/**
 * A pod in the words of apps, so that nothing is decided or built twice. The whole is an app that needs what all containers need together, with
 * their endpoints as its ports and their health checks as its own, each in the order of the containers, and the persistent volumes
 * under their names; one container is an app by itself. Pure.
 */
import type { AppCheck, AppContainer, AppSpec, HealthCheck, PortDefinition } from './app-spec.js';
import { graceSecondsOf, isOnHostNetwork, persistentVolumesOf, withMinimumCpus } from './app-traits.js';
import type { Endpoint, PodCheck, PodContainer, PodHealthCheck, PodResources, PodSpec } from './pod-spec.js';

const MILLI = 1000;

/** `app`: what the pod says of all its containers, and of where and how often it runs. */
export function podAsApp(app: AppSpec, pod: PodSpec): AppSpec {
  const { containers, executorResources } = pod;
  const parts = [{ ...executorResources, gpus: 0 }, ...containers.map(({ resources }) => withMinimumCpus(resources))];
  // Each part is taken from an offer by itself, in thousandths.
  const sum = (name: keyof PodResources) =>
    parts.reduce((all, part) => all + Math.round(part[name] * MILLI), 0) / MILLI;
  const endpoints = containers.flatMap((container) => container.endpoints);
  const graces = containers.flatMap(({ lifecycle }) => lifecycle?.killGracePeriodSeconds ?? []);
  const { container, ...ports } = portsOf(app, endpoints);
  const volumes = persistentVolumesOf(app);
  return {
    ...app,
    cpus: sum('cpus'),
    mem: sum('mem'),
    disk: sum('disk'),
    gpus: sum('gpus'),
    ...ports,
    container: volumes.length === 0 ? container : { ...container, type: 'MESOS', volumes },
    healthChecks: containers.flatMap(({ healthCheck }) => (healthCheck ? [healthCheckOf(healthCheck, endpoints)] : [])),
    taskKillGracePeriodSeconds: graces.length === 0 ? undefined : Math.max(...graces),
    pod,
  };
}

/** Without what it has from the pod's variables, labels and volumes. */
export function containerAsApp({ pod: _, ...whole }: AppSpec, own: PodContainer): AppSpec {
  const { check, endpoints, exec, healthCheck, image, linuxInfo } = own;
  const { container, ...ports } = portsOf(whole, endpoints);
  const docker = image && {
    image: image.id,
    forcePullImage: image.forcePull ?? false,
    privileged: false,
    parameters: [],
  };
  return {
    ...whole,
    ...own.resources,
    ...ports,
    cmd: exec?.command.shell,
    args: exec?.command.argv,
    resourceLimits: own.resourceLimits,
    user: own.user ?? whole.user,
    env: own.environment,
    labels: own.labels,
    fetch: own.artifacts,
    container: { ...container, type: 'MESOS', volumes: [], docker, linuxInfo },
    healthChecks: healthCheck === undefined ? [] : [healthCheckOf(healthCheck, endpoints)],
    check: check && checkOf(check, endpoints),
    taskKillGracePeriodSeconds: own.lifecycle?.killGracePeriodSeconds ?? graceSecondsOf({ container: whole.container }),
    tty: own.tty,
  };
}

/** Of the ports that an instance has on its agent, those of one container, in the order of its endpoints. */
export function hostPortsOf<Port>({ containers }: PodSpec, own: PodContainer, ports: readonly Port[]): readonly Port[] {
  const first = containers.slice(0, containers.indexOf(own)).reduce((sum, { endpoints }) => sum + endpoints.length, 0);
  return ports.slice(first, first + own.endpoints.length);
}

function portsOf(
  app: Pick<AppSpec, 'networks'>,
  endpoints: readonly Endpoint[],
): Pick<AppSpec, 'portDefinitions' | 'requirePorts' | 'container'> {
  if (isOnHostNetwork(app)) {
    const portDefinitions = endpoints.map((endpoint) => ({ ...describe(endpoint), port: endpoint.hostPort ?? 0 }));
    return { portDefinitions, requirePorts: true, container: undefined };
  }
  const portMappings = endpoints.map((endpoint) => {
    const { containerPort = 0, hostPort, networkNames } = endpoint;
    return { ...describe(endpoint), containerPort, hostPort, servicePort: 0, networkNames };
  });
  const container: AppContainer = { type: 'MESOS', volumes: [], portMappings };
  return { portDefinitions: [], requirePorts: false, container };
}

function describe({ labels, name, protocol }: Endpoint): Omit<PortDefinition, 'port'> {
  const [first = 'tcp', second] = new Set(protocol.map(transportOf));
  return { name, labels, protocol: second === undefined ? first : 'udp,tcp' };
}

export function transportOf(endpointProtocol: string): 'tcp' | 'udp' {
  return endpointProtocol.toLowerCase() === 'udp' ? 'udp' : 'tcp';
}

function healthCheckOf({ exec, http, tcp, ...times }: PodHealthCheck, endpoints: readonly Endpoint[]): HealthCheck {
  const common = { ...times, ipProtocol: 'IPv4', ignoreHttp1xx: false } as const;
  if (http !== undefined)
    return { ...common, protocol: `MESOS_${http.scheme}`, path: http.path, portIndex: indexOf(http, endpoints) };
  if (tcp !== undefined) return { ...common, protocol: 'MESOS_TCP', portIndex: indexOf(tcp, endpoints) };
  // Apps know no `argv` here; the task gets it as it was written.
  const { argv = [], shell = argv.join(' ') } = exec?.command ?? {};
  return { ...common, protocol: 'COMMAND', command: { value: shell } };
}

function checkOf({ http, tcp, ...others }: PodCheck, endpoints: readonly Endpoint[]): AppCheck {
  return {
    ...others,
    http: http && { portIndex: indexOf(http, endpoints), path: http.path ?? '/' },
    tcp: tcp && { portIndex: indexOf(tcp, endpoints) },
  };
}

function indexOf({ endpoint }: { readonly endpoint: string }, endpoints: readonly Endpoint[]): number {
  return endpoints.findIndex(({ name }) => name === endpoint);
}
