/** Columns shared by the tables of several pages. */
import { Mark, stateWord } from '../parts/state.js';
import { ThingLink } from '../parts/thing-link.js';
import { cellText, fieldColumn } from './columns.js';

export const STATE_COLUMN = fieldColumn('state', 'State', 'b', {
  cell: (row) => <Mark severity={row.severity}>{stateWord(String(row.cells.state))}</Mark>,
});

/** The first column of an agent table: the hostname, linked to the agent's page. */
export const AGENT_COLUMN = fieldColumn('host', 'Agent', 'a', {
  style: 'name',
  cell: (row) => (
    <ThingLink table="agents" id={row.key}>
      {cellText(row, 'host') || row.key}
    </ThingLink>
  ),
});
