/**
 * Serializes an app in Marathon's format. Strict clients reject unknown fields, so mesoctl extensions are omitted.
 * Unset and empty values are omitted too, except where Marathon writes an empty value that clients rely on. Pure.
 */

import { withoutUndefined } from '../../../base/json-object.js';
import type {
  AppContainer,
  AppSpec,
  AppVolume,
  HealthCheck,
  PortDefinition,
  PortMapping,
} from '../../spec/app-spec.js';
import { isOnHostNetwork, isResidentApp } from '../../spec/app-traits.js';
import { withImageLabels } from '../../spec/images/image-labels.js';

export type SerializedApp = Record<string, unknown> & { readonly id: string };

export function serializeApp(app: AppSpec): SerializedApp {
  const isHost = isOnHostNetwork(app);
  const isResident = isResidentApp(app);
  return {
    id: app.id,
    ...withoutUndefined({
      acceptedResourceRoles: filled(app.acceptedResourceRoles),
      args: filled(app.args),
      backoffFactor: app.backoffFactor,
      backoffSeconds: app.backoffSeconds,
      cmd: app.cmd,
      constraints: filled(app.constraints),
      container: app.container === undefined ? undefined : writeContainer(app.container),
      cpus: app.cpus,
      dependencies: filled(app.dependencies),
      disk: app.disk,
      env: filledMap(app.env),
      executor: app.executor,
      // Omit the empty URIs that earlier releases stored, because requests may not contain them here.
      fetch: filled(app.fetch.filter(({ uri }) => uri !== '').map(withoutUndefined)),
      healthChecks: filled(app.healthChecks.map(serializeHealthCheck)),
      check:
        app.check === undefined
          ? undefined
          : withoutUndefined({ ...app.check, http: app.check.http && { scheme: 'HTTP', ...app.check.http } }),
      instances: app.instances,
      labels: withImageLabels(app.labels, app),
      maxLaunchDelaySeconds: app.maxLaunchDelaySeconds,
      mem: app.mem,
      gpus: app.gpus,
      networks: app.networks.map(({ labels, ...network }) =>
        withoutUndefined({ ...network, labels: filledMap(labels) }),
      ),
      portDefinitions: isHost ? app.portDefinitions.map(writePort) : undefined,
      readinessChecks: filled(app.readinessChecks),
      residency: isResident ? { relaunchEscalationTimeoutSeconds: 3600, taskLostBehavior: 'WAIT_FOREVER' } : undefined,
      requirePorts: app.requirePorts,
      secrets: filledMap(app.secrets),
      taskKillGracePeriodSeconds: app.taskKillGracePeriodSeconds,
      upgradeStrategy: app.upgradeStrategy,
      user: app.user,
      killSelection: app.killSelection,
      unreachableStrategy: app.unreachableStrategy,
      tty: app.tty,
      role: app.role,
      resourceLimits: app.resourceLimits === undefined ? undefined : withoutUndefined(app.resourceLimits),
    }),
  };
}

function filled<Item>(items: readonly Item[] | undefined): readonly Item[] | undefined {
  return items === undefined || items.length === 0 ? undefined : items;
}

function filledMap<Value extends object>(map: Value | undefined): Value | undefined {
  return map === undefined || Object.keys(map).length === 0 ? undefined : map;
}

function writePort({ labels, ...port }: PortDefinition): object {
  return withoutUndefined({ ...port, labels: filledMap(labels) });
}

function writeMapping({ labels, networkNames, ...mapping }: PortMapping): object {
  return withoutUndefined({ ...mapping, labels: labels ?? {}, networkNames: filled(networkNames) });
}

function writeContainer({ docker, linuxInfo, portMappings, type, volumes }: AppContainer): object {
  return withoutUndefined({
    type,
    docker: docker === undefined ? undefined : withoutUndefined(docker),
    volumes: volumes.map(writeVolume),
    portMappings: portMappings?.map(writeMapping),
    linuxInfo,
  });
}

function writeVolume(volume: AppVolume): object {
  if (!('persistent' in volume)) return volume;
  return { ...volume, persistent: withoutUndefined(volume.persistent) };
}

/**
 * Serializes a health check. `ignoreHttp1xx` is included if it is true or if the scheduler runs the check over HTTP(S).
 */
export function serializeHealthCheck({ ignoreHttp1xx, ...check }: HealthCheck): object {
  const isHttp = check.protocol === 'HTTP' || check.protocol === 'HTTPS';
  return withoutUndefined({ ...check, ignoreHttp1xx: isHttp || ignoreHttp1xx ? ignoreHttp1xx : undefined });
}
