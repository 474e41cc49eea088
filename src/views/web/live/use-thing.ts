/** Hook that subscribes to one entity for its detail page. */
import { useState } from 'react';
import type { TableName, ThingPart } from '../protocol.js';
import { usePart } from './hooks.js';

/**
 * Returns the entity, or undefined until it is known whether it exists. Keeps the previous value while the master
 * resynchronizes, so that form input and terminal sessions on the page survive.
 */
export function useThing(table: TableName, key: string): ThingPart | undefined {
  const thing = usePart({ part: 'thing', table, key });
  const cluster = usePart({ part: 'cluster' });
  const [known, setKnown] = useState<ThingPart>();
  const isSure = thing !== undefined && (thing.row !== null || cluster?.connection.kind === 'live');
  if (!isSure) return known;
  if (thing !== known) setKnown(thing);
  return thing;
}
