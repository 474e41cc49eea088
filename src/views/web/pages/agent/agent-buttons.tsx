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

interface AgentButtonProps {
  readonly agentId: string;
}

function ChangeButton({ agentId, kind }: AgentButtonProps & { readonly kind: AgentChangeKind }) {
  return (
    <DialogButton name={NAMES[kind]} dialogId={kind} permission="machines">
      {(onClose) => <AgentDialog agentId={agentId} kind={kind} onClose={onClose} />}
    </DialogButton>
  );
}

export function DrainButton({ agentId }: AgentButtonProps) {
  return <ChangeButton agentId={agentId} kind="drain" />;
}

export function ReactivateButton({ agentId }: AgentButtonProps) {
  return <ChangeButton agentId={agentId} kind="reactivate" />;
}

export function MarkGoneButton({ agentId }: AgentButtonProps) {
  return <ChangeButton agentId={agentId} kind="gone" />;
}

/** The buttons that apply to an agent in `state`. */
export function AgentActions({ agentId, state }: AgentButtonProps & { readonly state: string }) {
  return changesFor(state).map((kind) => <ChangeButton key={kind} agentId={agentId} kind={kind} />);
}

function changesFor(state: string): readonly AgentChangeKind[] {
  if (state === 'UNREACHABLE' || state === 'RECOVERED') return ['gone'];
  if (state === 'DEACTIVATED') return ['reactivate', 'drain', 'gone'];
  return state === 'DRAINING' || state === 'DRAINED' ? ['reactivate', 'gone'] : ['drain', 'deactivate', 'gone'];
}
