/** The dialogs that create, change, roll back and delete a secret. */
import { useRef, useState } from 'react';
import { sh } from '../../../../base/text/shell-word.js';
import { SECRET_LIMITS } from '../../../../security/secrets/secret-rules.js';
import { ConfirmDialog } from '../../components/confirm-dialog.js';
import { sendRequest, useClusterName } from '../../live/hooks.js';
import type { SecretDescription } from '../../operations-protocol.js';
import { navigate } from '../../shell/router.js';
import './secrets.css';

interface SecretDialogProps {
  readonly secret: SecretDescription;
  readonly onClose: () => void;
}

interface SetSecretDialogProps extends Partial<SecretDialogProps> {
  /** Called with the secret's name once it is stored. */
  readonly onSaved?: (name: string) => void;
  readonly onClose: () => void;
}

/** Creates a secret if `secret` is undefined. */
export function SetSecretDialog({ secret, onSaved, onClose }: SetSecretDialogProps) {
  const cluster = useClusterName();
  const [name, setName] = useState(secret?.details.name ?? '');
  // The roles are sent only if the user has edited them.
  const [roles, setRoles] = useState<string>();
  const [file, setFile] = useState<File>();
  // React would copy the value of a controlled field into the document.
  const typed = useRef<HTMLTextAreaElement>(null);
  const [hasTypedValue, setHasTypedValue] = useState(false);
  const roleList = roles?.split(/[\s,]+/).filter(Boolean);
  const keepsValue = secret !== undefined && roles !== undefined && file === undefined && !hasTypedValue;
  const flags = [
    ...(file === undefined ? [] : ['--file', file.name]),
    ...(keepsValue ? ['--keep-value'] : []),
    ...(roleList === undefined || roleList.length === 0 ? [] : ['--role', roleList.join()]),
  ];
  const submit = async () => {
    // As for `secret set`, a final newline is part of the value only if it comes from a file.
    const value = file ?? new Blob([typed.current?.value.replace(/\n$/, '') ?? '']);
    const base64 = keepsValue ? undefined : await encodeValue(value);
    const outcome = await sendRequest({
      ask: 'setSecret',
      name: name.trim(),
      isNew: secret === undefined,
      base64,
      roles: roleList,
    });
    onSaved?.(name.trim());
    return outcome;
  };
  return (
    <ConfirmDialog
      title={secret ? `Change secret ${name} on ${cluster}` : `New secret on ${cluster}`}
      command={sh`mesoctl secret set ${[name.trim() || 'NAME', ...flags]}`}
      action="Save the secret"
      isNonDestructive
      onConfirm={submit}
      onClose={onClose}
    >
      <div className="fields secret-fields">
        {secret === undefined && (
          <label>
            Name
            <input
              required
              autoComplete="off"
              autoCapitalize="off"
              spellCheck={false}
              value={name}
              onChange={(event) => setName(event.target.value)}
            />
          </label>
        )}
        <label>
          Value{secret && ' (leave it empty to change only the roles)'}
          <textarea
            ref={typed}
            rows={2}
            onChange={(event) => setHasTypedValue(event.target.value.replace(/\n$/, '') !== '')}
            disabled={file !== undefined}
            autoComplete="off"
            autoCapitalize="off"
            autoCorrect="off"
            spellCheck={false}
          />
        </label>
        <label>
          Or the contents of a file
          <input type="file" onChange={(event) => setFile(event.target.files?.[0])} />
        </label>
        <label>
          Roles that may use it, separated by commas
          <input
            required={secret !== undefined}
            placeholder="The default roles"
            autoCapitalize="off"
            spellCheck={false}
            value={roles ?? secret?.roles.join(', ') ?? ''}
            onChange={(event) => setRoles(event.target.value)}
          />
        </label>
        <p className="hint">
          Apps and jobs run in their team’s role. Without a team, the default roles are <code>*</code>, and{' '}
          <code>marathon</code> for projects and apps with a volume.
        </p>
        {secret && secret.effects.length > 0 && (
          <p>
            <b>Effect of a new value.</b> {secret.effects.join(' ')}
          </p>
        )}
      </div>
    </ConfirmDialog>
  );
}

async function encodeValue(value: Blob): Promise<string> {
  if (value.size === 0) throw new Error('The value is empty. Nothing was changed.');
  if (value.size > SECRET_LIMITS.valueBytes)
    throw new Error(`The value exceeds the limit of ${SECRET_LIMITS.valueBytes / 1024} KiB.`);
  return btoa(Array.from(new Uint8Array(await value.arrayBuffer()), (byte) => String.fromCharCode(byte)).join(''));
}

export function RollBackSecretDialog({ secret, onClose }: SecretDialogProps) {
  const { name } = secret.details;
  const cluster = useClusterName();
  const [fromVersion, setVersion] = useState(secret.restorable[0]);
  return (
    <ConfirmDialog
      title={`Roll back secret ${name} on ${cluster}?`}
      command={sh`mesoctl secret rollback ${name} ${fromVersion ?? 'VERSION'}`}
      action={`Restore version ${fromVersion}`}
      onConfirm={() => sendRequest({ ask: 'setSecret', name, fromVersion })}
      onClose={onClose}
    >
      <div className="fields secret-fields">
        <label>
          Version
          <select value={fromVersion} onChange={(event) => setVersion(Number(event.target.value))}>
            {secret.restorable.map((version) => (
              <option key={version}>{version}</option>
            ))}
          </select>
        </label>
        <p>Its value is stored as a new version. {secret.effects.join(' ')}</p>
      </div>
    </ConfirmDialog>
  );
}

export function DeleteSecretDialog({ secret, onClose }: SecretDialogProps) {
  const { name } = secret.details;
  const cluster = useClusterName();
  const [force, setForce] = useState(false);
  const submit = async () => {
    const outcome = await sendRequest({ ask: 'deleteSecret', name, force });
    navigate('/secrets');
    return outcome;
  };
  return (
    <ConfirmDialog
      title={`Delete secret ${name} on ${cluster}?`}
      typed={name}
      command={sh`mesoctl secret delete ${force ? [name, '--force'] : [name]}`}
      action="Delete the secret"
      onConfirm={submit}
      onClose={onClose}
    >
      <div className="fields">
        <p>All its versions are deleted and cannot be recovered.</p>
        {secret.usedBy !== '' && (
          <label>
            <input type="checkbox" checked={force} onChange={(event) => setForce(event.target.checked)} /> Delete it
            although new tasks of {secret.usedBy ?? 'the apps and jobs that use it'} will wait for it
          </label>
        )}
      </div>
    </ConfirmDialog>
  );
}
