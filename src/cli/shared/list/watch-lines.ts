/**
 * Implements `--watch` for pipes and JSON: prints the current rows, then one line per change (`+` added, `~` changed,
 * `-` removed). It follows the event stream without polling, and skips changes that the output format does not show.
 *
 * Invariant: applying the lines in order always yields the current list.
 */
import { type CellFormatContext, plainCellFormatContext } from '../../../views/fields/field.js';
import { toJsonRecord } from '../../../views/fields/json.js';
import type { RowByTable, TableName } from '../../../views/fields/rows.js';
import type { ClusterModel, SortedView } from '../../../views/model/cluster-model.js';
import type { Event } from '../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { EntityType } from '../sessions/entity-types.js';
import type { ListOptions } from './list-options.js';
import { ListTable } from './list-table.js';
import { listRowContext, openListView, selectColumnsToPrint } from './rows.js';

const FULL_SCAN_INTERVAL_SECONDS = 1;

type Change = 'added' | 'changed' | 'removed';

const SIGN: Readonly<Record<Change, string>> = { added: '+', changed: '~', removed: '-' };

export class ListChangeFormatter<N extends TableName> {
  readonly #noun: EntityType<N>;
  readonly #options: ListOptions<RowByTable[N]>;
  readonly #shown = new Map<string, RowByTable[N]>();
  readonly #yaml: ((document: unknown) => string) | undefined;
  #view: SortedView<RowByTable[N]> | undefined;
  #table: ListTable<RowByTable[N]> | undefined;
  /** The view's version at the last full scan. */
  #version = -1;
  #lastScanAt = 0;
  /** Row formatting context. ID shortening is based on the last full scan. */
  #context = plainCellFormatContext(0);

  /** `yaml` is the serializer, which is required for YAML output. */
  constructor(noun: EntityType<N>, options: ListOptions<RowByTable[N]>, yaml?: (document: unknown) => string) {
    this.#noun = noun;
    this.#options = options;
    this.#yaml = yaml;
  }

