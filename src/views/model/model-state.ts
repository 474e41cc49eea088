/**
 * State shared by the table trackers: tables, name indexes, totals, the stream generation and the master's
 * clock. Each tracker updates only its own table and its own contribution to the derived data. Pure.
 */
import { getDisplayFields } from '../fields/display-fields.js';
import { getTableFields } from '../fields/index.js';
import type { RowByTable, TableName } from '../fields/rows.js';
import { AgentDisplayNames } from './agent-display-names.js';
import { NameIndex } from './name-index.js';
import { RowTable } from './table.js';
import { TotalsTracker } from './totals.js';

/** How agents are named in sort orders and events: by advertised hostname, which `--json` needs, or by display name. */
export type Naming = 'advertised' | 'display';

export class ModelState {
  /** The master's time at the last event or tick, in Unix seconds. */
  readonly clock = { now: 0 };
  /** Incremented for each subscription. Rows that the new snapshot does not confirm are removed. */
  generation = 0;
  readonly agentNames = new NameIndex();
  readonly displayNames = new AgentDisplayNames();
  readonly frameworkNames = new NameIndex();
  readonly totals = new TotalsTracker();
  readonly tables: { readonly [Name in TableName]: RowTable<RowByTable[Name]> };

  constructor(naming: Naming) {
    const fieldsOf = naming === 'display' ? getDisplayFields : getTableFields;
    this.tables = {
      agents: new RowTable(fieldsOf('agents'), this.clock),
      frameworks: new RowTable(fieldsOf('frameworks'), this.clock),
      tasks: new RowTable(fieldsOf('tasks'), this.clock),
      offers: new RowTable(fieldsOf('offers'), this.clock),
      roles: new RowTable(fieldsOf('roles'), this.clock),
    };
  }

  /** Returns a framework's name, or its ID while the name is unknown. */
  frameworkName(id: string): string {
    return this.frameworkNames.nameOf(id) || id;
  }
}
