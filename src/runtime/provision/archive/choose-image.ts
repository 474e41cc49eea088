/** Selects the requested image among those in an archive. Pure. */
import { ImageFailure, type LayerDescriptor, type ResolvedImage } from '../image-source.js';

const MAX_SHOWN = 5;

/** An image in an archive, with the file name of each layer. */
export interface ArchivedImage extends ResolvedImage {
  readonly layers: readonly (LayerDescriptor & { readonly file: string })[];
}

/** Returns the image with that name, or the archive's only image regardless of its name. Throws ImageFailure. */
export function chooseImage<T extends { readonly names: readonly string[] }>(images: readonly T[], name: string): T {
  const wanted = plainName(name);
  const find = (plain: string) => images.find(({ names }) => names.some((own) => plainName(own) === plain));
  // podman and buildah give a local image the registry `localhost`.
  const named = find(wanted) ?? find(`localhost/${wanted}`);
  const [only, ...others] = images;
  const chosen = named ?? (others.length === 0 ? only : undefined);
  if (chosen !== undefined) return chosen;
  const known = images.flatMap(({ names }) => names).slice(0, MAX_SHOWN);
  throw new ImageFailure(`not found in the archive, which contains ${known.join(', ') || 'no named images'}`);
}

/** Shortens a name to its familiar form: `docker.io/library/busybox:latest` becomes `busybox`. */
function plainName(name: string): string {
  return name
    .replace(/^(index\.)?docker\.io\//, '')
    .replace(/^library\//, '')
    .replace(/:latest$/, '');
}
