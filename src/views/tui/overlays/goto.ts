/**
 * Resolves input of the `:` (go to) prompt to a screen or an entity: `:tasks`, `:task web.1`, `:agent 17`, `:shop`.
 * Projects, apps and jobs are not in the model, so the caller searches for them. `:app shop` opens the apps screen with
 * a filter. Candidates are ranked by how well their short ID, name or host matches. Projects, apps and jobs are listed
 * first and win a tie with other entities. No other tie is resolved by guessing.
 */

import { formatCount, shortId } from '../../../base/text/format.js';
import { MAX_SEARCH_CHARS } from '../../../base/text/name-search.js';
import type { WorkloadMatch } from '../../control/ui-commands.js';
import { ownerOrFrameworkName } from '../../fields/entities/task-owner.js';
import type { RowByTable, TableName } from '../../fields/rows.js';
import type { ClusterModel } from '../../model/cluster-model.js';
import { replaceControlChars } from '../../text/width.js';
import { type Destination, SCREENS, SERVICES_PAGES } from '../effects.js';
import { CLI_NOUNS } from '../screens/commands.js';

export interface GotoChoice {
  /** The text that tab completion puts into the prompt. */
  readonly text: string;
  /** A description that distinguishes this candidate from the others. */
  readonly note: string;
  readonly target: Destination;
  /** Match quality, where 0 is the best. */
  readonly rank: number;
}

const MAX_CHOICES = 8;
/** Leaves some of the choices to other entities, one of which may match better. */
const MAX_WORKLOAD_CHOICES = 5;
/** Maximum number of matching rows that are ranked. */
const MAX_RANKED_ROWS = 200;
/** Minimum query length for sorting matches by ID. Shorter queries match too many rows for that to help. */
const MIN_SORTED_QUERY_LENGTH = 3;
/** The order in which tables are searched if the input names no entity type. */
const TABLES: readonly TableName[] = ['tasks', 'agents', 'frameworks', 'roles', 'offers'];

const WORKLOAD_INPUT = /^\s*(app|job|project)s?\s+(\S.*)$/;

/** Returns the text for which projects, apps and jobs must be searched. Empty if the input cannot name one. */
export function workloadQuery(text: string): string {
  if (namedTable(text) !== undefined) return '';
  return (WORKLOAD_INPUT.exec(text)?.[2] ?? text).trim().slice(0, MAX_SEARCH_CHARS);
}

/** Returns the candidates for the input, with at most eight entities. `workloads` match its `workloadQuery`. */
export function gotoChoices(
  model: ClusterModel,
  text: string,
  workloads: readonly WorkloadMatch[],
): readonly GotoChoice[] {
  const [first = '', ...others] = text.trimStart().split(/\s+/);
  const table = namedTable(text);
  if (table !== undefined) return entityChoices(model, table, others.join(' '), `${CLI_NOUNS[table]} `);
  const [, noun, filter] = WORKLOAD_INPUT.exec(text) ?? [];
  if (filter !== undefined) {
    const named = workloadChoices(workloads.filter(({ kind }) => kind === noun));
    if (noun === 'project') return named;
    const screen = noun === 'app' ? 'apps' : 'jobs';
    return [{ text, note: `matching ${screen}`, target: { kind: 'go', screen, filter }, rank: 0 }, ...named];
  }
  const screens = screensLike(first);
  if (first === '') return screens;
  const found = workloadChoices(workloads);
  if (screens.length > 0) return [...screens, ...found];
  const entities = TABLES.flatMap((name) => entityChoices(model, name, text.trim(), ''));
  return [...found, ...entities.sort((a, b) => a.rank - b.rank)].slice(0, MAX_CHOICES);
}

/** Picks the single best of the choices for `text`. Returns an error message if there is none or it is ambiguous. */
export function resolveGotoChoice(choices: readonly GotoChoice[], text: string): GotoChoice | string {
  const [first] = choices;
  if (first === undefined)
    return text.trim() === ''
      ? 'Enter a screen name or a target, such as: task web.1'
      : `No matches for "${text.trim()}".`;
  if (first.target.kind === 'go') return first;
  const bestRank = Math.min(...choices.map(({ rank }) => rank));
  const best = choices.filter(({ rank }) => rank === bestRank);
  const workloads = best.filter(({ target }) => target.kind === 'open-service');
  const [only, ...tied] = workloads.length > 0 ? workloads : best;
  if (only !== undefined && tied.length === 0) return only;
  return `${best.length === MAX_CHOICES ? 'Many' : formatCount(best.length)} matches. Press Tab to select one.`;
}

