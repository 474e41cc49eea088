/**
 * Maps the fields of the short forms to the keys of a definition. A field changes only its own key, and keeps the
 * settings nested in it. Documents are parsed with the failsafe schema, so every scalar is its source text.
 */
import { isMap, isScalar, isSeq, Pair, Scalar, YAMLMap, YAMLSeq } from '../../../../base/text/yaml.js';

export interface Variable {
  /** Identifies the row. For a variable of the parsed text, it is the position in `env`. */
  readonly id: number;
  readonly name: string;
  /** The text, or the name of the secret. */
  readonly value: string;
  readonly isSecret: boolean;
}

/** Whether the row names a variable, but not yet the secret that it takes. */
export function lacksSecret({ isSecret, name, value }: Variable): boolean {
  return isSecret && name !== '' && value === '';
}

export interface Volume {
  readonly path: string;
  readonly size: string;
  readonly isProtected?: boolean;
}

export type TextFieldName =
  'name' | 'image' | 'command' | 'port' | 'url' | 'instances' | 'cpus' | 'mem' | 'gpus' | 'arraySize' | 'schedule';

export interface FormValues extends Readonly<Record<TextFieldName, string>> {
  readonly variables: readonly Variable[];
  readonly volume: Volume;
}

export interface FormKey<Value> {
  readonly key: string;
  /** Returns undefined if the field cannot show the key's value. `node` is undefined if the key is absent. */
  read(node: unknown, root: YAMLMap): Value | undefined;
  /** Returns the key's new value, or undefined to remove the key. It may change `node`. */
  write(node: unknown, value: Value): unknown;
}

/** The memory of a definition without `mem`. */
export const DEFAULT_MEM = '128M';
/** As for `app run --volume`. */
export const DEFAULT_VOLUME_SIZE = '1G';

/** Words that YAML 1.1 or 1.2 reads as a boolean or null. */
const KEYWORD = /^(y|n|yes|no|on|off|true|false|null)$/i;
/** A name, path, URL, command or size without any character that YAML could interpret. */
const PLAIN_TEXT = /^(?!.*(: |[: ]$))((?!e[+-]?\d+$)[a-z/][\w ./:@=+-]*|\d+[KMGT])$/i;

/** Quotes everything that a reader of YAML might not take for this text, such as `no`, `010` or `a: b`. */
function textScalar(text: string): Scalar {
  const scalar = new Scalar(text);
  scalar.type = PLAIN_TEXT.test(text) && !KEYWORD.test(text) ? 'PLAIN' : 'QUOTE_DOUBLE';
  return scalar;
}

function numberScalar(text: string): Scalar {
  return /^\d+(\.\d+)?$/.test(text) ? new Scalar(text) : textScalar(text);
}

function readText(node: unknown): string | undefined {
  if (node == null) return '';
  if (!isScalar(node)) return undefined;
  return node.type === 'PLAIN' && /^(~|null|Null|NULL)$/.test(String(node.value)) ? '' : String(node.value);
}

function isEmpty(node: unknown): boolean {
  return isMap(node) || isSeq(node) ? node.items.length === 0 : readText(node) === '';
}

/** Gives `next` the comments of the scalar that it replaces. */
function replacing(node: unknown, next: Scalar): Scalar {
  return isScalar(node) ? Object.assign(next, { comment: node.comment, commentBefore: node.commentBefore }) : next;
}

/** A key whose value is a scalar, or a map that has this scalar under `inner`, as `image` has under `name`. */
function scalarKey(key: string, toScalar = textScalar, inner?: string): FormKey<string> {
  return {
    key,
    read: (node) => (inner !== undefined && isMap(node) ? readInner(node, inner) : readText(node)),
    write(node, text) {
      if (text === '') return undefined;
      if (inner === undefined || !isMap(node)) return replacing(node, toScalar(text));
      node.set(inner, replacing(node.get(inner, true), toScalar(text)));
      return node;
    },
  };
}

function readInner(map: YAMLMap, inner: string): string | undefined {
  return map.has(inner) ? readText(map.get(inner, true)) : undefined;
}

/** A key whose value is a list or map, of which the form can show a single entry. A new entry goes into a list. */
function singleEntryKey(entry: FormKey<string>): FormKey<string> {
  const entriesOf = (node: unknown) => (isMap(node) ? node.items.map(({ value }) => value) : isSeq(node) && node.items);
  return {
    key: entry.key,
    read(node, root) {
      if (isEmpty(node)) return '';
      const entries = entriesOf(node);
      return entries && entries.length === 1 ? entry.read(entries[0], root) : undefined;
    },
    write(node, text) {
      const written = entry.write((entriesOf(node) || [])[0], text);
      if (written === undefined) return undefined;
      if (isMap(node) && node.items[0] !== undefined) node.items[0].value = written;
      else return Object.assign(isSeq(node) ? node : new YAMLSeq(), { items: [written] });
      return node;
    },
  };
}

