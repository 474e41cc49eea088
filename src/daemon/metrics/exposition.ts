/**
 * Writes metric families in the Prometheus text format 0.0.4 or OpenMetrics 1.0. Label values may be untrusted.
 * Sources: prometheus.io, "Exposition formats"; OpenMetrics 1.0, "Text format".
 */
import type { Histogram } from './histogram.js';

export type Labels = Readonly<Record<string, string>>;
export type Sample = readonly [labels: Labels, value: number];

/** Longer label values are truncated, because they are repeated in every line of their family. */
const MAX_LABEL_CHARS = 200;
const UNSAFE = /["\\\n]|\p{Surrogate}/gu;

export class Exposition {
  #text = '';

  constructor(private readonly isOpenMetrics: boolean) {}

  get contentType(): string {
    return this.isOpenMetrics
      ? 'application/openmetrics-text; version=1.0.0; charset=utf-8'
      : 'text/plain; version=0.0.4; charset=utf-8';
  }

  /** Adds a counter if `name` ends in `_total`, and otherwise a gauge. The samples must have distinct labels. */
  add(name: string, help: string, samples: number | Iterable<Sample>): void {
    const isCounter = name.endsWith('_total');
    this.#begin(isCounter && this.isOpenMetrics ? name.slice(0, -'_total'.length) : name, help, {
      type: isCounter ? 'counter' : 'gauge',
    });
    if (typeof samples === 'number') this.#line(name, {}, samples);
    else for (const [labels, value] of samples) this.#line(name, labels, value);
  }

  addHistograms(name: string, help: string, histograms: Iterable<readonly [labels: Labels, histogram: Histogram]>) {
    this.#begin(name, help, { type: 'histogram' });
    for (const [labels, histogram] of histograms) {
      for (const [bound, count] of histogram.buckets())
        this.#line(`${name}_bucket`, { ...labels, le: format(bound) }, count);
      this.#line(`${name}_sum`, labels, histogram.sum);
      this.#line(`${name}_count`, labels, histogram.count);
    }
  }

  /** Returns the complete text. Add nothing afterwards. */
  finish(): string {
    return this.isOpenMetrics ? `${this.#text}# EOF\n` : this.#text;
  }

  /** `help` is not escaped, so it must be one line without quotes or backslashes. */
  #begin(family: string, help: string, { type }: { readonly type: string }): void {
    this.#text += `# HELP ${family} ${help}\n# TYPE ${family} ${type}\n`;
  }

  #line(name: string, labels: Labels, value: number): void {
    let pairs = '';
    for (const [label, text] of Object.entries(labels))
      pairs += `${pairs === '' ? '' : ','}${label}="${escapeLabel(text)}"`;
    this.#text += `${name}${pairs === '' ? '' : `{${pairs}}`} ${format(value)}\n`;
  }
}

function escapeLabel(text: string): string {
  const cut = text.length > MAX_LABEL_CHARS ? `${text.slice(0, MAX_LABEL_CHARS)}...` : text;
  return cut.replace(UNSAFE, (character) => {
    if (character === '\n') return '\\n';
    // Lone surrogates have no UTF-8 encoding. Escaping keeps different ones distinct.
    if (character !== '"' && character !== '\\') return `\\\\u${character.charCodeAt(0).toString(16)}`;
    return `\\${character}`;
  });
}

function format(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}
