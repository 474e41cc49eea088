/** The errors, warnings and other lines of a plan or of a drain's progress. */
import { SeverityGlyph } from '../../components/state.js';
import './drain.css';

type PlanLinesProps = Partial<Readonly<Record<'errors' | 'warnings' | 'lines', readonly string[]>>>;

export function PlanLines({ errors = [], warnings = [], lines = [] }: PlanLinesProps) {
  return (
    <>
      {errors.map((text) => (
        <p key={text} className="error">
          <SeverityGlyph severity="bad" />
          {text}
        </p>
      ))}
      {warnings.map((text) => (
        <p key={text} className="plan-warning">
          <SeverityGlyph severity="waiting" />
          Warning: {text}
        </p>
      ))}
      {lines.length > 0 && (
        <ul className="plan-lines">
          {lines.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
    </>
  );
}
