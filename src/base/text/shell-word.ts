/** POSIX shell quoting for commands that users copy and paste. Pure. */
import { BIDI_CONTROLS } from './bidi.js';

const SAFE_WORD = /^[\w@%+=:,./-]+$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these need another way of quoting
const CONTROL = /[\u0000-\u001f\u007f-\u009f]/;

/** Quotes `text` as one shell word. Control characters use `$'..'`, which bash, zsh and ksh support. */
export function shellQuote(text: string): string {
  if (SAFE_WORD.test(text) && !text.startsWith('-')) return text;
  // Bidirectional controls would display the text in a different order than the shell reads it.
  if (!CONTROL.test(text) && !BIDI_CONTROLS.test(text)) return `'${text.replaceAll("'", `'\\''`)}'`;
  const escaped = Array.from(text, (char) => {
    if (char === '\\' || char === "'") return `\\${char}`;
    if (!CONTROL.test(char) && !BIDI_CONTROLS.test(char)) return char;
    const hex = char.charCodeAt(0).toString(16);
    return char <= '\u007f' ? `\\x${hex.padStart(2, '0')}` : `\\u${hex.padStart(4, '0')}`;
  });
  return `$'${escaped.join('')}'`;
}

/** Quotes and joins a program and its arguments. Unlike `shellQuote`, it leaves flags unquoted. */
export function shellCommand(words: readonly string[]): string {
  return words.map((word) => (SAFE_WORD.test(word) ? word : shellQuote(word))).join(' ');
}

/**
 * Template tag for a suggested command, or for a sentence that contains one. It quotes every interpolated value, so a user who pastes the command
 * into a shell runs nothing else. An array becomes one word for each element; use an array for optional flags.
 */
export function sh(parts: TemplateStringsArray, ...values: readonly (string | number | readonly string[])[]): string {
  const words = values.map((value) => (typeof value === 'object' ? shellCommand(value) : shellQuote(String(value))));
  return parts.map((part, index) => `${part}${words[index] ?? ''}`).join('');
}