  /**
   * Returns the lines for an event that was applied to the model. There are none until the initial snapshot is
   * complete.
   */
  take(event: Event, model: ClusterModel, now: number): readonly string[] {
    if (this.#view === undefined && event.type !== 'SNAPSHOT_END') return [];
    const view = this.#view ?? this.#open(model);
    const keys = this.#keysOf(event, view, now);
    const rows = keys === 'all' ? view.window(0, Number.POSITIVE_INFINITY) : [];
    if (keys === 'all') this.#context = listRowContext(this.#noun, rows, this.#options, now);
    const context = { ...this.#context, now };
    const lines = this.#begin(rows, context, model);
    if (keys === 'all') {
      this.#takeAll(rows, context, lines);
    } else
      for (const key of new Set(keys)) {
        const row = view.indexOf(key) < 0 ? undefined : model.tables[this.#noun.table].get(key);
        this.#update(key, row, context, lines);
      }
    return lines;
  }

  /**
   * Returns the rows to compare. Rows also change with time and with the names of related objects, which triggers a
   * full scan at most once a second.
   */
  #keysOf(event: Event, view: SortedView<RowByTable[N]>, now: number): readonly string[] | 'all' {
    const keys = affectedRowKeys(this.#noun.table, event);
    // Wait until the snapshot is complete.
    if (event.type === 'SUBSCRIBED' || event.type === 'SNAPSHOT') return [];
    const isDue = view.version !== this.#version && now >= this.#lastScanAt + FULL_SCAN_INTERVAL_SECONDS;
    if (keys !== 'all' && (keys.length > 0 || !isDue)) return keys;
    this.#version = view.version;
    this.#lastScanAt = now;
    return 'all';
  }

  #open(model: ClusterModel): SortedView<RowByTable[N]> {
    this.#view = openListView(model, this.#noun, this.#options);
    return this.#view;
  }

  #takeAll(rows: readonly RowByTable[N][], context: CellFormatContext, lines: string[]): void {
    const known = this.#shown.size;
    const added = rows.reduce((count, { key }) => (this.#shown.has(key) ? count : count + 1), 0);
    if (known + added > rows.length) {
      const present = new Set(rows.map(({ key }) => key));
      for (const key of [...this.#shown.keys()]) if (!present.has(key)) this.#update(key, undefined, context, lines);
    }
    for (const row of rows) this.#update(row.key, row, context, lines);
  }

  /** Creates the table and returns its header, on the first call only. */
  #begin(rows: readonly RowByTable[N][], context: CellFormatContext, model: ClusterModel): string[] {
    const { format, hasHeader } = this.#options;
    if (this.#table !== undefined || (format !== 'table' && format !== 'wide')) return [];
    const columns = selectColumnsToPrint(this.#noun, () => rows, this.#options, model);
    this.#table = new ListTable(rows, context, { columns, available: undefined, color: false });
    return hasHeader ? [`  ${this.#table.header()}`] : [];
  }

  #update(key: string, row: RowByTable[N] | undefined, context: CellFormatContext, lines: string[]): void {
    const before = this.#shown.get(key);
    if (row === before) return;
    if (row === undefined) this.#shown.delete(key);
    else this.#shown.set(key, row);
    const shown = row ?? before;
    if (shown === undefined) return;
    const text = this.#textOf(shown, context);
    if (row !== undefined && before !== undefined && this.#textOf(before, context) === text) return;
    const change: Change = row === undefined ? 'removed' : before === undefined ? 'added' : 'changed';
    lines.push(this.#lineOf(change, shown, text));
  }

  /** Renders a row in the output format. A row whose text stays the same is considered unchanged. */
  #textOf(row: RowByTable[N], context: CellFormatContext): string {
    const { format } = this.#options;
    if (format === 'name') return this.#noun.idOf(row);
    if (format === 'json' || format === 'yaml') return JSON.stringify(toJsonRecord(this.#noun.json, row));
    return this.#table?.line(row, context) ?? '';
  }

  #lineOf(change: Change, row: RowByTable[N], text: string): string {
    const { format } = this.#options;
    if (format === 'json') return `{"change":"${change}","${this.#noun.one}":${text}}`;
    if (format === 'yaml')
      return `---\n${this.#yaml?.({ change, [this.#noun.one]: toJsonRecord(this.#noun.json, row) }) ?? ''}`.trimEnd();
    return `${SIGN[change]} ${text}`;
  }
}

/** Returns the model keys of the affected rows, or 'all' at the end of a snapshot. */
function affectedRowKeys(table: TableName, event: Event): readonly string[] | 'all' {
  if (event.type === 'SNAPSHOT_END') return 'all';
  switch (table) {
    case 'agents':
      return [
        ...(event.agents_updated?.agents ?? []).map(agentKey),
        ...(event.agents_used ?? []).map(agentKey),
        ...(event.agent_removed === undefined ? [] : [agentKey(event.agent_removed)]),
      ];
    case 'frameworks':
      return [
        ...(event.frameworks_updated?.frameworks ?? []).map(frameworkKey),
        ...(event.frameworks_used ?? []).map(frameworkKey),
        ...(event.framework_removed === undefined ? [] : [frameworkKey(event.framework_removed)]),
      ];
    case 'tasks':
      return [...(event.tasks_updated ?? []), ...(event.tasks_removed ?? [])].map(taskKey);
    case 'offers':
      return [...(event.offers_made ?? []), ...(event.offers_ended ?? [])].map(({ offer_id }) => offer_id.value);
    case 'roles':
      return [...(event.roles_updated?.roles ?? []).map(({ name }) => name), ...(event.roles_updated?.removed ?? [])];
  }
}

function agentKey({ agent_id }: { readonly agent_id: mesos.AgentID }): string {
  return agent_id.value;
}

function frameworkKey({ framework_id }: { readonly framework_id: mesos.FrameworkID }): string {
  return framework_id.value;
}

function taskKey(key: { readonly framework_id: mesos.FrameworkID; readonly task_id: mesos.TaskID }): string {
  return `${key.framework_id.value}/${key.task_id.value}`;
}