const command: FormKey<string> = {
  ...scalarKey('cmd'),
  read: (node, root) => (root.has('args') ? undefined : readText(node)),
};

const arraySize: FormKey<string> = {
  key: 'array',
  read(node) {
    const [, last] = /^0-(\d+)$/.exec(readText(node) ?? '') ?? [];
    if (last !== undefined) return String(Number(last) + 1);
    return isEmpty(node) ? '' : undefined;
  },
  write: (node, size) => (size === '' ? undefined : replacing(node, textScalar(`0-${Number(size) - 1}`))),
};

const variables: FormKey<readonly Variable[]> = {
  key: 'env',
  read(node) {
    if (!isMap(node)) return isEmpty(node) ? [] : undefined;
    const rows = node.items.flatMap((pair, id) => readVariable(pair, id) ?? []);
    return rows.length === node.items.length ? rows : undefined;
  },
  write(node, rows) {
    const map = isMap(node) && !isEmpty(node) ? node : new YAMLMap();
    // A row with a missing or repeated name is written too, so that the review reports it.
    const filled = rows.filter(({ name, value }) => name !== '' || value !== '');
    map.items = filled.map((row) => writeVariable(map.items[row.id], row));
    return filled.length === 0 ? undefined : map;
  },
};

function readVariable({ key, value: node }: Pair, id: number): Variable | undefined {
  const isSecret = isMap(node) && node.items.length === 1;
  const [name, value] = [readText(key), isSecret ? readInner(node, 'secret') : readText(node)];
  return name === undefined || value === undefined ? undefined : { id, name, value, isSecret };
}

function writeVariable(pair: Pair | undefined, { id, isSecret, name, value }: Variable): Pair {
  const before = pair && readVariable(pair, id);
  const key = before?.name === name ? pair?.key : replacing(pair?.key, textScalar(name));
  if (before?.value === value && before.isSecret === isSecret) return new Pair(key, pair?.value);
  if (!isSecret) return new Pair(key, replacing(pair?.value, textScalar(value)));
  const reference = isMap(pair?.value) ? pair.value : Object.assign(new YAMLMap(), { flow: true });
  reference.set('secret', textScalar(value));
  return new Pair(key, reference);
}

const volumeSize = scalarKey('size', textScalar, 'size');

const volume: FormKey<Volume> = {
  key: 'volumes',
  read(node, root) {
    if (isEmpty(node)) return { path: '', size: '' };
    const [pair, other] = isMap(node) ? node.items : [];
    if (pair === undefined || other !== undefined) return undefined;
    const [path, size] = [readText(pair.key), volumeSize.read(pair.value, root)];
    if (path === undefined || size === undefined) return undefined;
    return { path, size, ...(hasProtection(pair.value) && { isProtected: true }) };
  },
  write(node, { isProtected = false, path, size }) {
    if (path.trim() === '') return undefined;
    const map = isMap(node) && !isEmpty(node) ? node : new YAMLMap();
    const [pair] = map.items;
    const value = withProtection(volumeSize.write(pair?.value, size || DEFAULT_VOLUME_SIZE), isProtected);
    map.items = [new Pair(replacing(pair?.key, textScalar(path.trim())), value)];
    return map;
  },
};

function hasProtection(keys: unknown): boolean {
  return isMap(keys) && readInner(keys, 'protect') === 'true';
}

/** Adds or removes `protect: true`. A volume that is only a size becomes a map. */
function withProtection(written: unknown, isProtected: boolean): unknown {
  if (hasProtection(written) === isProtected) return written;
  const keys = isMap(written) ? written : Object.assign(new YAMLMap(), { flow: true });
  if (!isMap(written)) keys.set('size', written);
  if (isProtected) keys.set('protect', new Scalar('true'));
  else keys.delete('protect');
  return keys;
}

/** The order is the one in which new keys are inserted. */
export const FORM_KEYS: { readonly [Name in keyof FormValues]: FormKey<FormValues[Name]> } = {
  name: scalarKey('name'),
  image: scalarKey('image', textScalar, 'name'),
  command,
  port: singleEntryKey(scalarKey('ports', numberScalar, 'container')),
  url: singleEntryKey(scalarKey('routes', textScalar, 'url')),
  instances: scalarKey('instances', numberScalar),
  cpus: scalarKey('cpus', numberScalar),
  mem: scalarKey('mem'),
  gpus: scalarKey('gpus', numberScalar),
  arraySize,
  schedule: scalarKey('schedule', textScalar, 'cron'),
  variables,
  volume,
};
