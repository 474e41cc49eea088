/** Confirms a change of an agent's state. It shows the command, and the plan that its `--dry-run` prints. */
import { useState } from 'react';
import { shortId } from '../../../../base/text/format.js';
import {
  type AgentChangeKind,
  type AgentChangePreview,
  type AgentChangeRequest,
  agentChangeCommand,
  DEFAULT_DRAIN_DEADLINE,
} from '../../../operations/agents/agent-request.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { formatRequestError, type RequestState, sendRequest, useClusterName, useRequest } from '../../live/hooks.js';
import { useEntity } from '../../live/use-entity.js';
import { PlanLines } from './plan-lines.js';

interface AgentDialogProps {
  readonly agentId: string;
  readonly kind: AgentChangeKind;
  readonly onClose: () => void;
}

type DrainOptions = Pick<AgentChangeRequest, 'deadline' | 'maxGrace' | 'now'>;

const VERBS = { drain: 'Drain', deactivate: 'Deactivate', reactivate: 'Reactivate', gone: 'Mark' };

export default function AgentDialog({ agentId, kind, onClose }: AgentDialogProps) {
  const cluster = useClusterName();
  const entity = useEntity('agents', agentId);
  const [options, setOptions] = useState<DrainOptions>({});
  // Undefined until the user touches the checkbox, which then stays while the preview reloads.
  const [poweredOff, setPoweredOff] = useState<boolean>();
  const request = { agentId, kind, ...options, ...(poweredOff && { poweredOff }) };
  const preview = useRequest({ ask: 'previewAgentChange', ...request });
  if (entity === undefined) return null;
  const name = String(entity.row?.cells.host || shortId(agentId));
  const acceptsUnmovedApps = preview.state === 'success' && preview.value.cannotMoveApps;
  const isGone = kind === 'gone';
  const offersPowerOff = poweredOff !== undefined || (preview.state === 'success' && preview.value.hasNetworkVolumes);
  return (
    <ConfirmDialog
      permission="machines"
      title={`${VERBS[kind]} ${name} on ${cluster}${isGone ? ' gone' : ''}?`}
      action={isGone ? 'Mark gone permanently' : `${VERBS[kind]} ${name}`}
      isNonDestructive={kind === 'deactivate' || kind === 'reactivate'}
      {...(isGone ? { typed: name } : {})}
      command={agentChangeCommand(request)}
      onConfirm={() => sendRequest({ ask: 'changeAgent', ...request, acceptsUnmovedApps })}
      onClose={onClose}
    >
      <div className="agent-plan" aria-live="polite">
        <Plan preview={preview} />
      </div>
      {kind === 'drain' && <DrainFields onChange={(changes) => setOptions({ ...options, ...changes })} {...options} />}
      {isGone && offersPowerOff && (
        <label>
          <input
            type="checkbox"
            checked={poweredOff === true}
            onChange={({ target }) => setPoweredOff(target.checked)}
          />{' '}
          The machine is switched off: release its volumes for other agents
        </label>
      )}
    </ConfirmDialog>
  );
}

function Plan({ preview }: { readonly preview: RequestState<AgentChangePreview> }) {
  if (preview.state === 'pending') return <p className="muted">Checking what this change would do…</p>;
  if (preview.state === 'error') return <PlanLines errors={[formatRequestError(preview.error)]} />;
  const { outages, steps, waits, warnings } = preview.value;
  const background = waits
    ? ['The drain continues if you close this tab. Stay signed in until it has finished. Reactivate cancels it.']
    : [];
  return <PlanLines errors={outages} warnings={warnings} lines={[...steps, ...background]} />;
}

function DrainFields({ now = false, onChange }: DrainOptions & { readonly onChange: (changes: DrainOptions) => void }) {
  return (
    <div className="fields drain-fields">
      <label>
        Deadline for apps and jobs
        <input
          placeholder={DEFAULT_DRAIN_DEADLINE}
          disabled={now}
          onChange={({ target }) => onChange({ deadline: target.value.trim() || undefined })}
          autoComplete="off"
        />
      </label>
      <label>
        Maximum kill grace period
        <input
          placeholder="each task's own"
          onChange={({ target }) => onChange({ maxGrace: target.value.trim() || undefined })}
          autoComplete="off"
        />
      </label>
      <label className="kill-now">
        <input type="checkbox" checked={now} onChange={({ target }) => onChange({ now: target.checked })} /> Kill the
        tasks now, without moving apps first
      </label>
    </div>
  );
}
