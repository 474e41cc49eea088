/** Panel with one entity's events since the serving master began watching the cluster, newest first. */
import { Clock } from '../live/age.js';
import { usePart } from '../live/hooks.js';
import { Panel } from './panel.js';
import { Glyph } from './state.js';

const MOST = 12;

/** Lists recent events of the entity whose row key is `about`. */
export function History({ about }: { readonly about: string }) {
  const part = usePart({ part: 'events', about, count: MOST });
  if (part === undefined || part.rows.length === 0) return null;
  return (
    <Panel title="Lately">
      <ol className="history">
        {part.rows.map(({ sequence, time, severity, text }) => (
          <li key={sequence}>
            <Clock at={time} />
            <span className={severity === 'normal' ? undefined : severity}>
              <Glyph severity={severity} /> {text}
            </span>
          </li>
        ))}
      </ol>
    </Panel>
  );
}
