/** Task detail page: status and cause, state history, resource usage, logs, sandbox files and a terminal. */
import './task/task.css';
import { formatElapsedMs } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { isTerminal } from '../../../wire/task-state.js';
import { codeSpan, type DetailField, detailFields } from '../../fields/details/details.js';
import { taskUsageSection } from '../../fields/details/resources.js';
import { taskDisplayName, taskOwner } from '../../fields/entities/task-owner.js';
import { ConfirmButton } from '../components/confirm-button.js';
import { CopyButton } from '../components/copy.js';
import { DetailFieldList, DetailPanel, DetailText } from '../components/details.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { EntityEventsPanel } from '../components/entity-events.js';
import { killCommand, killTask } from '../components/kill-task.js';
import { Panel } from '../components/panel.js';
import { rfc3339ToUnixSeconds } from '../components/parse-time.js';
import { formatStateLabel } from '../components/state.js';
import { Age } from '../live/age.js';
import { useRequest, useSubscription } from '../live/hooks.js';
import { useEntity } from '../live/use-entity.js';
import type { EntityPayload, TableRow } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { CopyRelaunchCommandButton } from './task/launch-again.js';
import { SimilarFailures } from './task/similar-failures.js';
import type { TaskDetail, TaskRecord } from './task/task-record.js';
import { TaskLog, TaskTabs } from './task/task-tabs.js';
import { TaskTimeline } from './task/timeline.js';
import { UsageHistory } from './task/usage-history.js';

export default function Task({ params: { framework = '', task = '' } }: PageProps) {
  const key = `${framework}/${task}`;
  const entity = useEntity('tasks', key);
  const cluster = useSubscription({ part: 'cluster' });
  if (entity === undefined) return <LoadingSkeleton lines={12} />;
  if (entity.row === null) return <UnlistedTask framework={framework} id={task} />;
  return <KnownTask entity={entity} row={entity.row} cluster={cluster?.name ?? ''} />;
}

/** The scheduler can still locate the log of an app's or job's task that the master has evicted. */
function UnlistedTask({ framework, id }: { readonly framework: string; readonly id: string }) {
  const taskKey = `${framework}/${id}`;
  const log = useSubscription({ part: 'log', task: taskKey, file: 'stdout' });
  if (log === undefined) return <LoadingSkeleton lines={12} />;
  if (log.status === 'failed') return <NoTask id={id} />;
  return (
    <Page
      title={taskDisplayName(id, taskOwner({ task: { framework_id: { value: framework }, task_id: { value: id } } }))}
      actions={<CopyButton className="btn" name="Copy the task ID" text={id} />}
      lead="The master no longer lists this task, so only its log is shown."
      command={shellCommand(['mesoctl', 'task', 'logs', id])}
      crumbs={<Link to="/tasks">Tasks</Link>}
    >
      <TaskLog taskKey={taskKey} canSave={false} />
    </Page>
  );
}

function NoTask({ id }: { readonly id: string }) {
  return (
    <Page title="Task not found" command="mesoctl task list" crumbs={<Link to="/tasks">Tasks</Link>}>
      <EmptyState title="Unknown task ID">
        The master has no record of <code>{id}</code>. It retains only recently completed tasks, and none from before a
        leader change. If the task belonged to an app or a job,{' '}
        <code>{shellCommand(['mesoctl', 'task', 'logs', id])}</code> reads its logs as long as its sandbox exists.
      </EmptyState>
    </Page>
  );
}

/** The fields that the lead, the resource table and the Files tab replace. */
const SHOWN_ELSEWHERE = ['Message', 'Ran for', 'Resources', 'Limits', 'Sandbox'];

interface KnownTaskProps {
  readonly entity: EntityPayload;
  readonly row: TableRow;
  readonly cluster: string;
}

function KnownTask({ entity, row, cluster }: KnownTaskProps) {
  const record = row.facts as unknown as TaskRecord;
  const isGone = entity.state === 'gone';
  // Refetch the details whenever the task's state or health changes.
  const version = (rfc3339ToUnixSeconds(record.since) ?? 0) + (record.healthy === false ? 0.5 : 0);
  const response = useRequest(isGone ? undefined : { ask: 'detail', table: 'tasks', key: row.key }, version);
  const detail = response.state === 'success' ? (response.value as unknown as TaskDetail) : undefined;
  const launched = useRequest({ ask: 'launch', task: row.key }, version);
  const launch = launched.state === 'success' ? launched.value : undefined;
  const isLive = !isGone && !isTerminal(record.state);
  const isRunning = !isGone && record.state === 'TASK_RUNNING';
  const details = useSubscription({ part: 'details', table: 'tasks', key: row.key });
  const fields = (details?.fields ?? []).filter(({ label }) => !SHOWN_ELSEWHERE.includes(label));
  return (
    <Page
      title={titleOf(row, record)}
      severity={row.severity}
      lead={<Lead record={{ ...record, hostname: row.agentName ?? record.hostname }} isGone={isGone} />}
      crumbs={<Crumbs fields={fields} />}
      command={shellCommand(['mesoctl', 'task', 'show', record.id])}
      actions={
        <>
          {launch !== undefined && !isLive && <CopyRelaunchCommandButton id={record.id} launch={launch} />}
          {isLive && <Kill name={taskDisplayName(record.id, row.owner)} taskKey={row.key} cluster={cluster} />}
        </>
      }
    >
      <TaskTimeline record={record} detail={detail} severity={row.severity} />
      <UsageHistory taskKey={row.key} record={record} isRunning={isRunning} />
      <div className="cols">
        <div className="w8">
          <TaskTabs taskKey={row.key} detail={detail} statuses={details?.sections[0]} isRunning={isRunning} />
        </div>
        <div className="w4">
          <ResourceUsagePanel taskKey={row.key} record={record} isRunning={isRunning} />
          <Panel title="Details" side={<CopyButton name="Copy the task ID" text={record.id} />}>
            <DetailFieldList fields={[...detailFields([['Command', codeSpan(launch?.program)]]), ...fields]} />
          </Panel>
          {row.severity === 'bad' && <SimilarFailures row={row} frameworkId={record.framework_id} />}
          <EntityEventsPanel about={row.key} />
        </div>
      </div>
    </Page>
  );
}

