/** The row format of docs/reference/marathon-compatibility.md. Tables are plain data, because tools/gen-marathon-page.mjs loads them without Vitest. */

export type Json = Readonly<Record<string, unknown>>;

/** The page's introduction explains each status. */
export type Status = 'supported' | 'different' | 'ignored' | 'refused' | 'read-only';

export interface Row {
  /** A route, an event or a key. In a key, `[]` stands for a list item and `*` for a map entry: `fetch[].uri`, `secrets.*.source`. */
  readonly name: string;
  readonly status: Status;
  /** What differs and why, in Markdown with links from the repository's root. Required unless the status is `supported` or `read-only`. */
  readonly note?: string;
}

/** A key, with the experiment that proves its status. */
export interface KeyRow extends Row {
  /** A valid definition in which the key is absent or has another value. */
  readonly base: Json;
  /** The value that the test gives the key. `[]` selects the first item, and `*` the entry `X`. */
  readonly value: unknown;
  /** Top-level keys that must change together with this key for the definition to stay valid. */
  readonly along?: Json;
  /** The scenario that shows the key's effect, if launching a task does not. Each table's test defines its scenarios. */
  readonly scenario?: string;
}

export interface Section<Kind extends Row = Row> {
  readonly title: string;
  readonly introduction?: string;
  /** The heading of the first column. */
  readonly column: string;
  readonly rows: readonly Kind[];
}
