/** Task detail page: status and cause, state history, resource usage, logs, sandbox files and a terminal. */
import './task/task.css';
import { formatSpan, formatTime } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { isTerminal } from '../../../wire/task-state.js';
import { Age } from '../live/age.js';
import { useAnswer, usePart } from '../live/hooks.js';
import { useThing } from '../live/use-thing.js';
import { AskingButton } from '../parts/asking-button.js';
import { secondsOf } from '../parts/fact-time.js';
import { History } from '../parts/history.js';
import { killTask } from '../parts/kill-task.js';
import { Facts, Panel } from '../parts/panel.js';
import { Loading, Say } from '../parts/say.js';
import { stateWord } from '../parts/state.js';
import { ThingLink } from '../parts/thing-link.js';
import type { TableRow, ThingPart } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { LaunchAgain } from './task/launch-again.js';
import { Life } from './task/life.js';
import { SameCause } from './task/same-cause.js';
import type { TaskDetail, TaskFacts } from './task/task-facts.js';
import { TaskTabs } from './task/task-tabs.js';
import { UsedOver } from './task/used-over.js';
import { Uses } from './task/uses.js';

export default function Task({ params: { framework = '', task = '' } }: PageProps) {
  const key = `${framework}/${task}`;
  const thing = useThing('tasks', key);
  const cluster = usePart({ part: 'cluster' });
  if (thing === undefined) return <Loading lines={12} />;
  if (thing.row === null) return <NoTask id={task} />;
  return <KnownTask thing={thing} row={thing.row} cluster={cluster?.name ?? ''} />;
}

function NoTask({ id }: { readonly id: string }) {
  return (
    <Page title="There is no such task" command="mesoctl task list" crumbs={<Link to="/tasks">Tasks</Link>}>
      <Say title="No task has this id">
        The master does not know <code>{id}</code>. Of tasks that have ended it remembers the newest only, and none from
        before a leader change. If the task belonged to an app or a job,{' '}
        <code>{shellCommand(['mesoctl', 'task', 'logs', id])}</code> reads its logs as long as its sandbox exists.
      </Say>
    </Page>
  );
}

interface KnownTaskProps {
  readonly thing: ThingPart;
  readonly row: TableRow;
  readonly cluster: string;
}

function KnownTask({ thing, row, cluster }: KnownTaskProps) {
  const facts = row.facts as unknown as TaskFacts;
  const isGone = thing.state === 'gone';
  // Refetch the details whenever the task's state or health changes.
  const version = (secondsOf(facts.since) ?? 0) + (facts.healthy === false ? 0.5 : 0);
  const answer = useAnswer(isGone ? undefined : { ask: 'detail', table: 'tasks', key: row.key }, version);
  const detail = answer.state === 'answered' ? (answer.value as unknown as TaskDetail) : undefined;
  const launched = useAnswer({ ask: 'launch', task: row.key }, version);
  const launch = launched.state === 'answered' ? launched.value : undefined;
  const isLive = !isGone && !isTerminal(facts.state);
  return (
    <Page
      title={titleOf(row, facts)}
      severity={row.severity}
      lead={<Lead facts={facts} isGone={isGone} />}
      crumbs={<Crumbs facts={facts} />}
      command={shellCommand(['mesoctl', 'task', 'show', facts.id])}
      actions={
        <>
          {launch !== undefined && !isLive && <LaunchAgain id={facts.id} launch={launch} />}
          {isLive && <Kill id={facts.id} taskKey={row.key} cluster={cluster} />}
        </>
      }
    >
      <Life facts={facts} detail={detail} severity={row.severity} />
      <UsedOver taskKey={row.key} facts={facts} isRunning={facts.state === 'TASK_RUNNING' && !isGone} />
      <div className="cols">
        <div className="w8">
          <TaskTabs taskKey={row.key} detail={detail} isRunning={facts.state === 'TASK_RUNNING' && !isGone} />
        </div>
        <div className="w4">
          <Uses taskKey={row.key} facts={facts} isRunning={facts.state === 'TASK_RUNNING' && !isGone} />
          <Panel title="Facts">
            <TaskFactList facts={facts} detail={detail} program={launch?.program ?? ''} />
          </Panel>
          {row.severity === 'bad' && <SameCause row={row} frameworkId={facts.framework_id} />}
          <History about={row.key} />
        </div>
      </div>
    </Page>
  );
}

