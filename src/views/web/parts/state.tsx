/** Components that show a state as a severity glyph and a label. Normal states have no colour and no glyph. */
import type { ReactNode } from 'react';
import { glyphOf } from '../../facts/glyphs.js';
import type { Severity } from '../../facts/rows.js';

export function Glyph({ severity }: { readonly severity: Severity }) {
  if (severity === 'normal') return null;
  return (
    <span className={`glyph ${severity}`} aria-hidden="true">
      {glyphOf(severity)}
    </span>
  );
}

export function Mark({ severity, children }: { readonly severity: Severity; readonly children: ReactNode }) {
  return (
    <span className={severity === 'normal' ? 'mark' : `mark ${severity}`}>
      <Glyph severity={severity} />
      {children}
    </span>
  );
}

/** Formats a state for display: `TASK_RUNNING` and `RUNNING` both become `Running`. */
export function stateWord(state: string): string {
  const word = state.replace(/^TASK_/, '').replaceAll('_', ' ');
  return capital(word.toLowerCase());
}

export function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
