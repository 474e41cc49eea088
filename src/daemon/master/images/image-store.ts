/**
 * A master's store of pushed images; see DESIGN.md. Methods that write to the registry reject with the same errors as
 * `Registry.propose`.
 */
import { join } from 'node:path';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { formatBytes } from '../../../base/text/format.js';
import { computeSha256Digest } from '../../../runtime/provision/digest.js';
import type { Caller } from '../../../security/caller.js';
import type { SecretAction } from '../../../security/rules/actions.js';
import type { Approver } from '../../../security/rules/approver.js';
import { formatClusterManifest, parseClusterImageName, type SizedBlob } from '../../../wire/cluster-images.js';
import type * as images from '../../../wire/gen/mesoctl-images.js';
import type { Reading } from '../../../wire/monitored-limits.js';
import { readTeams } from '../accounts/account-records.js';
import type { RecordValue } from '../registry/record-store.js';
import type { Registry } from '../registry/registry.js';
import { describeOlderMaster, FEATURE_LEVEL_OF_FORMAT, IMAGES_FEATURE_LEVEL } from '../registry/registry-codec.js';
import { failedResultToRejection } from '../registry/registry-result.js';
import { isOutsider, readProjectClaims } from '../secrets/name-owners.js';
import { type BlobSource, BlobStore, UNCOMMITTED_MS } from './blob-store.js';
import { blobsOf, IMAGE_RECORDS, ImageCatalog, imageIdOf, REPOSITORY_RECORDS, totalSizeOf } from './image-records.js';
import {
  chooseRoles,
  findExceededImageLimit,
  findOmittedImageRoles,
  MAX_IMAGE_BYTES,
  type ParsedPush,
  parsePush,
  readImageLimits,
} from './push-rules.js';
import { BlobReplication, type ReplicationOptions, waitBriefly } from './replication.js';

const MAINTENANCE_INTERVAL_MS = 30_000;
const MAX_CHANGES_PER_ENTRY = 1_000;
/** The minimum interval between integrity checks of a served blob, so that it is not hashed on every pull. */
const SERVED_VERIFY_MS = 60_000;
const LIMIT_ADVICE =
  'Run "mesoctl image prune --cluster --keep-earlier 3", which gives up older rollbacks, and remove old tags with "mesoctl image delete". An admin can raise a team\'s "share" or --image-store-limit';

interface ImageStoreOptions extends ReplicationOptions {
  readonly clock: Clock;
  readonly approver: Approver;
  readonly config: { readonly workDir: string; readonly imageStoreLimitBytes: number };
  readonly registry: Pick<Registry, 'members' | 'queryStore' | 'readBarrier' | 'readFormat' | 'records'>;
}

/**
 * One account's permission to upload one blob. The blob's size counts against the storage limits even before the
 * upload.
 */
interface Reservation extends SizedBlob {
  readonly principal: string | undefined;
  readonly repository: string;
  readonly roles: readonly string[];
  /** Serializes the uploads of this blob, because concurrent ones would take more space than is reserved. */
  readonly uploads: Semaphore;
  state: 'reserved' | 'uploading' | 'uploaded';
  expiresAtMs: number;
}

type PushPlan =
  | { readonly missing_layers: string[] }
  | { readonly image: images.StoredImage; readonly roles: string[]; readonly omitted_roles: string[] | undefined };

export class ImageStore {
  readonly blobs: BlobStore;
  readonly catalog: ImageCatalog;
  readonly replication: BlobReplication;
  readonly #options: ImageStoreOptions;
  readonly #reservations = new Map<string, Reservation>();
  /** Serializes the checks and registry writes of pushes and prunes. */
  readonly #decisions = new Semaphore(1);
  readonly #maintenance = new Semaphore(1);
  #hasLeader = false;

  constructor(options: ImageStoreOptions) {
    const { clock, config, registry, signal } = options;
    this.#options = options;
    this.blobs = new BlobStore(join(config.workDir, 'image-blobs'), clock, options.logger);
    this.catalog = new ImageCatalog(registry.records);
    this.replication = new BlobReplication(this.blobs, options);
    registry.records.onChange((changed) => changed.some(({ kind }) => kind === 'image') && void this.maintain());
    const timer = setInterval(() => void this.maintain(), MAINTENANCE_INTERVAL_MS).unref();
    signal.addEventListener('abort', () => clearInterval(timer), { once: true });
  }

