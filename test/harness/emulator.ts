/** A terminal emulator that exposes the content and style of each cell to tests. */
import xterm from '@xterm/headless';

export class Emulator {
  readonly terminal: xterm.Terminal;

  constructor(columns: number, rows: number) {
    this.terminal = new xterm.Terminal({ cols: columns, rows, allowProposedApi: true, scrollback: 1000 });
  }

  /** Resolves when the emulator has processed the text. */
  write(text: string | Uint8Array): Promise<void> {
    return new Promise((resolve) => this.terminal.write(text, resolve));
  }

  resize(columns: number, rows: number): void {
    this.terminal.resize(columns, rows);
  }

  /** Returns the visible text, one string per row, without trailing spaces. */
  lines(): string[] {
    const { active } = this.terminal.buffer;
    return Array.from({ length: this.terminal.rows }, (_, row) => {
      return active.getLine(active.baseY + row)?.translateToString(true) ?? '';
    });
  }

  text(): string {
    return this.lines().join('\n');
  }

  get isAlternate(): boolean {
    return this.terminal.buffer.active.type === 'alternate';
  }

  /** Returns the characters and visible attributes of each cell, one string per row. */
  cells(): string[] {
    const { active } = this.terminal.buffer;
    const cell = active.getNullCell();
    return Array.from({ length: this.terminal.rows }, (_, row) => {
      const line = active.getLine(active.baseY + row);
      const found: string[] = [];
      for (let column = 0; column < this.terminal.cols; column++) {
        line?.getCell(column, cell);
        const chars = cell.getChars() === '' ? ' ' : cell.getChars();
        const style = [cell.getFgColorMode(), cell.getFgColor(), cell.getBgColorMode(), cell.getBgColor()];
        const flags = [cell.isBold(), cell.isInverse(), cell.isUnderline(), cell.isDim()].map((flag) => (flag ? 1 : 0));
        found.push(cell.getWidth() === 0 ? '' : `${chars}{${style.join(',')},${flags.join('')}}`);
      }
      return found.join('');
    });
  }
}
