/** Task list page, problems first. Supports the filters of `mesoctl task list --filter`, and killing marked tasks. */
import { formatCount, formatCounted } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import type { TaskState } from '../../../wire/gen/mesos.js';
import { isTerminal } from '../../../wire/task-state.js';
import { usePart } from '../live/hooks.js';
import { AskingButton } from '../parts/asking-button.js';
import { killTask } from '../parts/kill-task.js';
import { Say } from '../parts/say.js';
import { stateWord } from '../parts/state.js';
import type { Severity, TableRow, TotalsPart } from '../protocol.js';
import { Page } from '../shell/page.js';
import { useQuery } from '../shell/router.js';
import type { LiveColumn } from '../table/columns.js';
import { type Choice, FilterBar } from '../table/filter-bar.js';
import { LiveTable, ShownCount, useTable } from '../table/live-table.js';
import { type Marks, useMarks } from '../table/marks.js';
import { NothingFits } from '../table/nothing-fits.js';
import { TASK_COLUMNS, TASK_FACTS } from '../table/task-columns.js';
import { whoIsMissing } from './cluster-words.js';

const COLUMNS: readonly LiveColumn[] = Object.values(TASK_COLUMNS);

export default function Tasks() {
  const totals = usePart({ part: 'totals' });
  const history = usePart({ part: 'history' });
  const [filter, setFilter] = useQuery('filter');
  const view = useTable({ table: 'tasks', columns: COLUMNS, facts: TASK_FACTS, filter, isFolded: true });
  const marks = useMarks(filter);
  const failed = history?.last5Minutes.failed ?? 0;
  return (
    <Page {...headOf(totals, failed)} command={commandOf(filter)} actions={<Kill marks={marks} />}>
      <FilterBar
        table="tasks"
        filter={filter}
        error={view.part?.filterError ?? ''}
        choices={choicesOf(totals, view.part?.total)}
        onChange={setFilter}
      >
        <ShownCount view={view} noun="tasks" />
      </FilterBar>
      <LiveTable
        view={view}
        caption="Tasks"
        marks={marks}
        empty={
          filter === '' ? (
            <NoTasks totals={totals} />
          ) : (
            <NothingFits noun="task" filter={filter} onClear={() => setFilter('')} />
          )
        }
      />
    </Page>
  );
}

function headOf(totals: TotalsPart | undefined, failed: number) {
  if (totals === undefined) return { title: 'Tasks' };
  const running = totals.tasks.TASK_RUNNING ?? 0;
  const unreachable = totals.tasks.TASK_UNREACHABLE ?? 0;
  const runs = running === 0 ? 'No task runs' : `${formatCounted(running, 'task')} ${running === 1 ? 'runs' : 'run'}`;
  const troubles = [
    ...(failed > 0 ? [`${formatCounted(failed, 'task')} failed in the last 5 minutes`] : []),
    ...(unreachable > 0 ? [`${formatCounted(unreachable, 'task')} cannot be reached`] : []),
  ];
  const missing = whoIsMissing(totals);
  if (troubles.length === 0) return { title: runs, lead: missing };
  return { title: troubles.join(', '), lead: [`${runs}.`, missing ?? []].flat().join(' ') };
}

function commandOf(filter: string): string {
  return shellCommand(['mesoctl', 'task', 'list', ...(filter === '' ? [] : ['--filter', filter])]);
}

const STATES: readonly (readonly [state: string, severity: Severity])[] = [
  ['TASK_UNREACHABLE', 'unknown'],
  ['TASK_STAGING', 'waiting'],
  ['TASK_KILLING', 'waiting'],
  ['TASK_RUNNING', 'normal'],
];

function choicesOf(totals: TotalsPart | undefined, total: number | undefined): readonly Choice[] {
  const states = STATES.flatMap(([state, severity]): readonly Choice[] => {
    const count = totals?.tasks[state] ?? 0;
    const name = stateWord(state);
    return count === 0 ? [] : [{ name, severity, count, filter: `state=${name.toLowerCase()}` }];
  });
  return [
    { name: 'All', count: total, filter: '' },
    { name: 'Problems', severity: 'bad', filter: 'severity!=normal' },
    ...states,
    { name: 'Finished', filter: 'state=finished' },
  ];
}

function NoTasks({ totals }: { readonly totals: TotalsPart | undefined }) {
  // The page heading already explains that agents are still re-registering.
  if (totals !== undefined && whoIsMissing(totals) !== undefined) return <Say title="No tasks are known yet" />;
  return (
    <Say title="No tasks">
      Nothing was launched yet. Try one: <code className="copy">mesoctl task launch -- sleep 60</code>
    </Say>
  );
}

/** Button that kills the marked tasks. Tasks that have already terminated are mentioned but skipped. */
function Kill({ marks }: { readonly marks: Marks }) {
  const cluster = usePart({ part: 'cluster' });
  const marked = [...marks.rows.values()];
  if (marked.length === 0) return null;
  const tasks = marked.filter(({ cells }) => !isTerminal(`TASK_${cells.state}` as TaskState));
  const ended = marked.length - tasks.length;
  const what = formatCounted(tasks.length, 'task');
  return (
    <>
      <button type="button" className="btn plain" onClick={marks.clear}>
        Unmark {formatCount(marked.length)}
      </button>
      {tasks.length > 0 && (
        <AskingButton
          name={`Kill ${what}…`}
          title={`Kill ${what} on ${cluster?.name ?? 'this cluster'}?`}
          names={tasks.map(({ key }) => key.slice(key.indexOf('/') + 1))}
          action={`Kill ${what}`}
          onYes={() => killAll(tasks, marks)}
        >
          <p>
            Their frameworks may start new ones.
            {ended > 0 && ` ${formatCounted(ended, 'marked task')} ${ended === 1 ? 'has' : 'have'} ended already.`}
          </p>
        </AskingButton>
      )}
      {tasks.length === 0 && <span className="hint">{ended === 1 ? 'It has ended.' : 'They have ended.'}</span>}
    </>
  );
}

/** Kills each task, continuing after errors, and then throws the first error. Tasks whose kill failed stay marked. */
async function killAll(tasks: readonly TableRow[], marks: Marks): Promise<string> {
  const refusals: unknown[] = [];
  for (const task of tasks) {
    try {
      await killTask(task.key);
      marks.toggle(task);
    } catch (error) {
      refusals.push(error);
    }
  }
  if (refusals.length === 0) return `killing ${formatCounted(tasks.length, 'task')}`;
  throw refusals[0];
}