  readLimits(): Reading[] {
    const { config, registry } = this.#options;
    return readImageLimits(this.#usageByRepository(), config.imageStoreLimitBytes, readTeams(registry.records));
  }

  onLeadership(hasLeader: boolean): void {
    this.#hasLeader = hasLeader;
    void this.maintain();
  }

  /**
   * Deletes expired blobs and fetches missing ones. Does nothing without a leader, because this master's records may
   * then be stale. Never rejects.
   */
  async maintain(): Promise<void> {
    const { clock, logger, signal } = this.#options;
    if (!this.#hasLeader || this.#maintenance.queueLength > 0) return;
    const run = async () => {
      this.#cancelReservations(({ expiresAtMs }) => expiresAtMs <= clock.now().monotonicMs);
      const reserved = new Set(Array.from(this.#reservations.values(), ({ digest }) => digest));
      await this.blobs.sweep((digest) => this.catalog.blobs.has(digest) || reserved.has(digest));
      await this.replication.repair([...this.catalog.blobs.values()]);
    };
    await this.#maintenance.run(run, signal).catch((error: unknown) => {
      if (!signal.aborted) logger.warn({ reason: getErrorMessage(error) }, 'failed to maintain the image store');
    });
  }

  /**
   * Verifies a blob that was just served. A corrupt blob is fetched again from another master, so that the client's
   * retry succeeds. Never rejects.
   */
  async verifyServed(digest: string): Promise<void> {
    if (!(await this.blobs.verify(digest, SERVED_VERIFY_MS).catch(() => false))) await this.maintain();
  }

  /**
   * Advances a push by one step: reports missing layers, or replicates and commits the image. An empty result means
   * that the client must call again. A rejection's message states only the cause.
   */
  async push(request: images.PushImage, caller: Caller): Promise<images.PushImageResult | Rejection> {
    const push = (await this.#checkMasters()) ?? parsePush(request);
    if (isRejection(push)) return push;
    const plan = await this.#decisions.run(() => this.#plan(push, caller));
    if (isRejection(plan)) return plan;
    const missing = 'image' in plan ? [] : plan.missing_layers;
    const reused = 'image' in plan ? [push.configBlob.digest, ...push.layers] : push.layers;
    const intact = await waitBriefly(reused.flatMap((one) => (missing.includes(one) ? [] : this.blobs.verify(one))));
    if (intact?.every(Boolean) !== true) return {};
    if (!('image' in plan)) return plan;
    const isCopied = await this.replication.copyToMajority(blobsOf(plan.image));
    if (isCopied !== true) return isCopied || {};
    return this.#decisions.run(async () => {
      const final = await this.#plan(push, caller);
      if (!('image' in final)) return final;
      const result = await this.#commit(final.image, final.roles, push.tag);
      return isRejection(result) ? result : { ...result, omitted_roles: final.omitted_roles };
    });
  }

  /** Stores a reserved blob. Returns false without a reservation. Throws like `BlobStore.write`. */
  async upload(id: string, caller: Caller, read: () => BlobSource): Promise<boolean> {
    const key = reservationKey(id, caller);
    const reservation = this.#reservations.get(key);
    if (reservation === undefined) return false;
    return reservation.uploads.run(async () => {
      if (reservation.state === 'uploaded') return true;
      if (this.#reservations.get(key) !== reservation) return false;
      reservation.state = 'uploading';
      try {
        await this.blobs.write(reservation, read());
        reservation.state = 'uploaded';
      } finally {
        if (reservation.state !== 'uploaded') this.#reservations.delete(key);
      }
      // Extend all reservations of the repository, so that the other layers of a slow push do not expire.
      for (const other of this.#reservations.values())
        if (other.repository === reservation.repository) other.expiresAtMs = this.#expiry();
      return true;
    });
  }

  async list({ name }: images.ListImages, caller: Caller): Promise<images.ClusterImage[]> {
    await this.#options.registry.readBarrier();
    const visible = this.#select(name, caller, 'view_secrets');
    if (name !== undefined) return visible.map((image) => this.catalog.describe(image));
    const mastersWith = await this.replication.locate([...this.catalog.blobs.values()]);
    const copiesOf = (image: images.StoredImage) => Math.min(...blobsOf(image).map((blob) => mastersWith(blob).length));
    return visible.map((image) => ({ ...this.catalog.describe(image), copies: copiesOf(image) }));
  }

  /**
   * Deletes the untagged images that are not in `keep`, and returns them. With `name`, first removes the matching tags,
   * and considers only that image. Without `name`, also keeps the images that a deployment may be about to use. `keep`
   * must include the images that tasks use.
   */
  prune({ keep, name }: images.PruneImages, caller: Caller): Promise<images.ClusterImage[] | Rejection> {
    return this.#decisions.run(async () => {
      const candidates = this.#select(name, caller, 'change_secrets');
      const named = name === undefined ? undefined : parseClusterImageName(name);
      if (isRejection(named)) return named;
      if (named === undefined) this.#cancelReservations(({ principal }) => principal === caller.principal);
      else if (candidates.length === 0)
        return reject('not-found', `cannot delete image ${name}: your roles do not own it`);
      const isRemoved = (tag: images.StoredRepository_Tag) =>
        named !== undefined && (named.digest ? tag.digest === named.digest : tag.name === (named.tag ?? 'latest'));
      const tagsOf = (repository: string) => this.catalog.repository(repository).tags.filter((tag) => !isRemoved(tag));
      const kept = new Set([...(keep ?? []), ...(named ? [] : this.#awaitingDeployment(candidates))]);
      const deleted = new Set(
        candidates.filter(
          (one) => !kept.has(imageIdOf(one)) && tagsOf(one.repository).every((tag) => tag.digest !== one.digest),
        ),
      );
      const remaining = new Set(this.catalog.all().flatMap((image) => (deleted.has(image) ? [] : image.repository)));
      const changed = new Set((named ? candidates : [...deleted]).map(({ repository }) => repository));
      const described = [...deleted].map((image) => this.catalog.describe(image));
      const failure = await this.#change([
        ...described.map((image) => IMAGE_RECORDS.record(imageIdOf(image), undefined)),
        ...[...changed].map((id) =>
          REPOSITORY_RECORDS.record(
            id,
            remaining.has(id) ? { ...this.catalog.repository(id), tags: tagsOf(id) } : undefined,
          ),
        ),
      ]);
      return failure ?? described;
    });
  }

  /**
   * Rejects the removal of a master that has the only copy of a blob. A master that does not respond can always be
   * removed, because a dead one must be replaceable.
   */
  async checkRemovalOf(master: string): Promise<Rejection | undefined> {
    const mastersWith = await this.replication.locate([...this.catalog.blobs.values()]);
    const isLastCopy = (blob: SizedBlob) => mastersWith(blob).length === 1 && mastersWith(blob)[0]?.name === master;
    const image = this.catalog.all().find((one) => blobsOf(one).some(isLastCopy));
    return (
      image &&
      reject(
        'conflict',
        `master ${master} has the last copy of image ${imageIdOf(image)}. Wait until another master has copied it, or delete the image`,
      )
    );
  }

  /**
   * Returns the ids of images that a deployment may be about to use: the newest image of each repository, if it was
   * pushed recently without a tag. A deployment references its images only after all its builds have finished.
   */
  #awaitingDeployment(sorted: readonly images.StoredImage[]): readonly string[] {
    const since = (this.#options.clock.now().unixMs - UNCOMMITTED_MS) / 1000;
    const newest = sorted.filter(({ repository }, index) => sorted[index - 1]?.repository !== repository);
    return newest.filter((image) => image.pushed_without_tag === true && image.pushed_at > since).map(imageIdOf);
  }

  /**
   * Returns the images on which the caller may perform `action`, limited to `name` if given. They are sorted by
   * repository, then newest first.
   */
  #select(name: string | undefined, caller: Caller, action: SecretAction): readonly images.StoredImage[] {
    return (name === undefined ? this.catalog.all() : [this.catalog.find(name) ?? []].flat())
      .filter(({ repository }) => this.#allows(caller, action, repository))
      .sort((a, b) => a.repository.localeCompare(b.repository) || b.pushed_at - a.pushed_at);
  }

  #allows(caller: Caller, action: SecretAction, repository: string): boolean {
    return this.#options.approver.approves(caller, action, { roles: this.catalog.repository(repository).roles });
  }

  async #describePusher(repository: string, caller: Caller) {
    const { approver, registry } = this.#options;
    const projectRole = (await readProjectClaims(registry, repository))[0]?.role;
    const [newest] = this.catalog
      .all()
      .filter((image) => image.repository === repository)
      .sort((a, b) => b.pushed_at - a.pushed_at);
    return {
      teams: readTeams(registry.records),
      boundRoles: caller.roles,
      projectRole,
      followsOutsider: isOutsider(registry.records, newest?.pushed_by, repository, projectRole),
      mayChange: (roles: readonly string[]) => approver.approves(caller, 'change_secrets', { roles }),
    };
  }

