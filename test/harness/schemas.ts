/**
 * Validates JSON against the schemas in docs/schemas. Unlike the published schemas, it rejects unlisted fields, so that
 * no field is printed without being documented.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';
import { projectRoot } from './process.mjs';

const DIRECTORY = join(projectRoot, 'docs/schemas');
const DATE_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;
export const FORMATS = { 'date-time': DATE_TIME, int64: true } as const;
const ajv = new Ajv2020({ allErrors: true, formats: FORMATS });
const validators = new Map<string, ValidateFunction>();

export const SCHEMA_NAMES: readonly string[] = readdirSync(DIRECTORY)
  .filter((name) => name.endsWith('.json') && name !== 'openapi.json')
  .map((name) => name.slice(0, -'.json'.length));

/** Lets a schema refer to the resources of the HTTP API. */
function addApiSchemas(): void {
  if (ajv.schemas['openapi.json'] !== undefined) return;
  const { components } = JSON.parse(readFileSync(join(DIRECTORY, 'openapi.json'), 'utf8'));
  ajv.addKeyword('components').addSchema({ components: closed(components) }, 'openapi.json');
}

/** Returns the validation errors of `value`, or an empty list if it is valid. */
export function schemaErrors(name: string, value: unknown): readonly string[] {
  let validate = validators.get(name);
  if (validate === undefined) {
    const schema: unknown = JSON.parse(readFileSync(join(DIRECTORY, `${name}.json`), 'utf8'));
    if (JSON.stringify(schema).includes('openapi.json#')) addApiSchemas();
    validate = ajv.compile(closed(schema) as object);
    validators.set(name, validate);
  }
  if (validate(value)) return [];
  return (validate.errors ?? []).map(
    ({ instancePath, message, params }) => `${instancePath} ${message ?? ''} ${JSON.stringify(params)}`,
  );
}

/** Returns a copy of the schema in which objects with declared properties allow no others. */
export function closed(schema: unknown): unknown {
  if (Array.isArray(schema)) return schema.map(closed);
  if (typeof schema !== 'object' || schema === null) return schema;
  const copy = Object.fromEntries(Object.entries(schema).map(([key, value]) => [key, closed(value)]));
  return 'properties' in copy && copy.type === 'object' ? { additionalProperties: false, ...copy } : copy;
}
