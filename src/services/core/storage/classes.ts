/** Stores and deletes storage classes. Every class that a volume, app or project names exists, and keeps its plugin. */

import { formatCountWithNoun } from '../../../base/text/format.js';
import type { StorageClass } from '../../records/storage-classes.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { listClassUsers } from '../state/storage-usage.js';
import type { ServicesContext } from '../step/context.js';

type Request = Extract<ServicesChange, { readonly type: 'storage-class' }>;

const MAX_CLASSES = 100;

export function changeStorageClass(context: ServicesContext, request: Request, author?: string): AppChangeResult {
  const { basedOn, name, storageClass } = request;
  const { outbox, state } = context;
  const { storageClasses } = state;
  const before = storageClasses.get(name);
  if (basedOn !== undefined && !isDeepEqual(basedOn, before ?? null)) return { type: 'stale' };
  if (before === undefined) {
    if (storageClass === null) return { type: 'unknown', what: `storage class "${name}"` };
    if (storageClasses.size >= MAX_CLASSES)
      return refuse(`cannot create storage class ${name}: the cluster is limited to ${MAX_CLASSES}. Delete one first`);
    return store(context, storageClass, 'created', author);
  }
  if (isDeepEqual(before, storageClass)) return { type: 'done' };
  const [user, ...others] = before.plugin === storageClass?.plugin ? [] : listClassUsers(state, name);
  if (user !== undefined) {
    const more = others.length > 0 ? ` and ${formatCountWithNoun(others.length, 'other')}` : '';
    const use = `storage class ${name}: it is used by ${user}${more}`;
    return refuse(
      storageClass === null
        ? `cannot delete ${use}. Delete them with their volumes first. See: mesoctl volume list`
        : `cannot change the plugin of ${use}. Create another class for the new plugin`,
    );
  }
  if (storageClass !== null) return store(context, storageClass, 'settings changed', author);
  storageClasses.delete(name);
  outbox.remove({ kind: 'storage-class', id: name });
  return announce(context, before, 'deleted', author);
}

function store(context: ServicesContext, storageClass: StorageClass, text: string, author: string | undefined) {
  context.state.storageClasses.set(storageClass.name, storageClass);
  context.outbox.put({ kind: 'storage-class', storageClass });
  return announce(context, storageClass, text, author);
}

function announce({ now, outbox, volumes }: ServicesContext, spec: StorageClass, text: string, author?: string) {
  outbox.push({ type: 'afterPersist', kind: 'record-change', change: { at: now.unixMs, spec, text, author } });
  volumes.invalidateDemand();
  return { type: 'done' } as const;
}

function refuse(message: string) {
  return { type: 'refused', status: 409, message } as const;
}
