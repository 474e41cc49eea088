/** Converts `spread`, `unique` and `where` to constraints, and back. Pure. */
import type { Constraint } from '../../spec/common-spec.js';
import { isPlainValue } from '../../spec/rules/constraint-rules.js';
import type { FieldPath } from '../../spec/spec-errors.js';
import type { NativeDocument } from './document-schema.js';
import { itemsOf, oneOrList } from './draft-builder.js';

type PlacementKeys = Pick<NativeDocument, 'spread' | 'unique' | 'where'>;
type Selector = NonNullable<PlacementKeys['where']>[string];
type LocatedConstraint = readonly [Constraint, FieldPath];

export function expandPlacement({ spread, unique, where = {} }: PlacementKeys): readonly LocatedConstraint[] {
  return [
    ...itemsOf(spread, ['spread']).map(([field, at]): LocatedConstraint => [[field, 'GROUP_BY'], at]),
    ...itemsOf(unique, ['unique']).map(
      ([one, at]): LocatedConstraint => [
        typeof one === 'string' ? [one, 'UNIQUE'] : [one.by, 'MAX_PER', String(one.max)],
        at,
      ],
    ),
    ...Object.entries(where).flatMap(([field, selector]) =>
      expandSelector(field, selector).map((constraint): LocatedConstraint => [constraint, ['where', field]]),
    ),
  ];
}

export function expandSelector(field: string, selector: Selector): Constraint[] {
  // CLUSTER with a value compares like IS, but accepts all characters.
  if (typeof selector === 'string') return [[field, isPlainValue(selector) ? 'IS' : 'CLUSTER', selector]];
  if (Array.isArray(selector)) return [[field, 'LIKE', patternOf(selector)]];
  const { matches, not } = selector;
  return [
    ...(matches === undefined ? [] : [[field, 'LIKE', matches] as const]),
    ...(not === undefined ? [] : [[field, 'UNLIKE', patternOf([not].flat())] as const]),
  ];
}

function patternOf(values: readonly string[]): string {
  return values.map((value) => value.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')).join('|');
}

/**
 * Converts constraints to `spread`, `unique` and `where`. `others` holds the constraints that these keys cannot
 * express.
 */
export function printPlacement(constraints: readonly Constraint[]): PlacementKeys & { others: Constraint[] } {
  const spread: string[] = [];
  const unique: (string | { by: string; max: number })[] = [];
  const where = new Map<string, Selector>();
  const others: Constraint[] = [];
  for (const constraint of constraints) {
    const [field, operator, value] = constraint;
    const selector = where.has(field) ? undefined : selectorOf(constraint);
    if (operator === 'GROUP_BY' && value === undefined) spread.push(field);
    else if (operator === 'UNIQUE') unique.push(field);
    else if (operator === 'MAX_PER') unique.push({ by: field, max: Number(value) });
    else if (selector === undefined) others.push(constraint);
    else where.set(field, selector);
  }
  return { where: Object.fromEntries(where), spread: oneOrList(spread), unique: oneOrList(unique), others };
}

function selectorOf([, operator, value]: Constraint): Selector | undefined {
  if (!value || operator === 'GROUP_BY') return undefined;
  if (operator === 'IS' || operator === 'CLUSTER') return value;
  const values = value.split('|').map((one) => one.replaceAll(/\\(.)/g, '$1'));
  const isList = !values.includes('') && patternOf(values) === value;
  if (operator === 'LIKE') return isList ? values : { matches: value };
  return isList ? { not: oneOrList(values) } : undefined;
}
