/** Applies the master's patches to a subscription value. Unchanged rows keep their object identity. Pure. */
import type { ListPatch, SubscriptionPatch } from '../protocol.js';

type Payload = Readonly<Record<string, unknown>>;

/** Returns `before` with `update` applied. If `before` is undefined, the update is the complete value. */
export function applySubscriptionPatch(before: Payload | undefined, update: SubscriptionPatch): Payload {
  const { rows, ...fields } = update;
  if (rows === undefined) return { ...before, ...fields };
  const known = before?.rows;
  return { ...before, ...fields, rows: applyListPatch(Array.isArray(known) ? known : [], rows) };
}

function applyListPatch(before: readonly unknown[], update: ListPatch<unknown>): readonly unknown[] {
  const rows: unknown[] = [];
  for (const item of update) {
    if (!isRun(item)) rows.push(item);
    else for (let i = item[0]; i < item[0] + item[1]; i++) rows.push(before[i]);
  }
  return rows;
}

function isRun(item: unknown): item is readonly [from: number, count: number] {
  return Array.isArray(item);
}