  /**
   * Authorizes a push. Once the sizes of all missing blobs are known, checks the limits and reserves space for those
   * blobs.
   */
  async #plan(push: ParsedPush, caller: Caller): Promise<PushPlan | Rejection> {
    const { clock, config } = this.#options;
    const { configBlob, exposed_ports, layers, platform, repository, tag } = push;
    const stored = await this.blobs.list();
    const pusher = await this.#describePusher(repository, caller);
    const before = this.catalog.repository(repository).roles;
    const roles = chooseRoles(push, before, pusher);
    if (isRejection(roles)) return roles;
    const declared = new Map(
      [...(push.layer_sizes ?? []), configBlob].map(({ digest, size }) => [digest, Number(size)]),
    );
    const missing = new Map<string, SizedBlob>();
    const blobs = [configBlob.digest, ...layers].map((digest) => {
      const size = stored.has(digest) ? this.#provenSizeOf(digest, repository, caller) : undefined;
      const blob = { digest, size: size ?? declared.get(digest) ?? 0 };
      if (size === undefined) missing.set(digest, blob);
      return blob;
    });
    const missing_layers = [...missing.keys()].filter((digest) => digest !== configBlob.digest);
    if (!missing_layers.every((digest) => declared.has(digest))) return { missing_layers };
    if (totalSizeOf(blobs) > MAX_IMAGE_BYTES)
      return reject(
        'conflict',
        `it has ${formatBytes(totalSizeOf(blobs))} uncompressed, and the limit is 10 GiB. Use a registry`,
      );
    const digest = computeSha256Digest(Buffer.from(formatClusterManifest(blobs)));
    const pushed = { pushed_at: clock.now().unixMs / 1000, pushed_by: caller.principal, pushed_without_tag: !tag };
    const image = { repository, digest, blobs, exposed_ports, platform, ...pushed };
    const exceeded = findExceededImageLimit(this.#usageWith(image, roles, tag), config.imageStoreLimitBytes, pusher);
    if (exceeded !== undefined) return reject('conflict', `${exceeded}. ${LIMIT_ADVICE}`);
    const failure = await this.#reserve([...missing.values()], push, roles, caller).catch(getErrorMessage);
    if (failure !== undefined) return reject('conflict', failure);
    if (missing_layers.length > 0) return { missing_layers };
    return {
      image,
      roles,
      omitted_roles: before.length === 0 ? findOmittedImageRoles(push, roles, pusher) : undefined,
    };
  }

