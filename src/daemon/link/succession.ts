/**
 * Decides whether an agent may move to an unsecured cluster that was restored from a snapshot of its own. Without
 * certificates, any master can make that claim. The agent therefore moves only if it has tried every known master since
 * the claim, and none that responded could belong to the old cluster. The state is reset when a link is established.
 */

/** Marks a master that responded without a cluster id, and so may belong to the old cluster. */
const UNKNOWN = Symbol('unknown');

export class Succession {
  readonly #masters: () => readonly string[];
  /** Reported cluster id by address. Undefined means no response, and '' a master without a cluster. */
  readonly #heard = new Map<string, string | undefined | typeof UNKNOWN>();
  #offeredId: string | undefined;

  constructor(masters: () => readonly string[]) {
    this.#masters = masters;
  }

  noteSilence(address: string): void {
    this.#heard.set(address, undefined);
  }

  /** Records a master's response. `clusterId` is undefined if it reported none. */
  noteAnswer(address: string, clusterId: string | undefined): void {
    this.#heard.set(address, clusterId ?? UNKNOWN);
  }

  /**
   * Records that `address` claims to lead `newId`, restored from `oldId`. Returns whether the agent may move now;
   * otherwise it keeps trying the other masters.
   */
  onOffer({ address, oldId, newId }: Offer): boolean {
    // Earlier responses may predate the loss of the old masters.
    if (newId !== this.#offeredId) this.#heard.clear();
    this.#offeredId = newId;
    this.#heard.set(address, newId);
    if (!this.#masters().every((master) => this.#heard.has(master))) return false;
    const isOldAlive = [...this.#heard.values()].some((word) => word === UNKNOWN || word === oldId);
    // Start another round, because the old master may be gone by then.
    if (isOldAlive) this.#heard.clear();
    return !isOldAlive;
  }

  /** Resets the state after a master has accepted the agent. */
  forget(): void {
    this.#heard.clear();
    this.#offeredId = undefined;
  }
}

export interface Offer {
  readonly address: string;
  readonly oldId: string;
  readonly newId: string;
}
