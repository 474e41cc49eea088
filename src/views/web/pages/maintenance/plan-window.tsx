/** Button and dialog for scheduling a maintenance window. */
import { useState } from 'react';
import { isRejection } from '../../../../base/rejection.js';
import { parseDuration } from '../../../../base/text/duration.js';
import { formatCountWithNoun } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { RequestError } from '../../live/master-connection.js';
import { scheduleMaintenance } from './changes.js';

const HOUR_MS = 3_600_000;

export function ScheduleMaintenanceButton({ cluster }: { readonly cluster: string }) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" className="btn main" onClick={() => setOpen(true)}>
        Schedule maintenance…
      </button>
      {isOpen && <ScheduleDialog cluster={cluster} onClose={() => setOpen(false)} />}
    </>
  );
}

function ScheduleDialog({ cluster, onClose }: { readonly cluster: string; readonly onClose: () => void }) {
  const [names, setNames] = useState('');
  const [start, setStart] = useState(nextHour);
  const [duration, setDuration] = useState('2h');
  const machines = names.split(/[\s,]+/).filter((name) => name !== '');
  const plan = async () => {
    const durationMs = duration.trim() === '' ? undefined : parseDuration(duration);
    if (isRejection(durationMs))
      throw new RequestError({ code: 'BAD_INPUT', message: durationMs.message, suggestions: [] });
    await scheduleMaintenance(machines, { startMs: new Date(start).getTime(), durationMs });
    return `scheduled maintenance of ${formatCountWithNoun(machines.length, 'machine')}`;
  };
  return (
    <ConfirmDialog
      permission="machines"
      title={`Schedule maintenance on ${cluster}`}
      command={scheduleCommand(machines, start, duration.trim())}
      action="Add to schedule"
      isNonDestructive
      onConfirm={plan}
      onClose={onClose}
    >
      <p>
        Frameworks see the window in their offers and are asked to move their tasks. No tasks are killed until the
        machines are taken down.
      </p>
      <div className="fields">
        <label>
          Machines
          <input
            value={names}
            required
            placeholder="node-17, node-18"
            autoComplete="off"
            spellCheck={false}
            onChange={(event) => setNames(event.target.value)}
          />
        </label>
        <label>
          Start
          <input type="datetime-local" value={start} required onChange={(event) => setStart(event.target.value)} />
        </label>
        <label>
          Duration
          <input
            value={duration}
            placeholder="open-ended"
            autoComplete="off"
            onChange={(event) => setDuration(event.target.value)}
          />
        </label>
      </div>
    </ConfirmDialog>
  );
}

/** The start is given in UTC, because the command may run in another time zone than the browser. */
function scheduleCommand(machines: readonly string[], start: string, duration: string): string {
  const time = start === '' ? 'TIME' : (new Date(start).toJSON()?.replace(':00.000Z', 'Z') ?? 'TIME');
  const flags = ['--start', time, ...(duration === '' ? [] : ['--duration', duration])];
  return sh`mesoctl maintenance schedule ${machines.length === 0 ? ['AGENT'] : machines} ${flags}`;
}

/** Returns the next full hour as a `datetime-local` input value, in the browser's time zone. */
function nextHour(): string {
  const at = new Date(Math.ceil(Date.now() / HOUR_MS) * HOUR_MS);
  return new Date(at.getTime() - at.getTimezoneOffset() * 60_000).toISOString().slice(0, 16);
}
