/** Buttons to drain, deactivate, reactivate or mark an agent gone. The user confirms each; the master validates it. */
import { type ReactNode, useState } from 'react';
import { isRejection } from '../../../../base/rejection.js';
import { parseDuration } from '../../../../base/text/duration.js';
import { formatCountWithNoun } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest } from '../../live/hooks.js';
import type { BrowserRequest } from '../../protocol.js';

interface AgentActionsProps {
  readonly id: string;
  readonly name: string;
  readonly state: string;
  /** Number of active tasks on the agent. */
  readonly tasks: number;
  readonly cluster: string;
}

type Change = 'drain' | 'deactivate' | 'reactivate' | 'gone';

const OUT_OF_SERVICE = new Set(['DRAINING', 'DRAINED', 'DEACTIVATED']);
const SILENT = new Set(['UNREACHABLE', 'RECOVERED']);

function changesFor(state: string): readonly Change[] {
  if (SILENT.has(state)) return ['gone'];
  if (state === 'DEACTIVATED') return ['reactivate', 'drain', 'gone'];
  return OUT_OF_SERVICE.has(state) ? ['reactivate', 'gone'] : ['drain', 'deactivate', 'gone'];
}

const NAMES: Readonly<Record<Change, string>> = {
  drain: 'Drain…',
  deactivate: 'Deactivate…',
  reactivate: 'Reactivate…',
  gone: 'Mark gone…',
};

export function AgentActions(agent: AgentActionsProps) {
  const [openDialog, setOpenDialog] = useState<Change>();
  const onClose = () => setOpenDialog(undefined);
  return (
    <>
      {changesFor(agent.state).map((change) => (
        <button key={change} type="button" className="btn" onClick={() => setOpenDialog(change)}>
          {NAMES[change]}
        </button>
      ))}
      {openDialog === 'drain' && <DrainDialog {...agent} onClose={onClose} />}
      {openDialog !== undefined && openDialog !== 'drain' && (
        <ChangeDialog {...agent} change={openDialog} onClose={onClose} />
      )}
    </>
  );
}

interface DialogProps extends AgentActionsProps {
  readonly onClose: () => void;
}

function DrainDialog({ id, name, tasks, cluster, onClose }: DialogProps) {
  const [grace, setGrace] = useState('');
  const drain = async () => {
    const ms = grace.trim() === '' ? undefined : parseDuration(grace);
    if (isRejection(ms)) throw new Error(ms.message);
    const max_grace_period =
      ms === undefined ? undefined : { seconds: Math.floor(ms / 1000), nanos: (ms % 1000) * 1e6 };
    await change({ type: 'DRAIN_AGENT', drain_agent: { agent_id: { value: id }, max_grace_period } });
    return tasks === 0
      ? `draining ${name}: no tasks left`
      : `draining ${name}: ${formatCountWithNoun(tasks, 'task')} left`;
  };
  return (
    <ConfirmDialog
      permission="machines"
      title={`Drain ${name} on ${cluster}?`}
      action={`Drain ${name}`}
      onConfirm={drain}
      onClose={onClose}
    >
      <p>The agent will accept no new tasks. {killedTasksText(tasks)} Frameworks may start replacements elsewhere.</p>
      {tasks > 0 && (
        <p>
          This does not wait for apps to move. To replace their instances first, run{' '}
          <code>{sh`mesoctl agent drain ${id}`}</code>.
        </p>
      )}
      <label>
        Maximum kill grace period
        <input
          value={grace}
          placeholder="optional, such as 10m"
          onChange={(event) => setGrace(event.target.value)}
          autoComplete="off"
        />
      </label>
    </ConfirmDialog>
  );
}

function killedTasksText(tasks: number): string {
  if (tasks === 0) return 'No tasks are running.';
  return `${formatCountWithNoun(tasks, 'task')} will be killed.`;
}

interface Wording {
  readonly title: string;
  readonly action: string;
  readonly description: ReactNode;
  readonly done: string;
  readonly call: Extract<BrowserRequest, { readonly ask: 'mesos' }>['call'];
}

function ChangeDialog({
  change: kind,
  onClose,
  ...agent
}: DialogProps & { readonly change: Exclude<Change, 'drain'> }) {
  const { title, action, description, done, call } = wordingOf(kind, agent);
  const onConfirm = async () => {
    await change(call);
    return done;
  };
  return (
    <ConfirmDialog
      permission="machines"
      title={title}
      action={action}
      isNonDestructive={kind !== 'gone'}
      {...(kind === 'gone' ? { typed: agent.name } : {})}
      onConfirm={onConfirm}
      onClose={onClose}
    >
      <p>{description}</p>
    </ConfirmDialog>
  );
}

function wordingOf(kind: Exclude<Change, 'drain'>, { id, name, tasks, cluster }: AgentActionsProps): Wording {
  const agent_id = { value: id };
  switch (kind) {
    case 'deactivate':
      return {
        title: `Deactivate ${name} on ${cluster}?`,
        action: `Deactivate ${name}`,
        description: "The agent's resources will no longer be offered. Its tasks keep running.",
        done: `deactivated ${name}`,
        call: { type: 'DEACTIVATE_AGENT', deactivate_agent: { agent_id } },
      };
    case 'reactivate':
      return {
        title: `Reactivate ${name} on ${cluster}?`,
        action: `Reactivate ${name}`,
        description: "The agent's resources will be offered to frameworks again.",
        done: `reactivated ${name}`,
        call: { type: 'REACTIVATE_AGENT', reactivate_agent: { agent_id } },
      };
    case 'gone':
      return {
        title: `Mark ${name} on ${cluster} gone?`,
        action: 'Mark gone permanently',
        description: `${killedTasksText(tasks)} The agent can never re-register under this ID. Projects wait for their volumes on it, and other apps replace theirs with empty ones.`,
        done: `marked ${name} gone, with ${formatCountWithNoun(tasks, 'task')}`,
        call: { type: 'MARK_AGENT_GONE', mark_agent_gone: { agent_id } },
      };
  }
}

async function change(call: Wording['call']): Promise<void> {
  await sendRequest({ ask: 'mesos', call });
}
