/** Reads YAML nodes into the values that Compose sees. Its Go parser takes `010` for 8 and `1.10` for 1.1, but `no` and `22:22` for text. Pure. */

import { isMap, isScalar, isSeq, type LineCounter, type Node } from '../base/text/yaml.js';
import { pairsOf } from '../services/formats/parse-definitions.js';
import type { FieldPath } from '../services/spec/spec-errors.js';
import { EXTENSION_KEY } from './compose-schema.js';

/** The base directory and the variables used to read a Compose file. They can differ for included or extended files. */
export interface FileContext {
  readonly directory: string;
  readonly variables: ReadonlyMap<string, string>;
}

/** The source position of a YAML value. For a map entry, it is the position of the key. */
export interface Origin extends FileContext {
  readonly file: string;
  readonly lines: LineCounter;
  readonly offset: number;
}

/** A YAML value with its source position, which is preserved when files are merged. */
export interface Located {
  readonly value: string | number | boolean | null | Located[] | Map<string, Located>;
  readonly origin: Origin;
  readonly tag?: string | undefined;
}

type Expand = (text: string, at: FieldPath, origin: Origin) => string;

/** Converts the YAML node at the field path `at` to a `Located`, applying `expand` to every string except keys. */
export function readNode(node: unknown, at: FieldPath, origin: Origin, expand: Expand): Located {
  const { tag } = (node ?? {}) as Node;
  const child = (own: unknown, step: string | number, position = own) =>
    readNode(own, [...at, step], { ...origin, offset: (position as Node | null)?.range?.[0] ?? 0 }, expand);
  if (tag === '!reset') return { value: null, origin, tag };
  if (isSeq(node)) return { value: node.items.map((item, i) => child(item, i)).filter(isKept), origin, tag };
  if (!isMap(node)) return { value: scalarOf(node, at, (text) => expand(text, at, origin)), origin, tag };
  // Skips top-level `x-` keys other than `x-mesoctl`. Their anchored fragments are read where an alias refers to them.
  const pairs = [...pairsOf(node)].filter(
    ([key = '', { value }]) =>
      (key !== '<<' || isScalar(value)) && (at.length > 0 || key === EXTENSION_KEY || !key.startsWith('x-')),
  );
  return { value: new Map(pairs.map(([name = '', { key, value }]) => [name, child(value, name, key)])), origin, tag };
}

/** Returns false for a value tagged `!reset`, which Compose drops even if there is only one file. */
function isKept({ tag }: Located): boolean {
  return tag !== '!reset';
}

/** Returns a copy without reset values and tags, which do not apply to the files that include or extend the value. */
export function withoutTags({ origin, value }: Located): Located {
  if (!(value instanceof Map)) return { origin, value };
  const entries = [...value].filter(([, child]) => isKept(child));
  return { origin, value: new Map(entries.map(([key, child]) => [key, withoutTags(child)])) };
}

/** Returns the origins of a value and of all its descendants. */
export function originsIn({ origin, value }: Located): readonly Origin[] {
  return typeof value === 'object' && value !== null ? [origin, ...[...value.values()].flatMap(originsIn)] : [origin];
}

/** A text can be split into words or list items, so this many of its characters count as one more value. */
const CHARS_PER_ITEM = 16;

/** Returns the size of a value and its descendants, for `Diagnostics.spend`. */
export function countItems({ value }: Located): number {
  const ofText = (text: unknown) => (typeof text === 'string' ? Math.floor(text.length / CHARS_PER_ITEM) : 0);
  if (typeof value !== 'object' || value === null) return 1 + ofText(value);
  return [...value.entries()].reduce((sum, [key, child]) => sum + ofText(key) + countItems(child), 1);
}

export function plainValueOf({ value }: Located): unknown {
  if (!(value instanceof Map)) return Array.isArray(value) ? value.map(plainValueOf) : value;
  return Object.fromEntries([...value].flatMap(([key, own]) => (isKept(own) ? [[key, plainValueOf(own)]] : [])));
}

/** Returns the origin of `at` or its nearest ancestor. A key may also be written as the list item `KEY` or `KEY=VALUE`. */
export function originAt({ origin, value }: Located, [step, ...rest]: FieldPath): Origin {
  const isNamed = (item: Located, i: number) =>
    typeof step === 'number' ? i === step : String(item.value).split(/[=:]/, 1)[0] === step;
  const child = Array.isArray(value) ? value.find(isNamed) : value instanceof Map && value.get(String(step));
  return child && step !== undefined ? originAt(child, rest) : origin;
}

function scalarOf(node: unknown, at: FieldPath, expand: (text: string) => string): Located['value'] {
  if (!isScalar(node) || node.value === null) return null;
  const { source = '', tag, type, value } = node;
  if (typeof value === 'boolean') return value;
  if (type !== 'PLAIN' || tag === '!override' || tag?.endsWith(':str') === true) return expand(String(value));
  // These keys follow the rules of definition files, which keep digits as written.
  if (at.includes(EXTENSION_KEY)) return typeof value === 'number' && `${value}` === source ? value : expand(source);
  return parseNumber(source) ?? formatTimestamp(source) ?? expand(source);
}

/** Returns a safe integer as a number, and any other number as the text that Go prints. */
function parseNumber(source: string): number | string | undefined {
  if (source === '-0') return source;
  const [, sign, digits = ''] = /^([-+]?)([\d.].*)$/.exec(source) ?? [];
  const plain = digits.replaceAll('_', '');
  if (/^(0x[\da-f]+|0b[01]+|0o?[0-7]+|0|[1-9]\d*)$/i.test(plain)) {
    const integer = BigInt(plain.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
    if (Number.isSafeInteger(Number(integer))) return Number(integer);
    if (integer >= -(2n ** 63n) && integer < 2n ** 64n) return String(integer);
  }
  const float = Number(`${sign}${plain}`);
  if (!/^(\.\d+|\d+(\.\d*)?)(e[-+]?\d+)?$/i.test(plain) || !Number.isFinite(float)) return undefined;
  const isDecimal = float === 0 || (Math.abs(float) >= 1e-4 && Math.abs(float) < 1e6);
  return isDecimal ? String(float) : float.toExponential().replace(/(?<=e.)\d$/, '0$&');
}

function formatTimestamp(source: string): string | undefined {
  const [, date, time = '00:00:00'] =
    /^(\d{4}-\d\d-\d\d)(?:(?:T(?=.*Z)| (?!.*Z))(\d\d:\d\d:\d\d)Z?)?$/.exec(source) ?? [];
  return date === undefined || Number.isNaN(Date.parse(date)) ? undefined : `${date} ${time} +0000 UTC`;
}
