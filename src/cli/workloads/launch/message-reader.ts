/**
 * Reads hand-written Mesos messages in JSON or YAML. Unknown, mistyped and missing fields are reported with line and
 * column. String fields keep their source text, even if YAML would convert it: `010`, `yes`, `1.10`.
 */
import type { MesoError } from '../../../base/error.js';
import { isRejection, type Rejection } from '../../../base/rejection.js';
import { findNearest } from '../../../base/text/nearest.js';
import { type Document, isMap, isScalar, isSeq, type LineCounter, type Node } from '../../../base/text/yaml.js';
import { parseYamlDocument, yamlErrorAtOffset } from '../../../base/text/yaml-text.js';
import { decodeJsonValue } from '../../../wire/json/json.js';
import type { EnumType, Field, MessageType } from '../../../wire/schema.js';

type Message = Record<string, unknown>;
/** A YAML key or value node. Null if the value is empty. */
type Written = Node | null | undefined;

/** Maximum number of enum values to list in an error. */
const MAX_NAMES = 8;

export class YamlProtobufReader {
  readonly #source: { readonly file: string; readonly lines: LineCounter };
  readonly #document: Document;

  /** Parses `text`. `file` names the source in BAD_INPUT errors. */
  constructor(text: string, file: string) {
    const { document, lines } = parseYamlDocument(text, file);
    this.#source = { file, lines };
    this.#document = document;
  }

  get root(): Written {
    return this.#document.contents;
  }

  /** Decodes a node as a message. `assumed` has defaults for required fields. Throws BAD_INPUT. */
  read<T extends object>(node: Written, type: MessageType<T>, assumed: Partial<T> = {}): T {
    const message = decodeJsonValue(type, { ...assumed, ...this.#message(node, type, Object.keys(assumed)) });
    return this.check(node, message);
  }

  /** Returns `made`, or throws BAD_INPUT at the position of `node` if it is a rejection. */
  check<T>(node: Written, made: T | Rejection): T {
    if (isRejection(made)) throw this.errorAt(node, made.message);
    return made;
  }

  errorAt(node: Written, why: string): MesoError {
    return yamlErrorAtOffset(this.#source, node?.range?.[0] ?? 0, why);
  }

  /** Returns the key node of a field, or the map itself if the field is absent. */
  fieldOf(map: Written, name: string): Written {
    const pair = isMap(map) ? map.items.find(({ key }) => String(key) === name) : undefined;
    return (pair?.key as Written) ?? map;
  }

  #message(map: Written, type: MessageType<object>, optional: readonly string[] = []): Message {
    if (!isMap(map)) throw this.errorAt(map, `expected a mapping with the fields of ${nameOf(type)}`);
    const message: Message = {};
    for (const { key, value } of map.items) {
      const name = String(key);
      const field = type.byName.get(name);
      if (field === undefined) throw this.errorAt(key as Written, unknownField(name, type));
      const read = this.#field(value as Written, field);
      if (read !== undefined) message[name] = read;
    }
    const missing = type.fields.find(
      ({ label, name }) => label === 'required' && message[name] === undefined && !optional.includes(name),
    );
    if (missing !== undefined)
      throw this.errorAt(map, `${nameOf(type)} is missing the required field "${missing.name}"`);
    return message;
  }

  #field(node: Written, field: Field): unknown {
    if (field.label === 'repeated') {
      const items = isSeq(node) ? node.items.map((item) => item as Written) : [node];
      return items.flatMap((item) => this.#value(item, field) ?? []);
    }
    if (field.label !== 'map') return this.#value(node, field);
    if (!isMap(node)) throw this.errorAt(node, `"${field.name}" must be a mapping`);
    return Object.fromEntries(node.items.map(({ key, value }) => [String(key), this.#value(value as Written, field)]));
  }

  /** Reads one field value. Returns undefined if it is empty or null. */
  #value(node: Written, field: Field): unknown {
    if (node === null || node === undefined || (isScalar(node) && node.value === null)) return undefined;
    if (field.kind === 'message') return this.#message(node, field.message);
    if (!isScalar(node)) throw this.errorAt(node, `"${field.name}" must be a scalar value`);
    const text = node.source ?? String(node.value);
    if (field.kind === 'enum') return this.#name(node, text, field.enum);
    if (field.scalar === 'string' || field.scalar === 'bytes') return text;
    if (field.scalar === 'bool') {
      if (/^(?:true|false)$/i.test(text)) return text.toLowerCase() === 'true';
      throw this.errorAt(node, `"${text}" is neither true nor false`);
    }
    if (text.trim() === '' || Number.isNaN(Number(text))) throw this.errorAt(node, `"${text}" is not a number`);
    // Use the source text unless the value is a safe integer, because YAML rounds large numbers.
    return Number.isSafeInteger(node.value) ? node.value : text;
  }

  #name(node: Node, text: string, type: EnumType<string>): string {
    if (type.numberOf.has(text)) return text;
    const names = [...type.numberOf.keys()].filter((name) => name !== 'UNKNOWN');
    const intended = findNearest(text.toUpperCase(), names);
    const known = names.length > MAX_NAMES ? '' : `: expected one of ${names.join(', ')}`;
    throw this.errorAt(
      node,
      `invalid value "${text}"${intended === undefined ? known : `. Did you mean "${intended}"?`}`,
    );
  }
}

/** Returns the short name of a type: `TaskInfo` for `mesos.v1.TaskInfo`. */
function nameOf({ fullName }: MessageType<object>): string {
  return fullName.slice(fullName.lastIndexOf('.') + 1);
}

/** Describes an unknown field and suggests the closest one, also for spellings such as `taskId` and `task-id`. */
function unknownField(name: string, type: MessageType<object>): string {
  const snakeCase = name
    .replaceAll(/(?<=[a-z])[A-Z]/g, '_$&')
    .replaceAll('-', '_')
    .toLowerCase();
  const intended = findNearest(snakeCase, [...type.byName.keys()]);
  return `unknown field "${name}"${intended === undefined ? '' : `. Did you mean "${intended}"?`}`;
}
