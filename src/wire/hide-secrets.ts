/**
 * Redacts secret values from messages, leaving the Secret itself as a marker. A message without secrets is returned as
 * the same object, at almost no cost. Pure.
 */
import type * as mesos from './gen/mesos.js';

export function redactContainerSecrets<T extends mesos.ContainerInfo | undefined>(container: T): T {
  if (container === undefined) return container;
  const { mesos: own, volumes } = container;
  const image = hideInImage(own?.image);
  const redacted = mapChanged(volumes, hideInVolume);
  if (image === own?.image && redacted === volumes) return container;
  return { ...container, ...(own === undefined ? {} : { mesos: { ...own, image } }), volumes: redacted };
}

export function redactCommandSecrets<T extends mesos.CommandInfo | undefined>(command: T): T {
  const variables = mapChanged(command?.environment?.variables, (variable) => {
    const secret = hide(variable.secret);
    return secret === variable.secret ? variable : { ...variable, secret };
  });
  return variables === command?.environment?.variables ? command : { ...command, environment: { variables } };
}

export function redactHealthCheckSecrets<T extends mesos.HealthCheck | undefined>(check: T): T {
  const command = redactCommandSecrets(check?.command);
  return command === check?.command ? check : { ...check, command };
}

export function redactExecutorSecrets(executor: mesos.ExecutorInfo): mesos.ExecutorInfo {
  const command = redactCommandSecrets(executor.command);
  const container = redactContainerSecrets(executor.container);
  return command === executor.command && container === executor.container
    ? executor
    : { ...executor, command, container };
}

function hideInVolume(volume: mesos.Volume): mesos.Volume {
  const { source } = volume;
  const image = hideInImage(volume.image);
  const secret = hide(source?.secret);
  if (image === volume.image && secret === source?.secret) return volume;
  return { ...volume, image, ...(source === undefined ? {} : { source: { ...source, secret } }) };
}

function hideInImage(image: mesos.Image | undefined): mesos.Image | undefined {
  const config = hide(image?.docker?.config);
  if (image?.docker === undefined || config === image.docker.config) return image;
  return { ...image, docker: { ...image.docker, config } };
}

function hide(secret: mesos.Secret | undefined): mesos.Secret | undefined {
  return secret?.value === undefined ? secret : { ...secret, value: undefined };
}

/** Maps a list, returning the original array if no element changed. */
function mapChanged<T>(all: T[] | undefined, change: (one: T) => T): T[] | undefined {
  const changed = all?.map(change);
  return changed?.some((one, index) => one !== all?.[index]) === true ? changed : all;
}
