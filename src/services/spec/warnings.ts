/** Warnings about the parts of a definition that are accepted but have no effect. Pure. */

import { isJsonContainer } from '../../base/json-object.js';
import type { FieldPath } from './spec-errors.js';

export interface SpecWarning {
  readonly at: FieldPath;
  readonly why: string;
}

/** Receives the warnings about a definition, or about one part of it. */
export type OnWarnings = (warnings: readonly SpecWarning[]) => void;

export function formatWarning({ at, why }: SpecWarning): string {
  return at.length === 0 ? why : `${at.join('.')}: ${why}`;
}

/** Prefixes the paths of `warnings` with the path of the object that they are about. */
export function prefixWarningPaths(prefix: FieldPath, warnings: readonly SpecWarning[]): SpecWarning[] {
  return warnings.map(({ at, why }) => ({ at: [...prefix, ...at], why }));
}

/** Reports the keys of `given`, at any depth, that a schema dropped when it produced `parsed`. Empty values and `x-*` keys are not reported. */
export function unknownKeyWarnings(given: unknown, parsed: unknown): SpecWarning[] {
  if (given === parsed || !isJsonContainer(given) || !isJsonContainer(parsed)) return [];
  return Object.entries(given).flatMap(([key, value]) => {
    const at = [Array.isArray(given) ? Number(key) : key];
    if (Object.hasOwn(parsed, key)) return prefixWarningPaths(at, unknownKeyWarnings(value, parsed[key]));
    return isEmpty(value) || key.startsWith('x-') ? [] : [{ at, why: 'this key is unknown and is ignored' }];
  });
}

/** Whether a value is null, undefined, or an empty string, array or object. Clients send such values for unset keys. */
export function isEmpty(value: unknown): boolean {
  return isJsonContainer(value) ? Object.keys(value).length === 0 : (value ?? '') === '';
}

export function withoutEmpty(object: object): Record<string, unknown> {
  return Object.fromEntries(Object.entries(object).filter(([, value]) => !isEmpty(value)));
}