  /**
   * Returns a blob's size if the caller has uploaded it to `repository` or may run an image that contains it. Otherwise
   * returns undefined, so that a caller that only knows the digest must upload the blob before using it.
   */
  #provenSizeOf(digest: string, repository: string, caller: Caller): number | undefined {
    const reservation = this.#reservations.get(reservationKey(imageIdOf({ repository, digest }), caller));
    if (reservation?.state === 'uploaded') return reservation.size;
    const { repositories = [], size } = this.catalog.blobs.get(digest) ?? {};
    return [...repositories].some((other) => this.#allows(caller, 'reuse_images', other)) ? size : undefined;
  }

  /** Reserves space for the missing blobs, and stores the config blob from the call. Throws like `BlobStore.write`. */
  async #reserve(missing: readonly SizedBlob[], push: ParsedPush, roles: string[], caller: Caller): Promise<undefined> {
    if (missing.length > 0) await this.blobs.requireSpace(totalSizeOf(missing));
    const owner = { repository: push.repository, roles, principal: caller.principal, expiresAtMs: this.#expiry() };
    for (const blob of missing) {
      const id = imageIdOf({ ...owner, ...blob });
      const key = reservationKey(id, caller);
      if (this.#reservations.get(key)?.state === 'uploading') continue;
      this.#reservations.set(key, { ...owner, ...blob, state: 'reserved', uploads: new Semaphore(1) });
      if (blob.digest === push.configBlob.digest) await this.upload(id, caller, () => [push.config]);
    }
  }

  #usageWith(image: images.StoredImage, roles: readonly string[], tag: string | undefined) {
    const usages = this.#usageByRepository();
    const before = usages.get(image.repository) ?? { roles, entries: new Map<string, number>() };
    usages.delete(image.repository);
    const entries = new Map(before.entries).set(imageIdOf(image), 0);
    if (tag !== undefined) entries.set(`${image.repository}:${tag}`, 0);
    for (const { digest, size } of blobsOf(image)) entries.set(digest, size);
    const reserved = Array.from(this.#reservations.values(), (one) => ({
      roles: one.roles,
      entries: new Map([[one.digest, one.size]]),
    }));
    return { others: [...usages.values(), ...reserved], before, after: { roles, entries } };
  }

  #usageByRepository() {
    const usages = new Map<string, { readonly roles: readonly string[]; readonly entries: Map<string, number> }>();
    for (const [id, { roles = [], tags = [] }] of REPOSITORY_RECORDS.entries(this.#options.registry.records))
      usages.set(id, { roles, entries: new Map(tags.map(({ name }) => [`${id}:${name}`, 0])) });
    for (const one of this.catalog.all()) usages.get(one.repository)?.entries.set(imageIdOf(one), 0);
    for (const { digest, repositories, size } of this.catalog.blobs.values())
      for (const id of repositories) usages.get(id)?.entries.set(digest, size);
    return usages;
  }

  async #commit(image: images.StoredImage, roles: string[], tag: string | undefined) {
    const { digest, repository } = image;
    const tags = this.catalog.repository(repository).tags.filter(({ name }) => name !== tag);
    if (tag !== undefined) tags.push({ name: tag, digest });
    const failure = await this.#change([
      IMAGE_RECORDS.record(imageIdOf(image), image),
      REPOSITORY_RECORDS.record(repository, { roles, tags }),
    ]);
    this.#cancelReservations((one) => this.catalog.blobs.get(one.digest)?.repositories.has(one.repository) === true);
    return failure ?? { image: this.catalog.describe(image) };
  }

  async #change(changes: readonly RecordValue[]): Promise<Rejection | undefined> {
    // Write in batches, to stay far below the size limit of a Raft log entry.
    for (let start = 0; start < changes.length; start += MAX_CHANGES_PER_ENTRY) {
      const result = await this.#options.registry.records.change(changes.slice(start, start + MAX_CHANGES_PER_ENTRY));
      if (!result.ok) return failedResultToRejection(result);
    }
    return undefined;
  }

  #cancelReservations(isCancelled: (reservation: Reservation) => boolean): void {
    for (const [key, reservation] of this.#reservations) {
      if (reservation.state === 'uploading' || !isCancelled(reservation)) continue;
      this.#reservations.delete(key);
      if (reservation.state === 'uploaded') this.blobs.release(reservation.digest);
    }
  }

  #expiry(): number {
    return this.#options.clock.now().monotonicMs + UNCOMMITTED_MS;
  }

  /**
   * Rejects unless all masters are known to support the image store, or the registry format already requires that
   * support. The second case lets a push succeed while a master is down.
   */
  async #checkMasters(): Promise<Rejection | undefined> {
    const { registry } = this.#options;
    const older = describeOlderMaster(await registry.members(), IMAGES_FEATURE_LEVEL, 'an image store');
    if (older === undefined) return undefined;
    const level = FEATURE_LEVEL_OF_FORMAT[(await registry.readFormat()).format] ?? 0;
    return level >= IMAGES_FEATURE_LEVEL ? undefined : reject('conflict', older);
  }
}

function reservationKey(blobId: string, { principal = '' }: Caller): string {
  return `${blobId} ${principal}`;
}
