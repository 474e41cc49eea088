/**
 * Tracks the id of the cluster from whose snapshot this cluster was restored, because that cluster's agents may
 * re-register here. Only the master that restored the snapshot knows the id. A secured cluster replicates it as a
 * record (src/daemon/master/ca/cluster-id-history.ts). An unsecured cluster does not, so that it can be downgraded to a
 * release without records.
 */
import type { LeadershipView } from '../../../raft/node/protocol.js';

export class ClusterLineage {
  #view: Pick<LeadershipView, 'clusterId' | 'predecessorId'> | undefined;

  /** This master's cluster id. Empty if it is in no cluster, and undefined until that is known. */
  get clusterId(): string | undefined {
    return this.#view && (this.#view.clusterId ?? '');
  }

  onLeadershipView(view: Pick<LeadershipView, 'clusterId' | 'predecessorId'>): void {
    this.#view = view;
  }

  includes(clusterId: string): boolean {
    return clusterId === this.#view?.predecessorId;
  }
}
