/**
 * Tracks the cluster that this one was restored from, whose agents may re-register here. Only the master whose
 * directory was created from the snapshot knows it. An open cluster does not replicate it as a record, so that it can
 * be downgraded to a release without records. Secured clusters do (src/daemon/master/ca/cluster-id-history.ts).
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
