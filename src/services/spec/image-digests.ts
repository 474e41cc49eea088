/** The images of apps, pods and jobs, and the digests to which their tags are pinned. Pure. */
import type { AppSpec } from './app-spec.js';
import type { RunSpec } from './job-spec.js';

/** `sha256:...` digests by image reference, as the definition writes it. An image without an entry is not pinned. */
export type ImageDigests = Readonly<Record<string, string>>;

/** An app, a pod, or the `run` of a job. */
type SpecWithImages = Pick<AppSpec, 'container' | 'pod'> & Pick<RunSpec, 'pullSecret'>;

export interface ImageUse {
  readonly name: string;
  readonly isAlwaysPulled: boolean;
  /** A key of the definition's `secrets`, or the name of a secret. */
  readonly pullSecret: string | undefined;
}

export function imagesOf({ container, pod, pullSecret }: SpecWithImages): readonly ImageUse[] {
  const ofPod = pod?.containers.map(
    ({ image }) => image && { ...image, image: image.id, forcePullImage: image.forcePull },
  );
  return (ofPod ?? [container?.docker]).flatMap((one) =>
    one === undefined
      ? []
      : {
          name: one.image,
          isAlwaysPulled: one.forcePullImage === true,
          pullSecret: pullSecret ?? one.pullConfig?.secret,
        },
  );
}

/**
 * Returns an image's pinned digest. Ignores inherited properties, because `constructor` is a valid name for an image.
 */
export function digestOf(digests: ImageDigests | undefined, name: string): string | undefined {
  return digests !== undefined && Object.hasOwn(digests, name) ? digests[name] : undefined;
}

/** Returns `name@digest`, or `name` if it is not pinned. The tag stays for readability; registries ignore it. */
export function pinnedName(digests: ImageDigests | undefined, name: string): string {
  const digest = digestOf(digests, name);
  return digest === undefined ? name : `${name}@${digest}`;
}

/**
 * Returns the entries of `digests` for the images that the definition uses, or undefined if there are none.
 * `omitsAlwaysPulled` leaves out the images that are always pulled.
 */
export function selectPins(
  spec: SpecWithImages,
  digests: ImageDigests | undefined,
  { omitsAlwaysPulled = false } = {},
): ImageDigests | undefined {
  const names = imagesOf(spec).flatMap(({ isAlwaysPulled, name }) => (omitsAlwaysPulled && isAlwaysPulled ? [] : name));
  const pins = Object.entries(digests ?? {}).filter(([name]) => names.includes(name));
  return pins.length === 0 ? undefined : Object.fromEntries(pins);
}
