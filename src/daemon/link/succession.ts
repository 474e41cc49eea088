/**
 * Whether an agent goes over to an open cluster that was restored from a snapshot of its own. Anybody can say so, without a certificate: it goes only
 * when every known master was asked since the offer, and none that answers may be of the old cluster. Bookkeeping of what the masters say of themselves; nothing of it outlives a link.
 */

/** Of a master that answers and does not say of which cluster it is: it may be of the old one. */
const UNKNOWN = Symbol('unknown');

export class Succession {
  readonly #masters: () => readonly string[];
  /** By address. undefined: nobody answered there; '': a master that is in no cluster. */
  readonly #heard = new Map<string, string | undefined | typeof UNKNOWN>();
  #offeredId: string | undefined;

  constructor(masters: () => readonly string[]) {
    this.#masters = masters;
  }

  noteSilence(address: string): void {
    this.#heard.set(address, undefined);
  }

  /** `clusterId` undefined: it did not say. */
  noteAnswer(address: string, clusterId: string | undefined): void {
    this.#heard.set(address, clusterId ?? UNKNOWN);
  }

  /** The master at `address` leads `newId`, which follows `oldId`. Returns whether the agent may follow now; if not, it goes on asking the others. */
  onOffer({ address, oldId, newId }: Offer): boolean {
    // What was heard before may be from the time before the old masters were lost.
    if (newId !== this.#offeredId) this.#heard.clear();
    this.#offeredId = newId;
    this.#heard.set(address, newId);
    if (!this.#masters().every((master) => this.#heard.has(master))) return false;
    const isOldAlive = [...this.#heard.values()].some((word) => word === UNKNOWN || word === oldId);
    // All are asked anew: whoever answered may be gone by then.
    if (isOldAlive) this.#heard.clear();
    return !isOldAlive;
  }

  /** A master took the agent in. */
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
