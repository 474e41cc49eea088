/**
 * A view-independent description of one entity. `show` commands print it (`cli/shared/output/format-details.ts`), `top` draws
 * it, and the web UI renders it (`web/components/details.tsx`).
 *
 * A description is plain JSON data. It holds timestamps instead of ages, so it changes only when its entity does. All
 * of its strings are untrusted, and each renderer escapes them. Labels and titles are in sentence case.
 */
import { formatAge, formatAgeSince, formatLocalDateTime, formatTimeAndAge } from '../../../base/text/format.js';
import { replaceControlChars } from '../../text/width.js';
import type { ServicesTableName, Severity, TableName } from '../rows.js';

type LinkedTable = TableName | ServicesTableName | 'volumes';

/** The target of a link: an entity by its row key or a volume by its reference, a filtered list, or an external page. */
export type DetailLink =
  | { readonly table: LinkedTable; readonly key: string }
  | { readonly list: TableName; readonly filter: string }
  | { readonly url: string };

export interface TextSpan {
  readonly text: string;
  /** The web UI's spelling of a terminal keyword, such as `Failed` for `FAILED`. */
  readonly webText?: string;
  readonly link?: DetailLink | undefined;
  readonly severity?: Severity | undefined;
  /** `code` marks IDs, addresses and commands. `secondary` marks text that a view may omit if it can follow links. */
  readonly style?: 'code' | 'secondary';
}

export interface TimeSpan {
  /** Unix seconds on the master's clock. */
  readonly time: number;
  readonly format: keyof typeof TIME_FORMATS;
}

export type DetailSpan = string | TextSpan | TimeSpan;

/** One line of text. The spans of an array are concatenated without a separator. */
export type DetailValue = DetailSpan | readonly DetailSpan[];

export interface DetailField {
  readonly label: string;
  readonly value: DetailValue;
  /** A view that is short of space may omit the field, because it repeats the headline or is rarely needed. */
  readonly isMinor?: true;
  /** The field repeats the headline, and exists so that the output of `show` can be searched by label. */
  readonly isInHeadline?: true;
}

export interface DetailColumn {
  readonly heading: string;
  readonly align?: 'right';
}

/** The segments of a bar, as fractions of its length. A fraction may exceed 1. */
export interface DetailBar {
  readonly allocated: number;
  readonly offered?: number;
  readonly held?: number;
  readonly others?: number;
  /** The position of a marker line, such as a quota guarantee. */
  readonly mark?: number;
}

export interface DetailRow {
  readonly cells: readonly DetailValue[];
  /** The cells hold the same numbers, so a view may omit the bar. */
  readonly bar?: DetailBar | undefined;
}

export type DetailSection = {
  readonly title: string;
  /** A short remark next to the title. */
  readonly note?: string | undefined;
} & (
  | { readonly kind: 'fields'; readonly fields: readonly DetailField[] }
  | { readonly kind: 'table'; readonly columns: readonly DetailColumn[]; readonly rows: readonly DetailRow[] }
  /** Preformatted lines, such as YAML or a diff. */
  | { readonly kind: 'text'; readonly lines: readonly DetailValue[] }
);

export interface Details {
  /** The entity's name, which precedes `status` in a headline. */
  readonly name: string;
  /** The state and its cause, such as `FAILED 12s ago: OOM`. */
  readonly status: DetailValue;
  readonly severity: Severity;
  readonly fields: readonly DetailField[];
  readonly sections: readonly DetailSection[];
}

export type FieldEntry = readonly [label: string, value: DetailValue | false | undefined, rank?: keyof typeof RANKS];

const RANKS = { minor: { isMinor: true }, headline: { isMinor: true, isInHeadline: true } } as const;

/** Builds a field list without the entries that have no value. */
export function detailFields(entries: readonly FieldEntry[]): DetailField[] {
  return entries.flatMap(([label, value, rank]) =>
    value && spansOf(value).length > 0 ? [{ label, value, ...(rank && RANKS[rank]) }] : [],
  );
}

/** Builds a table section. A plain string is a left-aligned column, and a plain array is a row without a bar. */
export function tableSection(
  title: string,
  columns: readonly (string | DetailColumn)[],
  rows: readonly (DetailRow | readonly DetailValue[])[],
  note?: string,
): DetailSection {
  return {
    kind: 'table',
    title,
    note,
    columns: columns.map((column) => (typeof column === 'string' ? { heading: column } : column)),
    rows: rows.map((row) => ('cells' in row ? row : { cells: row })),
  };
}

/** Renderers skip a section that has no content. */
export function hasContent(section: DetailSection): boolean {
  if (section.kind === 'fields') return section.fields.length > 0;
  return (section.kind === 'table' ? section.rows : section.lines).length > 0;
}

export function codeSpan(text: string | undefined): DetailSpan {
  return text ? { text, style: 'code' } : '';
}

export function linkSpan(table: LinkedTable, key: string, text: string = key): TextSpan {
  return { text, link: { table, key } };
}

export function timeSpan(time: number | undefined, format: TimeSpan['format'] = 'date-and-age'): DetailSpan {
  return time === undefined ? '-' : { time, format };
}

export function joinSpans(spans: readonly DetailSpan[], separator = ', '): DetailSpan[] {
  return spans.flatMap((span, index) => (index === 0 ? [span] : [separator, span]));
}

export function spansOf(value: DetailValue): readonly DetailSpan[] {
  return [value].flat();
}

const TIME_FORMATS = {
  age: formatAgeSince,
  remaining: (time: number, now: number) => formatAge(time - now),
  date: (time: number) => formatLocalDateTime(time),
  'date-and-age': formatTimeAndAge,
};

/** Formats a value as text that is safe to write to a terminal. `now` is the master's time in Unix seconds. */
export function detailText(value: DetailValue, now: number): string {
  const texts = spansOf(value).map((span) => {
    if (typeof span === 'string') return span;
    return 'time' in span ? TIME_FORMATS[span.format](span.time, now) : span.text;
  });
  return replaceControlChars(texts.join(''));
}
