/** Tracks the terminal modes that a program changes, so that they can be reset if the program does not reset them. */
const ESCAPE = '\u001b';

/** Default values of xterm's private modes. */
const DEFAULT_MODES: ReadonlyMap<string, 'h' | 'l'> = new Map([
  ...['7', '25'].map((mode) => [mode, 'h'] as const),
  // Keyboard and mouse modes.
  ...['1', '9', '1000', '1002', '1003', '1004', '1005', '1006', '1015', '1016', '2004'].map((m) => [m, 'l'] as const),
  // Screen modes are reset last, because the main screen returns in the state in which it was left.
  ...['2026', '47', '1047', '1049'].map((mode) => [mode, 'l'] as const),
]);
const RESET_KEYPAD = '\u001b>';
const RESET_MODIFY_KEYS = '\u001b[>4m';

/** Matches changes to private modes, the keypad mode and modifyOtherKeys. */
const CHANGE = new RegExp(String.raw`${ESCAPE}(?:\[\?([\d;]+)([hl])|([=>])|\[>4(?:;(\d?))?m)`, 'g');
const UNFINISHED = new RegExp(String.raw`${ESCAPE}(?:\[[?>]?[\d;]{0,40})?$`);

export class TerminalModeTracker {
  /** The escape sequences that reset the changed modes. */
  readonly #changed = new Set<string>();
  #unfinished = '';

  /** Scans a chunk of output. Escape sequences may span chunks. */
  push(output: Uint8Array): void {
    const bytes = Buffer.from(output.buffer, output.byteOffset, output.length);
    if (this.#unfinished === '' && !bytes.includes(ESCAPE)) return;
    const text = this.#unfinished + bytes.toString('latin1');
    this.#unfinished = UNFINISHED.exec(text)?.[0] ?? '';
    for (const [, modes, value, keypad, keys] of text.matchAll(CHANGE)) {
      if (modes !== undefined) for (const mode of modes.split(';')) this.#onMode(mode, value);
      else if (keypad !== undefined) this.#note(RESET_KEYPAD, keypad === '=');
      else this.#note(RESET_MODIFY_KEYS, Number(keys ?? 0) > 0);
    }
  }

  /** Returns the sequences that reset all changed modes, or an empty string. */
  undo(): string {
    const first = [...DEFAULT_MODES].map(([mode, value]) => sequenceOf(mode, value));
    const changes = [RESET_MODIFY_KEYS, RESET_KEYPAD, ...first].filter((sequence) => this.#changed.has(sequence));
    return changes.length === 0 ? '' : `\u001b[0m${changes.join('')}`;
  }

  #onMode(mode: string, value: string | undefined): void {
    const first = DEFAULT_MODES.get(mode);
    if (first !== undefined) this.#note(sequenceOf(mode, first), value !== first);
  }

  #note(undoing: string, isChanged: boolean): void {
    if (isChanged) this.#changed.add(undoing);
    else this.#changed.delete(undoing);
  }
}

function sequenceOf(mode: string, value: 'h' | 'l'): string {
  return `\u001b[?${mode}${value}`;
}
