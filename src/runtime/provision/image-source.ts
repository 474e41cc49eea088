/**
 * Where an image comes from: a registry or an archive. Used in the process that pulls, never in the agent's own. What a source says of an
 * image is checked by whoever reads it: nothing that comes from there is trusted.
 */

export interface ImageSource {
  /** The image for this machine's platform. Throws ImageFailure. */
  resolve(signal: AbortSignal): Promise<FoundImage>;
  /** A layer as it is stored there, compressed or not. A broken connection is resumed by the source. Throws ImageFailure. */
  openLayer(layer: LayerPlace, signal: AbortSignal): AsyncIterable<Buffer>;
}

export interface FoundImage {
  /** Of the manifest, or of the configuration where an archive has no manifest: `sha256:...`. */
  readonly digest: string;
  /** The bytes of the image's configuration; their digest was checked. */
  readonly config: Buffer;
  /** The base first. */
  readonly layers: readonly LayerPlace[];
}

/** Where a blob is available other than in its registry. */
export interface BlobAlternatives {
  /** The content, if the manifest embeds it. */
  readonly data?: Buffer | undefined;
  readonly urls?: readonly string[] | undefined;
}

export interface LayerPlace extends BlobAlternatives {
  /** Of the bytes as they come; undefined where the source does not say. */
  readonly digest?: string | undefined;
  /** Of the plain tar, as the configuration says: the layer's name in the store. */
  readonly diffId: string;
  readonly mediaType?: string | undefined;
  /** Of the bytes as they come. */
  readonly size?: number | undefined;
}

/** Why there is no image, in words that follow its name; `remedy` says what to do, if that is known. */
export class ImageFailure extends Error {
  override readonly name = 'ImageFailure';

  constructor(
    message: string,
    readonly remedy?: string,
    cause?: unknown,
  ) {
    super(message, cause === undefined ? undefined : { cause });
  }
}
