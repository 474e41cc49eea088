/** Confirms the deletion of a project, with the lists and the typed confirmation of `project delete`. */
import { useState } from 'react';
import { shellCommand } from '../../../../base/text/shell-word.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { formatRequestError, sendRequest, useClusterName, useRequest } from '../../live/hooks.js';
import { navigate } from '../../shell/router.js';
import { PlanLines } from './plan-lines.js';

export default function DeleteDialog({ project, onClose }: { readonly project: string; readonly onClose: () => void }) {
  const cluster = useClusterName();
  const [volumes, setVolumes] = useState(false);
  const preview = useRequest({ ask: 'planProjectDeletion', project });
  if (preview.state === 'pending') return null;
  const {
    backupSecret,
    data = [],
    digest = '',
    secrets = [],
    services = [],
  } = preview.state === 'success' ? preview.value : {};
  const send = async () => {
    const { messages } = await sendRequest({ ask: 'deleteProject', project, volumes, reviewed: digest });
    navigate('/projects');
    return [`${project} is being deleted.`, ...messages].join(' ');
  };
  return (
    <ConfirmDialog
      title={`Delete the project ${project}${volumes ? ' with all its data' : ''} on ${cluster}?`}
      // The data comes first, because the dialog shortens a long list.
      names={volumes ? [...data, ...services] : services}
      action={volumes ? 'Delete with all data' : 'Delete the project'}
      command={shellCommand(['mesoctl', 'project', 'delete', project, ...(volumes ? ['--volumes'] : [])])}
      {...(volumes && { typed: project, permission: 'operate' })}
      onConfirm={send}
      onClose={onClose}
    >
      <p>
        Stops and deletes its services, and deletes its releases.{' '}
        {data.length > 0 &&
          (volumes
            ? `The data in its volumes is deleted too, ${secrets.length > 0 ? `and so are these secrets: ${secrets.join(', ')}` : 'but no secret is'}. This cannot be undone.`
            : 'Its volumes and secrets stay, and the next deployment of the project uses them again.')}
      </p>
      {backupSecret !== undefined && (
        <p>
          Its backups stay in their repository.{' '}
          {volumes && secrets.includes(backupSecret)
            ? `Their secret ${backupSecret} is deleted, and you cannot restore them without a copy of it.`
            : `Their secret ${backupSecret} stays too.`}
        </p>
      )}
      {preview.state === 'error' && <PlanLines lines={[{ kind: 'error', text: formatRequestError(preview.error) }]} />}
      {data.length > 0 && (
        <div className="fields">
          <label>
            <input type="checkbox" checked={volumes} onChange={({ target }) => setVolumes(target.checked)} /> Also
            delete its secrets and all data in its volumes
          </label>
        </div>
      )}
    </ConfirmDialog>
  );
}
