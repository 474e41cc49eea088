/**
 * Computes the change that rolls back a running deployment. The HTTP layer authorizes it, and the core applies it.
 * Pure.
 */
import type { Deployment } from '../model/records.js';
import type { ServicesView } from '../model/view.js';
import type { AppChange, GroupChange } from '../protocol/protocol.js';

export function buildAppRevertChanges(
  { apps }: Pick<ServicesView, 'apps'>,
  { original }: Deployment,
): readonly AppChange[] {
  return Object.entries(original).map(([id, before]) => {
    const spec = before === null || before.isDeleting ? null : before.spec;
    const basedOn = apps.get(id)?.version ?? null;
    return { id, spec, basedOn, restores: before?.lastConfigChangeAt, imageDigests: before?.imageDigests ?? {} };
  });
}

/**
 * Builds the changes that revert a deployment's group settings. Skips groups that a later request has changed, since
 * deployments do not lock groups.
 */
export function buildGroupRevertChanges(
  { groups }: Pick<ServicesView, 'groups'>,
  { originalGroups = {}, version }: Deployment,
): readonly GroupChange[] {
  return Object.entries(originalGroups)
    .filter(([id, { isDeleted }]) => groups.get(id)?.version === (isDeleted ? undefined : version))
    .map(([id, { before }]) => before ?? { id, isGone: true });
}
