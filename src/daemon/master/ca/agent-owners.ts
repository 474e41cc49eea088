/**
 * Tracks which node registered each agent id. Without this, any node with a valid certificate could impersonate an
 * agent whose id it knows. The owner is persisted while the agent receives its id, and is held in memory until the
 * write is durable.
 *
 * Invariant: the first node to register an agent owns it. Only a join token that names the agent can transfer
 * ownership.
 */
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { RecordKey, RecordStore } from '../registry/record-store.js';
import { readNodeRecords } from './node-records.js';

const KIND = 'agent-owner';
/** Maximum number of deletions in one call of `prune`, which is one registry change. */
const MAX_PRUNED_RECORDS = 500;

export class AgentIdNodeBindings {
  readonly #records: RecordStore;
  readonly #logger: Logger;
  /** Owner node ids that are not persisted yet, by agent id. */
  readonly #claims = new Map<string, string>();
  readonly #pendingWrites = new Set<string>();
  /**
   * When `prune` first saw that a record's agent is no longer in the registry, in monotonic ms. The key is the record's
   * agent id or node id.
   */
  #unusedSinceMs = new Map<string, number>();

  constructor(records: RecordStore, logger: Logger) {
    this.#records = records;
    this.#logger = logger;
  }

  /** Returns the id of the owning node, or undefined if the agent never registered or did so without a certificate. */
  ownerOf(agentId: string): string | undefined {
    const stored = this.#records.get(KIND, agentId);
    return stored === undefined ? this.#claims.get(agentId) : Buffer.from(stored).toString('utf8');
  }

  /** Records `nodeId` as the agent's owner, unless the agent already has one. */
  claim(agentId: string, nodeId: string): void {
    if (this.#records.get(KIND, agentId) !== undefined || this.#pendingWrites.has(agentId)) return;
    const owner = this.#claims.get(agentId) ?? nodeId;
    this.#claims.set(agentId, owner);
    this.#pendingWrites.add(agentId);
    void this.#write(agentId, owner);
  }

  /**
   * Deletes the owner and node records that have had no agent in the registry for `graceMs`, during which an operator
   * can still revoke the node. A revoked node keeps its record, because that is what locks it out. `nowMs` is monotonic.
   */
  async prune(isKnown: (agentId: string) => boolean, nowMs: number, graceMs: number): Promise<void> {
    const agentIds = [...this.#records.all(KIND).keys()];
    const inUse = new Set([...agentIds.filter(isKnown).map((id) => this.ownerOf(id)), ...this.#claims.values()]);
    const nodes = [...readNodeRecords(this.#records)].filter(
      ([id, { revoked_at: revokedAt, role }]) => role === 'AGENT' && revokedAt === undefined && !inUse.has(id),
    );
    const unused: RecordKey[] = [
      ...agentIds.filter((id) => !isKnown(id)).map((id) => ({ kind: KIND, id }) as const),
      ...nodes.map(([id]) => ({ kind: 'node', id }) as const),
    ];
    const since = new Map(unused.map(({ id }) => [id, this.#unusedSinceMs.get(id) ?? nowMs]));
    this.#unusedSinceMs = since;
    const expected = unused
      .filter(({ id }) => nowMs - (since.get(id) ?? nowMs) >= graceMs)
      .slice(0, MAX_PRUNED_RECORDS)
      .map(({ id, kind }) => ({ kind, id, value: this.#records.get(kind, id) }));
    if (expected.length === 0) return;
    try {
      // Passing `expected` makes the deletion fail if a node was revoked in the meantime. The next `prune` retries.
      await this.#records.change(
        expected.map((record) => ({ ...record, value: undefined })),
        expected,
      );
    } catch (error) {
      this.#logger.debug({ reason: getErrorMessage(error) }, 'failed to delete the records of removed agents');
    }
  }

  /** Persists the owner. A failed write is retried at the agent's next registration. */
  async #write(agentId: string, owner: string): Promise<void> {
    const record = { kind: KIND, id: agentId } as const;
    try {
      const result = await this.#records.change(
        [{ ...record, value: Buffer.from(owner, 'utf8') }],
        [{ ...record, value: undefined }],
      );
      if (!result.ok)
        this.#logger.warn({ agentId, reason: result.message }, 'registry rejected the owner record of an agent');
      if (this.#records.get(KIND, agentId) !== undefined) this.#claims.delete(agentId);
    } catch (error) {
      this.#logger.debug({ agentId, reason: getErrorMessage(error) }, 'failed to persist the owner record of an agent');
    } finally {
      this.#pendingWrites.delete(agentId);
    }
  }
}
