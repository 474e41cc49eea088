/** Sends terminal sizes to Docker. Of the sizes that arrive during a request, only the latest is sent. */
import type { WindowSize } from '../../streams/frames.js';

export class Window {
  #next: WindowSize | undefined;
  #isTelling = false;

  /** `tell` sends one size. It rejects if the terminal no longer exists. */
  constructor(private readonly tell: (rows: number, columns: number) => Promise<void>) {}

  resize(size: WindowSize): void {
    this.#next = size;
    if (!this.#isTelling) void this.#tellAll();
  }

  async #tellAll(): Promise<void> {
    this.#isTelling = true;
    for (let size = this.#next; size !== undefined; size = this.#next) {
      this.#next = undefined;
      // Docker does not accept a zero size.
      if (size.rows > 0 && size.columns > 0) await this.tell(size.rows, size.columns).catch(() => undefined);
    }
    this.#isTelling = false;
  }
}
