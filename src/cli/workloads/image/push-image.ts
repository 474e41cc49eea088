/** Pushes an image to the leading master, which has the other masters copy it. */
import { pipeline } from 'node:stream';
import { constants, createGzip } from 'node:zlib';
import { assertPresent } from '../../../base/assert.js';
import { isTransient, MesoError } from '../../../base/error.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { formatBytes } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import { accessForRole } from '../../../client/access.js';
import { sendFollowingRedirect } from '../../../client/leader-route.js';
import { connectionFailureToError, readResponseError } from '../../../client/response-error.js';
import type { ByteStream } from '../../../runtime/archive/byte-reader.js';
import { decompress } from '../../../runtime/archive/compression.js';
import { formatRolesWith } from '../../../security/rules/names.js';
import { formatClusterImageName, LAYER_UPLOAD_PATH, type SizedBlob } from '../../../wire/cluster-images.js';
import type { ClusterImage } from '../../../wire/gen/mesoctl-images.js';
import { Progress } from '../../shared/output/progress.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import type { ArchivedLayer, ImageArchive } from './image-archive.js';
import { callImageStore, explainStoreError } from './image-store-calls.js';

export interface PushTarget {
  /** `REPOSITORY`, or `REPOSITORY:TAG` to set a tag. */
  readonly name: string;
  /** Replaces the repository's roles. */
  readonly roles?: readonly string[] | undefined;
  /** The role of the app or job that will run the image. It is added to the repository's roles if necessary. */
  readonly forRole?: string | undefined;
}

export interface PushedImage {
  /** `cluster.internal/REPOSITORY@DIGEST`. */
  readonly reference: string;
  readonly image: ClusterImage;
  /** The compressed size of the uploaded layers. */
  readonly uploadedBytes: number;
  /** The further roles that 0.3.0 would have given the repository, if the push has created it. */
  readonly omittedRoles: readonly string[];
}

const MAX_CONCURRENT_UPLOADS = 3;
const MAX_UPLOAD_ROUNDS = 4;
const CONNECT_TIMEOUT_MS = 10_000;
/** Idle and response timeout of an upload. It is long enough for the master to hash a layer of the maximum size. */
const STALL_TIMEOUT_MS = 180_000;
const COPY_TIMEOUT_MS = 30 * 60_000;

/**
 * Uploads the layers that the masters lack, showing progress. Resolves when a majority of the masters has the image.
 */
export async function pushImage(
  archive: ImageArchive,
  target: PushTarget,
  session: ClusterSession,
): Promise<PushedImage> {
  const push = new ImagePush(archive, target, session);
  return push.run().finally(() => push.progress.end());
}

/** Commits the image and returns it if the masters have all its layers. Otherwise returns the missing layers. */
export async function requestPush(
  config: Buffer,
  layer_sizes: SizedBlob[],
  { forRole, name, roles = [] }: PushTarget,
  session: ClusterSession,
) {
  const push_image = { name, config, layer_sizes, roles: [...roles], for_role: forRole };
  for (const deadlineMs = session.nowMs() + COPY_TIMEOUT_MS; session.nowMs() < deadlineMs;) {
    const {
      image,
      missing_layers = [],
      omitted_roles = [],
    } = (await callImageStore({ type: 'PUSH_IMAGE', push_image }, session)).push_image ?? {};
    if (image !== undefined || missing_layers.length > 0) return { image, missing_layers, omitted_roles };
  }
  throw new MesoError('TIMEOUT', `cannot push ${name}: the other masters did not copy it within 30 minutes`, {
    suggestions: ['mesoctl master list'],
  });
}

/** Warns if a new repository has fewer roles than in 0.3.0. `source` has the arguments with which `image push` finds the image. */
export function warnOfOmittedRoles(
  { image, omittedRoles }: PushedImage,
  source: readonly string[],
  { console }: ClusterSession,
) {
  if (omittedRoles.length === 0) return;
  const { repository, roles = [] } = image;
  const command = sh`mesoctl image push ${source} --role ${formatRolesWith(roles, omittedRoles)}`;
  console.printMessage(
    `warning: only role ${roles.join(',')} may run the images of ${repository}, whereas version 0.3.0 also allowed ${omittedRoles.join(',')}. For that: ${command}`,
  );
}

