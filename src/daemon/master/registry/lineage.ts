/**
 * Tracks the cluster that this one was restored from, whose agents may re-register here. Only the master whose
 * directory was created from the snapshot knows it. An open cluster does not replicate it as a record, so that it can
 * be downgraded to a release without records. Secured clusters do (authority/cluster-line.ts).
 */
import type { LeadershipPicture } from '../../../raft/node/protocol.js';

export class Lineage {
  #picture: Pick<LeadershipPicture, 'clusterId' | 'predecessorId'> | undefined;

  /** This master's cluster id. Empty if it is in no cluster, and undefined until that is known. */
  get clusterId(): string | undefined {
    return this.#picture && (this.#picture.clusterId ?? '');
  }

  onPicture(picture: Pick<LeadershipPicture, 'clusterId' | 'predecessorId'>): void {
    this.#picture = picture;
  }

  includes(clusterId: string): boolean {
    return clusterId === this.#picture?.predecessorId;
  }
}
