/** Keeps the short form and the definition's text in step. */
import { useMemo, useRef, useState } from 'react';
import type { DefinitionKind } from '../../definitions-protocol.js';
import type { FormValues } from './form-keys.js';
import { type FormReading, readForm, writeForm } from './form-text.js';

export interface Form extends FormReading {
  change(changes: Partial<FormValues>): void;
}

interface Edits {
  /** The last text that the form did not write. */
  readonly origin: string;
  readonly changes: Partial<FormValues>;
  readonly written: string;
}

/**
 * All changes are applied to the last text that the form did not write. A user who clears a field and types it again
 * therefore keeps the key's position, comments and nested settings.
 */
export function useForm(text: string, kind: DefinitionKind, onChange: (text: string) => void): Form {
  const [last, setLast] = useState<Edits>();
  const { changes, origin } = last?.written === text ? last : { origin: text, changes: {} };
  const { values } = useMemo(() => readForm(origin, kind), [origin, kind]);
  const current = useMemo(() => readForm(text, kind), [text, kind]);
  // The text is invalid for a moment whenever the user types a key, and the fields should not move then.
  const shown = useRef(values);
  if (current.obstacle !== 'invalid') shown.current = { ...values, ...changes };
  return {
    ...current,
    values: shown.current,
    change(added) {
      const all = { ...changes, ...added };
      const written = writeForm(origin, all);
      setLast({ origin, changes: all, written });
      if (written !== text) onChange(written);
    },
  };
}
