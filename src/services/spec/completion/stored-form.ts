/**
 * Preserves the stored form of keys for which absence equals the default value. The API does not return such keys as
 * they were sent, so resubmitting a response would otherwise create a version or restart tasks. Pure.
 */

import { isJsonContainer } from '../../../base/json-object.js';
import type { AppSpec } from '../app-spec.js';

/** JSON-encoded default values, keyed by property name at any depth. */
const DEFAULTS: ReadonlyMap<string, string> = new Map([
  ['labels', '{}'],
  ['lifecycle', '{}'],
  ['linuxInfo', '{}'],
  ['resourceLimits', '{}'],
  ['networkNames', '[]'],
  ['readOnly', 'false'],
  ['scheme', '"HTTP"'],
]);
/** Objects whose keys the user chooses. */
const FREE_FORM: ReadonlySet<string> = new Set([
  'command',
  'env',
  'environment',
  'files',
  'labels',
  'options',
  'secrets',
]);

export function keepStoredForm(spec: AppSpec, existing: AppSpec | undefined): AppSpec {
  return merge('', spec, existing) as AppSpec;
}

function merge(key: string, value: unknown, stored: unknown): unknown {
  if (isDefault(key, value) && isDefault(key, stored)) return stored;
  if (value === stored || FREE_FORM.has(key) || !isJsonContainer(value) || !isJsonContainer(stored)) return value;
  if (Array.isArray(value)) return value.map((item, i) => merge('', item, stored[i]));
  const entries = Object.keys({ ...value, ...stored }).map(
    (name) => [name, merge(name, value[name], stored[name])] as const,
  );
  return Object.fromEntries(entries.filter(([name, item]) => item !== undefined || name in value));
}

function isDefault(key: string, value: unknown): boolean {
  return DEFAULTS.has(key) && (value === undefined || JSON.stringify(value) === DEFAULTS.get(key));
}
