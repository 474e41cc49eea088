/**
 * Images for system containers, which run init instead of the image's command. The image may be a host directory, as
 * created by LXC or debootstrap; containers never modify it.
 */
import { inspectHostPath } from '../volumes/host-access.js';
import { ImageFailure } from './image-source.js';
import type { PulledImage } from './pull-messages.js';

const INIT = '/sbin/init';

export function asSystemImage<T extends PulledImage>(image: T): T {
  return { ...image, runtime: { ...image.runtime, entrypoint: undefined, cmd: [INIT] } };
}

export function isDirectoryImageName(name: string): boolean {
  return name.startsWith('/');
}

/** Returns a single-layer image backed by the directory at `path`. Throws ImageFailure if it is not a directory. */
export async function readDirectoryAsImage(path: string, signal: AbortSignal): Promise<PulledImage> {
  const found = await inspectHostPath(path, signal);
  if (typeof found === 'number' || !found.isDirectory) throw new ImageFailure('is not a directory on this host');
  const { gid, permissions: mode, uid } = found;
  const directories = [{ path: '', mode, uid, gid }];
  return asSystemImage({ digest: '', layers: [path], bytes: 0, directories, runtime: { environment: {} } });
}
