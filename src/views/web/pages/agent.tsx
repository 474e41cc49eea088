/** Agent detail page: status, resources by role, tasks, recent events, and actions that take it out of service. */
import { formatCountWithNoun } from '../../../base/text/format.js';
import { shellCommand } from '../../../base/text/shell-word.js';
import { DaemonLog } from '../components/daemon-log.js';
import { DetailPanel, DetailPanels } from '../components/details.js';
import { EmptyState, LoadingSkeleton } from '../components/empty-state.js';
import { EntityEventsPanel } from '../components/entity-events.js';
import { rfc3339ToUnixSeconds } from '../components/parse-time.js';
import { Tabs } from '../components/tabs.js';
import { Age } from '../live/age.js';
import { useSubscription } from '../live/hooks.js';
import { useEntity } from '../live/use-entity.js';
import type { EntityPayload, TableRow } from '../protocol.js';
import type { PageProps } from '../routes.js';
import { Page } from '../shell/page.js';
import { Link } from '../shell/router.js';
import { LiveTable, useLiveTable } from '../table/live-table.js';
import { TASK_COLUMN_JSON_KEYS, TASK_COLUMNS } from '../table/task-columns.js';
import { AgentActions } from './agent/agent-buttons.js';
import { DrainPanel, useDrainProgress } from './agent/drain-panel.js';

/** An agent's fields, in the format of `mesoctl agent show --json`. */
interface AgentRecord {
  readonly id: string;
  readonly hostname: string | null;
  readonly state: string;
  readonly full: string | null;
  readonly since: string | null;
  readonly tasks: number;
}

export default function Agent({ params: { agent: id = '' } }: PageProps) {
  const entity = useEntity('agents', id);
  if (entity === undefined) return <LoadingSkeleton lines={12} />;
  if (entity.row === null) return <NoAgent id={id} />;
  return <KnownAgent entity={entity} row={entity.row} />;
}

function NoAgent({ id }: { readonly id: string }) {
  return (
    <Page title="Agent not found" command="mesoctl agent list" crumbs={<Link to="/agents">Agents</Link>}>
      <EmptyState title="Unknown agent ID">
        <code>{id}</code> is not registered with the master. The agent may have left the cluster or rejoined with a new
        ID.
      </EmptyState>
    </Page>
  );
}

interface KnownAgentProps {
  readonly entity: EntityPayload;
  readonly row: TableRow;
}

function KnownAgent({ entity, row }: KnownAgentProps) {
  const record = row.facts as unknown as AgentRecord;
  const { id } = record;
  const isGone = entity.state === 'gone';
  const details = useSubscription({ part: 'details', table: 'agents', key: id });
  const [resources, ...sections] = details?.sections ?? [];
  const name = record.hostname === null ? id : String(row.cells.host);
  const progress = useDrainProgress(id, isGone ? undefined : record.state);
  return (
    <Page
      {...headOf(record, name, { isGone, isWaiting: progress?.drain?.state === 'waiting' })}
      severity={isGone ? 'unknown' : row.severity}
      crumbs={<Link to="/agents">Agents</Link>}
      command={shellCommand(['mesoctl', 'agent', 'show', name])}
      actions={isGone ? undefined : <AgentActions agentId={id} state={record.state} />}
    >
      <div className="cols">
        <div className="w8">
          {progress && <DrainPanel progress={progress} state={record.state} />}
          <DetailPanel section={resources} />
          <Tabs tabs={{ Tasks: () => <AgentTasks id={id} name={name} />, Log: () => <DaemonLog agent={id} /> }} />
        </div>
        <div className="w4">
          <DetailPanels details={{ fields: details?.fields ?? [], sections }} />
          <EntityEventsPanel about={id} />
        </div>
      </div>
    </Page>
  );
}

/** The phrase that follows the agent's name in the heading, for each abnormal state. */
const STATE_PHRASES: Readonly<Record<string, string>> = {
  FULL: 'is under resource pressure',
  UNREACHABLE: 'is unreachable',
  DISCONNECTED: 'is disconnected',
  RECOVERED: 'has not re-registered',
  DRAINING: 'is draining',
  DRAINED: 'is drained',
  DEACTIVATED: 'is deactivated',
};

const MEANINGS: Readonly<Record<string, string>> = {
  UNREACHABLE: 'The master cannot reach the agent. Its tasks may still be running.',
  DISCONNECTED: 'The agent becomes unreachable unless it reconnects in time. Its tasks keep running.',
  RECOVERED: 'The agent has not re-registered since the leader changed. Its tasks keep running.',
  DRAINING: 'The agent accepts no new tasks, and its tasks are being killed.',
  DRAINED: 'The agent has no tasks and accepts none until it is reactivated.',
  DEACTIVATED: "The agent's resources are not offered. Its tasks keep running.",
};

function headOf(
  { state, full, since, tasks }: AgentRecord,
  name: string,
  { isGone, isWaiting }: { readonly isGone: boolean; readonly isWaiting: boolean },
) {
  if (isGone) return { title: `${name} has left the cluster`, lead: 'Showing its last known state.' };
  if (isWaiting && state === 'DEACTIVATED')
    return {
      title: `${name} is being drained`,
      lead: 'The agent is deactivated while its apps move. Its remaining tasks are killed afterwards.',
    };
  const phrase = STATE_PHRASES[state];
  const left = state === 'DRAINING' ? `: ${formatCountWithNoun(tasks, 'task')} left` : '';
  const meaning = full === null ? MEANINGS[state] : `The agent accepts no tasks until resources are freed: ${full}.`;
  const runs = tasks === 0 ? 'No tasks are running.' : `Running ${formatCountWithNoun(tasks, 'task')}.`;
  return {
    title: phrase === undefined ? name : `${name} ${phrase}${left}`,
    lead: (
      <>
        {phrase === undefined ? 'Connected for' : 'For'} <Age at={rfc3339ToUnixSeconds(since)} />. {meaning ?? runs}
      </>
    ),
  };
}

const COLUMNS = [
  TASK_COLUMNS.task,
  TASK_COLUMNS.state,
  TASK_COLUMNS.cause,
  TASK_COLUMNS.owner,
  TASK_COLUMNS.cpu,
  TASK_COLUMNS.memory,
  TASK_COLUMNS.since,
];

function AgentTasks({ id, name }: { readonly id: string; readonly name: string }) {
  const view = useLiveTable({
    table: 'tasks',
    columns: COLUMNS,
    facts: TASK_COLUMN_JSON_KEYS,
    filter: `agent_id==${id}`,
    isGrouped: true,
  });
  return (
    <LiveTable
      view={view}
      caption={`Tasks on ${name}`}
      empty={<EmptyState title="No tasks">This agent has no active or recently completed tasks.</EmptyState>}
    />
  );
}
