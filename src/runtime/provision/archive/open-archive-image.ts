/** Opens an image from a local archive: `<directory>/<name>.tar` as in Mesos, or a directory `<directory>/<name>`. */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { ByteStream } from '../../archive/byte-reader.js';
import { ImageFailure, type ImageSource, type LayerDescriptor, type ResolvedImage } from '../image-source.js';
import { canonicalName, type ImageReference } from '../reference.js';
import type { ArchiveFiles } from './archive-files.js';
import type { ArchivedImage } from './choose-image.js';
import { DirectoryFiles } from './directory-files.js';
import { readDockerArchive } from './docker-archive.js';
import { readLegacyArchive } from './legacy-archive.js';
import { type PlatformChooser, readOciLayout } from './oci-layout.js';
import { TarFiles } from './tar-files.js';

export interface ArchiveLocation {
  readonly directory: string;
  readonly reference: ImageReference;
}

export function openArchiveImage(location: ArchiveLocation, stagingDir: string): ImageSource {
  return new ArchiveImage(location, stagingDir);
}

class ArchiveImage implements ImageSource {
  #files: ArchiveFiles | undefined;
  #image: ArchivedImage | undefined;

  constructor(
    private readonly location: ArchiveLocation,
    private readonly stagingDir: string,
  ) {}

  async resolve(): Promise<ResolvedImage> {
    const { directory, reference } = this.location;
    const name = canonicalName(reference);
    this.#files = await openFiles(directory, name, this.stagingDir);
    this.#image = await readArchive(this.#files, reference);
    const { digest } = this.#image;
    if (reference.digest !== undefined && reference.digest !== digest)
      throw new ImageFailure(`has a different digest in ${directory}: ${digest}`);
    return this.#image;
  }

  openLayer({ diffId }: LayerDescriptor): ByteStream {
    const { file = '' } = this.#image?.layers.find((layer) => layer.diffId === diffId) ?? {};
    const found = this.#files?.find(file);
    if (found === undefined) throw new ImageFailure(`has no file ${JSON.stringify(file)} in its archive`);
    return found.bytes();
  }
}

/**
 * Tries each archive format. Current archives contain several; OCI comes first because its digests match those of
 * registries.
 */
export async function readArchive(
  files: ArchiveFiles,
  reference: ImageReference,
  choosePlatform?: PlatformChooser,
): Promise<ArchivedImage> {
  const name = canonicalName(reference);
  const image =
    (await readOciLayout(files, name, choosePlatform)) ??
    (await readDockerArchive(files, name)) ??
    (await readLegacyArchive(files, reference));
  if (image === undefined)
    throw new ImageFailure('has an archive that is neither an OCI layout nor a docker save archive');
  return image;
}

async function openFiles(directory: string, name: string, stagingDir: string): Promise<ArchiveFiles> {
  const path = join(directory, name);
  // A name without a tag means the tag `latest`, so the file may have either spelling.
  for (const one of [path, path.endsWith(':latest') ? path.replace(/:latest$/, '') : `${path}:latest`]) {
    if (exists(`${one}.tar`)) return TarFiles.open(`${one}.tar`, stagingDir);
    if (exists(one)) return new DirectoryFiles(one);
  }
  throw new ImageFailure(`not found in ${directory}`, `docker save ${name} -o ${path}.tar`);
}

function exists(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false }) !== undefined;
}
