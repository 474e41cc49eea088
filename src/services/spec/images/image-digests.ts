/** The images of apps, pods and jobs, and the digests to which their tags are pinned. Pure. */

/** `sha256:...` digests by image reference, as the definition writes it. An image without an entry is not pinned. */
export type ImageDigests = Readonly<Record<string, string>>;
