/** Tracks the containers that can write to persistent volumes, and raises those volumes periodically. See DESIGN.md. */
import type { Clock } from '../../../base/clock.js';
import { Poller } from '../../monitoring/poller.js';
import { type Volume, volumeKey } from '../volume.js';
import type { VolumeIdentities } from './volume-identities.js';

/** Interval of the search for the first file of a volume. */
const POLL_INTERVAL_MS = 5_000;
const RAISE_INTERVAL_MS = 60_000;

export class VolumeWriters {
  /**
   * The writable volumes by container id. It has only admitted launches and containers that were found running, because
   * the end of any other container must not raise an older disk.
   */
  readonly #volumes = new Map<string, readonly Volume[]>();
  readonly #poller = new Poller({
    intervalMs: POLL_INTERVAL_MS,
    poll: () => this.poll(),
    isNeeded: () => this.#volumes.size > 0,
  });
  #raisedAtMs = 0;

  constructor(
    private readonly identities: Pick<
      VolumeIdentities,
      'flush' | 'recordFirstFiles' | 'recordLastWrite' | 'recordWrites'
    >,
    private readonly clock: Clock,
  ) {}

  /** Sets the volumes that a container can write to. Raises those that have lost their last writer. */
  set(containerId: string, volumes: readonly Volume[]): void {
    const before = this.#volumes.get(containerId);
    if (this.#volumes.size === 0) this.#raisedAtMs = this.clock.now().monotonicMs;
    if (volumes.length === 0) this.#volumes.delete(containerId);
    else {
      this.#volumes.set(containerId, volumes);
      this.#poller.begin();
    }
    if (before === undefined) return;
    const written = this.#listWritten();
    // Each raise is queued at once, so that it precedes the volume's next launch, import or deletion.
    for (const volume of before) if (!written.has(volumeKey(volume))) void this.identities.recordLastWrite(volume);
  }

  poll(): Promise<void> {
    const volumes = [...this.#listWritten().values()];
    const { monotonicMs } = this.clock.now();
    if (monotonicMs - this.#raisedAtMs < RAISE_INTERVAL_MS) return this.identities.recordFirstFiles(volumes);
    this.#raisedAtMs = monotonicMs;
    return this.identities.recordWrites(volumes);
  }

  async close(): Promise<void> {
    await this.#poller.close();
    await this.identities.flush();
  }

  #listWritten(): ReadonlyMap<string, Volume> {
    return new Map([...this.#volumes.values()].flat().map((volume) => [volumeKey(volume), volume]));
  }
}
