/** Helpers for the tests of native documents. */
import { expect } from 'vitest';
import { isJsonObject } from '../../../../../src/base/json-object.js';
import { toNativeDocument } from '../../../../../src/services/formats/native/print-document.js';
import {
  type ReadDocumentOptions,
  readNativeDocument,
} from '../../../../../src/services/formats/native/read-document.js';
import type { AppSpec } from '../../../../../src/services/spec/app-spec.js';
import type { JobSpec } from '../../../../../src/services/spec/job-spec.js';
import { isSpecErrors, type SpecErrors } from '../../../../../src/services/spec/spec-errors.js';

type Json = Readonly<Record<string, unknown>>;
export type Spec = AppSpec | JobSpec;

export function valid<Read extends object>(read: Read | SpecErrors): Read {
  if (isSpecErrors(read)) throw new Error(JSON.stringify(read.errors));
  return read;
}

export const read = (document: object, options?: ReadDocumentOptions) => valid(readNativeDocument(document, options));

/** Returns the errors as `path: message`. */
export function errorsOf(document: unknown, options?: ReadDocumentOptions): readonly string[] {
  const result = readNativeDocument(document, options);
  return isSpecErrors(result) ? result.errors.map(({ at, why }) => `${at.join('.')}: ${why}`) : [];
}

/** Checks that the printed form of a definition changes nothing, loses nothing, and can be edited. */
export function expectFaithfulDocument(stored: Spec): void {
  const document = toNativeDocument(stored);
  const context = JSON.stringify({ stored, document });
  expect(read(document, { existing: stored }), context).toEqual(stored);
  const labels = { ...stored.labels, edited: 'yes' };
  expect(read({ ...document, labels }, { existing: stored }), context).toEqual({ ...stored, labels });
  const copy = read(document, { defaults: { chooseHostUser: () => 'root' } });
  expect(toNativeDocument(copy), context).toEqual(document);
  // The current count of an autoscaled app is not part of its document, so a new app starts with its minimum.
  const initial = 'autoscale' in stored && stored.autoscale ? { ...stored, instances: stored.autoscale.min } : stored;
  expect(meaningOf(copy), context).toEqual(meaningOf(initial));
}

/** Reduces a definition to what takes effect, so that equivalent forms are equal. */
function meaningOf(spec: Spec): unknown {
  const { secrets, ...others } = 'run' in spec ? { ...spec, ...spec.run, run: undefined } : spec;
  const reduce = (value: unknown, key = '', parent: Json = {}): unknown => {
    if (key === 'secret' || key === 'pullSecret') return secrets[String(value)]?.source ?? value;
    if (Array.isArray(value)) {
      const items = value.filter((item) => item?.uri !== '').map((item) => reduce(item));
      return UNORDERED.has(key) ? items.sort((a, b) => sortKeyOf(a).localeCompare(sortKeyOf(b))) : items;
    }
    if (!isJsonObject(value)) return hasNoEffect(key, value, parent) ? undefined : value;
    if (key === 'labels' && parent.containerPort === 0) return {};
    const entries = Object.entries(value).map(([name, item]) => [name, reduce(item, name, value)] as const);
    return Object.fromEntries(entries.filter(([, item]) => !['{}', '[]', undefined].includes(JSON.stringify(item))));
  };
  return reduce(others);
}

const UNORDERED = new Set(['constraints', 'parameters', 'volumes', 'volumeMounts', 'protocol']);

function sortKeyOf(item: unknown): string {
  return JSON.stringify(typeof item === 'object' ? Object.entries(item ?? {}).sort() : item);
}

function hasNoEffect(key: string, value: unknown, parent: Json): boolean {
  if (key === 'servicePort' || (key === 'port' && 'protocol' in parent && !('delaySeconds' in parent)))
    return value === 0 || (Number(value) >= 10_000 && Number(value) <= 20_000);
  if (key === 'path' && ['TCP', 'COMMAND'].includes(String(parent.protocol))) return true;
  if (key === 'portIndex' && parent.port !== undefined) return true;
  if (key === 'overrideEntrypoint' && 'shell' in (parent.command as Json)) return true;
  // The reader derives `listsHostPortsOnly` from the history of an app.
  return ['false', 'path=/', 'path=', 'type=MESOS', 'hostUser=root', 'description=', 'listsHostPortsOnly=true'].some(
    (one) => one === String(value) || one === `${key}=${value}`,
  );
}
