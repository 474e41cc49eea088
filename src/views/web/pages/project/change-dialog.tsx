/** Confirms an action on a project. For a rollback it shows the plan that `project rollback` prints. */
import { useState } from 'react';
import { projectChangeCommand, projectChangePrompt } from '../../../fields/services/change-prompts.js';
import type { ProjectChange, ProjectDetail, ProjectRollback } from '../../../fields/services/service-rows.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { formatRequestError, sendRequest, useClusterName, useRequest } from '../../live/hooks.js';
import { PlanLines, PlanMessage } from './plan-lines.js';

interface ChangeDialogProps {
  readonly project: ProjectDetail;
  /** The change to confirm. It is read only on mount, so that a new release cannot alter an open dialog. */
  readonly initial: ProjectChange;
  readonly onClose: () => void;
}

export default function ChangeDialog({ project, initial, onClose }: ChangeDialogProps) {
  const { restorable, restoredRelease, row } = project;
  const cluster = useClusterName();
  const [change, setChange] = useState(initial);
  const { description, name, outcome, summary } = projectChangePrompt(row.key, change);
  const send = async () => {
    const { warnings } = await sendRequest({ ask: 'changeProject', project: row.key, change });
    return [outcome, ...warnings].join('. ');
  };
  return (
    <ConfirmDialog
      title={`${summary} on ${cluster}?`}
      action={name}
      command={projectChangeCommand(row.key, change)}
      isNonDestructive={change.action === 'start' || change.action === 'promote'}
      {...(change.action === 'rollback' && change.accept_data_risk && { typed: row.key })}
      onConfirm={send}
      onClose={onClose}
    >
      {change.action === 'rollback' && restoredRelease !== undefined && (
        <PlanMessage severity="waiting">
          <b>
            The failed release has already been rolled back, and release {restoredRelease} is running.
            {change.release !== restoredRelease &&
              ` This would replace release ${restoredRelease} with release ${change.release}. To keep release ${restoredRelease}, cancel.`}
          </b>
        </PlanMessage>
      )}
      <p>{description}</p>
      {change.action === 'rollback' && (
        <>
          <RollbackFields change={change} restorable={restorable} running={restoredRelease} onChange={setChange} />
          {/* The key removes the previous plan while the next one loads. */}
          <RollbackPlan key={JSON.stringify(change)} project={row.key} change={change} />
        </>
      )}
    </ConfirmDialog>
  );
}

interface RollbackFieldsProps {
  readonly change: ProjectRollback;
  readonly restorable: readonly number[];
  readonly running: number | undefined;
  readonly onChange: (change: ProjectRollback) => void;
}

function RollbackFields({ change, restorable, running, onChange }: RollbackFieldsProps) {
  return (
    <div className="fields">
      <label>
        Restore release{' '}
        <select
          value={change.release}
          onChange={({ target }) => onChange({ ...change, release: Number(target.value) })}
        >
          {restorable.map((number) => (
            <option key={number} value={number}>
              {number === running ? `${number} (running)` : number}
            </option>
          ))}
        </select>
      </label>
      <label>
        <input
          type="checkbox"
          checked={change.keep_secrets === true}
          onChange={({ target }) => onChange({ ...change, keep_secrets: target.checked || undefined })}
        />{' '}
        Keep the current versions of the secrets
      </label>
      <label>
        <input
          type="checkbox"
          checked={change.accept_data_risk}
          onChange={({ target }) => onChange({ ...change, accept_data_risk: target.checked })}
        />{' '}
        Accept the data risk
      </label>
    </div>
  );
}

function RollbackPlan({ project, change }: { readonly project: string; readonly change: ProjectRollback }) {
  const plan = useRequest({ ask: 'planProjectRollback', project, change });
  return (
    <section aria-label="Plan" aria-live="polite" aria-busy={plan.state === 'pending'}>
      {plan.state === 'pending' && <p className="hint">Planning…</p>}
      {plan.state === 'success' && <PlanLines lines={plan.value.lines} />}
      {plan.state === 'error' && <PlanLines lines={[{ kind: 'error', text: formatRequestError(plan.error) }]} />}
    </section>
  );
}
