/**
 * Represents pods as apps, so that both share the scheduling and task-building code. A whole pod becomes an app with
 * the summed resources, the endpoints as ports, the health checks in container order, and the persistent volumes by
 * name. A single container can also be viewed as an app. Pure.
 */
import { fromMilli, toMilli } from '../../offers/resources/resource-value.js';
import type { AppCheck, AppContainer, AppSpec, HealthCheck, PortDefinition, TaskTemplate } from './app-spec.js';
import { effectiveKillGraceSeconds, isOnHostNetwork, persistentVolumesOf, withMinimumCpus } from './app-traits.js';
import type { PodCheck, PodContainer, PodEndpoint, PodHealthCheck, PodResources, PodSpec } from './pod-spec.js';

/** Returns the app that represents a pod. `app` holds the pod-level settings, such as placement and instance count. */
export function podAsApp(app: AppSpec, pod: PodSpec): AppSpec {
  const { containers, executorResources } = pod;
  const parts = [{ ...executorResources, gpus: 0 }, ...containers.map(({ resources }) => withMinimumCpus(resources))];
  // Round each part to thousandths first, because each is allocated from the offer separately.
  const sum = (name: keyof PodResources) => fromMilli(parts.reduce((all, part) => all + toMilli(part[name]), 0));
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

/** Returns one container as an app, with its files and secret volumes, but without the pod's environment, labels and other volumes. */
export function containerAsApp<Spec extends TaskTemplate>(
  { pod, ...whole }: Spec,
  own: PodContainer,
): Omit<Spec, 'pod'> & TaskTemplate {
  const { check, endpoints, exec, healthCheck, image, linuxInfo } = own;
  const { container, ...ports } = portsOf(whole, endpoints);
  const docker = image && {
    image: image.id,
    forcePullImage: image.forcePull ?? false,
    privileged: false,
    parameters: [],
    pullConfig: image.pullConfig,
  };
  const secrets = new Map(pod?.volumes.map(({ name, secret }) => [name, secret]));
  const volumes = own.volumeMounts.flatMap(({ mountPath, name }) => {
    const secret = secrets.get(name);
    return secret === undefined ? [] : { containerPath: mountPath, secret };
  });
  return {
    ...whole,
    ...own.resources,
    ...ports,
    cmd: exec?.command.shell,
    args: exec?.command.argv,
    resourceLimits: own.resourceLimits,
    user: own.user ?? whole.user,
    env: own.environment,
    files: own.files === undefined ? whole.files : { ...whole.files, ...own.files },
    labels: own.labels,
    fetch: own.artifacts,
    container: { ...container, type: 'MESOS', volumes, docker, linuxInfo },
    healthChecks: healthCheck === undefined ? [] : [healthCheckOf(healthCheck, endpoints)],
    check: check && checkOf(check, endpoints),
    taskKillGracePeriodSeconds:
      own.lifecycle?.killGracePeriodSeconds ?? effectiveKillGraceSeconds({ container: whole.container }),
    tty: own.tty,
  };
}

/** Selects one container's host ports from those of its pod instance, in endpoint order. */
export function selectContainerHostPorts<Port>(
  { containers }: PodSpec,
  own: PodContainer,
  ports: readonly Port[],
): readonly Port[] {
  const first = containers.slice(0, containers.indexOf(own)).reduce((sum, { endpoints }) => sum + endpoints.length, 0);
  return ports.slice(first, first + own.endpoints.length);
}

function portsOf(
  app: Pick<AppSpec, 'networks'>,
  endpoints: readonly PodEndpoint[],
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

function describe({ labels, name, protocol }: PodEndpoint): Omit<PortDefinition, 'port'> {
  const [first = 'tcp', second] = new Set(protocol.map(toTcpOrUdp));
  return { name, labels, protocol: second === undefined ? first : 'udp,tcp' };
}

export function toTcpOrUdp(endpointProtocol: string): 'tcp' | 'udp' {
  return endpointProtocol.toLowerCase() === 'udp' ? 'udp' : 'tcp';
}

function healthCheckOf({ exec, http, tcp, ...times }: PodHealthCheck, endpoints: readonly PodEndpoint[]): HealthCheck {
  const common = { ...times, ipProtocol: 'IPv4', ignoreHttp1xx: false } as const;
  if (http !== undefined)
    return { ...common, protocol: `MESOS_${http.scheme}`, path: http.path, portIndex: indexOf(http, endpoints) };
  if (tcp !== undefined) return { ...common, protocol: 'MESOS_TCP', portIndex: indexOf(tcp, endpoints) };
  // App health checks have no `argv`. The task still gets the original command.
  const { argv = [], shell = argv.join(' ') } = exec?.command ?? {};
  return { ...common, protocol: 'COMMAND', command: { value: shell } };
}

function checkOf({ http, tcp, ...others }: PodCheck, endpoints: readonly PodEndpoint[]): AppCheck {
  return {
    ...others,
    http: http && { portIndex: indexOf(http, endpoints), path: http.path ?? '/' },
    tcp: tcp && { portIndex: indexOf(tcp, endpoints) },
  };
}

function indexOf({ endpoint }: { readonly endpoint: string }, endpoints: readonly PodEndpoint[]): number {
  return endpoints.findIndex(({ name }) => name === endpoint);
}
