/** Log file of a bare-group.ts member. It is overwritten circularly, like a write-ahead log, so it never grows. */
import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs';

const FILE_BYTES = 16 * 1024 * 1024;

export class BareDisk {
  readonly #file: number;
  #position = 0;

  constructor(path: string) {
    this.#file = openSync(path, 'w');
    // Preallocate page by page. After a large write, Linux may use large pages and flush a whole one for each record.
    const page = Buffer.alloc(4096);
    for (let at = 0; at < FILE_BYTES; at += page.length) writeSync(this.#file, page);
    this.sync();
  }

  write(bytes: Buffer): void {
    if (this.#position + bytes.length > FILE_BYTES) this.#position = 0;
    this.#position += writeSync(this.#file, bytes, 0, bytes.length, this.#position);
  }

  sync(): void {
    fdatasyncSync(this.#file);
  }

  close(): void {
    closeSync(this.#file);
  }
}