/** The phrase that follows the task ID in the heading, by task state. */
const STANDINGS: Readonly<Record<string, string>> = {
  TASK_FAILED: 'failed',
  TASK_ERROR: 'could not be launched',
  TASK_LOST: 'is lost',
  TASK_DROPPED: 'was never launched',
  TASK_UNREACHABLE: 'cannot be reached',
  TASK_GONE: 'is gone with its agent',
  TASK_GONE_BY_OPERATOR: 'is gone with its agent',
  TASK_UNKNOWN: 'is not known to its agent',
  TASK_KILLING: 'is being killed',
  TASK_KILLED: 'was killed',
  TASK_FINISHED: 'has finished',
  TASK_STAGING: 'is being prepared',
  TASK_STARTING: 'starts',
};

const CAUSES: Readonly<Record<string, string>> = { OOM: 'out of memory', killing: '', agent: '', failed: '', lost: '' };

/** Builds the page heading, such as `web.11d0 failed: out of memory`. */
function titleOf({ note }: TableRow, { id, state }: TaskFacts): string {
  const standing = STANDINGS[state] ?? (note === '' ? '' : 'runs');
  const cause = CAUSES[note] ?? note;
  return `${id}${standing === '' ? '' : ` ${standing}`}${cause === '' ? '' : `: ${cause}`}`;
}

function Lead({ facts, isGone }: { readonly facts: TaskFacts; readonly isGone: boolean }) {
  const { state, since, launched_at, message, hostname } = facts;
  const at = secondsOf(since);
  const launched = secondsOf(launched_at);
  const hasEnded = isTerminal(state);
  const ran = hasEnded && at !== undefined && launched !== undefined ? formatSpan(1000 * (at - launched)) : '';
  const place = hostname === null ? '' : ` on ${hostname}`;
  return (
    <>
      {!hasEnded && `${stateWord(state)} for `}
      <Age at={at} />
      {hasEnded && ' ago'}
      {place}
      {ran !== '' && `, ${ran} after its launch`}. {message !== null && message !== '' && <strong>{message}</strong>}
      {isGone && ' The master has forgotten it; this is how it was last seen.'}
    </>
  );
}

function Crumbs({ facts: { framework_id, framework_name } }: { readonly facts: TaskFacts }) {
  return (
    <>
      <Link to="/tasks">Tasks</Link> /{' '}
      <ThingLink table="frameworks" id={framework_id}>
        {framework_name}
      </ThingLink>
    </>
  );
}

interface KillProps {
  readonly id: string;
  readonly taskKey: string;
  readonly cluster: string;
}

function Kill({ id, taskKey, cluster }: KillProps) {
  const kill = async () => {
    await killTask(taskKey);
    return `killing ${id}`;
  };
  return (
    <AskingButton name="Kill…" title={`Kill ${id} on ${cluster}?`} action="Kill the task" onYes={kill}>
      <p>Its framework may start a new one.</p>
    </AskingButton>
  );
}

interface TaskFactListProps {
  readonly facts: TaskFacts;
  readonly detail: TaskDetail | undefined;
  /** The task's command. Empty if unknown. */
  readonly program: string;
}

function TaskFactList({ facts, detail, program }: TaskFactListProps) {
  const { agent_id, hostname, role, ip, ports, networks, published, reason, source, launched_at, executor_id } = facts;
  const address = ip === null ? '' : `${ip}${ports.length === 0 || networks.length > 0 ? '' : `:${ports.join(', ')}`}`;
  const ways = published.map(({ host_port, container_port }) => `${hostname ?? ''}:${host_port} to ${container_port}`);
  const labels = detail?.labels.map(({ key, value }) => (value === null ? key : `${key}=${value}`)) ?? [];
  return (
    <Facts
      facts={[
        [
          'Agent',
          agent_id !== null && (
            <ThingLink table="agents" id={agent_id}>
              {hostname ?? agent_id}
            </ThingLink>
          ),
        ],
        [
          'Role',
          role !== null && (
            <ThingLink table="roles" id={role}>
              {role}
            </ThingLink>
          ),
        ],
        ['Runs', program !== '' && <code>{program}</code>],
        ['Name', facts.name === facts.id ? '' : facts.name],
        ['Launched', launched_at === null ? '' : formatTime(secondsOf(launched_at))],
        ['Address', address !== '' && <code>{address}</code>],
        ['Networks', networks.join(', ')],
        ['Published', ways.join(', ')],
        ['Reason', reason !== null && <code>{reason.replace('REASON_', '')}</code>],
        ['Said by', source === null || reason === null ? '' : `the ${source.replace('SOURCE_', '').toLowerCase()}`],
        ['Executor', executor_id !== null && executor_id !== facts.id && <code>{executor_id}</code>],
        ['User', detail?.user ?? ''],
        ['Labels', labels.join(', ')],
      ]}
    />
  );
}
