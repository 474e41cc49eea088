/** The confirmation of a restore. It shows the master's plan, and offers to stop and start the volume's users. */
import { type ReactNode, useState } from 'react';
import { backupReferenceOf, namesOf, startCommandOf, stopCommandOf } from '../../../fields/services/backup-commands.js';
import type { BackupRow } from '../../backups-protocol.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { SeverityGlyph } from '../../components/state.js';
import { formatRequestError, useRequest, useSubscription } from '../../live/hooks.js';
import type { VolumeListRow } from '../../volumes-protocol.js';
import type { VolumeActivity } from './use-volume-activity.js';

interface RestoreDialogProps {
  readonly volume: VolumeListRow;
  readonly backup: BackupRow;
  readonly activity: VolumeActivity;
  readonly onClose: () => void;
}

export function RestoreDialog(props: RestoreDialogProps) {
  const { backup, key, reference } = props.volume;
  const [agent, setAgent] = useState<string>();
  const [isWhole, setWhole] = useState(false);
  // The part before the colon is the project of a shared volume, or the instance that has several volumes.
  const [owner = reference] = reference.split(':');
  const rows = useSubscription({ part: 'volumes', text: owner, all: false })?.rows ?? [];
  const siblings = rows.filter((row) => row.key !== key && backup !== undefined && row.backup?.jobId === backup.jobId);
  // The key discards the plan for the previous choice, and the typed confirmation.
  return (
    <PlannedRestore
      key={`${isWhole} ${agent}`}
      {...props}
      target={isWhole ? owner : backupReferenceOf(reference)}
      agent={agent}
      onAgentChange={setAgent}
    >
      {owner !== reference && siblings.length > 0 && (
        <div className="fields">
          <label>
            <input type="checkbox" checked={isWhole} onChange={({ target }) => setWhole(target.checked)} /> Also restore
            the volumes that were saved with it: {siblings.map((row) => row.reference).join(', ')}
          </label>
        </div>
      )}
    </PlannedRestore>
  );
}

interface PlannedRestoreProps extends RestoreDialogProps {
  /** The argument of `mesoctl volume restore`. */
  readonly target: string;
  readonly children: ReactNode;
  readonly agent: string | undefined;
  readonly onAgentChange: (agent: string) => void;
}

function PlannedRestore({
  volume: { reference },
  target: volume,
  backup,
  activity,
  agent,
  onAgentChange,
  onClose,
  children,
}: PlannedRestoreProps) {
  const choice = { volume, backup: backup.id, agent };
  const planned = useRequest({ ask: 'planRestore', ...choice });
  const plan = planned.state === 'success' ? planned.value : undefined;
  const [restarts, setRestarts] = useState(true);
  const running = plan?.mustStop ?? [];
  const stopped = [...(plan?.leftStopped ?? []), ...running];
  const otherCopy = plan?.targets.find(
    (one) => one.reference !== reference && backupReferenceOf(one.reference) === backupReferenceOf(reference),
  );
  const isReady = plan !== undefined && !plan.needsAgent;
  const commands = plan && [
    ...running.map(stopCommandOf),
    plan.command,
    ...(restarts ? stopped.map(startCommandOf) : []),
  ];
  const confirm = async () => {
    const stop = running.map(({ name }) => name);
    const start = restarts ? stopped.map(({ name }) => name) : [];
    await activity.restore({ ...choice, items: plan?.items ?? [], start, stop });
    return `The restore of ${volume} has begun.`;
  };
  return (
    <ConfirmDialog
      title={plan?.text ?? `Restore ${volume} from backup ${backup.id}?`}
      names={plan?.items ?? []}
      {...(isReady && { typed: plan.name })}
      command={commands?.join(' && ')}
      action={running.length > 0 ? 'Stop and restore' : 'Restore'}
      isDisabled={!isReady}
      onConfirm={confirm}
      onClose={onClose}
    >
      {planned.state === 'pending' && <p role="status">Checking the backup. This takes a few seconds…</p>}
      {planned.state === 'error' && (
        <p className="error" role="alert">
          <SeverityGlyph severity="bad" />
          {formatRequestError(planned.error)}
        </p>
      )}
      {otherCopy && (
        <p>
          <SeverityGlyph severity="waiting" /> The restore replaces the current copy,{' '}
          <b>
            {otherCopy.reference} on {otherCopy.host}
          </b>
          , and not the copy on this page.
        </p>
      )}
      {plan?.warnings.map((warning) => (
        <p key={warning}>
          <SeverityGlyph severity="waiting" /> {warning}
        </p>
      ))}
      {children}
      {(plan?.needsAgent || agent !== undefined) && <AgentField agent={agent} onChange={onAgentChange} />}
      {running.length > 0 && (
        <p>
          The volume is in use, so <b>{namesOf(running)} is stopped first</b>, and is unavailable during the restore.
        </p>
      )}
      {plan !== undefined && stopped.length > 0 && (
        <div className="fields">
          <label>
            <input type="checkbox" checked={restarts} onChange={({ target }) => setRestarts(target.checked)} /> Start{' '}
            {namesOf(stopped)} again afterwards
          </label>
        </div>
      )}
    </ConfirmDialog>
  );
}

function AgentField({ agent = '', onChange }: { readonly agent: string | undefined; onChange(agent: string): void }) {
  const [text, setText] = useState(agent);
  const chosen = text.trim();
  return (
    <div className="fields">
      <label>
        The volume's agent is unavailable. Host name of the agent that gets the data
        <input value={text} onChange={({ target }) => setText(target.value)} autoComplete="off" spellCheck={false} />
      </label>
      <div>
        <button
          type="button"
          className="btn"
          disabled={chosen === '' || chosen === agent}
          onClick={() => onChange(chosen)}
        >
          Use this agent
        </button>
      </div>
    </div>
  );
}
