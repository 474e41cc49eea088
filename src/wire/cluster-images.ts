/** The names and manifests of the images that the masters store (src/daemon/master/images/DESIGN.md). Pure. */
import { type Rejection, reject } from '../base/rejection.js';
import { quotedExcerpt } from './decode-error.js';

/** The registry host name of images that the masters store. It is never resolved through DNS. */
export const CLUSTER_REGISTRY = 'cluster.internal';
/** A layer is uploaded with PUT to this path, followed by `/REPOSITORY@DIGEST`. */
export const LAYER_UPLOAD_PATH = '/api/mesoctl/v1/layers';
/** The header that lists the roles for which an agent pulls, URL-encoded and separated by commas. */
export const PULL_ROLES_HEADER = 'mesoctl-roles';
export const CLUSTER_MANIFEST_TYPE = 'application/vnd.oci.image.manifest.v1+json';

export interface ClusterImageName {
  readonly repository: string;
  readonly tag?: string | undefined;
  /** The manifest digest, which takes precedence over the tag. */
  readonly digest?: string | undefined;
}

export interface SizedBlob {
  readonly digest: string;
  readonly size: number;
}

const PREFIX = /^cluster\.internal\//i;
const NAME = /^(\w[\w.-]*(?:\/\w[\w.-]*)*)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[0-9a-f]{64}))?$/;
const MAX_REPOSITORY_CHARS = 255;

export function isClusterImage(name: string | undefined): boolean {
  return name !== undefined && PREFIX.test(name);
}

/** Parses `[cluster.internal/]REPOSITORY[:TAG][@DIGEST]`. */
export function parseClusterImageName(name: string): ClusterImageName | Rejection {
  const [, repository, tag, digest] = NAME.exec(name.replace(PREFIX, '')) ?? [];
  if (repository !== undefined && repository.length <= MAX_REPOSITORY_CHARS && !isClusterImage(repository))
    return { repository, tag, digest };
  return reject(
    'invalid',
    `invalid image name ${quotedExcerpt(name)}: expected REPOSITORY:TAG as in shop/web:1.9, with at most ${MAX_REPOSITORY_CHARS} letters, digits, ".", "_", "-" and "/" before the tag`,
  );
}

export function formatClusterImageName({ digest, repository, tag }: ClusterImageName): string {
  return `${CLUSTER_REGISTRY}/${repository}${tag === undefined ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`;
}

/**
 * Returns an image's OCI manifest. Manifests are not stored, and an image's digest is the hash of this text. The format
 * must therefore never change.
 */
export function formatClusterManifest(configAndLayers: readonly SizedBlob[]): string {
  const [config, ...layers] = configAndLayers.map(({ digest, size }, index) => ({
    mediaType: index === 0 ? 'application/vnd.oci.image.config.v1+json' : 'application/vnd.oci.image.layer.v1.tar',
    digest,
    size,
  }));
  return JSON.stringify({ schemaVersion: 2, mediaType: CLUSTER_MANIFEST_TYPE, config, layers });
}
