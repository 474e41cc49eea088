/**
 * Persists the owner of the sandboxes in an executor's directory. The agent drops finished tasks from memory on
 * restart, and long before it deletes their sandboxes. The record is next to `runs`, where tasks cannot write, and is
 * deleted with the directory.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import type { ActionObject } from '../../../security/rules/approver.js';

const FILE = 'owner.json';

/**
 * Records the sandbox owner, merging with any existing record. An executor id may be reused with another role or user;
 * reading its old runs then requires all of those roles. Never throws.
 */
export function recordSandboxOwner(executorDir: string, object: ActionObject): void {
  const path = `${executorDir}/${FILE}`;
  if (tryCreate(path, object)) return;
  const before = readSandboxOwner(executorDir);
  if (before === undefined) return;
  const merged = {
    owner: object.owner,
    roles: before.roles && object.roles && [...new Set([...before.roles, ...object.roles])],
    value: before.value === object.value ? object.value : undefined,
    users: before.users && object.users && [...new Set([...before.users, ...object.users])],
  };
  if (JSON.stringify(merged) === JSON.stringify(before)) return;
  try {
    writeFileSync(path, JSON.stringify(merged));
  } catch {
    // This fails closed: a truncated record is unreadable, so restricted readers are denied.
  }
}

function tryCreate(path: string, { owner, roles, users, value }: ActionObject): boolean {
  try {
    writeFileSync(path, JSON.stringify({ owner, roles, value, users }), { flag: 'wx', mode: 0o600 });
    return true;
  } catch {
    return false;
  }
}

/** Reads the sandbox owner. Returns undefined if there is no readable record, as for sandboxes of earlier versions. */
export function readSandboxOwner(executorDir: string): ActionObject | undefined {
  try {
    const { owner, roles, users, value } = JSON.parse(readFileSync(`${executorDir}/${FILE}`, 'utf8')) as ActionObject;
    return { owner, roles, value, users };
  } catch {
    return undefined;
  }
}
