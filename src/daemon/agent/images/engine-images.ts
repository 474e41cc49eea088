/**
 * Pulls images for Docker Engine containers. As in Mesos, credentials among the task's files take precedence over the
 * agent's.
 */
import { readFile } from 'node:fs/promises';
import { fieldsOf } from '../../../base/json-object.js';
import { writeDurably } from '../../../base/system/durable-file.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import type { DockerEngine, EngineRegistryImage } from '../../../runtime/docker/engine/engine.js';
import {
  type DockerImageRequest,
  pullDockerImage,
  resolveDockerDigest,
} from '../../../runtime/docker/engine-images.js';
import {
  parseImageDockerSettings,
  platformOfArchitecture,
  readExposedPorts,
} from '../../../runtime/provision/image-config.js';
import {
  type ImageOwners,
  mayUseCachedImage,
  ownersAfterPull,
  type PullRequester,
} from '../../../runtime/provision/image-owners.js';
import type { ImageDockerSettings, ImageLookupRequest, ImageSummary } from '../../../runtime/provision/images.js';
import { repositoryOf } from '../../../runtime/provision/reference.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { readSandboxDockerConfigs } from './fetched-logins.js';

export interface DockerEngineImagesOptions {
  readonly engine: Pick<DockerEngine, 'findImage' | 'pull' | 'resolveDigest'>;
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
  /**
   * Pulls with credentials that are in progress. They are tracked because Docker caches an image before its owners are
   * recorded.
   */
  readonly #privatePulls = new Set<{ readonly image: string }>();

  constructor(options: DockerEngineImagesOptions) {
    this.#options = options;
  }

  async declarationsOf(image: string): Promise<ImageDockerSettings> {
    return parseImageDockerSettings((await this.#options.engine.findImage(image))?.Config);
  }

  /**
   * Pulls the container's image, unless `roles` may use a cached copy and no pull is forced. `sandboxDir` has the
   * task's fetched files, if any. Throws the errors of `pullDockerImage`.
   */
  async provide(
    container: mesos.ContainerInfo,
    { dockerConfig, onProgress, roles = [], sandboxDir }: EngineImageRequest,
    signal: AbortSignal,
  ): Promise<void> {
    const { engine } = this.#options;
    const credentialSources = await this.#credentialSourcesOf(dockerConfig, sandboxDir);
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

  /**
   * Describes the image in Docker's cache. Returns undefined if it is missing, `roles` may not use it, or its
   * repository is being pulled with credentials. `isLocal` marks an image that Docker cannot find by a digest of its
   * repository. The result omits the digest, because with containerd's store it may be that of a locally built image.
   */
  async findCached({ name, roles }: ImageLookupRequest, signal: AbortSignal): Promise<ImageSummary | undefined> {
    const { engine } = this.#options;
    const image = await engine.findImage(name, signal);
    const isPending = [...this.#privatePulls].some((pull) => pull.image.startsWith(repositoryOf(name)));
    if (image === undefined || isPending || !mayUseCachedImage((await this.#readOwners())[image.Id], roles))
      return undefined;
    const summary = {
      exposedPorts: readExposedPorts(fieldsOf(fieldsOf(image.Config).ExposedPorts)),
      platform: platformOfArchitecture(image.Architecture),
    };
    // Docker abbreviates repository names, so let it look up each digest instead of comparing the names here.
    for (const digest of (image.RepoDigests ?? []).flatMap((one) => one.split('@').slice(1)))
      if ((await engine.findImage(`${repositoryOf(name)}@${digest}`, signal))?.Id === image.Id) return summary;
    return { ...summary, isLocal: true };
  }

  /** Resolves the image's digest with Docker's registry settings. Throws the errors of `resolveDockerDigest`. */
  async resolveDigest({ dockerConfig, name }: ImageLookupRequest, signal: AbortSignal): Promise<EngineRegistryImage> {
    const credentialSources = await this.#credentialSourcesOf(dockerConfig);
    return resolveDockerDigest(this.#options.engine, { image: name, credentialSources }, signal);
  }

  async #credentialSourcesOf(dockerConfig: string | undefined, sandboxDir?: string) {
    const { readAgentConfig, runsHelpers } = this.#options;
    const fetched = await readSandboxDockerConfigs(sandboxDir);
    const taskConfigs = dockerConfig === undefined ? fetched : [dockerConfig, ...fetched];
    return { taskConfigs, agentConfig: await readAgentConfig(), runsHelpers };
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
