/** Builds the CLI commands that are equivalent to a screen, so that users can copy and learn them. Pure. */

import { shortId, workloadName } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { TableName, ViewLink } from '../../fields/rows.js';

/** The singular CLI noun for each table. */
export const CLI_NOUNS: { readonly [Name in TableName]: string } = {
  agents: 'agent',
  frameworks: 'framework',
  tasks: 'task',
  offers: 'offer',
  roles: 'role',
};

/** Extracts the task ID from a `frameworkId/taskId` row key. Framework IDs cannot contain a slash. */
export function taskIdFromRowKey(key: string): string {
  return key.slice(key.indexOf('/') + 1);
}

export function formatListCommand(table: TableName): string {
  return sh`mesoctl ${CLI_NOUNS[table]} list`;
}

/** Returns the CLI command that shows an entity. Offers and roles have no `show` command, so they use `list`. */
export function formatShowCommand(table: ViewLink['table'], key: string): string {
  switch (table) {
    case 'tasks':
      return sh`mesoctl task show ${taskIdFromRowKey(key)}`;
    case 'agents':
    case 'frameworks':
      return sh`mesoctl ${CLI_NOUNS[table]} show ${shortId(key)}`;
    case 'offers':
    case 'roles':
      return formatListCommand(table);
    case 'masters':
      return 'mesoctl master list';
    case 'volumes':
      return 'mesoctl volume list';
    case 'projects':
      return sh`mesoctl project show ${key}`;
    case 'apps':
      return key === '' ? 'mesoctl app list' : sh`mesoctl app show ${workloadName(key)}`;
    case 'jobs':
      return key === '' ? 'mesoctl job list' : sh`mesoctl job show ${workloadName(key)}`;
  }
}

export function taskLogsCommandLine(key: string, file: 'stdout' | 'stderr'): string {
  return sh`mesoctl task logs ${file === 'stderr' ? ['-f', '--stderr'] : ['-f']} ${taskIdFromRowKey(key)}`;
}
