/** Looks up an image for RESOLVE_IMAGE, in the image store or in Docker Engine, and falls back to a cached copy. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { formatElapsedMs } from '../../../base/text/format.js';
import { ImageRefusal, isRateLimited, offeredPlatformsOf } from '../../../runtime/provision/image-source.js';
import type { ImageLookupRequest, ImageProvisioner, ImageSummary } from '../../../runtime/provision/images.js';
import { ownPlatform } from '../../../runtime/provision/platform.js';
import { canonicalName, parseImageReference } from '../../../runtime/provision/reference.js';
import type { ResolvedImage } from '../../../wire/gen/mesoctl-images.js';
import { describePlatform, runsNatively } from '../../../wire/image-platform.js';
import type { DockerEngineImages } from './engine-images.js';

interface FoundImage extends ImageSummary {
  /** All platforms of the image, if the source lists them. */
  readonly platforms?: readonly string[];
}

interface LookupSource {
  lookUp(request: ImageLookupRequest, signal: AbortSignal): Promise<FoundImage>;
  findCached?(
    request: ImageLookupRequest,
    signal: AbortSignal,
  ): ImageSummary | undefined | Promise<ImageSummary | undefined>;
}

/**
 * Looks up an image's digest and exposed ports. Never rejects: a failure is returned as REFUSED or UNAVAILABLE, with
 * the details of the cached image if there is one.
 */
export async function resolveImage(
  source: LookupSource,
  request: ImageLookupRequest,
  timeoutMs: number,
): Promise<ResolvedImage> {
  const signal = AbortSignal.timeout(timeoutMs);
  let cached: ImageSummary | undefined;
  try {
    cached = await source.findCached?.(request, signal);
    // Skips the registry if the cached image is named by digest (immutable) or is local (launches never pull it).
    const final = cached?.isLocal === true || request.name.includes('@') ? cached : undefined;
    return { outcome: 'FOUND', ...toWire(final ?? (await source.lookUp(request, signal))) };
  } catch (error) {
    const message = signal.aborted
      ? `image ${request.name} cannot be read within ${formatElapsedMs(timeoutMs)}`
      : getErrorMessage(explained(error));
    const outcome = isRefusal(error) ? 'REFUSED' : 'UNAVAILABLE';
    return {
      outcome,
      message,
      is_rate_limited: isRateLimited(error) || undefined,
      platforms: offeredPlatformsOf(error)?.slice(),
      ...(cached && { ...toWire(cached), is_cached: true }),
    };
  }
}

/**
 * Returns a lookup source for Docker Engine. Docker reports ports only for cached images, so the ports of other images
 * are read from the registry, if the agent can reach it.
 */
export function engineImageSource(
  engine: Pick<DockerEngineImages, 'findCached' | 'resolveDigest'>,
  store: Pick<ImageProvisioner, 'lookUp'>,
): LookupSource {
  return {
    findCached: (request, signal) => engine.findCached(request, signal),
    async lookUp(request, signal) {
      const found = await engine.resolveDigest(request, signal);
      if (request.wantsPorts !== true) return found;
      const { registry = 'docker.io', repository } = parseImageReference(request.name);
      const exact = { ...request, name: canonicalName({ registry, repository, digest: found.digest }) };
      const image =
        (await engine.findCached(exact, signal)) ?? (await store.lookUp(exact, signal).catch(() => undefined));
      return { ...found, exposedPorts: image?.exposedPorts, platform: image?.platform };
    },
  };
}

/** Appends an error's suggestions to its message, because only the message leaves the agent. */
export function explained(error: unknown): unknown {
  if (!(error instanceof MesoError) || error.suggestions.length === 0) return error;
  return new MesoError(error.code, `${error.message}. Try: ${error.suggestions.join(', or ')}`, { cause: error });
}

function isRefusal(error: unknown): boolean {
  return error instanceof ImageRefusal || (error instanceof Error && isRefusal(error.cause));
}

function toWire({ digest, exposedPorts = [], platform, platforms = [] }: FoundImage): Omit<ResolvedImage, 'outcome'> {
  // An image of this host's platform may come from an index that has others too.
  const all = platforms.length > 0 || platform === undefined ? [...platforms] : [platform];
  const isForeign = all.length > 0 && !all.some((one) => runsNatively(one, describePlatform(ownPlatform())));
  return { digest, exposed_ports: [...exposedPorts], platforms: isForeign ? all : undefined };
}
