/** Buttons and confirmation dialogs for app changes. The page's subscription shows their progress. */

import { type ComponentProps, useState } from 'react';
import { workloadName } from '../../../../base/text/format.js';
import { appChangeCommand } from '../../../fields/services/app-command.js';
import { appChangeAcceptedText, appChangePrompt, MAX_APP_INSTANCES } from '../../../fields/services/change-prompts.js';
import type { AppChange, AppRow, AppVersion, RolloutControlAction } from '../../../fields/services/service-rows.js';
import type { AppPayload } from '../../apps-protocol.js';
import { ConfirmButton, DialogButton } from '../../components/confirm-button.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest } from '../../live/hooks.js';
import { ReplaceDeployment } from '../editor/replace-deployment.js';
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
  const rollbackTarget = payload.versions.find(({ isRollbackTarget }) => isRollbackTarget);
  return (
    <>
      <EditorLink kind="app" id={key} />
      <DialogButton name="Scale…">
        {(onClose) => <ScaleDialog row={row} isLocked={payload.isLocked} cluster={cluster} onClose={onClose} />}
      </DialogButton>
      {wanted > 0 && (
        <DialogButton name="Restart…" dialogId="restart">
          {(onClose) => (
            <ForceConfirmDialog
              title={`${restart.summary} on ${cluster}?`}
              action="Restart the app"
              isLocked={payload.isLocked}
              app={key}
              changeOf={(force) => ({ action: 'restart', force })}
              onClose={onClose}
            >
              <p>{restart.description}</p>
            </ForceConfirmDialog>
          )}
        </DialogButton>
      )}
      {rollbackTarget && (
        <DialogButton name="Roll back…" dialogId="rollback">
          {(onClose) => (
            <RollbackDialog row={row} payload={payload} cluster={cluster} version={rollbackTarget} onClose={onClose} />
          )}
        </DialogButton>
      )}
      <ConfirmButton
        name="Delete…"
        command={appChangeCommand(key, { action: 'delete' })}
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

interface ForceConfirmDialogProps extends Omit<ComponentProps<typeof ConfirmDialog>, 'command' | 'onConfirm'> {
  readonly app: string;
  /** Whether a deployment is in progress. If so, this change is rejected unless it is forced. */
  readonly isLocked: boolean;
  readonly changeOf: (force: boolean) => AppChange;
  /** The version that a rollback restores. */
  readonly target?: AppVersion;
}

function ForceConfirmDialog({ app, isLocked, changeOf, target, children, ...dialogProps }: ForceConfirmDialogProps) {
  const [isForced, setForced] = useState(false);
  const wanted = changeOf(isForced);
  return (
    <ConfirmDialog
      {...dialogProps}
      command={appChangeCommand(app, wanted, target)}
      onConfirm={() => change(app, wanted)}
    >
      <div className="fields">
        {children}
        {isLocked && <ReplaceDeployment isChecked={isForced} onChange={setForced} />}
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
      app={key}
      changeOf={(force) => ({ action: 'scale', instances, force })}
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

export function RollbackButton(props: RollBackProps) {
  return (
    <DialogButton name={`Roll back to v${props.version.number}…`}>
      {(onClose) => <RollbackDialog {...props} onClose={onClose} />}
    </DialogButton>
  );
}

function RollbackDialog({
  row,
  payload,
  cluster,
  onClose,
  ...props
}: RollBackProps & { readonly onClose: () => void }) {
  // Both versions are read only on mount. If another version is deployed meanwhile, the scheduler refuses the rollback.
  const [{ from, version }] = useState({ from: payload.versions[0]?.version ?? '', version: props.version });
  const changeOf = (force: boolean): AppChange => ({ action: 'rollback', version: version.version, from, force });
  const { description, summary } = appChangePrompt(row, changeOf(false), version);
  return (
    <ForceConfirmDialog
      title={`${summary} on ${cluster}?`}
      action="Roll back the app"
      isLocked={payload.isLocked}
      app={row.key}
      changeOf={changeOf}
      target={version}
      onClose={onClose}
    >
      <p>{description}</p>
      <DiffView label="Changes of the rollback" lines={version.rollbackDiff} />
    </ForceConfirmDialog>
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
        dialogId={step}
        command={appChangeCommand(row.key, { action: step })}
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
