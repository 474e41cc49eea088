/** Creates the agent's image manager from its flags. */

import { resolve as absolute, join } from 'node:path';
import { MesoError } from '../../../base/error.js';
import { systemClock } from '../../../base/system/clock.js';
import type { Logger } from '../../../base/system/logger.js';
import { readTextFile } from '../../../base/system/read-text.js';
import { DockerEngineClient } from '../../../runtime/docker/engine/engine-client.js';
import type { ImageProvisioner } from '../../../runtime/provision/images.js';
import { createImageProvisioner } from '../../../runtime/provision/open-images.js';
import type { MasterRoute } from '../../../runtime/provision/registry/master-transport.js';
import { describeSystemError } from '../../../runtime/util/system-error.js';
import type { AgentConfig } from '../../config/agent-config.js';
import { isInlineJson } from '../../config/image-kinds.js';
import type { AgentView } from '../core/model/view.js';
import { ContainerImages } from './container-images.js';
import { DockerEngineImages } from './engine-images.js';
import { ImageRoots } from './image-roots.js';

/** `override` replaces the image store in tests. */
export function createAgentImages(
  config: AgentConfig,
  logger: Logger,
  findMasters: () => MasterRoute,
  view: () => AgentView | undefined,
  override?: ImageProvisioner,
): ContainerImages {
  const { dockerConfig, dockerStoreDir, imageGc, workDir } = config;
  const roots = new ImageRoots({
    file: absolute(workDir, 'image-roots.json'),
    clock: systemClock,
    logger,
    view,
    digestOf: (containerId) => images.find(containerId)?.digest,
  });
  const images: ImageProvisioner =
    override ??
    createImageProvisioner({
      storeDir: absolute(dockerStoreDir ?? join(workDir, 'images')),
      workDir: absolute(workDir),
      registry: config.dockerRegistry,
      findMasters,
      mirrors: config.dockerMirrors,
      ...(dockerConfig === undefined ? {} : { readDockerConfig: () => readDockerConfig(dockerConfig) }),
      runsHelpers: config.dockerCredentialHelpers,
      certsDir: absolute(config.dockerCertsDir),
      stallTimeoutMs: config.fetcherStallTimeoutMs,
      diskHeadroom: imageGc.headroom,
      excludedImages: imageGc.excludedImages,
      findNeeds: () => roots.findNeeds(),
      logger,
    });
  const engineImages = new DockerEngineImages({
    engine: new DockerEngineClient(config.dockerSocket),
    ownersFile: absolute(workDir, 'docker-image-owners.json'),
    runsHelpers: config.dockerCredentialHelpers,
    readAgentConfig: async () => (dockerConfig === undefined ? undefined : readDockerConfig(dockerConfig)),
  });
  const {
    containerizers,
    imageGc: { intervalMs },
  } = config;
  return new ContainerImages({ images, roots, engineImages, containerizers, logger, watchIntervalMs: intervalMs });
}

/** Returns the content of `--docker-config`, which is inline JSON or a path. */
export async function readDockerConfig(given: string): Promise<string> {
  if (isInlineJson(given)) return given;
  try {
    return await readTextFile(absolute(given));
  } catch (error) {
    throw new MesoError(
      'IMAGE_FAILED',
      `cannot read the agent's --docker-config ${given}: ${describeSystemError(error)}`,
      {
        cause: error,
      },
    );
  }
}
