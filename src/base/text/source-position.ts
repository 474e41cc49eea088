/** Formats and parses the position prefix of messages such as `app.yaml line 3, column 5: unknown key`. Pure. */

const POSITION = /^\S+ line (\d+), column \d+: /;

/** Prefixes a message with its file, line and column. `line` is 0 for a message about the whole file. */
export function withPosition(
  message: string,
  at: { readonly file: string; readonly line: number; readonly column: number },
): string {
  return `${at.file}${at.line === 0 ? '' : ` line ${at.line}, column ${at.column}`}: ${message}`;
}

/** Separates the line number from the rest of a message. Returns undefined for a message without a position. */
export function splitPosition(message: string): { readonly line: number; readonly rest: string } | undefined {
  const found = POSITION.exec(message);
  return found === null ? undefined : { line: Number(found[1]), rest: message.slice(found[0].length) };
}
