/** A requested rollback of one app proceeds even if it risks a project's data, because that loss is only suspected. */

import { sh } from '../../../base/text/shell-word.js';
import type { AppChange, AppChangeResult } from '../protocol/protocol.js';
import type { ServicesContext } from '../step/context.js';

/** Returns the warnings for a change that is a risky rollback. Call it before the change is applied. */
export function warnOfDataRisk(
  context: ServicesContext,
  change: Pick<AppChange, 'acceptsDataRisk' | 'id' | 'imageDigests' | 'isRollback' | 'restores' | 'spec'>,
): readonly string[] {
  const { acceptsDataRisk, id, isRollback, restores, spec } = change;
  const appEntry = context.state.appEntry(id);
  if (spec === null || acceptsDataRisk === true || (isRollback !== true && restores === undefined)) return [];
  const imageDigests = change.imageDigests ?? appEntry?.appOf(restores ?? '')?.imageDigests;
  const risk = context.findRollbackRisk({ spec, imageDigests });
  if (risk === undefined) return [];
  const name = id.slice(1);
  const warning = `the rollback of ${name} risks its data: ${risk}.`;
  if (appEntry === undefined) return [warning];
  // The remedy is a warning of its own, because the `Warning` header truncates long ones.
  const undo = sh`mesoctl app rollback ${name} ${appEntry.app.version} --force`;
  return [warning, `if the old version cannot use the data as it is, undo the rollback: ${undo}`];
}

/** Adds the warnings to the result of a change that was applied. */
export function withResultWarnings(result: AppChangeResult, warnings: readonly string[]): AppChangeResult {
  const isApplied = result.type === 'deployed' || result.type === 'done';
  return isApplied && warnings.length > 0 ? { ...result, warnings } : result;
}
