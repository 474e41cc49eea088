/** Images of a Docker engine: it has them from registries itself, and keeps them. What it is to say there it is told with each pull. */
import { MesoError } from '../../base/error.js';
import { parseImageReference } from '../provision/reference.js';
import { type CredentialSources, configsOf, queryCredentialHelper } from '../provision/registry/credential-helper.js';
import {
  type Credentials,
  findCredentials,
  isUsable,
  serverAddressOf,
  splitBasic,
} from '../provision/registry/docker-config.js';
import { adviseOn } from '../provision/registry/refusal.js';
import type { Engine, EngineCredentials, EnginePull } from './engine/engine.js';

export interface EngineImageWish extends Pick<EnginePull, 'image' | 'onProgress'> {
  /** Also if it is there: the registry may have a newer one of that name. */
  readonly isForced: boolean;
  readonly credentialSources: CredentialSources;
}

const HUB = 'docker.io';
const REFUSED = /\b(access denied|unauthorized|authentication required|no basic auth credentials)\b/;

/** Settles when the engine has it. Throws what the engine says, or IMAGE_FAILED with what to do about it. */
export async function provideEngineImage(
  engine: Pick<Engine, 'findImage' | 'pull'>,
  { credentialSources, image, isForced, onProgress }: EngineImageWish,
  signal: AbortSignal,
): Promise<void> {
  if (!isForced && (await engine.findImage(image, signal)) !== undefined) return;
  const { registry: name = HUB, repository } = parseImageReference(image);
  const found =
    (await queryCredentialHelper(credentialSources, { name, repository }, signal)) ??
    findCredentials(configsOf(credentialSources), { name, repository });
  try {
    await engine.pull({ image, credentials: found && credentialsOf(found, name), onProgress }, signal);
  } catch (error) {
    if (!(error instanceof MesoError) || !REFUSED.test(error.message)) throw error;
    const missing = `give credentials for ${name}: among the files of the task as .docker/config.json, or to the agent by --docker-config`;
    const advice = found === undefined ? missing : adviseOn({ credentials: found, name });
    throw new MesoError('IMAGE_FAILED', error.message, { cause: error, suggestions: [advice] });
  }
}

/** undefined: there is nothing to say, and the registry may want nothing. */
function credentialsOf(found: Credentials, registry: string): EngineCredentials | undefined {
  if (!isUsable(found)) return undefined;
  const { basic = ':', identityToken, registryToken } = found;
  return { server: serverAddressOf(registry), ...splitBasic(basic), identityToken, registryToken };
}
