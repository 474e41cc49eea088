/**
 * Field definitions shared by list commands (`task list`), `top`, filters and help, so that a field has the same name,
 * format and position everywhere. Each table has one file that lists its fields in display order. The displayed fields
 * are its columns. `json.ts` defines the machine-readable equivalent.
 *
 * To print a table, call `text(row, context)` for each row and column, then pass the measured widths to `fitColumns`,
 * which selects the columns that fit and sizes them. Cell texts are sanitized but never truncated here. An empty string
 * is an empty cell, which plain tables print as `-`.
 */
import {
  formatAge,
  formatAgeSince,
  formatMegabytes,
  formatScalar,
  formatShare,
  shortId,
} from '../../base/text/format.js';
import { replaceControlChars } from '../text/width.js';
import { SEVERITIES, severityRank } from './health/health.js';
import type { Severity } from './rows.js';

/** The inputs, other than the row, that are needed to format a cell. */
export interface CellFormatContext {
  /** Current master time in Unix seconds, used to compute ages. */
  readonly now: number;
  /** Abbreviates an ID. Either `shortId`, or the result of `shortIdFormatter` if the IDs come from several masters. */
  readonly shortId: (id: string) => string;
  /** Whether to show roles as indented leaf names instead of full paths. Valid only if the rows are in tree order. */
  readonly asTree: boolean;
  /** Whether bars may use Unicode characters. */
  readonly unicode: boolean;
  /** Whether a list command prints to a terminal, which shows names in place of stored IDs. */
  readonly isTerminal?: boolean | undefined;
}

export interface Column<R> {
  /** The column's name in `--columns`, `--sort` and `--filter`. */
  readonly key: string;
  readonly heading: string;
  readonly align: 'left' | 'right';
  /** When the table is too wide, the column with the highest number is dropped first. Priority 1 is never dropped. */
  readonly priority: number;
  /** The column is shown only on terminals at least 100 cells wide, or with `-o wide`. */
  readonly isWide?: true;
  /** `top` hides the column until it has shown a row with text in it. */
  readonly isOptional?: true;
  /** The column takes the remaining width and is truncated in the middle. Each table has one such column. */
  readonly isFlexible?: true;
  /** The column shows a state, so it is coloured by the row's severity. */
  readonly isState?: true;
  /** The column holds prose, so it is truncated at the end instead of in the middle. */
  readonly isProse?: true;
  /** The column holds names such as `oak@10.0.0.1`. `top` omits the address if it does not fit. */
  readonly isMachine?: true;
  /** Minimum width in terminal cells. Keeps columns from shifting as rows change. */
  readonly width: number;
  /** Maximum width on a terminal, for user-supplied names of arbitrary length. Undefined means no limit. */
  readonly maxWidth?: number;
  text(row: R, context: CellFormatContext): string;
}

/**
 * The type of a field's value, which also determines how filter operands are parsed.
 *
 * - `text`, `number`: a string or a plain number.
 * - `size`: megabytes (`512M`, `2G`).
 * - `share`: a fraction of 1 (`12%`).
 * - `age`: a Unix start time, compared by elapsed time (`5m`).
 * - `left`: a Unix end time, compared by remaining time.
 * - `problem`: the sort order "problems first, then newest".
 */
export type FieldKind = 'text' | 'number' | 'size' | 'share' | 'age' | 'left' | 'problem';

type Value = string | number | undefined;

/** A row attribute that can be used for sorting and filtering, whether or not it is displayed. */
export interface Field<R> {
  readonly key: string;
  readonly heading: string;
  readonly kind: FieldKind;
  /** Other names that a filter may use. */
  readonly aliases: readonly string[];
  /** Returns the field's value. Rows with an undefined value sort last in both directions. */
  readonly value: (row: R) => Value;
  /** The name that `top` and the web UI show and match. Commands ignore it, so that scripts select the same rows. */
  readonly displayValue?: (row: R) => string | undefined;
  /** Another name for a text value, which filters on this field match too. */
  readonly alternateValue?: (row: R) => string | undefined;
  /** Only `==` matches `alternateValue`. */
  readonly isAlternateExact?: true;
  /** The field is meant for generated filters (`agent_id==...`). It is excluded from text search and from menus. */
  readonly isHidden?: true;
  /** All possible values of an enum field. A filter may list several of them; any other value is an error. */
  readonly enumValues?: readonly string[];
  /** Returns the sort key, if it differs from `value`. */
  readonly sortValue?: (row: R) => string;
}

type FieldOptions<R> = Partial<Omit<Field<R>, 'key' | 'kind' | 'value'>>;

