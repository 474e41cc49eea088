/** Estimates the memory of definitions and the work of reading them, without validating or compiling anything. Pure. */

import { getOrInsert } from '../../../base/get-or-insert.js';
import { isJsonObject } from '../../../base/json-object.js';
import { mapFiles, type SpecWithFiles, withoutContent } from '../secrets/file-map.js';
import { countPatternExpansion } from './constraint-pattern.js';

export interface JsonSize {
  /** A low estimate of the memory used, including compiled constraint patterns. */
  readonly bytes: number;
  /**
   * Estimated CPU cost of validating and storing the JSON. One unit corresponds to one JSON value, and takes up to 10
   * µs.
   */
  readonly work: number;
}

const VALUE_BYTES = 16;
const PATTERN_INSTRUCTION_BYTES = 72;
const CHARS_PER_UNIT = 100;
/** Fixed work units per app or group, added to the cost of its JSON values. */
const DEFINITION_WORK = 25;

const sizes = new WeakMap<SpecWithFiles, JsonSize>();

/**
 * Returns a definition's estimated size, which is cached. File contents are left out, because they have their own limit
 * and definitions share them.
 */
export function measureDefinition(spec: SpecWithFiles): JsonSize {
  return getOrInsert(sizes, spec, () => measureJson(mapFiles(spec, withoutContent)));
}

export function measureJson(json: unknown): JsonSize {
  let [values, chars, definitions, patternChars, expansion] = [0, 0, 0, 0, 0];
  // Use an explicit stack, because a deeply nested request could overflow the call stack.
  for (const pending = [json]; pending.length > 0; values++) {
    const value = pending.pop();
    if (typeof value === 'string') chars += value.length;
    if (typeof value !== 'object' || value === null) continue;
    for (const pattern of findConstraintPatterns(value)) {
      patternChars += pattern.length;
      expansion += countPatternExpansion(pattern);
    }
    if ('id' in value || ('kind' in value && 'name' in value)) definitions++;
    if (!Array.isArray(value)) for (const key of Object.keys(value)) chars += key.length;
    for (const item of Object.values(value)) if (item !== undefined) pending.push(item);
  }
  return {
    bytes: values * VALUE_BYTES + chars + expansion * PATTERN_INSTRUCTION_BYTES,
    work: values + chars / CHARS_PER_UNIT + definitions * DEFINITION_WORK + patternChars + expansion,
  };
}

/**
 * Returns the constraint patterns in one JSON value. Apps write a constraint as a list, and pods and jobs as an object.
 * The lists and objects in a native `where` become patterns too.
 */
function findConstraintPatterns(value: object): readonly string[] {
  const selectors = 'where' in value && isJsonObject(value.where) ? Object.values(value.where) : [];
  const written = selectors.flatMap((one) => (isJsonObject(one) ? [one.matches, one.not].flat() : one));
  const [, operator, pattern]: unknown[] = isJsonObject(value)
    ? [0, value.operator, value.value]
    : (value as unknown[]);
  if (typeof operator === 'string' && /^(un)?like$/i.test(operator)) written.push(pattern);
  return written.filter((one) => typeof one === 'string');
}
