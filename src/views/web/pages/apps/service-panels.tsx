/** The parts that the pages of apps and jobs share. */
import './apps.css';
import type { ReactNode } from 'react';
import { findAdviceActions } from '../../../fields/health/advice-actions.js';
import type { Severity } from '../../../fields/rows.js';
import type { ServiceExplanation } from '../../../fields/services/service-rows.js';
import { AdviceButtons } from '../../components/advice-buttons.js';
import { CopyButton } from '../../components/copy.js';
import { Panel, PropertyList } from '../../components/panel.js';

interface ExplanationProps {
  readonly explanation: ServiceExplanation | null;
  readonly severity: Severity;
  /** The page's own link to its logs, which replaces the one that a suggested command would yield. */
  readonly children?: ReactNode;
}

/** Shows the output of `mesoctl why`. */
export function ExplanationBox({ explanation, severity, children }: ExplanationProps) {
  if (explanation === null) return null;
  const { commands, reasons, remedy, summary } = explanation;
  const actions = findAdviceActions(commands).filter(({ action }) => action !== 'logs' || !children);
  return (
    <section className="explanation" data-severity={severity} aria-label="Cause and remedy">
      <PropertyList
        items={[
          ['Cause', [summary, ...reasons].map((text) => <p key={text}>{text}</p>)],
          ['Next step', remedy],
          [
            'Try',
            commands.length > 0 &&
              commands.map((command, index) => (
                <p key={command}>
                  {index > 0 && 'or '}
                  <code>{command}</code> <CopyButton text={command} />
                </p>
              )),
          ],
        ]}
      />
      <AdviceButtons actions={actions}>{children}</AdviceButtons>
    </section>
  );
}

export function DefinitionPanel({ lines }: { readonly lines: readonly string[] }) {
  const text = `${lines.join('\n')}\n`;
  return (
    <Panel title="Definition" about="YAML" side={<CopyButton text={text} />}>
      <CodeBlock label="Definition as YAML">{text}</CodeBlock>
    </Panel>
  );
}

const DIFF_ELEMENTS: Readonly<Record<string, 'del' | 'ins' | 'small'>> = { '+': 'ins', '-': 'del', '@': 'small' };

export function DiffView({ label, lines }: { readonly label: string; readonly lines: readonly string[] }) {
  if (lines.length === 0) return <p className="hint">The definitions do not differ.</p>;
  return (
    <CodeBlock label={label}>
      {lines.map((line, index) => {
        const Line = DIFF_ELEMENTS[line.charAt(0)] ?? 'span';
        // biome-ignore lint/suspicious/noArrayIndexKey: a line is identified only by its position
        return <Line key={index}>{line}</Line>;
      })}
    </CodeBlock>
  );
}

function CodeBlock({ label, children }: { readonly label: string; readonly children: ReactNode }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: a scrollable region needs keyboard focus
    <pre className="file code-block" role="region" tabIndex={0} aria-label={label}>
      {children}
    </pre>
  );
}
