/** Edits the environment variables of each service as fields. Every change is written to the project's YAML text. */
import { useId, useMemo, useState } from 'react';
import { detailPath, Link } from '../../shell/router.js';
import { VERBATIM } from './deploy-fields.js';
import { readVariableOwners, type Variable, type VariableOwner, withVariable } from './variables-text.js';

type SetVariable = (name: string, value: string | undefined) => void;

export function VariablesEditor({
  text,
  onChange,
}: {
  readonly text: string;
  readonly onChange: (text: string) => void;
}) {
  const owners = useMemo(() => readVariableOwners(text), [text]);
  if (owners === undefined)
    return <p className="hint">The definition has a syntax error. Correct it under Definition.</p>;
  return owners.map((owner) => (
    <OwnerVariables
      key={owner.name}
      owner={owner}
      onSet={(name, value) => onChange(withVariable(text, owner, name, value))}
    />
  ));
}

function OwnerVariables({ owner, onSet }: { readonly owner: VariableOwner; readonly onSet: SetVariable }) {
  const [typed, setTyped] = useState('');
  const [added, setAdded] = useState('');
  const name = typed.trim();
  const canAdd = name !== '' && !owner.variables.some((one) => one.name === name);
  const add = () => {
    if (!canAdd) return;
    onSet(name, '');
    setAdded(name);
    setTyped('');
  };
  return (
    <fieldset className="variables">
      <legend>{owner.name}</legend>
      {owner.variables.map((variable) => (
        <VariableRow key={variable.name} variable={variable} isNew={variable.name === added} onSet={onSet} />
      ))}
      <div className="variable">
        <input
          {...VERBATIM}
          aria-label={`Name of a new variable of ${owner.name}`}
          placeholder="NEW_VARIABLE"
          value={typed}
          onChange={({ target }) => setTyped(target.value)}
          onKeyDown={(event) => {
            if (event.key !== 'Enter') return;
            // The key would otherwise add a line break to the value that gets the focus.
            event.preventDefault();
            add();
          }}
        />
        <button type="button" className="btn" disabled={!canAdd} onClick={add}>
          Add variable
        </button>
      </div>
    </fieldset>
  );
}

interface VariableRowProps {
  readonly variable: Variable;
  /** Whether the user has just added the variable, so that its value gets the focus. */
  readonly isNew: boolean;
  readonly onSet: SetVariable;
}

function VariableRow({ variable: { name, secret, value }, isNew, onSet }: VariableRowProps) {
  const id = useId();
  return (
    <div className="variable">
      {value === undefined ? (
        <>
          <code>{name}</code>
          <span className="hint">
            {secret === undefined ? 'See Definition' : 'From the secret '}
            {secret !== undefined && <Link to={detailPath('secrets', secret.replace(/@\d+$/, ''))}>{secret}</Link>}
          </span>
        </>
      ) : (
        <>
          <label htmlFor={id}>
            <code>{name}</code>
          </label>
          <textarea
            {...VERBATIM}
            id={id}
            // biome-ignore lint/a11y/noAutofocus: the user has just asked for this field
            autoFocus={isNew}
            rows={Math.min(value.split('\n').length, 6)}
            value={value}
            onChange={({ target }) => onSet(name, target.value)}
          />
        </>
      )}
      <button type="button" className="btn" aria-label={`Remove ${name}`} onClick={() => onSet(name, undefined)}>
        Remove
      </button>
    </div>
  );
}
