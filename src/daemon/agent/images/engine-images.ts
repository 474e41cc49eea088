/** Images for containers of a Docker engine, with the credentials of whoever asks for them: files of the task first, as in Mesos, then the agent's. */
import { isRejection } from '../../../base/rejection.js';
import { readTextFile } from '../../../base/system/read-text.js';
import type { Engine } from '../../../runtime/docker/engine/engine.js';
import { type EngineImageWish, provideEngineImage } from '../../../runtime/docker/engine-images.js';
import { readDeclarations } from '../../../runtime/provision/image-config.js';
import type { ImageDeclarations } from '../../../runtime/provision/images.js';
import { openBelow, pathOfHandle } from '../../../runtime/sandbox/opened-node.js';
import type * as mesos from '../../../wire/gen/mesos.js';

/** In the home directory of whoever runs `docker`. */
const CONFIG_FILES = [['.docker', 'config.json'], ['.dockercfg']];

export interface EngineImagesOptions {
  readonly engine: Pick<Engine, 'findImage' | 'pull'>;
  /** With credentials for registries; undefined: there is none. */
  readAgentConfig(): Promise<string | undefined>;
}

export class EngineImages {
  readonly #options: EngineImagesOptions;

  constructor(options: EngineImagesOptions) {
    this.#options = options;
  }

  async declarationsOf(image: string): Promise<ImageDeclarations> {
    return readDeclarations((await this.#options.engine.findImage(image))?.Config);
  }

  /** `sandboxDir`: with the files that the task has asked for; undefined: it has none. Throws as `provideEngineImage` does. */
  async provide(
    container: mesos.ContainerInfo,
    { onProgress, sandboxDir }: Pick<EngineImageWish, 'onProgress'> & { readonly sandboxDir?: string | undefined },
    signal: AbortSignal,
  ): Promise<void> {
    const { engine, readAgentConfig } = this.#options;
    const own = sandboxDir === undefined ? [] : CONFIG_FILES.map((components) => findText(sandboxDir, components));
    const dockerConfigs = (await Promise.all([...own, readAgentConfig()])).filter((text) => text !== undefined);
    const { force_pull_image: isForced = false, image = '' } = container.docker ?? {};
    await provideEngineImage(engine, { image, isForced, dockerConfigs, onProgress }, signal);
  }
}

/** A link that came with the files leads nowhere but into the sandbox. */
async function findText(sandboxDir: string, components: readonly string[]): Promise<string | undefined> {
  const file = await openBelow(sandboxDir, components);
  if (isRejection(file)) return undefined;
  try {
    return (await file.stat()).isFile() ? await readTextFile(pathOfHandle(file)) : undefined;
  } finally {
    await file.close();
  }
}
