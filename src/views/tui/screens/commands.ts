/** The plain commands that show what a screen shows: the screen teaches them. Pure. */

import { shortId } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { TableName } from '../../facts/rows.js';

/** Singular, as the command line names things. */
export const NOUNS: { readonly [Name in TableName]: string } = {
  agents: 'agent',
  frameworks: 'framework',
  tasks: 'task',
  offers: 'offer',
  roles: 'role',
};

/** The task's own id of a key of the model: `frameworkId/taskId`; framework ids hold no slash. */
export function taskIdOf(key: string): string {
  return key.slice(key.indexOf('/') + 1);
}

export function listCommand(table: TableName): string {
  return sh`mesoctl ${NOUNS[table]} list`;
}

/** Offers and roles have no page of their own on the command line: their list. */
export function showCommand(table: TableName, key: string): string {
  switch (table) {
    case 'tasks':
      return sh`mesoctl task show ${taskIdOf(key)}`;
    case 'agents':
    case 'frameworks':
      return sh`mesoctl ${NOUNS[table]} show ${shortId(key)}`;
    case 'offers':
    case 'roles':
      return listCommand(table);
    default:
      return listCommand(table);
  }
}

export function logCommand(key: string, file: 'stdout' | 'stderr'): string {
  return sh`mesoctl task logs ${file === 'stderr' ? ['-f', '--stderr'] : ['-f']} ${taskIdOf(key)}`;
}
