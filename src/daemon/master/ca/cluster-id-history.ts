/**
 * Records the ids of this cluster and of the clusters that it was restored from. An agent that was admitted to any of
 * them may re-register with its tasks if it presents a certificate of this cluster. Snapshots include the ids.
 */
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { RecordStore } from '../registry/record-store.js';

const KIND = 'cluster';

export class ClusterIdHistory {
  readonly #records: RecordStore;
  readonly #logger: Logger;

  constructor(records: RecordStore, logger: Logger) {
    this.#records = records;
    this.#logger = logger;
  }

  has(clusterId: string): boolean {
    return this.#records.get(KIND, clusterId) !== undefined;
  }

  /** Persists a cluster id. Leader only. After a failure, the next leader retries. */
  async add(clusterId: string): Promise<void> {
    if (this.has(clusterId)) return;
    try {
      const result = await this.#records.change([{ kind: KIND, id: clusterId, value: Buffer.alloc(0) }]);
      if (!result.ok)
        this.#logger.warn({ clusterId, reason: result.message }, 'registry rejected the cluster id record');
    } catch (error) {
      this.#logger.debug({ clusterId, reason: getErrorMessage(error) }, 'failed to persist the cluster id');
    }
  }
}
