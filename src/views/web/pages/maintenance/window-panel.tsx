/** Panel for one maintenance window: its machines, their remaining tasks, and actions. */
import { useState } from 'react';
import { formatCount, formatCounted } from '../../../../base/text/format.js';
import { useTicking } from '../../live/age.js';
import { masterNow } from '../../live/hooks.js';
import { Panel } from '../../parts/panel.js';
import { Question } from '../../parts/question.js';
import { Mark } from '../../parts/state.js';
import { ThingLink } from '../../parts/thing-link.js';
import type { MaintenanceWindow } from '../../protocol.js';
import type { GridColumn } from '../../table/columns.js';
import { Grid } from '../../table/grid.js';
import { bringUp, takeDown, unschedule } from './changes.js';
import { type Machine, machineName, machinesText, whenText } from './words.js';

const MOST_MACHINES = 30;

const COLUMNS: readonly GridColumn<Machine>[] = [
  {
    heading: 'Machine',
    place: 'a',
    style: 'name',
    cell: (machine) => (
      <ThingLink table="agents" id={machine.agents[0] ?? ''}>
        {machineName(machine)}
      </ThingLink>
    ),
  },
  { heading: 'Address', place: 'c', cell: ({ ip }) => <code>{ip}</code> },
  {
    heading: 'State',
    place: 'b',
    cell: ({ mode }) => (mode === 'DOWN' ? <Mark severity="waiting">Down</Mark> : 'Scheduled'),
  },
  { heading: 'Agents', place: 'x', style: 'num', cell: ({ agents }) => formatCount(agents.length) },
  {
    heading: 'Tasks left',
    place: 'd',
    style: 'num',
    label: 'tasks left',
    cell: ({ mode, tasks }) => (mode === 'DOWN' ? '' : formatCount(tasks)),
  },
];

interface WindowPanelProps {
  readonly window: MaintenanceWindow;
  readonly cluster: string;
}

export function WindowPanel({ window, cluster }: WindowPanelProps) {
  const { machines } = window;
  const when = useTicking(() => whenText(window, masterNow()));
  const more = machines.length - MOST_MACHINES;
  return (
    <Panel
      title={machinesText(machines)}
      about={when}
      side={
        <div className="acts">
          <Actions machines={machines} cluster={cluster} />
        </div>
      }
    >
      <Grid
        caption={`Machines of the window ${when}`}
        columns={COLUMNS}
        rows={machines.slice(0, MOST_MACHINES)}
        keyOf={({ hostname, ip }) => `${hostname} ${ip}`}
      />
      {more > 0 && <p className="more">and {formatCount(more)} more</p>}
    </Panel>
  );
}

type Action = 'down' | 'up' | 'unschedule';

function Actions({ machines, cluster }: { readonly machines: readonly Machine[]; readonly cluster: string }) {
  const [asked, setAsked] = useState<Action>();
  const onClose = () => setAsked(undefined);
  const down = machines.filter(({ mode }) => mode === 'DOWN');
  const scheduled = machines.filter(({ mode }) => mode !== 'DOWN');
  const button = (action: Action, text: string) => (
    <button type="button" className="btn" onClick={() => setAsked(action)}>
      {text}
    </button>
  );
  return (
    <>
      {down.length > 0 && button('up', 'Bring up…')}
      {scheduled.length > 0 && button('down', 'Take down…')}
      {scheduled.length > 0 && button('unschedule', 'Unschedule…')}
      {asked === 'down' && <DownQuestion machines={scheduled} cluster={cluster} onClose={onClose} />}
      {asked === 'up' && (
        <Question
          takes="machines"
          title={`Bring ${formatCounted(down.length, 'machine')} up on ${cluster}?`}
          names={down.map(machineName)}
          action="Bring up"
          isHarmless
          onYes={async () => {
            await bringUp(down);
            return `brought up ${machinesText(down)}: their agents may come back`;
          }}
          onClose={onClose}
        >
          <p>They leave the schedule. An agent that does not run has to be started on its machine.</p>
        </Question>
      )}
      {asked === 'unschedule' && (
        <Question
          takes="machines"
          title={`Take ${formatCounted(scheduled.length, 'machine')} out of the schedule of ${cluster}?`}
          names={scheduled.map(machineName)}
          action="Unschedule"
          isHarmless
          onYes={async () => {
            await unschedule(scheduled);
            return `took ${machinesText(scheduled)} out of the schedule`;
          }}
          onClose={onClose}
        />
      )}
    </>
  );
}

interface DownQuestionProps {
  readonly machines: readonly Machine[];
  readonly cluster: string;
  readonly onClose: () => void;
}

function DownQuestion({ machines, cluster, onClose }: DownQuestionProps) {
  const tasks = machines.reduce((sum, machine) => sum + machine.tasks, 0);
  const lost =
    tasks === 0 ? 'nothing runs on them' : `${formatCounted(tasks, 'task')} ${tasks === 1 ? 'is' : 'are'} lost`;
  return (
    <Question
      takes="machines"
      title={`Take ${formatCounted(machines.length, 'machine')} down on ${cluster}?`}
      names={machines.map((machine) => `${machineName(machine)}: ${formatCounted(machine.tasks, 'task')}`)}
      action="Take down"
      onYes={async () => {
        await takeDown(machines);
        return `took ${machinesText(machines)} down`;
      }}
      onClose={onClose}
    >
      <p>Agents are shut down, {lost}. They cannot come back before the machines are brought up.</p>
    </Question>
  );
}
