import type { ReactNode } from 'react';
import { excerptLog } from '../../text/log-excerpt.js';
import { useSubscription } from '../live/hooks.js';

/** Renders the end of a task's log. Returns undefined if it is empty, or if the user cannot read it. */
export function useLastLines(task: string | undefined): ReactNode {
  const stdout = useSubscription(task === undefined ? undefined : { part: 'log', task, file: 'stdout' });
  const stderr = useSubscription(task === undefined ? undefined : { part: 'log', task, file: 'stderr' });
  const lines = excerptLog([stdout?.rows ?? [], stderr?.rows ?? []]);
  return task === undefined || lines.length === 0 ? undefined : <pre>{lines.join('\n')}</pre>;
}
