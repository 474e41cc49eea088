/**
 * Styled lines and their conversion to terminal output. Screens produce spans with a semantic style, not a colour. All
 * output passes through `paintLine`, the one place that guarantees that no line exceeds the screen width and that no
 * untrusted control character reaches the terminal.
 */
import type { Severity } from '../../fields/rows.js';
import { displayWidth, sanitize, truncateEnd } from '../../text/width.js';
import type { BarColor, Theme } from '../ui.js';

export type Style = 'plain' | 'accent' | 'waiting' | 'bad' | 'unknown' | 'secondary' | 'reverse';

export interface Span {
  readonly text: string;
  readonly style: Style;
}

/** One screen line. A bare string is unstyled text. */
export type Line = string | readonly (Span | string)[];

export interface Palette {
  /** Wraps `text` in the SGR sequences for `style`. */
  paint(text: string, style: Style): string;
  /** Renders `text` on a coloured background, or in reverse video if colours are disabled. */
  paintBar(text: string, color: BarColor): string;
}

const ESC = '\u001b[';
const RESET = `${ESC}0m`;

type Codes = { readonly [S in Style]: string };

const NO_COLORS: Codes = { plain: '', accent: '', waiting: '', bad: '', unknown: '', secondary: '', reverse: '7' };

const CODES: { readonly [C in Theme['colors']]: Codes } = {
  none: NO_COLORS,
  '16': { ...NO_COLORS, accent: '36', waiting: '1;33', bad: '1;31', unknown: '35' },
  dark: {
    plain: '38;2;230;237;243',
    accent: '38;2;101;144;245',
    waiting: '1;38;2;247;174;50',
    bad: '1;38;2;227;96;110',
    unknown: '38;2;223;185;242',
    secondary: '38;2;129;140;153',
    reverse: '7',
  },
  light: {
    plain: '38;2;27;31;36',
    accent: '38;2;16;66;104',
    waiting: '1;38;2;90;61;0',
    bad: '1;38;2;210;22;75',
    unknown: '38;2;135;18;232',
    secondary: '38;2;99;114;130',
    reverse: '7',
  },
};

/** SGR codes for the header bar: white text on dark backgrounds and black text on bright ones. */
const BAR_CODES: { readonly [C in BarColor]: string } = {
  red: '1;97;41',
  yellow: '30;43',
  green: '30;42',
  blue: '1;97;44',
  magenta: '1;97;45',
  cyan: '30;46',
};

export function paletteOf(theme: Theme): Palette {
  const codes = CODES[theme.colors];
  const barCode = theme.colors === 'none' ? () => '7' : (color: BarColor) => BAR_CODES[color];
  return {
    paintBar: (text, color) => `${ESC}${barCode(color)}m${text}${RESET}`,
    paint: (text, style) => (text === '' || codes[style] === '' ? text : `${ESC}${codes[style]}m${text}${RESET}`),
  };
}

export function severityStyle(severity: Severity): Style {
  return severity === 'normal' ? 'plain' : severity;
}

export function span(text: string, style: Style = 'plain'): Span {
  return { text, style };
}

/** Sanitizes and styles a line, truncating it with an ellipsis to `columns` cells. */
export function paintLine(line: Line, columns: number, palette: Palette): string {
  if (typeof line === 'string') return palette.paint(truncateEnd(sanitize(line), columns), 'plain');
  let left = columns;
  let painted = '';
  for (const piece of line) {
    const { text, style } = typeof piece === 'string' ? span(piece) : piece;
    const clean = sanitize(text);
    const width = displayWidth(clean);
    if (width <= left) {
      painted += palette.paint(clean, style);
      left -= width;
    } else {
      painted += palette.paint(truncateEnd(clean, left), style);
      break;
    }
  }
  return painted;
}

/** Renders a full-width line in reverse video. */
export function paintReverse(text: string, columns: number, palette: Palette): string {
  const cut = truncateEnd(sanitize(text), columns);
  return palette.paint(cut + ' '.repeat(Math.max(0, columns - displayWidth(cut))), 'reverse');
}

/** Renders a full-width line on a coloured background, ignoring the styles of its spans. */
export function paintBar(line: Line, columns: number, palette: Palette, color: BarColor): string {
  const text = padLine(line, columns).map((piece) => piece.text);
  return palette.paintBar(sanitize(text.join('')), color);
}

export function widthOfLine(line: Line): number {
  if (typeof line === 'string') return displayWidth(sanitize(line));
  return line.reduce((sum, piece) => sum + displayWidth(sanitize(typeof piece === 'string' ? piece : piece.text)), 0);
}

/** Aligns `left` and `right` to the two ends of a line. If they do not fit, `left` is truncated first. */
export function alignLeftRight(left: Line, right: Line, columns: number): Line {
  const rightWidth = widthOfLine(right);
  const leftWidth = Math.max(0, columns - rightWidth - 1);
  const cut = truncateLine(left, leftWidth);
  const gap = Math.max(1, columns - widthOfLine(cut) - rightWidth);
  return [...spansOf(cut), ' '.repeat(gap), ...spansOf(right)];
}

/** Truncates a line to `width` cells. */
export function truncateLine(line: Line, width: number): Line {
  let left = width;
  const kept: Span[] = [];
  for (const piece of spansOf(line)) {
    if (left <= 0) break;
    const text = truncateEnd(sanitize(piece.text), left);
    kept.push(span(text, piece.style));
    left -= displayWidth(text);
  }
  return kept;
}

/** Pads or truncates a line to exactly `width` cells. */
export function padLine(line: Line, width: number): readonly Span[] {
  const cut = spansOf(truncateLine(line, width));
  return [...cut, span(' '.repeat(Math.max(0, width - widthOfLine(cut))))];
}

function spansOf(line: Line): readonly Span[] {
  if (typeof line === 'string') return [span(line)];
  return line.map((piece) => (typeof piece === 'string' ? span(piece) : piece));
}
