/** Task list page, live tasks first. Supports the filters of `mesoctl task list --filter`, and killing marked tasks. */
import { formatCount, formatCountWithNoun } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import type { TaskState } from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { taskDisplayName } from '../../fields/entities/task-owner.js';
import { ConfirmButton } from '../components/confirm-button.js';
import { EmptyState } from '../components/empty-state.js';
import { killCommand, killTask } from '../components/kill-task.js';
import { formatStateLabel } from '../components/state.js';
import { useSubscription } from '../live/hooks.js';
import type { Severity, TableRow, TotalsPayload } from '../protocol.js';
import { Page } from '../shell/page.js';
import { useQueryParam } from '../shell/router.js';
import type { LiveColumn } from '../table/columns.js';
import { toCommandFilter } from '../table/command-filter.js';
import { FilterBar, type FilterPreset } from '../table/filter-bar.js';
import { LiveTable, RowCount, useLiveTable } from '../table/live-table.js';
import { type MarkedRows, useMarkedRows } from '../table/marks.js';
import { NoFilterMatches } from '../table/no-filter-matches.js';
import { TASK_COLUMN_JSON_KEYS, TASK_COLUMNS } from '../table/task-columns.js';
import { missingAgentsNotice } from './cluster-summary.js';

const COLUMNS: readonly LiveColumn[] = Object.values(TASK_COLUMNS);

export default function Tasks() {
  const totals = useSubscription({ part: 'totals' });
  const history = useSubscription({ part: 'history' });
  const [filter, setFilter] = useQueryParam('filter');
  const view = useLiveTable({
    table: 'tasks',
    columns: COLUMNS,
    facts: TASK_COLUMN_JSON_KEYS,
    filter,
    isGrouped: true,
  });
  const marks = useMarkedRows(filter);
  const failed = history?.last5Minutes.failed ?? 0;
  return (
    <Page {...headOf(totals, failed)} command={commandOf(filter)} actions={<Kill marks={marks} />}>
      <FilterBar
        table="tasks"
        filter={filter}
        error={view.payload?.filterError ?? ''}
        choices={choicesOf(totals, view.payload?.total)}
        onChange={setFilter}
      >
        <RowCount view={view} noun="tasks" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Tasks"
        marks={marks}
        empty={
          filter === '' ? (
            <NoTasks totals={totals} />
          ) : (
            <NoFilterMatches noun="task" filter={filter} onClear={() => setFilter('')} />
          )
        }
      />
    </Page>
  );
}

function headOf(totals: TotalsPayload | undefined, failed: number) {
  if (totals === undefined) return { title: 'Tasks' };
  const running = totals.tasks.TASK_RUNNING ?? 0;
  const unreachable = totals.tasks.TASK_UNREACHABLE ?? 0;
  const runs = running === 0 ? 'No tasks running' : `${formatCountWithNoun(running, 'task')} running`;
  const problems = [
    ...(failed > 0 ? [`${formatCountWithNoun(failed, 'task')} failed in the last 5 minutes`] : []),
    ...(unreachable > 0 ? [`${formatCountWithNoun(unreachable, 'task')} unreachable`] : []),
  ];
  const missing = missingAgentsNotice(totals);
  if (problems.length === 0) return { title: runs, lead: missing };
  return { title: problems.join(', '), lead: [`${runs}.`, missing ?? []].flat().join(' ') };
}

function commandOf(filter: string): string {
  return shellCommand(['mesoctl', 'task', 'list', ...(filter === '' ? [] : ['--filter', toCommandFilter(filter)])]);
}

const STATES: readonly (readonly [state: string, severity: Severity])[] = [
  ['TASK_UNREACHABLE', 'unknown'],
  ['TASK_STAGING', 'waiting'],
  ['TASK_KILLING', 'waiting'],
  ['TASK_RUNNING', 'normal'],
];

function choicesOf(totals: TotalsPayload | undefined, total: number | undefined): readonly FilterPreset[] {
  const states = STATES.flatMap(([state, severity]): readonly FilterPreset[] => {
    const count = totals?.tasks[state] ?? 0;
    const name = formatStateLabel(state);
    return count === 0 ? [] : [{ name, severity, count, filter: `state=${name.toLowerCase()}` }];
  });
  return [
    { name: 'All', count: total, filter: '' },
    { name: 'Problems', severity: 'bad', filter: 'severity!=normal' },
    ...states,
    { name: 'Finished', filter: 'state=finished' },
  ];
}

function NoTasks({ totals }: { readonly totals: TotalsPayload | undefined }) {
  // The page heading already explains that agents are still re-registering.
  if (totals !== undefined && missingAgentsNotice(totals) !== undefined)
    return <EmptyState title="No tasks reported yet" />;
  return (
    <EmptyState title="No tasks">
      To launch a task, try: <code className="copy">mesoctl task launch -- sleep 60</code>
    </EmptyState>
  );
}

/** Button that kills the marked tasks. Tasks that have already terminated are mentioned but skipped. */
function Kill({ marks }: { readonly marks: MarkedRows }) {
  const cluster = useSubscription({ part: 'cluster' });
  const marked = [...marks.rows.values()];
  if (marked.length === 0) return null;
  const tasks = marked.filter(({ cells }) => !isTerminal(`TASK_${cells.state}` as TaskState));
  const ended = marked.length - tasks.length;
  const what = formatCountWithNoun(tasks.length, 'task');
  return (
    <>
      <button type="button" className="btn plain" onClick={marks.clear}>
        Unmark {formatCount(marked.length)}
      </button>
      {tasks.length > 0 && (
        <ConfirmButton
          name={`Kill ${what}…`}
          title={`Kill ${what} on ${cluster?.name ?? 'this cluster'}?`}
          names={tasks.map(({ key, owner }) => taskDisplayName(key.slice(key.indexOf('/') + 1), owner))}
          command={killCommand(tasks.map(({ key }) => key))}
          action={`Kill ${what}`}
          onConfirm={() => killAll(tasks, marks)}
        >
          <p>
            Their frameworks may start new ones.
            {ended > 0 &&
              ` ${formatCountWithNoun(ended, 'marked task')} ${ended === 1 ? 'has' : 'have'} already terminated.`}
          </p>
        </ConfirmButton>
      )}
      {tasks.length === 0 && (
        <span className="hint">{ended === 1 ? 'The task has terminated.' : 'The tasks have terminated.'}</span>
      )}
    </>
  );
}

/** Kills each task, continuing after errors, and then throws the first error. Tasks whose kill failed stay marked. */
async function killAll(tasks: readonly TableRow[], marks: MarkedRows): Promise<string> {
  const errors: unknown[] = [];
  for (const task of tasks) {
    try {
      await killTask(task.key);
      marks.toggle(task);
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length === 0) return `killing ${formatCountWithNoun(tasks.length, 'task')}`;
  throw errors[0];
}
