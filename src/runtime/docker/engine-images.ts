/** Pulls images through the Docker daemon, which stores them. Registry credentials are passed with each pull. */

import { MesoError } from '../../base/error.js';
import { ImageRefusal, RateLimited } from '../provision/image-source.js';
import { parseImageReference } from '../provision/reference.js';
import {
  type CredentialSources,
  dockerConfigsByPrecedence,
  queryCredentialHelper,
} from '../provision/registry/credential-helper.js';
import {
  type Credentials,
  dockerLoginServerAddress,
  findCredentials,
  hasPasswordOrToken,
  splitUsernameAndPassword,
} from '../provision/registry/docker-config.js';
import { credentialsAdvice } from '../provision/registry/registry-error.js';
import { isPullDenied } from './engine/docker-messages.js';
import type {
  DockerEngine,
  EnginePullRequest,
  EngineRegistryCredentials,
  EngineRegistryImage,
} from './engine/engine.js';

export interface DockerImageRequest extends Pick<EnginePullRequest, 'image' | 'onProgress'> {
  readonly credentialSources: CredentialSources;
}

const HUB = 'docker.io';

/** Makes Docker pull the image. Throws IMAGE_FAILED if Docker refuses, with advice if credentials are the cause. */
export async function pullDockerImage(
  engine: Pick<DockerEngine, 'pull'>,
  request: DockerImageRequest,
  signal: AbortSignal,
): Promise<void> {
  await withRegistryCredentials(request, signal, (pull) => engine.pull(pull, signal));
}

/**
 * Makes Docker ask the registry for the image's digest. Throws like `pullDockerImage`, with an ImageRefusal among the
 * causes if a retry cannot help, and RateLimited if the registry has answered 429.
 */
export async function resolveDockerDigest(
  engine: Pick<DockerEngine, 'resolveDigest'>,
  request: DockerImageRequest,
  signal: AbortSignal,
): Promise<EngineRegistryImage> {
  return withRegistryCredentials(request, signal, (pull) =>
    engine.resolveDigest(pull, signal).catch((error: unknown) => {
      if (!(error instanceof MesoError) || error.code !== 'ENGINE_REFUSED') throw error;
      const isDefinite = [401, 403, 404].includes(Number(error.details.status)) || isPullDenied(error.message);
      const message = `image ${request.image}: ${error.message}`;
      const temporary = error.details.status === 429 ? new RateLimited(message) : error;
      throw new MesoError(error.code, message, { cause: isDefinite ? new ImageRefusal(message) : temporary });
    }),
  );
}

async function withRegistryCredentials<T>(
  { credentialSources, image, onProgress }: DockerImageRequest,
  signal: AbortSignal,
  send: (request: EnginePullRequest) => Promise<T>,
): Promise<T> {
  const { registry: name = HUB, repository } = parseImageReference(image);
  const found =
    (await queryCredentialHelper(credentialSources, { name, repository }, signal)) ??
    findCredentials(dockerConfigsByPrecedence(credentialSources), { name, repository });
  try {
    return await send({ image, credentials: found && credentialsOf(found, name), onProgress });
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'ENGINE_REFUSED') throw error;
    const missing = `provide credentials for ${name}: set a pull secret, fetch .docker/config.json with the task, or set --docker-config on the agent`;
    const advice = found === undefined ? missing : credentialsAdvice({ credentials: found, name });
    throw new MesoError('IMAGE_FAILED', error.message, {
      cause: error,
      suggestions: isPullDenied(error.message) ? [advice] : [],
    });
  }
}

/** Converts credentials to Docker's format. Returns undefined if they are unusable, so that the pull is anonymous. */
function credentialsOf(found: Credentials, registry: string): EngineRegistryCredentials | undefined {
  if (!hasPasswordOrToken(found)) return undefined;
  const { basic = ':', identityToken, registryToken } = found;
  return {
    server: dockerLoginServerAddress(registry),
    ...splitUsernameAndPassword(basic),
    identityToken,
    registryToken,
  };
}
