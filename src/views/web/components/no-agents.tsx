/** Empty state for a cluster without agents, with the command that adds one. */
import { sh } from '../../../base/text/shell-word.js';
import { EmptyState } from './empty-state.js';

export function NoAgents() {
  return (
    <EmptyState title="No agents have joined">
      Tasks need one. On a machine that shall run them:{' '}
      <code className="copy">{sh`mesoctl agent join ${location.host}`}</code>
    </EmptyState>
  );
}
