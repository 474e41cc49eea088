/** Shows the progress, the warnings and the result of the latest backup or restore. */
import { formatTimeOfDay } from '../../../../base/text/format.js';
import type { Severity } from '../../../fields/rows.js';
import { namesOf, startCommandOf } from '../../../fields/services/backup-commands.js';
import type { VolumeOperation } from '../../backups-protocol.js';
import { EquivalentCommand } from '../../components/equivalent-command.js';
import { SeverityGlyph } from '../../components/state.js';
import type { VolumeActivity } from './use-volume-activity.js';

const OUTCOMES = { running: 'is running', succeeded: 'has succeeded', failed: 'has failed' } as const;

export function ActivityPanel({ activity }: { readonly activity: VolumeActivity }) {
  const { error, isBusy, operation } = activity;
  if (operation === undefined) return null;
  const { kind, lines, progress, started = [], state, stopped = [] } = operation;
  const failure = error ?? operation.error;
  const severity: Severity = failure !== undefined ? 'bad' : isBusy ? 'waiting' : 'normal';
  return (
    <section className="frame volume-activity" aria-label="Latest backup or restore">
      <h2 aria-live="polite">
        <SeverityGlyph severity={severity} />
        {titleOf(operation, error !== undefined)}
      </h2>
      {lines.length > 0 && <pre>{lines.join('\n')}</pre>}
      {isBusy && progress !== undefined && <p>{progress}</p>}
      {failure !== undefined && (
        <p className="error" role="alert">
          {failure}
        </p>
      )}
      {started.length > 0 && <p>{namesOf(started)} was started again.</p>}
      {isBusy && kind === 'restore' && (
        <p>The restore continues if you close this tab. Stay signed in until it has finished.</p>
      )}
      {state !== 'running' && stopped.length > 0 && (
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

function titleOf({ kind, startedAt, state }: VolumeOperation, hasError: boolean): string {
  const outcome = state === 'running' && hasError ? 'has an unknown outcome' : OUTCOMES[state];
  return `The ${kind} ${outcome} (started at ${formatTimeOfDay(startedAt / 1000)})`;
}
