/**
 * Constraints that look at the agent alone: LIKE, UNLIKE, IS, and CLUSTER with a value. What was found for a value is kept for as long as the
 * constraint itself, so an app that waits asks each agent once. Patterns run in re2js, whose time grows with the text and not with the pattern.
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

/** What is not there is unlike anything, and else nothing. */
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

/** 1 and 1.0 are the same. */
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
