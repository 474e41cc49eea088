/** Buttons to drain, deactivate, reactivate or mark an agent gone. Their dialog is loaded on demand. */
import type { AgentChangeKind } from '../../../operations/agents/agent-request.js';
import { DialogButton } from '../../components/confirm-button.js';
import { loadOnDemand } from '../../shell/on-demand.js';

const AgentDialog = loadOnDemand(() => import('./agent-dialog.js'), null);

const NAMES: Readonly<Record<AgentChangeKind, string>> = {
  drain: 'Drain…',
  deactivate: 'Deactivate…',
  reactivate: 'Reactivate…',
  gone: 'Mark gone…',
};

/** The buttons that apply to an agent in `state`. A link with `?dialog=drain` opens that dialog. */
export function AgentActions({ agentId, state }: { readonly agentId: string; readonly state: string }) {
  return changesFor(state).map((kind) => (
    <DialogButton key={kind} name={NAMES[kind]} dialogId={kind} permission="machines">
      {(onClose) => <AgentDialog agentId={agentId} kind={kind} onClose={onClose} />}
    </DialogButton>
  ));
}

function changesFor(state: string): readonly AgentChangeKind[] {
  if (state === 'UNREACHABLE' || state === 'RECOVERED') return ['gone'];
  if (state === 'DEACTIVATED') return ['reactivate', 'drain', 'gone'];
  return state === 'DRAINING' || state === 'DRAINED' ? ['reactivate', 'gone'] : ['drain', 'deactivate', 'gone'];
}
