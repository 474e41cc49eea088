/** Finds the quota limit that blocks waiting tasks. Pure. */

import { formatMegabytes, formatScalar, roundToThousandths } from '../../../base/text/format.js';
import { sh } from '../../../base/text/shell-word.js';
import type { RoleUsage } from '../../../offers/allocator/allocator.js';
import { listRoleAndAncestors } from '../../../offers/resources/roles.js';
import type { Problem, Symptom } from '../../../wire/gen/mesoctl-problems.js';

/**
 * Among the symptom's role and its ancestors, returns the highest role whose quota limit would be exceeded by even one
 * waiting task.
 */
export function findLimitingRole(
  roles: ReadonlyMap<string, RoleUsage>,
  { role = '', waiting }: Symptom,
): RoleUsage | undefined {
  if (waiting === undefined) return undefined;
  return listRoleAndAncestors(role)
    .flatMap((name) => roles.get(name) ?? [])
    .findLast((usage) => listExcesses(usage, (name) => waiting[name] ?? 0).length > 0);
}

export function explainQuota(usage: RoleUsage, symptoms: readonly Symptom[]): Pick<Problem, 'advice' | 'reason'> {
  const excesses = listExcesses(usage, (name) =>
    symptoms.reduce((sum, { waiting, waiting_count = 1 }) => sum + (waiting?.[name] ?? 0) * waiting_count, 0),
  );
  const sentences = excesses.map(({ max, name, needed, used }) => {
    const format = name === 'mem' || name === 'disk' ? formatMegabytes : formatScalar;
    return `${name}: ${format(used)} of ${format(max)} in use, and waiting work needs ${format(needed)}`;
  });
  const limits = excesses.map(({ name, total }) => `${name}=${total}`).join();
  return {
    reason: sentences.join('; '),
    advice: {
      text: 'Have an administrator raise the limit, request less, or stop other work of the role.',
      commands: [sh`mesoctl quota set ${usage.name} --limit ${limits}`],
    },
  };
}

function listExcesses({ consumed, limit }: RoleUsage, neededOf: (name: string) => number) {
  return [...(limit ?? [])].flatMap(([name, max]) => {
    const [used, needed] = [consumed.get(name) ?? 0, neededOf(name)];
    const total = roundToThousandths(used + needed);
    return needed > 0 && total > max ? [{ max, name, needed, total, used }] : [];
  });
}
