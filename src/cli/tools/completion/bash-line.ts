/**
 * Parses the command line that bash passes to completion, and quotes candidates for it. Bash replaces only the part of
 * a word after the last COMP_WORDBREAKS character and does no quoting. Nothing is expanded: `$x` and `$(x)` are literal
 * text.
 *
 * Source: "Programmable Completion" and "Quoting" in the bash manual, and readline's word breaking.
 */

type Quote = '' | '"' | "'";

export interface BashLine {
  /** Words before the one at the cursor, without quotes. */
  readonly words: readonly string[];
  /** The current word up to the cursor, without quotes. */
  readonly current: string;
  /** The beginning of `current` that bash leaves in place. */
  readonly prefix: string;
  /** The quote that is open at the cursor. */
  readonly quote: Quote;
}

/** Splits `line`, which runs from the program name to the cursor, into words. `breaks` is COMP_WORDBREAKS. */
export function parseBashLine(line: string, breaks: string): BashLine {
  const words: string[] = [];
  let word = '';
  let isInWord = false;
  let prefixLength = 0;
  let quote: Quote = '';
  for (let i = 0; i < line.length; i++) {
    const char = line[i] ?? '';
    if (quote === "'") {
      if (char === quote) quote = '';
      else word += char;
    } else if (char === '\\' && (quote === '' || '"$`\\'.includes(line[i + 1] ?? ' '))) {
      i += 1;
      word += line[i] ?? '';
      isInWord = true;
    } else if (quote === '"') {
      if (char === quote) quote = '';
      else word += char;
    } else if (char === ' ' || char === '\t' || char === '\n') {
      if (isInWord) words.push(word);
      word = '';
      isInWord = false;
      prefixLength = 0;
    } else {
      isInWord = true;
      if (char === '"' || char === "'") {
        quote = char;
        prefixLength = word.length;
      } else {
        word += char;
        if (breaks.includes(char)) prefixLength = word.length;
      }
    }
  }
  return { words, current: word, prefix: word.slice(0, prefixLength), quote };
}

/** Escapes `value` for use inside `quote`. Returns undefined if that is impossible. */
export function quoteForBash(value: string, quote: Quote): string | undefined {
  if (quote === '') return value.replace(/[^\p{L}\p{N}_.,:@%+=/-]/gu, '\\$&');
  // Bash does not add the closing quote after the same quote character.
  if (value.includes(quote)) return undefined;
  if (quote === "'") return value;
  // Bash expands `!` even in double quotes, and would not remove an escaping backslash.
  return value.includes('!') ? undefined : value.replace(/[\\$`]/g, '\\$&');
}
