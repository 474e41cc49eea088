/** Entry point of the `NOUN list` commands: validates the flags, then prints or watches the list. */
import type { TableName } from '../../../views/fields/rows.js';
import { createClusterModel } from '../../../views/model/stream-model.js';
import type { EntityType } from '../sessions/entity-types.js';
import { type SessionFlags, withSession } from '../sessions/session.js';
import { type ListFlags, parseListOptions } from './list-options.js';
import { printList } from './print-list.js';
import { openListView } from './rows.js';

/** Prints or watches a list of cluster objects and returns the exit status. */
export async function listObjects<N extends TableName>(
  noun: EntityType<N>,
  flags: ListFlags & SessionFlags & { readonly watch: boolean },
): Promise<number> {
  const options = parseListOptions(flags, noun.table);
  // Validate the filter before contacting the cluster.
  openListView(createClusterModel(), noun, options).close();
  return withSession(flags, async (session) => {
    if (flags.watch) {
      const { watchList } = await import('./watch-list.js');
      return watchList(noun, options, session);
    }
    await printList(noun, options, session);
    return 0;
  });
}
