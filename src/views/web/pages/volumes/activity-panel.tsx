/** Shows the progress, the warnings and the result of the latest backup or restore. */
import { formatTimeOfDay } from '../../../../base/text/format.js';
import type { Severity } from '../../../fields/rows.js';
import type { VolumeOperation } from '../../backups-protocol.js';
import { EquivalentCommand } from '../../components/equivalent-command.js';
import { SeverityGlyph } from '../../components/state.js';
import type { VolumeActivity } from './use-volume-activity.js';
import { namesOf, startCommandOf } from './volume-users.js';

const OUTCOMES = { running: 'is running', succeeded: 'has succeeded', failed: 'has failed' } as const;

export function ActivityPanel({ activity }: { readonly activity: VolumeActivity }) {
  const { error, isBusy, operation, restarts, started, step, stopped } = activity;
  if (operation === undefined && step === undefined && error === undefined) return null;
  const failure = error ?? operation?.error;
  const severity: Severity = failure !== undefined ? 'bad' : isBusy ? 'waiting' : 'normal';
  return (
    <section className="frame volume-activity" aria-label="Latest backup or restore">
      <h2 aria-live="polite">
        <SeverityGlyph severity={severity} />
        {step === undefined ? titleOf(operation, error !== undefined) : `${step}…`}
      </h2>
      {operation !== undefined && operation.lines.length > 0 && <pre>{operation.lines.join('\n')}</pre>}
      {isBusy && operation?.progress !== undefined && <p>{operation.progress}</p>}
      {failure !== undefined && (
        <p className="error" role="alert">
          {failure}
        </p>
      )}
      {started !== undefined && <p>{namesOf(started)} was started again.</p>}
      {isBusy && restarts && <p>Keep this tab open, so that it can start {namesOf(stopped)} afterwards.</p>}
      {!isBusy && stopped.length > 0 && (
        <>
          <p>
            {namesOf(stopped)} is still stopped.{' '}
            <button type="button" className="btn" onClick={activity.startUsers}>
              Start {namesOf(stopped)}
            </button>
          </p>
          <EquivalentCommand command={stopped.map(startCommandOf).join(' && ')} />
        </>
      )}
    </section>
  );
}

function titleOf(operation: VolumeOperation | undefined, hasError: boolean): string {
  if (operation === undefined) return 'The restore has not begun';
  const { kind, startedAt, state } = operation;
  const outcome = state === 'running' && hasError ? 'has an unknown outcome' : OUTCOMES[state];
  return `The ${kind} ${outcome} (started at ${formatTimeOfDay(startedAt / 1000)})`;
}
