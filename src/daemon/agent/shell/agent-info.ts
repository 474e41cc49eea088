/** Builds the host's AgentInfo, without an id. See src/wire/proto/DESIGN.md#agent-registration. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { parseAttributes } from '../../../offers/resources/attributes.js';
import type { Gpu } from '../../../runtime/devices/nvidia.js';
import { type DetectResourcesOptions, detectResources } from '../../../runtime/fingerprint/detect-resources.js';
import { assertValidDiskRoots } from '../../../runtime/volumes/disk-roots.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { AdvertisedAddress } from '../../lifecycle/own-address.js';

function requireGpus({ isolation }: AgentConfig, offered: number, found = 0): void {
  if (isolation?.includes('gpu/nvidia') === true && offered > found)
    throw new MesoError(
      'BAD_INPUT',
      `--resources specifies ${offered} gpus, but the number available to tasks is ${found}`,
    );
}

/** Throws BAD_INPUT, naming the flag that is invalid or refers to missing disks. */
export async function detectAgentInfo(
  config: AgentConfig,
  address: AdvertisedAddress,
  measured: Pick<DetectResourcesOptions, 'capacity' | 'advertised'>,
): Promise<mesos.AgentInfo> {
  const resources = await detectResources({
    flagText: config.resources,
    defaultRole: config.defaultRole,
    ...measured,
  });
  if (isRejection(resources)) throw new MesoError('BAD_INPUT', `--resources: ${resources.message}`);
  requireGpus(config, resources.scalar('gpus'), measured.capacity.gpus);
  await assertValidDiskRoots(resources.toWire(), config.workDir);
  const attributes = parseAttributes(config.attributes ?? '');
  if (isRejection(attributes)) throw new MesoError('BAD_INPUT', `--attributes: ${attributes.message}`);
  const info: mesos.AgentInfo = {
    // Must be a resolvable name or an IP address, because schedulers read it from offers and connect to it.
    hostname: address.hostname,
    port: address.port,
    resources: resources.toWire(),
  };
  if (attributes.length > 0) info.attributes = attributes;
  if (config.domain !== undefined) info.domain = config.domain;
  return info;
}

/**
 * Returns the `gpu_model` attribute, such as A100-SXM4-80GB, with different models joined by slashes. The result is
 * empty if no model is known or --attributes sets that attribute.
 */
export function detectAttributes(
  { attributes = [] }: mesos.AgentInfo,
  gpus: readonly Pick<Gpu, 'model'>[],
): mesos.Attribute[] {
  const name = 'gpu_model';
  const models = gpus.flatMap(
    ({ model }) =>
      model
        ?.replace(/^NVIDIA /, '')
        .match(/[\w.]+/g)
        ?.join('-') ?? [],
  );
  if (models.length === 0 || attributes.some((one) => one.name === name)) return [];
  return [{ name, type: 'TEXT', text: { value: [...new Set(models)].sort().join('/') } }];
}
