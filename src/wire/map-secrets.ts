/**
 * Visits and replaces the secrets of a task, executor or container. A message in which nothing is replaced is returned
 * as the same object, at almost no cost. Pure.
 */
import type * as mesos from './gen/mesos.js';

/** The fields that can contain secrets. */
export type SecretFields = Pick<mesos.TaskInfo, 'check' | 'command' | 'container' | 'health_check'>;

export interface SecretUse {
  /** The dotted path of the Secret message. */
  readonly field: string;
  /** The name of the environment variable, if the secret is one. */
  readonly variable?: string;
  /** True if the secret belongs to a volume source of another type, and so has no effect. */
  readonly isIgnored?: boolean;
}

type Replace = (secret: mesos.Secret, use: SecretUse) => mesos.Secret;

export function mapSecrets<T extends SecretFields>(info: T, replace: Replace): T {
  let result = info;
  const { check, health_check: health } = info;
  const command = info.command && inCommand(info.command, 'command', replace);
  if (command !== info.command) result = { ...result, command };
  const container = info.container && inContainer(info.container, replace);
  if (container !== info.container) result = { ...result, container };
  const healthCommand = health?.command && inCommand(health.command, 'health_check.command', replace);
  if (healthCommand !== health?.command) result = { ...result, health_check: { ...health, command: healthCommand } };
  const checkCommand = check?.command && inCommand(check.command.command, 'check.command.command', replace);
  if (checkCommand !== check?.command?.command)
    result = { ...result, check: { ...check, command: { command: checkCommand } } };
  return result;
}

function inCommand(command: mesos.CommandInfo, field: string, replace: Replace): mesos.CommandInfo {
  const variables = mapChanged(command.environment?.variables, (variable) => {
    if (variable.secret === undefined) return variable;
    const secret = replace(variable.secret, {
      field: `${field}.environment.variables.secret`,
      variable: variable.name,
    });
    return secret === variable.secret ? variable : { ...variable, secret };
  });
  return variables === command.environment?.variables ? command : { ...command, environment: { variables } };
}

function inContainer(container: mesos.ContainerInfo, replace: Replace): mesos.ContainerInfo {
  const { mesos: own } = container;
  const image = inImage(own?.image, 'container.mesos.image', replace);
  const volumes = mapChanged(container.volumes, (volume) => inVolume(volume, replace));
  if (image === own?.image && volumes === container.volumes) return container;
  return { ...container, ...(own === undefined ? {} : { mesos: { ...own, image } }), volumes };
}

function inVolume(volume: mesos.Volume, replace: Replace): mesos.Volume {
  const { source } = volume;
  const image = inImage(volume.image, 'container.volumes.image', replace);
  const secret =
    source?.secret &&
    replace(source.secret, { field: 'container.volumes.source.secret', isIgnored: source.type !== 'SECRET' });
  const csi_volume = source?.csi_volume && inCsiVolume(source.csi_volume, source.type !== 'CSI_VOLUME', replace);
  if (image === volume.image && secret === source?.secret && csi_volume === source?.csi_volume) return volume;
  return { ...volume, image, ...(source && { source: { ...source, secret, ...(csi_volume && { csi_volume }) } }) };
}

function inCsiVolume(
  volume: mesos.Volume_Source_CSIVolume,
  isIgnored: boolean,
  replace: Replace,
): mesos.Volume_Source_CSIVolume {
  let provisioning = volume.static_provisioning;
  if (provisioning === undefined) return volume;
  for (const name of ['node_stage_secrets', 'node_publish_secrets'] as const) {
    const use = { field: `container.volumes.source.csi_volume.static_provisioning.${name}`, isIgnored };
    const before: [string, mesos.Secret][] = Object.entries(provisioning[name] ?? {});
    const after = before.map(([key, secret]) => [key, replace(secret, use)] as const);
    if (after.some(([, secret], index) => secret !== before[index]?.[1]))
      provisioning = { ...provisioning, [name]: Object.fromEntries(after) };
  }
  return provisioning === volume.static_provisioning ? volume : { ...volume, static_provisioning: provisioning };
}

function inImage(image: mesos.Image | undefined, field: string, replace: Replace): mesos.Image | undefined {
  if (image?.docker?.config === undefined) return image;
  const config = replace(image.docker.config, { field: `${field}.docker.config` });
  return config === image.docker.config ? image : { ...image, docker: { ...image.docker, config } };
}

/** Maps a list, returning the original array if no element changed. */
function mapChanged<T>(all: T[] | undefined, change: (one: T) => T): T[] | undefined {
  const changed = all?.map(change);
  return changed?.some((one, index) => one !== all?.[index]) === true ? changed : all;
}
