/**
 * Stores and deletes storage classes.
 *
 * Invariants: a class has `failover: auto` only while a test of its current settings has found fencing. Every class
 * that a volume, app or project names exists, and keeps its plugin.
 */

import { formatCountWithNoun } from '../../../base/text/format.js';
import { hasSameSettings, type StorageClass } from '../../records/storage-classes.js';
import { isDeepEqual } from '../../spec/configuration.js';
import type { AppChangeResult, ServicesChange } from '../protocol/protocol.js';
import { listClassUsers } from '../state/storage-usage.js';
import type { ServicesContext } from '../step/context.js';

type Request = Extract<ServicesChange, { readonly type: 'storage-class' }>;

const MAX_CLASSES = 100;

export function changeStorageClass(context: ServicesContext, request: Request, author?: string): AppChangeResult {
  const { basedOn, isTestResult, name, storageClass: wanted } = request;
  const { storageClasses } = context.state;
  const before = storageClasses.get(name);
  if (basedOn !== undefined && !isDeepEqual(basedOn, before ?? null)) return { type: 'stale' };
  if (before === undefined) {
    if (wanted === null || isTestResult) return { type: 'unknown', what: `storage class "${name}"` };
    if (storageClasses.size >= MAX_CLASSES)
      return refuse(`cannot create storage class ${name}: the cluster is limited to ${MAX_CLASSES}. Delete one first`);
    return refuseUntestedFailover(wanted) ?? store(context, wanted, 'created', author);
  }
  if (isTestResult && wanted !== null) return recordTest(context, before, wanted, author);
  const users = wanted?.plugin === before.plugin ? [] : listClassUsers(context.state, name);
  if (users.length > 0) {
    const others = users.length > 1 ? ` and ${formatCountWithNoun(users.length - 1, 'other')}` : '';
    const use = `storage class ${name}: it is used by ${users[0]}${others}`;
    return refuse(
      wanted === null
        ? `cannot delete ${use}. Delete them with their volumes first. See: mesoctl volume list`
        : `cannot change the plugin of ${use}. Create another class for the new plugin`,
    );
  }
  if (wanted === null) {
    storageClasses.delete(name);
    context.outbox.remove({ kind: 'storage-class', id: name });
    return announce(context, before, 'deleted', author);
  }
  if (hasSameSettings(before, wanted)) {
    const next = { ...wanted, test: before.test };
    if (wanted.failover === before.failover) return { type: 'done' };
    return refuseUntestedFailover(next) ?? store(context, next, `failover set to ${next.failover}`, author);
  }
  const next = { ...wanted, test: undefined };
  const refusal = before.failover === 'auto' ? undefined : refuseUntestedFailover(next);
  if (refusal !== undefined) return refusal;
  const reset = before.failover === 'auto' ? ', and its failover is manual again' : '';
  const warning = `the new settings of storage class ${name} are untested${reset}. Run: mesoctl storage test ${name}`;
  const result = store(context, { ...next, failover: 'manual' }, `settings changed${reset}`, author);
  return before.test === undefined ? result : { ...result, warnings: [warning] };
}

/** Returns a refusal if the class has `failover: auto` without a test that found fencing. */
export function refuseUntestedFailover({ failover, name, test }: StorageClass) {
  if (failover === 'manual' || test?.fences) return undefined;
  const cause =
    test === undefined
      ? 'no test of these settings has shown that the storage cuts off a machine that still writes. Store them with manual failover, then run'
      : 'in its last test, the storage did not cut off a machine that still wrote. Keep manual failover, or fix the storage and run';
  return refuse(`cannot enable automatic failover for storage class ${name}: ${cause}: mesoctl storage test ${name}`);
}

function recordTest(context: ServicesContext, before: StorageClass, tested: StorageClass, author?: string) {
  const { name, test } = tested;
  if (!hasSameSettings(before, tested))
    return refuse(
      `cannot record the test of storage class ${name}: its settings have changed meanwhile. Run again: mesoctl storage test ${name}`,
    );
  if (test?.fences) return store(context, { ...before, test }, 'tested, fences', author);
  const result = store(context, { ...before, test, failover: 'manual' }, 'tested, does not fence', author);
  const warning = `storage class ${name} does not fence, so its failover is manual again`;
  return before.failover === 'auto' ? { ...result, warnings: [warning] } : result;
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