/** The phrase that follows the task's name in the heading, by task state. */
const STATE_PHRASES: Readonly<Record<string, string>> = {
  TASK_FAILED: 'failed',
  TASK_ERROR: 'could not be launched',
  TASK_LOST: 'is lost',
  TASK_DROPPED: 'was never launched',
  TASK_UNREACHABLE: 'is unreachable',
  TASK_GONE: 'was lost with its agent',
  TASK_GONE_BY_OPERATOR: 'was lost with its agent',
  TASK_UNKNOWN: 'is not known to its agent',
  TASK_KILLING: 'is being killed',
  TASK_KILLED: 'was killed',
  TASK_FINISHED: 'has finished',
  TASK_STAGING: 'is staging',
  TASK_STARTING: 'is starting',
};

const CAUSES: Readonly<Record<string, string>> = { OOM: 'out of memory', killing: '', agent: '', failed: '', lost: '' };

/** Builds the page heading, such as `web.11d0 failed: out of memory`. */
function titleOf({ note, owner }: TableRow, { id, state }: TaskRecord): string {
  const phrase = STATE_PHRASES[state] ?? (note === '' ? '' : 'is running');
  const cause = CAUSES[note] ?? note;
  return `${taskDisplayName(id, owner)}${phrase === '' ? '' : ` ${phrase}`}${cause === '' ? '' : `: ${cause}`}`;
}

function Lead({ record, isGone }: { readonly record: TaskRecord; readonly isGone: boolean }) {
  const { state, since, launched_at, message, hostname } = record;
  const at = rfc3339ToUnixSeconds(since);
  const launched = rfc3339ToUnixSeconds(launched_at);
  const hasEnded = isTerminal(state);
  const ran = hasEnded && at !== undefined && launched !== undefined ? formatElapsedMs(1000 * (at - launched)) : '';
  const hostText = hostname === null ? '' : ` on ${hostname}`;
  return (
    <>
      {!hasEnded && `${formatStateLabel(state)} for `}
      <Age at={at} />
      {hasEnded && ' ago'}
      {hostText}
      {ran !== '' && `, ${ran} after its launch`}. {message !== null && message !== '' && <strong>{message}</strong>}
      {isGone && " The task is no longer in the master's history. Showing its last known state."}
    </>
  );
}

/** Links to the task's app or job. A task that has neither links to its framework. */
function Crumbs({ fields }: { readonly fields: readonly DetailField[] }) {
  const owner = fields.find(({ label }) => ['App', 'Job', 'Framework'].includes(label));
  return (
    <>
      <Link to="/tasks">Tasks</Link> / <DetailText value={owner?.value ?? ''} />
    </>
  );
}

interface KillProps {
  readonly name: string;
  readonly taskKey: string;
  readonly cluster: string;
}

function Kill({ name, taskKey, cluster }: KillProps) {
  const kill = async () => {
    await killTask(taskKey);
    return `killing ${name}`;
  };
  return (
    <ConfirmButton
      name="Kill…"
      title={`Kill ${name} on ${cluster}?`}
      command={killCommand([taskKey])}
      action="Kill the task"
      onConfirm={kill}
    >
      <p>Its framework may start a new one.</p>
    </ConfirmButton>
  );
}

interface ResourceUsagePanelProps {
  readonly taskKey: string;
  readonly record: TaskRecord;
  readonly isRunning: boolean;
}

function ResourceUsagePanel({ taskKey, record: { resources, limits }, isRunning }: ResourceUsagePanelProps) {
  const usage = useSubscription(isRunning ? { part: 'usage', task: taskKey } : undefined);
  // JSON encodes an infinite limit as null.
  const decoded = limits && { cpus: limits.cpus ?? Infinity, mem_mb: limits.mem_mb ?? Infinity };
  const section = taskUsageSection({ resources, limits: decoded ?? undefined }, usage);
  return <DetailPanel section={{ ...section, note: usage?.note || undefined }} />;
}
