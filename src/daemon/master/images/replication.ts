/** Copies blobs between masters: for a push before its commit, and in the background for a master that lacks some. */
import { addAbortSignal } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { Logger } from '../../../base/system/logger.js';
import { Semaphore } from '../../../base/system/semaphore.js';
import { readBody } from '../../../client/http-request.js';
import type { RaftMemberView } from '../../../raft/node/protocol.js';
import type { SizedBlob } from '../../../wire/cluster-images.js';
import { type MasterRequestOptions, sendToMaster } from '../registry/master-request.js';
import type { Registry } from '../registry/registry.js';
import type { BlobStore } from './blob-store.js';

/**
 * The path for replication between masters. A POST takes a `ReplicaRequest`, and a GET with `/DIGEST` appended
 * downloads a blob.
 */
export const REPLICAS_PATH = '/api/mesoctl/v1/replicas';

export interface ReplicaRequest {
  readonly blobs: readonly SizedBlob[];
  /**
   * Whether the receiving master should download its missing and corrupt blobs. It waits at most `BRIEF_WAIT_MS` for
   * the downloads before it responds.
   */
  readonly fetches: boolean;
}

interface ReplicaStatus {
  readonly missing: readonly string[];
  /** Why the master cannot get the missing blobs. */
  readonly failure?: string | undefined;
}

const BRIEF_WAIT_MS = 2_000;
const RESPONSE_TIMEOUT_MS = 10_000;
export const TRANSFER_STALL_MS = 60_000;
const MAX_STATUS_BYTES = 16 << 20;

export interface ReplicationOptions extends MasterRequestOptions {
  readonly logger: Logger;
  readonly registry: Pick<Registry, 'members'>;
}

/**
 * Waits up to `BRIEF_WAIT_MS` for all promises, and resolves to undefined on timeout. The work continues in the
 * background, and the client polls again.
 */
export function waitBriefly<T>(work: readonly Promise<T>[]): Promise<T[] | undefined> {
  return Promise.race([Promise.all(work), delay(BRIEF_WAIT_MS, undefined, { ref: false })]);
}

export class BlobReplication {
  /** The running downloads by digest. Each resolves to the cause of its failure, or to undefined. */
  readonly #fetches = new Map<string, Promise<string | undefined>>();
  readonly #permits = new Semaphore(4);

  constructor(
    private readonly blobs: BlobStore,
    private readonly options: ReplicationOptions,
  ) {}

  async answer({ blobs, fetches }: ReplicaRequest): Promise<ReplicaStatus> {
    const missing = new Set(blobs.map(({ digest }) => digest));
    let failure: string | undefined;
    const fetchOne = async (blob: SizedBlob) => {
      this.blobs.retain(blob.digest);
      const cause = (await this.blobs.verify(blob.digest)) ? undefined : await this.#fetchOnce(blob);
      if (cause === undefined) missing.delete(blob.digest);
      else failure = cause;
    };
    if (fetches) await waitBriefly(blobs.map(fetchOne));
    else for (const digest of await this.blobs.list()) missing.delete(digest);
    return { missing: [...missing], failure };
  }

  /**
   * Asks every voting master to fetch the blobs. Resolves to true as soon as a majority has them, to false if the
   * copies are still in progress, and to a rejection if too many masters failed for a majority.
   */
  async copyToMajority(blobs: readonly SizedBlob[]): Promise<boolean | Rejection> {
    const voters = (await this.#members()).filter(({ role }) => role === 'voter');
    const majority = Math.floor(voters.length / 2) + 1;
    const failures: string[] = [];
    let complete = 0;
    await new Promise((resolve) => {
      const requests = voters.map(async (member) => {
        const { failure, missing } = await this.#query(member, { blobs, fetches: true });
        if (failure !== undefined) failures.push(`master ${member.name}: ${failure}`);
        else if (missing.length === 0 && ++complete === majority) resolve(undefined);
      });
      void Promise.all(requests).then(resolve);
    });
    if (voters.length - failures.length >= majority) return complete >= majority;
    return reject('conflict', `a majority of the masters must store it, but these cannot: ${failures.join('; ')}`);
  }

  /**
   * Asks all masters which of `blobs` they have. Returns a function that maps a blob to the reachable masters that
   * store it.
   */
  async locate(blobs: readonly SizedBlob[]): Promise<(blob: SizedBlob) => readonly RaftMemberView[]> {
    const statuses = await Promise.all(
      (blobs.length === 0 ? [] : await this.#members()).map(async (member) => ({
        member,
        missing: new Set((await this.#query(member, { blobs, fetches: false })).missing),
      })),
    );
    return ({ digest }) => statuses.flatMap(({ member, missing }) => (missing.has(digest) ? [] : member));
  }

  /** Fetches the blobs that only other masters have, one at a time, so that pushes are not delayed. */
  async repair(blobs: readonly SizedBlob[]): Promise<void> {
    const stored = await this.blobs.list();
    const missing = blobs.filter(({ digest }) => !stored.has(digest));
    const mastersWith = await this.locate(missing);
    let reason: string | undefined;
    for (const blob of missing) if (mastersWith(blob).length > 0) reason = (await this.#fetchOnce(blob)) ?? reason;
    if (reason !== undefined && !this.options.signal.aborted)
      this.options.logger.warn({ reason }, 'failed to copy image layers from other masters; retrying');
  }

  #fetchOnce(blob: SizedBlob): Promise<string | undefined> {
    const running =
      this.#fetches.get(blob.digest) ??
      this.#permits
        .run(() => this.#fetch(blob))
        .catch(getErrorMessage)
        .finally(() => this.#fetches.delete(blob.digest));
    this.#fetches.set(blob.digest, running);
    return running;
  }

  async #fetch(blob: SizedBlob): Promise<string | undefined> {
    if ((await this.blobs.list()).has(blob.digest)) return undefined;
    await this.blobs.requireSpace(blob.size);
    const others = (await this.#members()).filter(({ isSelf }) => !isSelf);
    let failure: string | undefined;
    for (const member of others.sort((a, b) => Number(b.isLeader) - Number(a.isLeader)))
      try {
        const { body } = await sendToMaster(member, this.options, `${REPLICAS_PATH}/${blob.digest}`);
        body.setTimeout(TRANSFER_STALL_MS, () => body.destroy());
        await this.blobs.write(blob, addAbortSignal(this.options.signal, body)).finally(() => body.destroy());
        return undefined;
      } catch (error) {
        failure ??= `cannot copy ${blob.digest} from ${member.name}: ${getErrorMessage(error)}`;
      }
    return failure ?? `no master has ${blob.digest}`;
  }

  /**
   * Asks a master which blobs it is missing. Never rejects: if the request fails, all blobs are reported as missing.
   */
  async #query(member: RaftMemberView, request: ReplicaRequest): Promise<ReplicaStatus> {
    try {
      if (member.isSelf) return await this.answer(request);
      const json = JSON.stringify(request, ['blobs', 'digest', 'size', 'fetches']);
      const response = await sendToMaster(member, this.options, REPLICAS_PATH, json);
      const body = await readBody(response, { maxBytes: MAX_STATUS_BYTES, timeoutMs: RESPONSE_TIMEOUT_MS });
      return JSON.parse(body.toString()) as ReplicaStatus;
    } catch (error) {
      return { missing: request.blobs.map(({ digest }) => digest), failure: getErrorMessage(error) };
    }
  }

  async #members(): Promise<readonly RaftMemberView[]> {
    return (await this.options.registry.members()).members;
  }
}