class ImagePush {
  readonly progress: Progress;
  readonly #measured = new Map<string, ArchivedLayer>();
  #uploadedBytes = 0;
  #rounds = 0;

  constructor(
    private readonly archive: ImageArchive,
    private readonly target: PushTarget,
    private readonly session: ClusterSession,
  ) {
    this.progress = new Progress(session.console, `Pushing ${target.name}`, session.nowMs);
  }

  async run(): Promise<PushedImage> {
    const { archive, session } = this;
    for (;;) {
      const layer_sizes = [...this.#measured.values()].map(({ digest, size }) => ({ digest, size }));
      const result = await requestPush(archive.config, layer_sizes, this.target, session);
      const { image, missing_layers, omitted_roles: omittedRoles } = result;
      if (image !== undefined)
        return { image, reference: formatClusterImageName(image), uploadedBytes: this.#uploadedBytes, omittedRoles };
      const layers = await Promise.all(missing_layers.map((digest) => archive.layer(digest)));
      // Uploads only if the request included the sizes of all missing layers, because the leader must reserve space
      // first. Otherwise the next iteration sends those sizes.
      if (layers.every(({ digest }) => this.#measured.has(digest))) await this.#uploadAll(layers);
      for (const layer of layers) this.#measured.set(layer.digest, layer);
    }
  }

  async #uploadAll(layers: readonly ArchivedLayer[]): Promise<void> {
    const show = (text: string) => this.progress.update(`Pushing ${this.target.name}: ${text}`);
    const total = formatBytes(layers.reduce((sum, { file }) => sum + file.size, 0));
    let read = 0;
    const onRead = (bytes: number) => {
      read += bytes;
      show(`${formatBytes(read)} of ${total}`);
    };
    const permits = new Semaphore(MAX_CONCURRENT_UPLOADS);
    const failed = new AbortController();
    const upload = (layer: ArchivedLayer) =>
      this.#upload(layer, onRead, failed.signal).catch((error: unknown) => failed.abort(error));
    await Promise.all(layers.map((layer) => permits.run(() => upload(layer))));
    if (!failed.signal.aborted) return show('copying to the other masters');
    const error = connectionFailureToError(failed.signal.reason, `the upload of ${this.target.name}`, true);
    if (!isTransient(error, 'imageUpload') || ++this.#rounds === MAX_UPLOAD_ROUNDS) throw error;
  }

  async #upload(layer: ArchivedLayer, onRead: (bytes: number) => void, signal: AbortSignal): Promise<void> {
    const chunks = counted(gzipped(layer, onRead), (bytes) => {
      this.#uploadedBytes += bytes;
    });
    const response = await sendFollowingRedirect({
      address: assertPresent(this.session.client.master, 'the leader has just responded'),
      method: 'PUT',
      path: `${LAYER_UPLOAD_PATH}/${this.target.name}@${layer.digest}`,
      headers: { 'Content-Type': 'application/gzip' },
      upload: { chunks, idleTimeoutMs: STALL_TIMEOUT_MS },
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      responseTimeoutMs: STALL_TIMEOUT_MS,
      access: accessForRole('master', this.session.access),
      signal,
    });
    if (response.status !== 200) throw explainStoreError(await readResponseError(response, 'the upload'));
    response.body.resume();
  }
}

async function* gzipped({ compression, file }: ArchivedLayer, onRead: (bytes: number) => void): ByteStream {
  const bytes = counted(file.bytes(), onRead);
  if (compression === 'gzip') return yield* bytes;
  const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: 256 * 1024 });
  yield* pipeline(decompress(bytes, compression), gzip, () => undefined);
}

async function* counted(source: ByteStream, onBytes: (count: number) => void): ByteStream {
  for await (const chunk of source) {
    onBytes(chunk.length);
    yield chunk;
  }
}
