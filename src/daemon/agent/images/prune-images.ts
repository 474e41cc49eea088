/** Image pruning, shared by the operator and extension APIs. */
import { MesoError } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { StoredImage } from '../../../runtime/provision/images.js';
import type { ContainerImages } from './container-images.js';

/** Returns the removed images, or a rejection if an excluded name is invalid. */
export async function pruneImages(
  images: Pick<ContainerImages, 'prune'>,
  excludedNames: readonly string[],
): Promise<readonly StoredImage[] | Rejection> {
  try {
    return await images.prune(excludedNames);
  } catch (error) {
    if (error instanceof MesoError) return reject('invalid', error.message);
    throw error;
  }
}
