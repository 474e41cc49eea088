/**
 * Constraints that depend only on the agent: LIKE, UNLIKE, IS, and CLUSTER with a value. Results are cached per value
 * for the lifetime of the constraint. Patterns run in re2js, which matches in linear time.
 */
import { formatScalar } from '../../offers/resources/value-text.js';
import type { Constraint } from '../spec/app-spec.js';
import { compilePattern } from '../spec/constraint-pattern.js';
import { fieldValue, type Spot } from './field-value.js';

type Judge = (value: string) => boolean;

const MAX_KEPT = 20_000;
const NUMBER = /^[+]?\d+(\.\d*)?$/;
const judges = new WeakMap<Constraint, Judge>();

export function isFixed([, operator, value = '']: Constraint): boolean {
  return operator === 'LIKE' || operator === 'UNLIKE' || operator === 'IS' || (operator === 'CLUSTER' && value !== '');
}

export function isMet(constraint: Constraint, spot: Spot): boolean {
  return isMetBy(constraint, fieldValue(spot, constraint[0]));
}

/** Whether `value` satisfies the constraint. A missing value satisfies only UNLIKE. */
export function isMetBy(constraint: Constraint, value: string | undefined): boolean {
  if (value === undefined) return constraint[1] === 'UNLIKE';
  let judge = judges.get(constraint);
  if (judge === undefined) {
    judge = keeping(judgeOf(constraint));
    judges.set(constraint, judge);
  }
  return judge(value);
}

function judgeOf([, operator, wanted = '']: Constraint): Judge {
  if (operator !== 'LIKE' && operator !== 'UNLIKE') return (value) => sameText(value) === sameText(wanted);
  const matches = compilePattern(wanted);
  if (matches === undefined) return () => false;
  return (value) => matches(value) === (operator === 'LIKE');
}

/** Normalizes numbers, so that 1 equals 1.0. */
function sameText(value: string): string {
  return NUMBER.test(value) ? formatScalar(Number(value)) : value;
}

function keeping(judge: Judge): Judge {
  const found = new Map<string, boolean>();
  return (value) => {
    const known = found.get(value);
    if (known !== undefined) return known;
    if (found.size >= MAX_KEPT) found.clear();
    const isGood = judge(value);
    found.set(value, isGood);
    return isGood;
  };
}
