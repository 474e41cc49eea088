/** Parses `--where`, which has the syntax of `why --where`. Both functions throw BAD_INPUT. */

import { invalidFlagError, unwrapParsedFlag } from '../../../../base/flags/bad-flag.js';
import { compileConstraintGroups } from '../../../../offers/allocator/offer-constraints.js';
import { formatAttributeValue } from '../../../../offers/resources/attributes.js';
import type { JobDocument } from '../../../../services/formats/native/document-schema.js';
import {
  parseConstraint,
  parsePlacementConstraints,
  splitConstraints,
} from '../../../../views/explain/placement-query.js';
import type { AgentFilter } from './task-request.js';

type Where = NonNullable<JobDocument['where']>;

/** Converts the values of `--where` to the `where` map of an app or job document. */
export function parseWhereKey(texts: readonly string[]): Where {
  const where = new Map<string, string | { matches?: string; not?: string[] }>();
  for (const text of texts.flatMap(splitConstraints)) {
    const { name, predicate } = unwrapParsedFlag('--where', parseConstraint(text));
    const { text_equals: equals, text_matches: matches, text_not_equals: differs } = predicate;
    const before = where.get(name);
    if (typeof before === 'string' || (before && equals) || (before?.matches && !differs))
      throw invalidFlagError('--where', `${name} has several conditions. For alternatives, write '${name}~A|B'`);
    const added = differs ? { not: [...(before?.not ?? []), differs.value] } : { matches: matches?.regex ?? '.*' };
    where.set(name, equals?.value ?? { ...before, ...added });
  }
  return Object.fromEntries(where);
}

export function parseAgentFilter(texts: readonly string[]): AgentFilter {
  const constraints = unwrapParsedFlag('--where', parsePlacementConstraints(texts.flatMap(splitConstraints))) ?? {};
  const predicate = compileConstraintGroups(constraints);
  return {
    texts,
    constraints,
    // Converts all attributes to text, because a non-text attribute such as `rack:2` would satisfy any text constraint.
    accepts: ({ attributes = [], domain, hostname }) =>
      predicate.matches({
        hostname,
        domain,
        attributes: attributes.map((one) => ({
          name: one.name,
          type: 'TEXT',
          text: { value: formatAttributeValue(one) },
        })),
      }),
  };
}
