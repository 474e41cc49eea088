/** The inputs of the short forms. */
import { type ReactNode, useId } from 'react';
import { FORM_KEYS, type FormValues, type TextFieldName } from './form-keys.js';
import type { Form } from './use-form.js';

export const VERBATIM = { autoComplete: 'off', autoCapitalize: 'off', autoCorrect: 'off', spellCheck: false } as const;

interface InputProps {
  readonly label: string;
  readonly hint?: ReactNode;
  readonly placeholder?: string;
  readonly inputMode?: 'numeric' | 'decimal' | 'url';
  readonly isReadOnly?: boolean;
  readonly isMultiline?: boolean;
  /** Undefined disables the input. */
  readonly value: string | undefined;
  readonly onChange: (value: string) => void;
}

export function Input({ label, hint, placeholder, inputMode, isReadOnly, isMultiline, value, onChange }: InputProps) {
  const id = useId();
  const Control = isMultiline ? 'textarea' : 'input';
  return (
    <div className="form-field">
      <label htmlFor={id}>{label}</label>
      <Control
        id={id}
        {...VERBATIM}
        aria-describedby={hint ? `${id}-hint` : undefined}
        placeholder={value === undefined ? undefined : placeholder}
        inputMode={inputMode}
        readOnly={isReadOnly}
        disabled={value === undefined}
        value={value ?? ''}
        onChange={(event) => onChange(event.target.value)}
      />
      {hint && (
        <p id={`${id}-hint`} className="hint">
          {hint}
        </p>
      )}
    </div>
  );
}

interface TextFieldProps extends Omit<InputProps, 'onChange' | 'value'> {
  readonly form: Form;
  readonly name: TextFieldName;
  readonly normalize?: (typed: string) => string;
}

export function TextField({ form, name, hint, normalize = (typed) => typed, ...input }: TextFieldProps) {
  return (
    <Input
      {...input}
      hint={describeHiddenKey(form, name) ?? hint}
      value={form.values[name]}
      onChange={(typed) => form.change({ [name]: normalize(typed) })}
    />
  );
}

/** Returns the note for a field that cannot show its key's value, unless the whole form is unavailable. */
export function describeHiddenKey({ obstacle, values }: Form, name: keyof FormValues): ReactNode {
  if (obstacle !== undefined || values[name] !== undefined) return undefined;
  return (
    <>
      The form cannot show this value. Edit <code>{name === 'command' ? 'args' : FORM_KEYS[name].key}</code> in the
      definition.
    </>
  );
}
