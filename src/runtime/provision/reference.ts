/** Parses image references in the same order as Mesos, so that every name has the same meaning. Pure. */
import { ImageRefusal } from './image-source.js';

export interface ImageReference {
  /** `host` or `host:port`. Undefined selects the agent's default registry. */
  readonly registry?: string | undefined;
  readonly repository: string;
  readonly tag?: string | undefined;
  /** A `sha256:...` digest, which takes precedence over the tag. */
  readonly digest?: string | undefined;
}

const DIGEST = /^sha256:[0-9a-f]{64}$/;
const TAG = /^\w[\w.-]{0,127}$/;
const REGISTRY = /^([A-Za-z0-9][\w.-]*|\[[0-9a-fA-F:.]+\])(:\d{1,5})?$/;
/** Excludes `.` and `..` components, because repositories become parts of URLs and paths. */
const REPOSITORY = /^(?!.*(^|\/)\.{1,2}(\/|$))[\w.-]+(\/[\w.-]+)*$/;
const MAX_CHARS = 512;

/** Parses an image reference. Throws ImageRefusal if it is invalid. */
export function parseImageReference(name: string): ImageReference {
  if (name.length > MAX_CHARS)
    throw new ImageRefusal(`is not a valid image reference: it has more than ${MAX_CHARS} characters`);
  const [location = '', digest, ...more] = name.split('@');
  if (more.length > 0) throw new ImageRefusal('is not a valid image reference: it has more than one @');
  const colon = location.lastIndexOf(':');
  const hasTag = colon >= 0 && !location.includes('/', colon);
  const tag = hasTag ? location.slice(colon + 1) : undefined;
  const { registry, repository } = splitRegistry(hasTag ? location.slice(0, colon) : location);
  refuseUnless(registry === undefined || REGISTRY.test(registry), 'registry', registry);
  refuseUnless(REPOSITORY.test(repository), 'repository', repository);
  refuseUnless(tag === undefined || isTag(tag), 'tag', tag);
  refuseUnless(digest === undefined || isDigest(digest), 'digest', digest);
  return { registry, repository, tag, digest };
}

/** Returns an image's name in the store. As in Mesos, `busybox` and `busybox:latest` are different names. */
export function canonicalName({ digest, registry, repository, tag }: ImageReference): string {
  const version = digest === undefined ? tag && `:${tag}` : `@${digest}`;
  return `${registry === undefined ? '' : `${registry}/`}${repository}${version ?? ''}`;
}

/** Returns the registry and repository of a valid name. */
export function repositoryOf(name: string): string {
  const { registry, repository } = parseImageReference(name);
  return canonicalName({ registry, repository });
}

export function isDigest(text: unknown): text is string {
  return typeof text === 'string' && DIGEST.test(text);
}

export function isTag(text: string): boolean {
  return TAG.test(text);
}

function splitRegistry(location: string): Pick<ImageReference, 'registry' | 'repository'> {
  const slash = location.indexOf('/');
  const first = location.slice(0, Math.max(0, slash));
  const isRegistry = /[.:]/.test(first) || first === 'localhost';
  return isRegistry ? { registry: first, repository: location.slice(slash + 1) } : { repository: location };
}

function refuseUnless(isGood: boolean, what: string, text: string | undefined): void {
  if (!isGood) throw new ImageRefusal(`is not a valid image reference: invalid ${what} ${JSON.stringify(text)}`);
}