/** Returns the table of an input such as `task web`. */
function namedTable(text: string): TableName | undefined {
  return tableOf(/^\s*(\S+)\s/.exec(text)?.[1] ?? '');
}

function workloadChoices(workloads: readonly WorkloadMatch[]): readonly GotoChoice[] {
  return workloads
    .toSorted((a, b) => a.rank - b.rank)
    .slice(0, MAX_WORKLOAD_CHOICES)
    .map(({ id, kind, name, rank, state = '' }) => ({
      text: replaceControlChars(name),
      note: replaceControlChars(`${kind} ${state}`),
      target: { kind: 'open-service', topic: { kind, id } },
      rank,
    }));
}

function tableOf(word: string): TableName | undefined {
  return TABLES.find((table) => word !== '' && (CLI_NOUNS[table] === word || table === word));
}

function screensLike(word: string): readonly GotoChoice[] {
  const wanted = word.toLowerCase();
  return [...SCREENS, ...SERVICES_PAGES.slice(1)]
    .filter(({ name }) => name.startsWith(wanted))
    .map(({ name, title }) => ({
      text: name,
      note: `screen ${title}`,
      target: { kind: 'go', screen: name },
      rank: name === wanted ? 0 : 1,
    }));
}

function entityChoices(
  model: ClusterModel,
  table: TableName,
  reference: string,
  before: string,
): readonly GotoChoice[] {
  const word = reference.trim().replaceAll('"', '');
  if (word === '') return [];
  const order = word.length < MIN_SORTED_QUERY_LENGTH ? undefined : { column: ID_COLUMN[table], descending: false };
  const view = model.tables[table].open({ order, filter: `"${word}"` });
  const rows: readonly RowByTable[TableName][] = view.window(0, MAX_RANKED_ROWS);
  view.close();
  return rows
    .map((row): GotoChoice => {
      const { names, note } = namesOf(row);
      return {
        text: `${before}${names[0] ?? ''}`,
        note: replaceControlChars(`${CLI_NOUNS[table]} ${note}`),
        target: { kind: 'open', subject: { table, key: row.key } },
        rank: Math.min(...names.map((name) => rankOf(name.toLowerCase(), word.toLowerCase()))),
      };
    })
    .sort((a, b) => a.rank - b.rank)
    .slice(0, MAX_CHOICES);
}

const ID_COLUMN: { readonly [Name in TableName]: string } = {
  agents: 'agent',
  frameworks: 'id',
  tasks: 'task',
  offers: 'offer',
  roles: 'role',
};

/** Returns the names under which a row can be found, and a description. The first name is used for completion. */
function namesOf(row: RowByTable[TableName]): { readonly names: readonly string[]; readonly note: string } {
  if ('task' in row) {
    const { task_id, name, state } = row.task;
    return {
      names: [task_id.value, name ?? ''],
      note: `${ownerOrFrameworkName(row)}  ${state.replace('TASK_', '')}  ${row.agentName ?? row.hostname}`,
    };
  }
  if ('agent' in row) {
    const id = shortId(row.agent.agent_id.value);
    const host = row.displayName ?? row.agent.hostname ?? '';
    return {
      names: [id, host, row.agent.hostname ?? '', row.agent.agent_id.value],
      note: `${host}  ${row.agent.state}`,
    };
  }
  if ('framework' in row) {
    const id = shortId(row.framework.framework_id.value);
    const name = row.framework.name ?? '';
    return { names: [id, name, row.framework.framework_id.value], note: `${name}  ${row.framework.state}` };
  }
  if ('role' in row) return { names: [row.role.name], note: '' };
  return {
    names: [shortId(row.offer.offer_id.value), row.offer.offer_id.value],
    note: `${row.frameworkName}  ${row.agentName ?? row.hostname}`,
  };
}

/** Ranks a match from best to worst: exact, exact without the ID letter (`17` for `S17`), prefix, suffix, substring. */
function rankOf(name: string, word: string): number {
  if (name === word) return 0;
  if (name.replace(/^[so]/, '') === word) return 1;
  if (name.startsWith(word)) return 2;
  if (name.endsWith(word)) return 3;
  return 4;
}
