/** Hook that subscribes to one entity for its detail page. */
import { useState } from 'react';
import type { EntityPayload, TableName } from '../protocol.js';
import { useSubscription } from './hooks.js';

/**
 * Returns the entity, or undefined until it is known whether it exists. Keeps the previous value while the master
 * resynchronizes, so that form input and terminal sessions on the page survive.
 */
export function useEntity(table: TableName, key: string): EntityPayload | undefined {
  const entity = useSubscription({ part: 'thing', table, key });
  const cluster = useSubscription({ part: 'cluster' });
  const [known, setKnown] = useState<EntityPayload>();
  const isSure = entity !== undefined && (entity.row !== null || cluster?.connection.kind === 'live');
  if (!isSure) return known;
  if (entity !== known) setKnown(entity);
  return entity;
}
