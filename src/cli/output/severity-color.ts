/** Colours text by severity, using the terminal's palette. Normal text has no colour. */
import type { Severity } from '../../views/fields/rows.js';

/** SGR codes. */
const CODE_OF: Readonly<Record<Severity, string>> = {
  bad: '\u001b[1;31m',
  waiting: '\u001b[1;33m',
  unknown: '\u001b[35m',
  normal: '',
};
const RESET = '\u001b[0m';
const CODES = [...Object.values(CODE_OF), RESET].filter((code) => code !== '');
const OWN_CODE = new RegExp(`(${CODES.join('|').replaceAll('[', '\\[')})`);

export function colorText(text: string, severity: Severity, isColored: boolean): string {
  const code = isColored ? CODE_OF[severity] : '';
  return code === '' ? text : `${code}${text}${RESET}`;
}

/** Applies `change` to the text between the colour codes of `colorText`, and leaves those codes alone. */
export function mapBetweenColors(text: string, change: (part: string) => string): string {
  return text
    .split(OWN_CODE)
    .map((part, index) => (index % 2 === 0 ? change(part) : part))
    .join('');
}
