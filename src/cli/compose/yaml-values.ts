/** Reads YAML nodes into the values that Compose sees. Its Go parser takes `010` for 8 and `1.10` for 1.1, but `no` and `22:22` for text. Pure. */

import { isMap, isScalar, isSeq } from '../../base/text/yaml.js';
import type { FieldPath } from '../../services/api/definitions.js';
import { pairsOf } from '../../views/operations/parse-definitions.js';
import { EXTENSION_KEY } from './compose-schema.js';

/** Returns the value of the node at `at`, with `expand` applied to every string except keys. */
export function composeValueOf(node: unknown, at: FieldPath, expand: (text: string, at: FieldPath) => string): unknown {
  if (isSeq(node))
    return node.items.flatMap((item, i) => (isReset(item) ? [] : [composeValueOf(item, [...at, i], expand)]));
  if (isMap(node)) {
    // Anchored fragments below x- keys are read where they are used.
    const pairs = [...pairsOf(node)].filter(
      ([key = '', { value }]) =>
        !isReset(value) &&
        (key !== '<<' || isScalar(value)) &&
        (at.length > 0 || key === EXTENSION_KEY || !key.startsWith('x-')),
    );
    return Object.fromEntries(pairs.map(([key = '', { value }]) => [key, composeValueOf(value, [...at, key], expand)]));
  }
  if (!isScalar(node) || node.value === null) return null;
  const { source = '', tag, type, value } = node;
  if (typeof value === 'boolean') return value;
  if (type !== 'PLAIN' || tag?.endsWith(':str') === true) return expand(String(value), at);
  // These keys follow the rules of definition files, which keep digits as written.
  if (at.includes(EXTENSION_KEY))
    return typeof value === 'number' && `${value}` === source ? value : expand(source, at);
  return parseNumber(source) ?? formatTimestamp(source) ?? expand(source, at);
}

/** Compose drops a value with the tag `!reset`, even in a single file. */
function isReset(node: unknown): boolean {
  return (isScalar(node) || isSeq(node) || isMap(node)) && node.tag === '!reset';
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
