/** Buttons and confirmation dialogs for app changes. The page's subscription shows their progress. */

import { type ComponentProps, useState } from 'react';
import { workloadName } from '../../../../base/text/format.js';
import { appChangeAcceptedText, appChangePrompt, MAX_APP_INSTANCES } from '../../../fields/services/change-prompts.js';
import type { AppChange, AppRow, AppVersion, RolloutControlAction } from '../../../fields/services/service-rows.js';
import type { AppPayload } from '../../apps-protocol.js';
import { ConfirmButton, DialogButton } from '../../components/confirm-button.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest } from '../../live/hooks.js';
import { EditorLink } from './app-links.js';
import { DiffView } from './service-panels.js';

interface AppProps {
  readonly row: AppRow;
  readonly payload: AppPayload;
  readonly cluster: string;
}

async function change(app: string, wanted: AppChange): Promise<string> {
  const { warnings } = await sendRequest({ ask: 'changeApp', app, change: wanted });
  const status = appChangeAcceptedText(app, wanted);
  return warnings.length === 0 ? status : `${status}. ${warnings.join(' ')}`;
}

export function AppActions({ row, payload, cluster }: AppProps) {
  const { key, state, wanted } = row;
  if (state === 'deleting') return null;
  const restart = appChangePrompt(row, { action: 'restart', force: false });
  const deletion = appChangePrompt(row, { action: 'delete' });
  return (
    <>
      <EditorLink kind="app" id={key} />
      <DialogButton name="Scale…">
        {(onClose) => <ScaleDialog row={row} isLocked={payload.isLocked} cluster={cluster} onClose={onClose} />}
      </DialogButton>
      {wanted > 0 && (
        <DialogButton name="Restart…">
          {(onClose) => (
            <ForceConfirmDialog
              title={`${restart.summary} on ${cluster}?`}
              action="Restart the app"
              isLocked={payload.isLocked}
              onConfirm={(force) => change(key, { action: 'restart', force })}
              onClose={onClose}
            >
              <p>{restart.description}</p>
            </ForceConfirmDialog>
          )}
        </DialogButton>
      )}
      <ConfirmButton
        name="Delete…"
        title={`${deletion.summary} on ${cluster}?`}
        typed={workloadName(key)}
        action="Delete the app"
        onConfirm={() => change(key, { action: 'delete' })}
      >
        <p>{deletion.description}</p>
      </ConfirmButton>
    </>
  );
}

interface ForceConfirmDialogProps extends Omit<ComponentProps<typeof ConfirmDialog>, 'onConfirm'> {
  /** Whether a deployment is in progress. If so, this change is rejected unless it is forced. */
  readonly isLocked: boolean;
  readonly onConfirm: (force: boolean) => Promise<string>;
}

function ForceConfirmDialog({ isLocked, onConfirm, children, ...dialogProps }: ForceConfirmDialogProps) {
  const [isForced, setForced] = useState(false);
  return (
    <ConfirmDialog {...dialogProps} onConfirm={() => onConfirm(isForced)}>
      <div className="fields">
        {children}
        {isLocked && (
          <label>
            <input type="checkbox" checked={isForced} onChange={(event) => setForced(event.target.checked)} /> Cancel
            the deployment in progress
          </label>
        )}
      </div>
    </ConfirmDialog>
  );
}

interface ScaleDialogProps {
  readonly row: AppRow;
  readonly isLocked: boolean;
  readonly cluster: string;
  readonly onClose: () => void;
}

function ScaleDialog({ row: { key, wanted }, isLocked, cluster, onClose }: ScaleDialogProps) {
  const [text, setText] = useState(String(wanted));
  const instances = Number(text);
  return (
    <ForceConfirmDialog
      title={`Scale ${workloadName(key)} on ${cluster}?`}
      action={text !== '' && instances === 0 ? 'Suspend the app' : 'Scale the app'}
      isNonDestructive={instances >= wanted}
      isLocked={isLocked}
      onConfirm={(force) => change(key, { action: 'scale', instances, force })}
      onClose={onClose}
    >
      <label>
        Instances
        <input
          type="number"
          required
          min={0}
          max={MAX_APP_INSTANCES}
          value={text}
          onChange={(event) => setText(event.target.value)}
        />
      </label>
    </ForceConfirmDialog>
  );
}

interface RollBackProps extends AppProps {
  readonly version: AppVersion;
}

export function RollbackButton({ row, payload, cluster, version }: RollBackProps) {
  const from = payload.versions[0]?.version ?? '';
  const back = { action: 'rollback', version: version.version, from } as const;
  const { description, summary } = appChangePrompt(row, { ...back, force: false }, version);
  return (
    <DialogButton name="Roll back…">
      {(onClose) => (
        <ForceConfirmDialog
          title={`${summary} on ${cluster}?`}
          action="Roll back the app"
          isLocked={payload.isLocked}
          onConfirm={(force) => change(row.key, { ...back, force })}
          onClose={onClose}
        >
          <p>{description}</p>
          <DiffView label="Changes of the rollback" lines={version.rollbackDiff} />
        </ForceConfirmDialog>
      )}
    </DialogButton>
  );
}

/** Buttons that promote, pause, resume or abort a rollout. */
export function RolloutControlButtons({
  row,
  steps,
}: {
  readonly row: AppRow;
  readonly steps: readonly RolloutControlAction[];
}) {
  return steps.map((step) => {
    const { description, name, summary } = appChangePrompt(row, { action: step });
    return (
      <ConfirmButton
        key={step}
        name={`${name}…`}
        title={`${summary}?`}
        action={name}
        isNonDestructive={step !== 'abort'}
        onConfirm={() => change(row.key, { action: step })}
      >
        <p>{description}</p>
      </ConfirmButton>
    );
  });
}
