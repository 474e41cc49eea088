/** Renders the lines of a plan as a command prints them, or the errors that prevent the plan. */
import type { ReactNode } from 'react';
import { splitPosition } from '../../../../base/text/source-position.js';
import type { Severity } from '../../../fields/rows.js';
import type { PlanLine } from '../../../fields/services/plan-lines.js';
import { SeverityGlyph } from '../../components/state.js';
import { DiffView } from '../apps/service-panels.js';
import './plan-lines.css';

type Line = PlanLine | { readonly kind: 'error'; readonly text: string };

const SEVERITIES = { error: 'bad', warning: 'waiting', note: 'normal', change: 'normal', diff: 'normal' } as const;

interface PlanLinesProps {
  readonly lines: readonly Line[];
  /** Makes the line numbers in messages buttons. */
  readonly onLine?: ((line: number) => void) | undefined;
}

export function PlanLines({ lines, onLine }: PlanLinesProps) {
  const diff = lines.flatMap(({ kind, text }) => (kind === 'diff' ? text : []));
  const messages = new Map(lines.filter(({ kind }) => kind !== 'diff').map((line) => [line.text, line]));
  if (lines.length === 0) return null;
  return (
    <div className="project-plan">
      {[...messages.values()].map(({ kind, text }) => (
        <PlanMessage key={text} severity={SEVERITIES[kind]}>
          <span className={kind === 'note' ? 'muted' : undefined}>
            <LocatedText text={text} onLine={onLine} />
          </span>
        </PlanMessage>
      ))}
      {diff.length > 0 && <DiffView label="Changed files" lines={diff} />}
    </div>
  );
}

export function PlanMessage({ severity, children }: { readonly severity: Severity; readonly children: ReactNode }) {
  return (
    <p className="plan-message">
      {severity !== 'normal' && <SeverityGlyph severity={severity} />}
      {children}
    </p>
  );
}

function LocatedText({ text, onLine }: Pick<PlanLinesProps, 'onLine'> & { readonly text: string }) {
  const [prefix = ''] = /^(note|warning): /.exec(text) ?? [];
  const located = splitPosition(text.slice(prefix.length));
  if (located === undefined) return text;
  if (onLine === undefined) return prefix + located.rest;
  return (
    <>
      {prefix}
      <button type="button" onClick={() => onLine(located.line)}>
        Line {located.line}
      </button>
      : {located.rest}
    </>
  );
}
