/** Panel for one maintenance window: its machines, their remaining tasks, and actions. */
import { useState } from 'react';
import { formatCount, formatCountWithNoun } from '../../../../base/text/format.js';
import { sh } from '../../../../base/text/shell-word.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { EntityLink } from '../../components/entity-link.js';
import { Panel } from '../../components/panel.js';
import { StatusLabel } from '../../components/state.js';
import { useTickingText } from '../../live/age.js';
import { masterNowSeconds } from '../../live/hooks.js';
import type { MaintenanceWindow } from '../../protocol.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';
import { startMaintenance, stopMaintenance, unscheduleMaintenance } from './changes.js';
import { type Machine, machineName, machinesText, windowTimeText } from './format.js';

const MAX_MACHINES = 30;

const COLUMNS: readonly GridColumn<Machine>[] = [
  {
    heading: 'Machine',
    cardSlot: 'title',
    style: 'name',
    cell: (machine) => (
      <EntityLink table="agents" id={machine.agents[0] ?? ''}>
        {machineName(machine)}
      </EntityLink>
    ),
  },
  { heading: 'Address', cardSlot: 'left', cell: ({ ip }) => <code>{ip}</code> },
  {
    heading: 'State',
    cardSlot: 'status',
    cell: ({ mode }) => (mode === 'DOWN' ? <StatusLabel severity="waiting">Down</StatusLabel> : 'Scheduled'),
  },
  { heading: 'Agents', cardSlot: 'hidden', style: 'num', cell: ({ agents }) => formatCount(agents.length) },
  {
    heading: 'Tasks left',
    cardSlot: 'right',
    style: 'num',
    label: 'tasks left',
    cell: ({ mode, tasks }) => (mode === 'DOWN' ? '' : formatCount(tasks)),
  },
];

interface WindowPanelProps {
  readonly window: MaintenanceWindow;
  readonly cluster: string;
}

export function MaintenanceWindowPanel({ window, cluster }: WindowPanelProps) {
  const { machines } = window;
  const when = useTickingText(() => windowTimeText(window, masterNowSeconds()));
  const more = machines.length - MAX_MACHINES;
  return (
    <Panel
      title={machinesText(machines)}
      about={when}
      side={
        <div className="actions">
          <Actions machines={machines} cluster={cluster} />
        </div>
      }
    >
      <Grid
        caption={`Machines scheduled for ${when}`}
        columns={COLUMNS}
        rows={machines.slice(0, MAX_MACHINES)}
        keyOf={({ hostname, ip }) => `${hostname} ${ip}`}
      />
      {more > 0 && <p className="more">and {formatCount(more)} more</p>}
    </Panel>
  );
}

type Action = 'down' | 'up' | 'unschedule';

function Actions({ machines, cluster }: { readonly machines: readonly Machine[]; readonly cluster: string }) {
  const [openDialog, setOpenDialog] = useState<Action>();
  const onClose = () => setOpenDialog(undefined);
  const down = machines.filter(({ mode }) => mode === 'DOWN');
  const scheduled = machines.filter(({ mode }) => mode !== 'DOWN');
  const button = (action: Action, text: string) => (
    <button type="button" className="btn" onClick={() => setOpenDialog(action)}>
      {text}
    </button>
  );
  return (
    <>
      {down.length > 0 && button('up', 'Bring up…')}
      {scheduled.length > 0 && button('down', 'Take down…')}
      {scheduled.length > 0 && button('unschedule', 'Unschedule…')}
      {openDialog === 'down' && <TakeDownDialog machines={scheduled} cluster={cluster} onClose={onClose} />}
      {openDialog === 'up' && (
        <ConfirmDialog
          permission="machines"
          title={`Bring ${formatCountWithNoun(down.length, 'machine')} up on ${cluster}?`}
          names={down.map(machineName)}
          command={sh`mesoctl maintenance stop ${down.map(machineName)}`}
          action="Bring up"
          isNonDestructive
          onConfirm={async () => {
            await stopMaintenance(down);
            return `brought up ${machinesText(down)}; their agents can register again`;
          }}
          onClose={onClose}
        >
          <p>The machines are removed from the schedule. Restart any stopped agents on them.</p>
        </ConfirmDialog>
      )}
      {openDialog === 'unschedule' && (
        <ConfirmDialog
          permission="machines"
          title={`Remove ${formatCountWithNoun(scheduled.length, 'machine')} from the maintenance schedule of ${cluster}?`}
          names={scheduled.map(machineName)}
          command={sh`mesoctl maintenance schedule ${scheduled.map(machineName)} --clear`}
          action="Unschedule"
          isNonDestructive
          onConfirm={async () => {
            await unscheduleMaintenance(scheduled);
            return `removed ${machinesText(scheduled)} from the schedule`;
          }}
          onClose={onClose}
        />
      )}
    </>
  );
}

interface TakeDownDialogProps {
  readonly machines: readonly Machine[];
  readonly cluster: string;
  readonly onClose: () => void;
}

function TakeDownDialog({ machines, cluster, onClose }: TakeDownDialogProps) {
  const tasks = machines.reduce((sum, machine) => sum + machine.tasks, 0);
  const lost = tasks === 0 ? 'no tasks will be lost' : `${formatCountWithNoun(tasks, 'task')} will be lost`;
  return (
    <ConfirmDialog
      permission="machines"
      title={`Take ${formatCountWithNoun(machines.length, 'machine')} down on ${cluster}?`}
      names={machines.map((machine) => `${machineName(machine)}: ${formatCountWithNoun(machine.tasks, 'task')}`)}
      command={sh`mesoctl maintenance start ${machines.map(machineName)}`}
      action="Take down"
      onConfirm={async () => {
        await startMaintenance(machines);
        return `took ${machinesText(machines)} down`;
      }}
      onClose={onClose}
    >
      <p>
        The agents will be shut down, and {lost}. The agents cannot register again until the machines are brought up.
      </p>
    </ConfirmDialog>
  );
}
