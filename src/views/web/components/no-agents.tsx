/** Empty state for a cluster without agents, with the button that adds one. */
import { JoinMachineButton } from '../pages/access/join-machine.js';
import { EmptyState } from './empty-state.js';

export function NoAgents() {
  return (
    <EmptyState title="No agents have joined" actions={<JoinMachineButton />}>
      Apps and jobs run on agents. A machine becomes an agent with one command.
    </EmptyState>
  );
}
