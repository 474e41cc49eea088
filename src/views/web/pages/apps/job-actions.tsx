/** What may be done to a job and to its runs, each after a question. */
import type { JobChange, JobRow, RunRow } from '../../apps-protocol.js';
import { ask } from '../../live/hooks.js';
import { AskingButton } from '../../parts/asking-button.js';

async function changeJob(job: string, change: JobChange, outcome: string): Promise<string> {
  await ask({ ask: 'changeJob', job, change });
  return outcome;
}

interface JobProps {
  readonly row: JobRow;
  readonly cluster: string;
}

export function JobActions({ row, cluster }: JobProps) {
  const { key: id, schedule } = row;
  return (
    <>
      <AskingButton
        name="Run now…"
        title={`Run ${id} on ${cluster}?`}
        action="Run it now"
        isHarmless
        onYes={() => changeJob(id, { action: 'run' }, `${id} runs`)}
      >
        <p>Once, beside its schedule.</p>
      </AskingButton>
      {schedule !== '' && <Switch row={row} cluster={cluster} />}
      <AskingButton
        name="Delete…"
        title={`Delete ${id} on ${cluster}?`}
        typed={id}
        action="Delete the job"
        onYes={() => changeJob(id, { action: 'delete' }, `deleted ${id}`)}
      >
        <p>All its runs are forgotten; those that live are ended.</p>
      </AskingButton>
    </>
  );
}

/** Each has a key: a question that is open never turns into its opposite. */
function Switch({ row: { isSuspended, key: id }, cluster }: JobProps) {
  return isSuspended ? (
    <AskingButton
      key="resume"
      name="Resume…"
      title={`Resume ${id} on ${cluster}?`}
      action="Resume it"
      isHarmless
      onYes={() => changeJob(id, { action: 'resume' }, `${id} runs by itself again`)}
    >
      <p>It runs by its schedule again. What was due meanwhile is not caught up with.</p>
    </AskingButton>
  ) : (
    <AskingButton
      key="suspend"
      name="Suspend…"
      title={`Suspend ${id} on ${cluster}?`}
      action="Suspend it"
      onYes={() => changeJob(id, { action: 'suspend' }, `${id} is suspended`)}
    >
      <p>It does not run by its schedule until it is resumed. Runs that live go on.</p>
    </AskingButton>
  );
}

interface RunActionProps {
  /** Of the job. */
  readonly id: string;
  readonly run: RunRow;
  readonly cluster: string;
}

export function RunAction({ id, run: { key: run, step }, cluster }: RunActionProps) {
  if (step === null) return null;
  return step === 'stop' ? (
    <AskingButton
      key="stop"
      name="Stop…"
      title={`Stop this run of ${id} on ${cluster}?`}
      action="Stop it"
      onYes={() => changeJob(id, { action: 'stop', run }, `stopping a run of ${id}`)}
    >
      <p>
        <code>{run}</code> is ended, and not tried again.
      </p>
    </AskingButton>
  ) : (
    <AskingButton
      key="retry"
      name="Retry…"
      title={`Retry this run of ${id} on ${cluster}?`}
      action="Retry it"
      isHarmless
      onYes={() => changeJob(id, { action: 'retry', run }, `${id} runs again`)}
    >
      <p>
        A new run of the job as it is now, with the command and the variables that <code>{run}</code> was given.
      </p>
    </AskingButton>
  );
}
