/** Limits the list of problems. Top-level roles get equal shares, so that no team crowds out another. Pure. */

import { groupBy } from '../../../base/group-by.js';
import type { Problem, Problem_Omitted, Symptom } from '../../../wire/gen/mesoctl-problems.js';
import { topLevelRole } from '../../../wire/validation/roles.js';
import { compareProblems } from './render.js';

export const MAX_PROBLEMS = 1_000;
const MAX_SYMPTOMS = 100;

/**
 * Keeps at most `MAX_PROBLEMS` problems, and replaces the rest with one summary problem per role that counts the
 * omitted symptoms.
 */
export function limitProblems(problems: readonly Problem[]): Problem[] {
  const [kept, rest] = takeShares(problems.toSorted(compareProblems), MAX_PROBLEMS, ({ cause, symptoms }) =>
    ['MASTER', 'MACHINE', 'FIREWALL'].includes(cause) ? `/${cause}` : topLevelRole(symptoms?.[0]?.role ?? ''),
  );
  const unlisted = groupBy(
    rest.flatMap(({ symptoms = [] }) => symptoms),
    ({ role = '*' }) => role,
  );
  return [
    ...kept.map((problem) => {
      const [symptoms, others] = takeShares(problem.symptoms ?? [], MAX_SYMPTOMS, ({ role = '' }) =>
        topLevelRole(role),
      );
      return { ...problem, symptoms, omitted: countByOwner(others) };
    }),
    ...Array.from(
      unlisted,
      ([role, symptoms]): Problem => ({
        id: `more/${role}`,
        cause: 'OTHER',
        subject: { kind: 'role', id: role },
        severity: symptoms[0].severity,
        title: `role ${role} has more problems than the list can hold`,
        since: symptoms[0].since,
        advice: { text: 'List its workloads.', commands: ['mesoctl app list', 'mesoctl job list'] },
        omitted: countByOwner(symptoms),
      }),
    ),
  ];
}

/**
 * Selects up to `limit` items, round-robin across owners. Returns the selected and the remaining items, both in their
 * original order.
 */
function takeShares<Item>(items: Item[], limit: number, ownerOf: (item: Item) => string): [Item[], Item[]] {
  if (items.length <= limit) return [items, []];
  const ranked = [...groupBy(items, ownerOf).values()].flatMap((own) => own.map((item, rank) => ({ item, rank })));
  const taken = new Set(
    ranked
      .sort((a, b) => a.rank - b.rank)
      .slice(0, limit)
      .map(({ item }) => item),
  );
  return [items.filter((item) => taken.has(item)), items.filter((item) => !taken.has(item))];
}

function countByOwner(symptoms: readonly Symptom[]): Problem_Omitted[] {
  const groups = groupBy(symptoms, (one) => `${one.framework_id} ${one.role} ${one.severity} ${one.user}`);
  return Array.from(groups.values(), (group) => {
    const [{ framework_id, role, severity, user }] = group;
    return { framework_id, role, severity, user, count: group.length };
  });
}
