/**
 * Pulls images for Docker Engine containers. As in Mesos, credentials among the task's files take precedence over the
 * agent's.
 */
import type { DockerEngine } from '../../../runtime/docker/engine/engine.js';
import { type DockerImageRequest, ensureDockerImage } from '../../../runtime/docker/engine-images.js';
import { parseImageDockerSettings } from '../../../runtime/provision/image-config.js';
import type { ImageDockerSettings } from '../../../runtime/provision/images.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import { readSandboxDockerConfigs } from './fetched-logins.js';

export interface DockerEngineImagesOptions {
  readonly engine: Pick<DockerEngine, 'findImage' | 'pull'>;
  /** Returns the agent's Docker configuration with registry credentials, if any. */
  readAgentConfig(): Promise<string | undefined>;
  /** Whether to run the credential helpers named in this configuration. */
  readonly runsHelpers?: boolean | undefined;
}

interface EngineImageRequest extends Pick<DockerImageRequest, 'onProgress'> {
  /** The Docker configuration from the image pull secret. It takes precedence over fetched files. */
  readonly dockerConfig?: string | undefined;
  readonly sandboxDir?: string | undefined;
}

export class DockerEngineImages {
  readonly #options: DockerEngineImagesOptions;

  constructor(options: DockerEngineImagesOptions) {
    this.#options = options;
  }

  async declarationsOf(image: string): Promise<ImageDockerSettings> {
    return parseImageDockerSettings((await this.#options.engine.findImage(image))?.Config);
  }

  /**
   * Makes the container's image available. `sandboxDir` has the task's fetched files, if any. Throws the errors of
   * `ensureDockerImage`.
   */
  async provide(
    container: mesos.ContainerInfo,
    { dockerConfig, onProgress, sandboxDir }: EngineImageRequest,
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
    await ensureDockerImage(engine, { image, isForced, credentialSources, onProgress }, signal);
  }
}
