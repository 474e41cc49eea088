/** Looks up keys in the JSON Schema of definition files, which `npm run file-reference` generates. */
import { type Schema, type SchemaObject, Validator } from '@cfworker/json-schema';
import definitionSchema from '../../../../../docs/definition.schema.json' with { type: 'json' };

export type SchemaName = 'app' | 'job' | 'project';
export type KeyPath = readonly string[];

const ROOT = definitionSchema as unknown as SchemaObject;
export const validator = new Validator(ROOT, { shortCircuit: false });

/** Returns the schema of a document, or undefined for a Compose file, which ours does not describe. */
export function findDocumentSchema(value: unknown, name: SchemaName): Schema | undefined {
  const has = (key: string) => childOf(value, key) !== undefined;
  if (has('kind')) return ROOT;
  if (name === 'project' || has('services')) return undefined;
  return has('id') ? ROOT : validator.resolve(`#/definitions/native-${name}`);
}

/** Returns every schema that may describe `path`. The document's `value` decides conditions, such as its kind. */
export function findSchemasAt(schema: Schema, value: unknown, [key, ...rest]: KeyPath): readonly SchemaObject[] {
  const alternatives = expand(schema, value);
  if (key === undefined) return alternatives;
  return alternatives.flatMap(({ additionalProperties, items, properties }) => {
    const member = Array.isArray(value) ? items : (childOf(properties, key) ?? additionalProperties);
    return member === undefined ? [] : findSchemasAt(member, childOf(value, key), rest);
  });
}

/** Returns the keys that the schemas allow, each with its description. */
export function listKeys(schemas: readonly SchemaObject[]): ReadonlyMap<string, string | undefined> {
  const members = schemas.flatMap(({ properties = {} }) => Object.entries(properties));
  return new Map(members.map(([key, member]) => [key, expand(member, undefined)[0]?.description]));
}

/** Returns the fixed values that the schemas allow, as they are written in YAML. */
export function listValues(schemas: readonly SchemaObject[]): readonly string[] {
  const values = schemas.flatMap((one) => one.enum ?? one.const ?? (one.type === 'boolean' ? [true, false] : []));
  return [...new Set(values.map(String))];
}

export function childOf(value: unknown, key: string): unknown {
  const hasKey = typeof value === 'object' && value !== null && Object.hasOwn(value, key);
  return hasKey ? (value as Record<string, unknown>)[key] : undefined;
}

/** Follows references and conditions, and returns a schema followed by its alternatives. */
function expand(schema: Schema | undefined, value: unknown): readonly SchemaObject[] {
  if (typeof schema !== 'object') return [];
  if (schema.$ref !== undefined) return expand(validator.resolve(schema.$ref), value);
  if (schema.if !== undefined)
    return expand(validator.validateAt(value ?? null, schema.if).valid ? schema.then : schema.else, value);
  return [schema, ...(schema.anyOf ?? []).flatMap((alternative) => expand(alternative, value))];
}
