/** Records the per-second samples of a run in the requested CSV file, and draws the chart at the end. */
import { appendFileSync, writeFileSync } from 'node:fs';
import { getErrorMessage, MesoError } from '../../../base/error.js';
import type { EmulationSample } from '../../../daemon/emulator/emulation.js';
import { renderTimeSeriesSvg } from './series-chart.js';

interface SeriesFiles {
  readonly csv?: string | undefined;
  readonly chart?: string | undefined;
}

/** Maximum number of chart points. Longer runs are downsampled. */
const MAX_CHART_POINTS = 480;
const HEADS = [
  'seconds',
  'agents',
  'tasks_started',
  'tasks_running',
  'masters_cpu_seconds',
  'master_memory_bytes',
  'tasks_lost',
  'kills',
];

/** Writes the CSV and chart files. All methods throw BAD_INPUT if a write fails. */
export class TimeSeriesWriter {
  readonly #files: SeriesFiles;
  /** Samples for the chart: one in every `#step`. */
  #points: EmulationSample[] = [];
  #step = 1;
  #count = 0;

  /** Creates the files immediately, so that a bad path fails before a long run. */
  constructor(files: SeriesFiles, masters: number) {
    this.#files = files;
    const ofEach = Array.from({ length: masters }, (_, at) => `m${at + 1}_memory_bytes`);
    write(files.csv, `${[...HEADS, ...ofEach].join(',')}\n`);
    write(files.chart, '');
  }

  add(moment: EmulationSample): void {
    const { agents, atMs, kills, lost, masters, running, started } = moment;
    const usage = [masters?.cpuSeconds.toFixed(2), masters && Math.max(...masters.memoryBytes)];
    const cells = [
      (atMs / 1000).toFixed(1),
      agents,
      started,
      running,
      ...usage,
      lost,
      kills,
      ...(masters?.memoryBytes ?? []),
    ];
    write(this.#files.csv, `${cells.join(',')}\n`, appendFileSync);
    if (this.#count++ % this.#step === 0) this.#points.push(moment);
    if (this.#points.length < MAX_CHART_POINTS) return;
    this.#points = this.#points.filter((_, at) => at % 2 === 0);
    this.#step *= 2;
  }

  drawChart(title: string): void {
    if (this.#files.chart !== undefined) write(this.#files.chart, renderTimeSeriesSvg(title, this.#points));
  }
}

function write(
  path: string | undefined,
  text: string,
  how: (path: string, text: string) => void = writeFileSync,
): void {
  try {
    if (path !== undefined) how(path, text);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `cannot write ${path}: ${getErrorMessage(error)}`, { cause: error });
  }
}
