/** Colours text by severity, using the terminal's palette. Normal text has no colour. */
import type { Severity } from '../../../views/fields/rows.js';
import { getChalk } from './color.js';

const STYLE_OF: Readonly<Record<Severity, (text: string) => string>> = {
  bad: (text) => getChalk().bold.red(text),
  waiting: (text) => getChalk().bold.yellow(text),
  unknown: (text) => getChalk().magenta(text),
  normal: (text) => text,
};

export function colorText(text: string, severity: Severity, isColored: boolean): string {
  return isColored ? STYLE_OF[severity](text) : text;
}

let ownCodes: RegExp | undefined;

/** Returns a pattern that captures the sequences which open and close the styles above. */
function ownCodesPattern(): RegExp {
  const codes = Object.values(STYLE_OF)
    .flatMap((style) => style(' ').split(' '))
    .filter((code) => code !== '');
  return new RegExp(`(${codes.join('|').replaceAll('[', '\\[')})`);
}

/** Applies `change` to the text between the colour codes of `colorText`, and leaves those codes alone. */
export function mapTextKeepingColorCodes(text: string, change: (part: string) => string): string {
  // Text without escape sequences needs no pattern, and therefore does not load chalk.
  if (!text.includes('\u001b')) return change(text);
  ownCodes ??= ownCodesPattern();
  return text
    .split(ownCodes)
    .map((part, index) => (index % 2 === 0 ? change(part) : part))
    .join('');
}
