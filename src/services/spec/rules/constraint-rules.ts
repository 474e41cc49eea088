/** Validates placement constraints. Pure. */

import type { Constraint } from '../common-spec.js';
import type { JobConstraint } from '../schemas/drafts.js';
import { compilePattern } from './constraint-pattern.js';

const WHOLE_NUMBER = /^\d{1,9}$/;
const PLAIN = /^[a-zA-Z0-9_/.-]*$/;

/** Whether the value contains only characters that the IS constraint operator accepts. */
export function isPlainValue(value: string): boolean {
  return PLAIN.test(value);
}

export function validateConstraint([field, operator, value]: Constraint): string | undefined {
  if (field === '') return 'the constraint field must be an attribute name or "hostname"';
  switch (operator) {
    case 'UNIQUE':
      return value === undefined ? undefined : 'UNIQUE takes no value';
    case 'CLUSTER':
      return undefined;
    case 'GROUP_BY':
      if (value === undefined || WHOLE_NUMBER.test(value)) return undefined;
      return 'the value of GROUP_BY must be the number of groups, or be omitted';
    case 'MAX_PER':
      return value !== undefined && WHOLE_NUMBER.test(value) ? undefined : 'MAX_PER needs a whole number';
    case 'LIKE':
    case 'UNLIKE':
      if (value === undefined) return `${operator} needs a regular expression`;
      if (compilePattern(value) !== undefined) return undefined;
      return `"${value}" is not a supported regular expression: use RE2 syntax, without backreferences, possessive quantifiers or lookahead after the start`;
    case 'IS':
      return isPlainValue(value ?? '')
        ? undefined
        : 'the value of IS may contain only letters, digits, "_", "/", "." and "-"';
    default:
      return `unknown operator "${String(operator)}": use UNIQUE, CLUSTER, GROUP_BY, MAX_PER, LIKE, UNLIKE or IS`;
  }
}

/** Whether a constraint lacks the value that its operator requires. Metronome accepts and ignores such constraints. */
export function isConstraintValueMissing({ operator, value }: JobConstraint): boolean {
  return value === undefined && ['EQ', 'IS', 'LIKE', 'UNLIKE'].includes(operator.toUpperCase());
}
