/** Validates containers and their volumes. See src/wire/proto/DESIGN.md#commands-and-containers. */
import { type Rejection, reject } from '../../base/rejection.js';
import { quotedExcerpt } from '../decode-error.js';
import type * as mesos from '../gen/mesos.js';
import { validateSecret } from './command.js';

/** Runs the agent-independent checks: volumes, and the fields that the container's type requires. */
export function validateContainerInfo(container: mesos.ContainerInfo): Rejection | undefined {
  for (const volume of container.volumes ?? []) {
    const invalidReason = validateVolume(volume);
    if (invalidReason !== undefined) {
      return reject('invalid', `Volume at ${quotedExcerpt(volume.container_path)} is invalid: ${invalidReason}`);
    }
  }
  if (container.type !== 'DOCKER') return undefined;
  if (container.docker === undefined) return reject('invalid', "A container of type DOCKER must have 'docker'");
  // The agent assigns container names itself and relies on them for lookup.
  return container.docker.parameters?.some((parameter) => parameter.key === 'name') === true
    ? reject('invalid', "The Docker parameter 'name' cannot be set")
    : undefined;
}

function validateVolume(volume: mesos.Volume): string | undefined {
  const given = [volume.host_path, volume.image, volume.source].filter((part) => part !== undefined);
  if (given.length !== 1) return "exactly one of 'host_path', 'image' and 'source' must be set";
  return volume.source === undefined ? undefined : validateSource(volume.source);
}

function validateSource(source: mesos.Volume_Source): string | undefined {
  switch (source.type) {
    case 'DOCKER_VOLUME':
      return validateMember(source.docker_volume, 'docker_volume');
    case 'HOST_PATH':
      return validateMember(source.host_path, 'host_path');
    case 'SANDBOX_PATH':
      return validateMember(source.sandbox_path, 'sandbox_path');
    case 'SECRET':
      return validateMember(source.secret, 'secret') ?? (source.secret && validateSecret(source.secret));
    case 'CSI_VOLUME':
      return validateMember(source.csi_volume, 'csi_volume') ?? (source.csi_volume && validateCsi(source.csi_volume));
    case 'UNKNOWN':
    case undefined:
      return "'source.type' must be set to a known type";
  }
}

function validateCsi({ static_provisioning: volume }: mesos.Volume_Source_CSIVolume): string | undefined {
  if (volume === undefined) return "'source.csi_volume.static_provisioning' must be set, and name an existing volume";
  if (volume.volume_capability.block !== undefined)
    return "block access to a CSI volume is not supported: set 'volume_capability.mount' instead of 'block'";
  const secrets = [volume.node_stage_secrets, volume.node_publish_secrets].flatMap((map) => Object.values(map ?? {}));
  return secrets.map(validateSecret).find(Boolean);
}

function validateMember(member: object | undefined, name: string): string | undefined {
  return member === undefined ? `'source.${name}' must be set to match 'source.type'` : undefined;
}
