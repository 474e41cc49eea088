/** Searches agents, frameworks, roles and tasks. It scans the model's rows, because opening a view would sort them all. */
import { forEachInTimeSlices } from '../../../../base/system/time-slices.js';
import { shortId } from '../../../../base/text/format.js';
import { MATCH_RANKS, NameSearch } from '../../../../base/text/name-search.js';
import { isTerminal } from '../../../../wire/task-state.js';
import { ownerOrFrameworkName, taskDisplayName } from '../../../fields/entities/task-owner.js';
import type { AgentRow, FrameworkRow, RoleRow, TaskRow } from '../../../fields/rows.js';
import type { BrowserClientContext } from '../../subscriptions/subscription.js';
import { type SourceSearch, toResults } from './source.js';

const SNAPSHOT_POLL_MS = 50;
const MIN_UUID_CHARS = 8;

export const searchCluster: SourceSearch = async (context, text, signal) => {
  const tables = await waitForTables(context, signal);
  const agents = new NameSearch<AgentRow>(text);
  await scan(tables.agents.rows(), signal, (row) => {
    const { agent, displayName, key } = row;
    const hostname = agent.hostname ?? key;
    const aliases = [hostname, agent.ip ?? '', displayName?.split('@')[0] ?? ''];
    agents.add(row, displayName ?? hostname, [...aliases, idAlias(key, text)]);
  });
  const frameworks = new NameSearch<FrameworkRow>(text);
  await scan(tables.frameworks.rows(), signal, (row) =>
    frameworks.add(row, row.framework.name || row.key, [idAlias(row.key, text)]),
  );
  const roles = new NameSearch<RoleRow>(text);
  await scan(tables.roles.rows(), signal, (row) => roles.add(row, row.key));
  return {
    results: [
      ...toResults('agent', agents.matches, ({ agent, key, severity }) => ({ key, severity, detail: stateOf(agent) })),
      ...toResults('framework', frameworks.matches, ({ framework, key, severity }) => ({
        key,
        severity,
        detail: stateOf(framework),
      })),
      ...toResults('role', roles.matches, ({ key, severity }) => ({ key, severity })),
    ],
    hasMore: agents.hasMore || frameworks.hasMore || roles.hasMore,
  };
};

export const searchTasks: SourceSearch = async (context, text, signal) => {
  const tables = await waitForTables(context, signal);
  const tasks = new NameSearch<TaskRow>(text);
  await scan(tables.tasks.rows(), signal, (row) => {
    const id = row.task.task_id.value;
    const name = row.owner === undefined ? row.task.name || id : ownerOrFrameworkName(row);
    const rank = tasks.rank(name, [id, `${name} ${id}`]);
    if (rank === undefined) return;
    tasks.addRanked(row, name, id === text.trim() ? rank : Math.max(rank, bestRankOf(row)));
  });
  const named = tasks.matches.map((match) =>
    match.item.owner ? { ...match, name: taskDisplayName(match.item.task.task_id.value, match.item.owner) } : match,
  );
  const results = toResults('task', named, (row) => {
    const host = row.agentName ?? row.hostname;
    const state = `${stateOf(row.task)}${host === '' ? '' : ` on ${host}`}`;
    const detail = row.owner ? state : `${state}, ${row.task.task_id.value}`;
    return { key: row.key, severity: row.severity, detail };
  });
  return { results, hasMore: tasks.hasMore };
};

/** The tasks of an app or job have its name, and must not displace other apps. Tasks that have terminated come last. */
function bestRankOf({ owner, task }: TaskRow): number {
  if (isTerminal(task.state)) return MATCH_RANKS.alias;
  return owner === undefined ? MATCH_RANKS.exact : MATCH_RANKS.substring;
}

/** Before the first snapshot, empty tables would be mistaken for a cluster without matches. */
async function waitForTables({ clock, model }: BrowserClientContext, signal: AbortSignal) {
  while (!model.hasSnapshot) {
    await clock.pause(SNAPSHOT_POLL_MS, signal);
    signal.throwIfAborted();
  }
  return model.tables;
}

/** Stops when the request is cancelled, which the next keystroke does. */
function scan<Row>(rows: Iterable<Row>, signal: AbortSignal, visit: (row: Row) => void): Promise<void> {
  return forEachInTimeSlices(rows, (row) => {
    signal.throwIfAborted();
    visit(row);
  });
}

/** IDs start with the same UUID, whose digits would match most short texts. Only a longer text is compared with it. */
function idAlias(id: string, text: string): string {
  return text.length >= MIN_UUID_CHARS ? id : shortId(id);
}

function stateOf({ state }: { readonly state?: string | undefined }): string {
  return (
    state
      ?.replace(/^TASK_/, '')
      .replaceAll('_', ' ')
      .toLowerCase() ?? ''
  );
}
