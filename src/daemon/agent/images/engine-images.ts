/**
 * Pulls images for Docker Engine containers. As in Mesos, credentials among the task's files take precedence over the
 * agent's.
 */
import { readFile } from 'node:fs/promises';
import { writeDurably } from '../../../base/system/durable-file.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { DockerEngine } from '../../../runtime/docker/engine/engine.js';
import { type DockerImageRequest, pullDockerImage } from '../../../runtime/docker/engine-images.js';
import { parseImageDockerSettings } from '../../../runtime/provision/image-config.js';
import {
  type ImageOwners,
  mayUseCachedImage,
  ownersAfterPull,
  type PullRequester,
} from '../../../runtime/provision/image-owners.js';
import type { ImageDockerSettings } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { readSandboxDockerConfigs } from './fetched-logins.js';

export interface DockerEngineImagesOptions {
  readonly engine: Pick<DockerEngine, 'findImage' | 'pull'>;
  /** The file that records the owners of images, by Docker's image id. */
  readonly ownersFile: string;
  /** Returns the agent's Docker configuration with registry credentials, if any. */
  readAgentConfig(): Promise<string | undefined>;
  /** Whether to run the credential helpers named in this configuration. */
  readonly runsHelpers?: boolean | undefined;
}

interface EngineImageRequest extends Pick<DockerImageRequest, 'onProgress'> {
  /** The Docker configuration from the image pull secret. It takes precedence over fetched files. */
  readonly dockerConfig?: string | undefined;
  readonly sandboxDir?: string | undefined;
  readonly roles?: PullRequester['roles'] | undefined;
}

export class DockerEngineImages {
  readonly #options: DockerEngineImagesOptions;
  /** Serializes the changes of the owners file. */
  readonly #changes = new Semaphore(1);
  /** The running pulls with credentials. Docker has their images before the owners are recorded. */
  readonly #privatePulls = new Set<{ readonly image: string }>();

  constructor(options: DockerEngineImagesOptions) {
    this.#options = options;
  }

  async declarationsOf(image: string): Promise<ImageDockerSettings> {
    return parseImageDockerSettings((await this.#options.engine.findImage(image))?.Config);
  }

  /**
   * Pulls the container's image unless its role may use a cached one. `sandboxDir` has the task's fetched files, if any. Throws the errors of
   * `pullDockerImage`.
   */
  async provide(
    container: mesos.ContainerInfo,
    { dockerConfig, onProgress, roles = [], sandboxDir }: EngineImageRequest,
    signal: AbortSignal,
  ): Promise<void> {
    const { engine, readAgentConfig, runsHelpers } = this.#options;
    const credentialSources = {
      taskConfigs: [
        ...(dockerConfig === undefined ? [] : [dockerConfig]),
        ...(await readSandboxDockerConfigs(sandboxDir)),
      ],
      agentConfig: await readAgentConfig(),
      runsHelpers,
    };
    const { force_pull_image: isForced = false, image = '' } = container.docker ?? {};
    const cachedId = (await engine.findImage(image, signal))?.Id;
    const isPending = [...this.#privatePulls].some((pull) => pull.image === image);
    if (
      cachedId !== undefined &&
      !isForced &&
      !isPending &&
      mayUseCachedImage((await this.#readOwners())[cachedId], roles)
    )
      return;
    const requester = { roles, hasCredentials: credentialSources.taskConfigs.length > 0 };
    const pull = { image, credentialSources, onProgress };
    if (requester.hasCredentials) this.#privatePulls.add(pull);
    try {
      await pullDockerImage(engine, pull, signal);
      const id = (await engine.findImage(image))?.Id;
      if (id !== undefined) await this.#recordOwners(id, requester, id === cachedId && !isPending);
    } finally {
      this.#privatePulls.delete(pull);
    }
  }

  #recordOwners(id: string, requester: PullRequester, wasCached: boolean): Promise<void> {
    return this.#changes.run(async () => {
      const all = await this.#readOwners();
      const owners = ownersAfterPull(requester, wasCached || id in all ? { owners: all[id] } : undefined);
      if (owners?.length !== all[id]?.length)
        await writeDurably(this.#options.ownersFile, JSON.stringify({ ...all, [id]: owners }));
    });
  }

  async #readOwners(): Promise<Readonly<Record<string, ImageOwners>>> {
    const text = await readFile(this.#options.ownersFile, 'utf8').catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return '{}';
      throw error;
    });
    return JSON.parse(text) as Record<string, ImageOwners>;
  }
}
