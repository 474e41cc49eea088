/** Detects the detach sequence Ctrl-p Ctrl-q across input chunks. A trailing Ctrl-p is held back until the next key. */
const CTRL_P = 0x10;
const CTRL_Q = 0x11;

export class DetachKeyDetector {
  #isHeld = false;

  /** Returns the input to forward, and whether to detach afterwards. */
  push(typed: Buffer): { readonly data: Buffer; readonly leaves: boolean } {
    const bytes = this.#isHeld ? Buffer.concat([Buffer.of(CTRL_P), typed]) : typed;
    const at = bytes.indexOf(Buffer.of(CTRL_P, CTRL_Q));
    this.#isHeld = at < 0 && bytes.at(-1) === CTRL_P;
    if (at >= 0) return { data: bytes.subarray(0, at), leaves: true };
    return { data: this.#isHeld ? bytes.subarray(0, -1) : bytes, leaves: false };
  }
}
