/** Factory for the list screen of each table. */
import type { TableName } from '../../facts/rows.js';
import { ListScreen } from './list-screen.js';
import type { Screen, ScreenWorld } from './screen.js';
import { AGENT_SPEC, FRAMEWORK_SPEC, OFFER_SPEC, ROLE_SPEC, TASK_SPEC } from './table-specs.js';

/** Creates the list screen for `table`. `scope` is a fixed filter that applies in addition to the user's. */
export function openList(world: ScreenWorld, table: TableName, scope = ''): Screen {
  switch (table) {
    case 'agents':
      return new ListScreen(world, AGENT_SPEC, scope);
    case 'frameworks':
      return new ListScreen(world, FRAMEWORK_SPEC, scope);
    case 'offers':
      return new ListScreen(world, OFFER_SPEC, scope);
    case 'tasks':
      return new ListScreen(world, TASK_SPEC, scope);
    case 'roles':
      return new ListScreen(world, ROLE_SPEC, scope);
    default:
      return table satisfies never;
  }
}
