/** Stores and deletes storage classes. Every class that a volume, app or project names exists, and keeps its plugin. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { listClassUsers } from '../state/storage-usage.js';
import type { ServicesContext } from '../step/context.js';

type Request = Extract<ServicesChange, { readonly type: 'storage-class' }>;

const MAX_CLASSES = 100;

export function changeStorageClass({ outbox, state, volumes }: ServicesContext, request: Request): AppChangeResult {
  const { basedOn, name, storageClass } = request;
  const { storageClasses } = state;
  const before = storageClasses.get(name);
  if (basedOn !== undefined && !isDeepEqual(basedOn, before ?? null)) return { type: 'stale' };
  if (before === undefined) {
    if (storageClass === null) return { type: 'unknown', what: `storage class "${name}"` };
    if (storageClasses.size >= MAX_CLASSES)
      return refuse(`cannot create storage class ${name}: the cluster is limited to ${MAX_CLASSES}. Delete one first`);
  }
  const [user, ...others] = before && before.plugin !== storageClass?.plugin ? listClassUsers(state, name) : [];
  if (user !== undefined) {
    const more = others.length > 0 ? ` and ${formatCountWithNoun(others.length, 'other')}` : '';
    const use = `storage class ${name}: it is used by ${user}${more}`;
    return refuse(
      storageClass === null
        ? `cannot delete ${use}. Delete them with their volumes first. See: mesoctl volume list`
        : `cannot change the plugin of ${use}. Create another class for the new plugin`,
    );
  }
  if (storageClass === null) {
    storageClasses.delete(name);
    outbox.remove({ kind: 'storage-class', id: name });
  } else {
    storageClasses.set(name, storageClass);
    outbox.put({ kind: 'storage-class', storageClass });
  }
  volumes.invalidateDemand();
  return { type: 'done' };
}

function refuse(message: string) {
  return { type: 'refused', status: 409, message } as const;
}
