/**
 * Encodes parsed keys for Ink in the kitty keyboard protocol, which is unambiguous. From a terminal's own bytes, Ink
 * would read a paste or a mouse report as key presses.
 */
import { replaceControlChars } from '../../text/width.js';
import type { Key } from '../ui.js';

const CSI = '\u001b[';
const PRESS = 1;
const REPEAT = 2;

const NAMED_KEYS: Readonly<Record<Extract<Key, { kind: 'named' }>['name'], string>> = {
  up: '1;1:1A',
  down: '1;1:1B',
  right: '1;1:1C',
  left: '1;1:1D',
  home: '1;1:1H',
  end: '1;1:1F',
  delete: '3;1:1~',
  'page-up': '5;1:1~',
  'page-down': '6;1:1~',
  backspace: '127u',
  tab: '9u',
  'shift-tab': '9;2u',
  enter: '13u',
  escape: '27u',
};

/**
 * Returns one sequence per input event. A paste stays plain text, so it has no `eventType` in `useInput`. Characters
 * that arrived together have the type `repeat`, and a separate key press has the type `press`.
 */
export function encodeKey(key: Key): readonly string[] {
  if (key.kind === 'named') return [`${CSI}${NAMED_KEYS[key.name]}`];
  if (key.kind === 'ctrl') return [`${CSI}${key.letter.codePointAt(0)};5u`];
  if (key.pasted) return [replaceControlChars(key.text)];
  const codePoints = Array.from(key.text, (character) => character.codePointAt(0));
  const type = key.isInRun === true || codePoints.length > 1 ? REPEAT : PRESS;
  return codePoints.map((codePoint) => `${CSI}${codePoint};1:${type}u`);
}
