/**
 * Some keys mean the same when they are absent and when they have their default, and the API does not return them as they were sent. An update
 * keeps the stored form of such keys, so that sending a response back neither creates a version nor restarts tasks. Pure.
 */
import type { AppSpec } from './app-spec.js';

type Fields = Readonly<Record<string, unknown>>;

/** The defaults as JSON, by key at any depth. */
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
const FREE_FORM: ReadonlySet<string> = new Set(['command', 'env', 'environment', 'labels', 'options']);

export function keepStoredForm(spec: AppSpec, existing: AppSpec | undefined): AppSpec {
  return merge('', spec, existing) as AppSpec;
}

function merge(key: string, value: unknown, stored: unknown): unknown {
  if (isDefault(key, value) && isDefault(key, stored)) return stored;
  if (value === stored || FREE_FORM.has(key) || !isObject(value) || !isObject(stored)) return value;
  if (Array.isArray(value)) return value.map((item, i) => merge('', item, stored[i]));
  const entries = Object.keys({ ...value, ...stored }).map(
    (name) => [name, merge(name, value[name], stored[name])] as const,
  );
  return Object.fromEntries(entries.filter(([name, item]) => item !== undefined || name in value));
}

function isDefault(key: string, value: unknown): boolean {
  return DEFAULTS.has(key) && (value === undefined || JSON.stringify(value) === DEFAULTS.get(key));
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}
