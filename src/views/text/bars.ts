/**
 * Renders bars and sparklines with ASCII or block characters, in whole terminal cells. A non-zero segment gets at least
 * one cell if space allows, so that it is visible. Pure.
 */

export interface BarSegment {
  /** The segment's fraction of the whole bar, from 0 to 1. */
  readonly part: number;
  readonly ascii: string;
  readonly block: string;
}

const FREE = { ascii: '.', block: '·' } as const;

/** Renders allocated, offered, held, hidden frameworks' and free resources, in that order: `####==++--..` or `██▒▒▓▓░░··`. */
export function allocationBar(options: {
  readonly allocated: number;
  readonly offered: number;
  readonly held?: number | undefined;
  readonly others?: number | undefined;
  readonly cells: number;
  readonly unicode: boolean;
}): string {
  const parts: readonly BarSegment[] = [
    { part: options.allocated, ascii: '#', block: '█' },
    { part: options.offered, ascii: '=', block: '▒' },
    { part: options.held ?? 0, ascii: '+', block: '▓' },
    { part: options.others ?? 0, ascii: '-', block: '░' },
  ];
  return stackedBar(parts, options.cells, options.unicode);
}

/** Renders a single fraction as a bar: `###....`. */
export function usageBar(part: number, cells: number, unicode: boolean): string {
  return stackedBar([{ part, ascii: '#', block: '█' }], cells, unicode);
}

export function stackedBar(parts: readonly BarSegment[], cells: number, unicode: boolean): string {
  let left = cells;
  let bar = '';
  parts.forEach(({ part, ascii, block }, index) => {
    const others = parts.slice(index + 1).filter((other) => other.part > 0).length;
    const wanted = part > 0 ? Math.max(1, Math.round(Math.min(1, part) * cells)) : 0;
    const given = Math.max(0, Math.min(wanted, left - Math.min(others, left)));
    bar += (unicode ? block : ascii).repeat(given);
    left -= given;
  });
  return bar + (unicode ? FREE.block : FREE.ascii).repeat(Math.max(0, left));
}

/** Renders a role's actual share against its fair share: `[====|##....]`. `|` marks the fair share, `#` the excess. */
export function fairnessBar(options: {
  readonly actual: number;
  readonly fair: number;
  readonly cells: number;
  readonly unicode: boolean;
}): string {
  const { cells, unicode } = options;
  const mark = Math.min(cells - 1, Math.round(clamp(options.fair) * (cells - 1)));
  const filled = Math.round(clamp(options.actual) * (cells - 1));
  let bar = '';
  for (let cell = 0; cell < cells; cell++) {
    if (cell === mark) bar += unicode ? '│' : '|';
    else if (cell < mark) bar += cell < filled ? (unicode ? '▒' : '=') : unicode ? FREE.block : FREE.ascii;
    else bar += cell - 1 < filled ? (unicode ? '█' : '#') : unicode ? FREE.block : FREE.ascii;
  }
  return `[${bar}]`;
}

const ASCII_STEPS = '_.-=#';
const BLOCK_STEPS = '▁▂▃▄▅▆▇█';

/**
 * Renders a series as a sparkline (`_.-=#`), scaled from 0 to `top`, which defaults to the largest value. A series with
 * more points than cells is downsampled by averaging.
 */
export function sparkline(
  series: readonly number[],
  options: { readonly cells: number; readonly unicode: boolean; readonly top?: number },
): string {
  const steps = options.unicode ? BLOCK_STEPS : ASCII_STEPS;
  const points = downsample(series, options.cells);
  const top = options.top ?? Math.max(0, ...points);
  return points
    .map((value) => {
      if (top <= 0 || value <= 0) return steps[0];
      return steps[Math.min(steps.length - 1, Math.max(1, Math.ceil((value / top) * (steps.length - 1))))];
    })
    .join('');
}

function downsample(series: readonly number[], cells: number): readonly number[] {
  if (series.length <= cells) return series;
  return Array.from({ length: cells }, (_, cell) => {
    const from = Math.floor((cell * series.length) / cells);
    const to = Math.max(from + 1, Math.floor(((cell + 1) * series.length) / cells));
    const points = series.slice(from, to);
    return points.reduce((sum, value) => sum + value, 0) / points.length;
  });
}

function clamp(part: number): number {
  return Math.max(0, Math.min(1, part));
}
