/** The action menu of an agent, and the confirmation with the plan that the command's `--dry-run` prints. */
import { type ReactNode, useEffect, useState } from 'react';
import { formatCount } from '../../../base/text/format.js';
import type { AgentRow } from '../../fields/rows.js';
import {
  type AgentChangePreview,
  type AgentChangeRequest,
  agentChangeCommand,
} from '../../operations/agents/agent-request.js';
import { Footer } from '../components/footer.js';
import { Paragraph, Rule } from '../components/layout.js';
import { type MenuAction, type ScreenContext, type ScreenEffect, toast } from '../effects.js';
import { CLOSE_KEYS, useKeys } from '../hooks/use-keys.js';
import { useResults, useTop } from '../hooks/use-top.js';
import { TABLE_SPECS } from '../screens/table-specs.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { clusterLabel } from './confirmations.js';

const MAX_STEPS = 6;
const MAX_OUTAGES = 2;
const QUIT_NOTE = 'If you quit top during the wait, the agent stays deactivated until you drain or reactivate it.';

export function agentActionMenu(row: AgentRow, context: ScreenContext): ScreenEffect {
  const reason = context.changesDisabledReason();
  if (reason !== undefined) return { kind: 'toast', text: reason, isBad: true };
  const title = TABLE_SPECS.agents.nameOf(row);
  const { state } = row.agent;
  if (state === 'UNREACHABLE' || state === 'RECOVERED') return toast(`${title} is not connected to the master.`);
  const confirm = (change: Omit<AgentChangeRequest, 'agentId'>): ScreenEffect => ({
    kind: 'confirm-agent',
    request: { agentId: row.key, ...change },
  });
  const drains: readonly MenuAction[] = [
    {
      key: 'd',
      name: 'Drain',
      description: 'Moves its apps, then kills the remaining tasks.',
      effect: confirm({ kind: 'drain' }),
    },
    {
      key: 'n',
      name: 'Drain now',
      description: 'Kills its tasks without moving apps first.',
      effect: confirm({ kind: 'drain', now: true }),
    },
  ];
  const reactivate: MenuAction = {
    key: 'r',
    name: 'Reactivate',
    description: 'Offers its resources again, and cancels a waiting drain.',
    effect: confirm({ kind: 'reactivate' }),
  };
  if (state === 'DRAINING' || state === 'DRAINED') return { kind: 'actions', title, actions: [reactivate] };
  return { kind: 'actions', title, actions: state === 'DEACTIVATED' ? [...drains, reactivate] : drains };
}

export function AgentDialog({ request, status }: { readonly request: AgentChangeRequest; readonly status: ReactNode }) {
  const top = useTop();
  const { onCommand } = top;
  const [preview, setPreview] = useState<AgentChangePreview | string>();
  useEffect(() => onCommand({ kind: 'preview-agent-change', request }), [onCommand, request]);
  useResults({
    onAgentPreview(previewed, result) {
      if (previewed === request) setPreview(result);
    },
  });
  const verb = request.kind === 'drain' ? 'Drain' : 'Reactivate';
  if (typeof preview !== 'object') return <NoPlan title={verb} failure={preview} status={status} />;
  const { cannotMoveApps, name, outages, steps, waits, warnings } = preview;
  const omitted = steps.length - MAX_STEPS;
  const lines = [
    ...outages.slice(0, MAX_OUTAGES).map((text) => `OUTAGE: ${text}`),
    ...(outages.length > MAX_OUTAGES
      ? [`OUTAGE: ${formatCount(outages.length - MAX_OUTAGES)} more will be down.`]
      : []),
    ...warnings.map((text) => `Warning: ${text}`),
    ...steps.slice(0, MAX_STEPS),
    ...(omitted > 0 ? [`The command prints the rest of the plan (${formatCount(omitted)} more) with --dry-run.`] : []),
    ...(waits ? [QUIT_NOTE] : []),
    `Command: ${agentChangeCommand(request)}`,
  ];
  return (
    <ConfirmDialog
      title={`${verb} ${name}`}
      lines={lines}
      question={`${verb} ${name} on ${clusterLabel(top)}?`}
      commands={[{ kind: 'change-agent', request: { ...request, acceptsUnmovedApps: cannotMoveApps } }]}
      status={status}
    />
  );
}

/** Shown while the plan loads, or if the master would refuse the change. No key confirms anything here. */
function NoPlan(props: { readonly title: string; readonly failure: string | undefined; readonly status: ReactNode }) {
  useKeys(CLOSE_KEYS);
  return (
    <>
      <Rule>{props.title}</Rule>
      <Paragraph severity={props.failure === undefined ? 'normal' : 'bad'}>
        {props.failure ?? 'Checking what this change would do.'}
      </Paragraph>
      <Footer hints={[{ key: 'Esc', label: 'cancel' }]}>{props.status}</Footer>
    </>
  );
}