export function field<R>(
  key: string,
  kind: FieldKind,
  value: (row: R) => Value,
  options: FieldOptions<R> = {},
): Field<R> {
  return { key, kind, value, heading: key.toUpperCase(), aliases: [], ...options };
}

/** Defines a field that is displayed as a column. Without `text`, the value is formatted according to `kind`. */
export function column<R>(
  key: string,
  kind: FieldKind,
  value: (row: R) => Value,
  options: FieldOptions<R> & Pick<Column<R>, 'priority' | 'width'> & Partial<Column<R>>,
): Field<R> & Column<R> {
  return {
    ...field(key, kind, value),
    align: kind === 'text' ? 'left' : 'right',
    text: (row, { now }) => textOf(kind, value(row), now),
    ...options,
  };
}

/** Defines a column that can be neither sorted nor filtered. */
export function textColumn<R>(
  key: string,
  priority: number,
  text: Column<R>['text'],
  more?: Partial<Column<R>>,
): Column<R> {
  const heading = key.replace(/[-_]/, ' ').toUpperCase();
  const sanitized = (row: R, context: CellFormatContext) => sanitizeCell(text(row, context));
  return { key, heading, align: 'left', priority, width: heading.length, text: sanitized, ...more };
}

export function isColumn<R>(field: Field<R>): field is Field<R> & Column<R> {
  return 'priority' in field;
}

/** Formats a field of a row. Uses the column's formatter if there is one, otherwise the default for its kind. */
export function cellText<R>(field: Field<R>, row: R, context: CellFormatContext): string {
  return isColumn(field) ? field.text(row, context) : textOf(field.kind, field.value(row), context.now);
}

function textOf(kind: FieldKind, value: Value, now: number): string {
  if (typeof value !== 'number') return sanitizeCell(value);
  if (kind === 'size') return formatMegabytes(value);
  if (kind === 'share') return formatShare(value);
  if (kind === 'age') return formatAgeSince(value, now);
  return kind === 'left' ? `${formatAge(value - now)} left` : formatScalar(value);
}

/** Multiplier that combines severity rank and timestamp into one sort key. It exceeds any Unix time in seconds. */
const SEVERITY_RANK_WEIGHT = 1e11;

interface RowWithSeverity {
  readonly severity: Severity;
  readonly note: string;
}

/** Returns the default sort field, which orders problems first and then the newest rows. Finished rows follow all others. */
export function problemsFirstSortField<R extends RowWithSeverity>(
  since: (row: R) => number | undefined,
  isFinished?: (row: R) => boolean,
): Field<R> {
  const rank = (row: R) => severityRank(row.severity) + (isFinished?.(row) ? SEVERITIES.length : 0);
  return field('problem', 'problem', (row) => rank(row) * SEVERITY_RANK_WEIGHT - (since(row) ?? 0));
}

export const severityField = field<RowWithSeverity>('severity', 'text', ({ severity }) => severity);
export const whyField = field<RowWithSeverity>('why', 'text', ({ note }) => note, { aliases: ['note', 'cause'] });

export function hiddenField<R>(key: string, value: (row: R) => string | undefined): Field<R> {
  return field(key, 'text', value, { isHidden: true });
}

/** Finds a field by its key or an alias, ignoring case. */
export function findField<R>(fields: readonly Field<R>[], name: string): Field<R> | undefined {
  const wanted = name.toLowerCase();
  return fields.find(({ key, aliases }) => key === wanted || aliases.includes(wanted));
}

/** Length of the UUID prefix that all IDs generated by one master share. */
const ID_PREFIX_LENGTH = 36;

/** Returns the lowercase text of a row in which a filter's free-text terms are searched. */
export function buildRowSearchText<R>(fields: readonly Field<R>[], row: R): string {
  const parts: string[] = [];
  for (const { kind, key, value, alternateValue, isHidden } of fields) {
    if (kind !== 'text' || key === 'severity' || isHidden === true) continue;
    const text = value(row);
    // Drop the shared ID prefix, because its digits would match almost any number.
    if (typeof text === 'string') parts.push(text.length > ID_PREFIX_LENGTH ? shortId(text) : text);
    if (alternateValue !== undefined) parts.push(alternateValue(row) ?? '');
  }
  return parts.join('\n').toLowerCase();
}

/** Returns the formatting context for plain lists: full role names and short IDs. */
export function plainCellFormatContext(now: number, writeId: (id: string) => string = shortId): CellFormatContext {
  return { now, shortId: writeId, asTree: false, unicode: false };
}

/** Sanitizes untrusted text for a table cell. Returns `-` for missing or empty text. */
export function sanitizeCell(text: string | undefined): string {
  return text === undefined || text === '' ? '-' : replaceControlChars(text);
}
