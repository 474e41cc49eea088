/**
 * Natural sort order: case-insensitive, with numbers compared by value (`node-9` before `node-10`). Each string's key
 * is computed once and compared with `<`, which is many times cheaper than a collator. Pure.
 */
const ZERO = 48;
const NINE = 57;
/** Cap on the encoded length of a digit run, so that the length prefix sorts before all letters. */
const MAX_DIGITS = 48;
/** Number of leading characters used for the key. Strings that differ only after that compare as equal. */
const MAX_LENGTH = 256;

/** Returns the natural sort key of `text`. Each digit run loses its leading zeros and gets a length prefix. */
export function naturalSortKey(text: string): string {
  const lower = (text.length > MAX_LENGTH ? text.slice(0, MAX_LENGTH) : text).toLowerCase();
  const codes: number[] = [];
  let hasDigits = false;
  for (let at = 0; at < lower.length;) {
    const code = lower.charCodeAt(at);
    if (isDigit(code)) {
      hasDigits = true;
      at = pushDigits(lower, at, codes);
    } else {
      codes.push(code);
      at++;
    }
  }
  return hasDigits ? String.fromCharCode(...codes) : lower;
}

/** Appends the encoded digit run that starts at `from` to `codes`. Returns the index after the run. */
function pushDigits(text: string, from: number, codes: number[]): number {
  let end = from + 1;
  while (end < text.length && isDigit(text.charCodeAt(end))) end++;
  let at = from;
  while (at < end - 1 && text.charCodeAt(at) === ZERO) at++;
  codes.push(ZERO + Math.min(MAX_DIGITS, end - at));
  while (at < end) codes.push(text.charCodeAt(at++));
  return end;
}

function isDigit(code: number): boolean {
  return code >= ZERO && code <= NINE;
}
