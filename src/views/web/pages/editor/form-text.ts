/** Reads the short form's values from a definition's text, and writes changed values into it. */
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  Pair,
  parseDocument,
  Scalar,
  stringifyDocument,
  visit,
} from '../../../../base/text/yaml.js';
import type { DefinitionKind } from '../../definitions-protocol.js';
import { FORM_KEYS, type FormKey, type FormValues } from './form-keys.js';
import { MAX_PARSED_CHARS } from './yaml-limits.js';

/** Why the form cannot show a text at all. */
export type FormObstacle = 'invalid' | 'too-large' | 'project' | 'other-format' | 'anchors';

export interface FormReading {
  readonly obstacle?: FormObstacle;
  /** A field is absent if it cannot show the value of its key. */
  readonly values: Partial<FormValues>;
  /** The text's top-level keys. */
  readonly keys: readonly string[];
  /** Whether any key has a list or a map as its value. */
  readonly hasNestedKeys: boolean;
  /** Whether a schedule or other jobs start the runs of this job. */
  readonly hasTrigger: boolean;
}

const FIELDS = Object.entries(FORM_KEYS) as [keyof FormValues, FormKey<unknown>][];
const KEY_ORDER = ['kind', ...FIELDS.map(([, { key }]) => key)];
/** The paths in the native format and in Metronome's. */
const TRIGGER_PATHS = [['schedule'], ['after'], ['schedules'], ['dependencies'], ['metronome', 'schedules']];

export function readForm(text: string, kind: DefinitionKind): FormReading {
  const unreadable = { values: {}, keys: [], hasNestedKeys: false, hasTrigger: false };
  if (text.length > MAX_PARSED_CHARS) return { ...unreadable, obstacle: 'too-large' };
  const { contents: root, errors } = parse(text);
  if (!isMap(root)) return { ...unreadable, obstacle: 'invalid' };
  if (root.has('services') || root.get('kind') === 'project') return { ...unreadable, obstacle: 'project' };
  if (errors.length > 0) return { ...unreadable, obstacle: 'invalid' };
  const keys = root.items.map(({ key }) => String(key));
  const hasNestedKeys = root.items.some(({ value }) => !isScalar(value));
  const outline = { values: {}, keys, hasNestedKeys, hasTrigger: TRIGGER_PATHS.some((path) => root.hasIn(path)) };
  if (root.get('kind') !== kind) return { ...outline, obstacle: 'other-format' };
  let hasAnchor = false;
  visit(root, {
    Node(_key, node) {
      hasAnchor ||= node.anchor !== undefined || isAlias(node);
    },
  });
  // A change to a shared value would also change keys that the user cannot see in the form.
  if (hasAnchor || root.has('<<')) return { ...outline, obstacle: 'anchors' };
  const entries = FIELDS.map(([name, field]) => [name, field.read(root.get(field.key, true), root)]);
  return { ...outline, values: Object.fromEntries(entries.filter(([, value]) => value !== undefined)) };
}

/** Returns `text` with the changes. `readForm` must have returned a value for each changed field. */
export function writeForm(text: string, changes: Partial<FormValues>): string {
  const document = parse(text);
  const root = document.contents;
  if (!isMap<unknown, unknown>(root)) return text;
  for (const [name, field] of FIELDS) {
    const change = changes[name];
    if (change === undefined) continue;
    const pair = root.items.find(({ key }) => isScalar(key) && key.value === field.key);
    const value = field.write(pair?.value, typeof change === 'string' ? change.trim() : change);
    if (value === undefined) root.delete(field.key);
    else if (pair !== undefined) pair.value = value;
    else {
      const earlier = KEY_ORDER.slice(0, KEY_ORDER.indexOf(field.key));
      const position = root.items.findLastIndex(({ key }) => earlier.includes(String(key))) + 1;
      root.items.splice(position, 0, new Pair(new Scalar(field.key), value));
    }
  }
  return stringifyDocument(document, { lineWidth: 0, doubleQuotedMinMultiLineLength: Number.POSITIVE_INFINITY });
}

/** The failsafe schema keeps the spelling of values such as `010` and `1.10`, which the master reads as text. */
function parse(text: string): Document {
  return parseDocument(text, { schema: 'failsafe', uniqueKeys: false, prettyErrors: false });
}
