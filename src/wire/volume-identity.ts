/** What an agent records beside each persistent volume, and what a launch expects to find there. */

/** The content of a volume's identity file. The agent reports it only once it is on disk. */
export interface VolumeIdentity {
  readonly role: string;
  /** The persistence id. */
  readonly id: string;
  /**
   * The agent raises it, to at least the Unix time in ms, at each launch, backup and import, and periodically while a
   * task can write. A lower one than the agent has reported before therefore means that the disk is older.
   */
  readonly generation: number;
  /** When a task that can write last had the volume, or an import filled it, in Unix ms. */
  readonly writtenAt?: number | undefined;
  /** The generation at which the volume was last found without files after it had some. An import clears it. */
  readonly emptiedAt?: number | undefined;
  /** The generation that the last import set. */
  readonly importedAt?: number | undefined;
  /** The generation that the last clone for a backup task set. The agent does not report it to the master. */
  readonly backedUpAt?: number | undefined;
}

/** The agent refuses a launch if the volume is older than this, or was emptied later. It then raises no generation. */
export interface ExpectedVolume {
  /** The persistence id. */
  readonly id: string;
  /** The lowest acceptable generation. */
  readonly generation: number;
  /** The highest acceptable `emptiedAt`. Undefined accepts any. */
  readonly emptiedAt?: number | undefined;
}

/** Task label whose value is a JSON array of `ExpectedVolume`. Agents of earlier releases ignore it. */
export const EXPECTED_VOLUMES_LABEL = 'mesoctl.expected-volumes';

/** Label of the terminal status of a launch that was refused. Its value is a JSON array of the `VolumeIdentity` found. */
export const REFUSED_VOLUMES_LABEL = 'mesoctl.refused-volumes';
