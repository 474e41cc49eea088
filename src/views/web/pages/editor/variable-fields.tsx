/** The rows of variables and secrets, which share the key `env`. */
import { useRef, useState } from 'react';
import { useSubscription } from '../../live/hooks.js';
import { SetSecretDialog } from '../secrets/secret-dialogs.js';
import { describeHiddenKey, VERBATIM } from './form-fields.js';
import type { Variable } from './form-keys.js';
import type { Form } from './use-form.js';

export function VariableFields({ form, isSecret }: { readonly form: Form; readonly isSecret: boolean }) {
  const { variables: all = [] } = form.values;
  const rows = all.filter((row) => row.isSecret === isSecret);
  const noun = isSecret ? 'secret' : 'variable';
  const secrets = useSubscription(isSecret && rows.length > 0 ? { part: 'secrets', text: '' } : undefined);
  const addButton = useRef<HTMLButtonElement>(null);
  const [addedId, setAddedId] = useState<number>();
  const add = () => {
    const id = Math.max(-1, ...all.map((row) => row.id)) + 1;
    setAddedId(id);
    form.change({ variables: [...all, { id, name: '', value: '', isSecret }] });
  };
  const replace = (row: Variable, next: readonly Variable[]) =>
    form.change({ variables: all.flatMap((one) => (one.id === row.id ? next : one)) });
  const remove = (row: Variable) => {
    replace(row, []);
    addButton.current?.focus();
  };
  const note = describeHiddenKey(form, 'variables');
  return (
    <fieldset className="form-variables" disabled={form.values.variables === undefined}>
      <legend>{isSecret ? 'Secrets' : 'Variables'}</legend>
      {rows.map((row, index) => {
        const label = `${noun} ${index + 1}`;
        const setValue = (value: string) => replace(row, [{ ...row, value }]);
        return (
          <div key={row.id} className="form-variable">
            <input
              {...VERBATIM}
              aria-label={isSecret ? `Variable for ${label}` : `Name of ${label}`}
              placeholder={isSecret ? 'DB_PASSWORD' : 'NAME'}
              // biome-ignore lint/a11y/noAutofocus: the user has just added this row
              autoFocus={row.id === addedId && row.name === ''}
              value={row.name}
              onChange={(event) => replace(row, [{ ...row, name: event.target.value.trim() }])}
            />
            {isSecret ? (
              <SecretChoice
                label={label}
                names={secrets?.rows.map(({ key }) => key) ?? []}
                chosen={row.value}
                onChoose={setValue}
              />
            ) : (
              // An input would drop the line breaks of a value.
              <textarea
                {...VERBATIM}
                aria-label={`Value of ${label}`}
                placeholder="value"
                rows={1}
                value={row.value}
                onChange={(event) => setValue(event.target.value)}
              />
            )}
            <button type="button" className="btn plain" aria-label={`Remove ${label}`} onClick={() => remove(row)}>
              ✕
            </button>
          </div>
        );
      })}
      {note && <p className="hint">{note}</p>}
      {secrets?.error && <p className="hint">Cannot list the secrets: {secrets.error}</p>}
      <button ref={addButton} type="button" className="btn" onClick={add}>
        Add a {noun}
      </button>
    </fieldset>
  );
}

interface SecretChoiceProps {
  readonly label: string;
  readonly names: readonly string[];
  readonly chosen: string;
  readonly onChoose: (name: string) => void;
}

function SecretChoice({ label, names, chosen, onChoose }: SecretChoiceProps) {
  const [isCreating, setCreating] = useState(false);
  return (
    <div className="form-secret">
      <select aria-label={`Source of ${label}`} value={chosen} onChange={(event) => onChoose(event.target.value)}>
        {[...new Set([chosen, ...names])].sort().map((name) => (
          <option key={name} value={name}>
            {name || 'Choose a secret'}
          </option>
        ))}
      </select>
      <button type="button" className="btn" aria-label={`New ${label}`} onClick={() => setCreating(true)}>
        New…
      </button>
      {isCreating && <SetSecretDialog onSaved={onChoose} onClose={() => setCreating(false)} />}
    </div>
  );
}
