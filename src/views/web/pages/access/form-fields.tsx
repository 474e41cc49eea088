/** The fields of the forms for accounts, teams, tokens and notifications. */
import './access.css';
import { type ComponentProps, type ReactNode, useId } from 'react';
import { capitalize } from '../../components/state.js';

export interface ChangeDialogProps {
  /** Called when a change has been attempted, even if it failed, because some of its steps may have succeeded. */
  readonly onChange: () => void;
  readonly onClose: () => void;
}

interface FieldProps {
  readonly label: string;
  readonly hint?: ReactNode;
}

interface TextFieldProps extends FieldProps, Omit<ComponentProps<'input'>, 'onChange'> {
  readonly onText?: (text: string) => void;
}

/** Omit `value` for a secret, because React copies the value of a controlled field into the document. */
export function TextField({ label, hint, onText, ...input }: TextFieldProps) {
  const id = useId();
  return (
    <div>
      <label>
        {label}
        <input
          autoComplete="off"
          autoCapitalize="off"
          spellCheck={false}
          aria-describedby={hint === undefined ? undefined : id}
          onChange={(event) => onText?.(event.target.value)}
          {...input}
        />
      </label>
      <Hint id={id}>{hint}</Hint>
    </div>
  );
}

interface SelectFieldProps<Value extends string> extends FieldProps {
  readonly value: Value;
  readonly options: readonly (readonly [value: Value, text: string])[];
  readonly onSelect: (value: Value) => void;
}

export function SelectField<Value extends string>({ label, hint, value, options, onSelect }: SelectFieldProps<Value>) {
  const id = useId();
  return (
    <div>
      <label htmlFor={id}>{label}</label>
      <select
        id={id}
        value={value}
        aria-describedby={hint === undefined ? undefined : `${id}-hint`}
        onChange={(event) => onSelect(event.target.value as Value)}
      >
        {options.map(([option, text]) => (
          <option key={option} value={option}>
            {text}
          </option>
        ))}
      </select>
      <Hint id={`${id}-hint`}>{hint}</Hint>
    </div>
  );
}

function Hint({ id, children }: { readonly id: string; readonly children: ReactNode }) {
  return (
    children !== undefined && (
      <span id={id} className="hint">
        {children}
      </span>
    )
  );
}

interface CheckFieldProps {
  readonly isChecked: boolean;
  readonly onCheck: (isChecked: boolean) => void;
  readonly children: ReactNode;
}

export function CheckField({ isChecked, onCheck, children }: CheckFieldProps) {
  return (
    <label>
      <input type="checkbox" checked={isChecked} onChange={(event) => onCheck(event.target.checked)} /> {children}
    </label>
  );
}

/** Lists the consequences that a command's confirmation prompt names. */
export function Effects({ items }: { readonly items: readonly string[] }) {
  return (
    <ul className="effects">
      {items.map((item) => (
        <li key={item}>{capitalize(item)}.</li>
      ))}
    </ul>
  );
}
