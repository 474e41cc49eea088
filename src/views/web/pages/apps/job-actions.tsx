/** Buttons and confirmation dialogs for actions on a job and its runs. */

import { workloadName } from '../../../../base/text/format.js';
import { shellCommand } from '../../../../base/text/shell-word.js';
import { jobChangePrompt } from '../../../fields/services/change-prompts.js';
import type { JobChange, JobRow, RunRow } from '../../../fields/services/service-rows.js';
import { ConfirmButton } from '../../components/confirm-button.js';
import { sendRequest } from '../../live/hooks.js';
import { EditorLink } from './app-links.js';

/** Label of the confirm button for each action. */
const CONFIRM_LABELS: Readonly<Record<JobChange['action'], string>> = {
  run: 'Run the job',
  stop: 'Stop the run',
  retry: 'Retry the run',
  suspend: 'Suspend the job',
  resume: 'Resume the job',
  delete: 'Delete the job',
};
const NON_DESTRUCTIVE_ACTIONS: ReadonlySet<JobChange['action']> = new Set(['run', 'retry', 'resume']);

/** Returns the command with the same effect. The dialog does not wait for a run, so neither does the command. */
function jobChangeCommand(job: string, change: JobChange): string {
  const target = 'run' in change ? change.run : workloadName(job);
  const waits = ['run', 'stop', 'retry'].includes(change.action);
  return shellCommand(['mesoctl', 'job', change.action, target, ...(waits ? ['--detach'] : [])]);
}

interface ChangeProps {
  readonly job: string;
  readonly change: JobChange;
  readonly cluster: string;
  readonly dialogId?: string | undefined;
}

/** Button for one job action. It is keyed by action, so that an open Suspend dialog never turns into Resume. */
function Change({ job, change, cluster, dialogId }: ChangeProps) {
  const { action } = change;
  const { description, name, outcome, summary } = jobChangePrompt(job, change);
  return (
    <ConfirmButton
      key={action}
      name={`${name}…`}
      title={`${summary} on ${cluster}?`}
      {...(action === 'delete' ? { typed: workloadName(job) } : {})}
      {...(dialogId === undefined ? {} : { dialogId })}
      command={jobChangeCommand(job, change)}
      action={CONFIRM_LABELS[action]}
      isNonDestructive={NON_DESTRUCTIVE_ACTIONS.has(action)}
      onConfirm={async () => {
        await sendRequest({ ask: 'changeJob', job, change });
        return outcome;
      }}
    >
      <p>{description}</p>
    </ConfirmButton>
  );
}

interface JobProps {
  readonly row: JobRow;
  readonly cluster: string;
}

export function JobActions({ row: { isSuspended, key, schedule }, cluster }: JobProps) {
  return (
    <>
      <EditorLink kind="job" id={key} />
      <Change job={key} change={{ action: 'run' }} cluster={cluster} dialogId="run" />
      {schedule !== '' && (
        <Change job={key} change={{ action: isSuspended ? 'resume' : 'suspend' }} cluster={cluster} />
      )}
      <Change job={key} change={{ action: 'delete' }} cluster={cluster} />
    </>
  );
}

interface RunActionProps {
  /** The job's ID. */
  readonly id: string;
  readonly run: RunRow;
  /** Whether this is the job's latest run, whose retry a link can open. */
  readonly isLatest: boolean;
  readonly cluster: string;
}

export function StopOrRetryRunButton({ id, run: { key: run, step }, isLatest, cluster }: RunActionProps) {
  const dialogId = isLatest && step === 'retry' ? step : undefined;
  return step !== null && <Change job={id} change={{ action: step, run }} cluster={cluster} dialogId={dialogId} />;
}
