/** Generates the OpenAPI 3.1 description of `/mesoctl/v2` from the route table. docs/schemas/openapi.json is a copy. Pure. */
import { z } from 'zod';
import { errorSchema } from '../../api/changes.js';
import { IDEMPOTENCY_KEY_HEADER, MAX_IDEMPOTENCY_KEY_CHARS } from '../../api/headers.js';
import { NATIVE_API_PATH } from '../../api/native-client.js';
import type { NativeRoute } from './route.js';

type JsonSchema = z.core.JSONSchema.JSONSchema;

const ERRORS: readonly (readonly [status: number, name: string, description: string])[] = [
  [401, 'NotAuthenticated', 'The token is missing, invalid or expired.'],
  [403, 'NotAllowed', "The account's level, roles or users do not permit the request."],
  [404, 'NotFound', 'The object does not exist, or the caller may not see it.'],
  [409, 'Conflict', 'The request is not possible in the current state.'],
  [422, 'Invalid', 'The request is invalid. `details.fields` lists the invalid values.'],
  [429, 'Overloaded', 'A limit has been reached. Nothing has changed. Repeat the request later.'],
  [500, 'Internal', 'The scheduler has a fault.'],
  [503, 'Unavailable', 'A scheduler, master or agent is unavailable. Nothing has changed. Repeat the request.'],
  [504, 'OutcomeUnknown', `The outcome is unknown. Repeat the request with the same ${IDEMPOTENCY_KEY_HEADER}.`],
];

const PATH_PARAMETERS: Readonly<Record<string, string>> = {
  name: 'The name of the project, app, job or storage class. Its slashes need no escaping.',
  number: 'The number of the release.',
  id: 'The id of the run or volume.',
  task: 'The id of the task.',
};

const IDEMPOTENCY_KEY = {
  name: IDEMPOTENCY_KEY_HEADER,
  in: 'header',
  description: 'A unique value for each change. Repeating it within ten minutes returns the first response.',
  schema: { type: 'string', minLength: 1, maxLength: MAX_IDEMPOTENCY_KEY_CHARS },
};

export function buildOpenApi(routes: readonly NativeRoute[]): object {
  const components = new SchemaComponents();
  const paths: Record<string, Record<string, object>> = {};
  for (const route of routes) {
    const path = `${NATIVE_API_PATH}/${route.path}`;
    paths[path] = { ...paths[path], [route.method]: describeOperation(route, components) };
  }
  const content = jsonContent(components.refer(errorSchema, 'ErrorResponse'));
  return {
    openapi: '3.1.0',
    info: {
      title: 'mesoctl',
      version: '2',
      description:
        'Projects, apps, jobs and runs, on the services port of every master. Later releases may add fields and routes.',
    },
    // The empty entry makes the token optional, because an unsecured cluster needs none.
    security: [{ bearer: [] }, {}],
    paths,
    components: {
      securitySchemes: { bearer: { type: 'http', scheme: 'bearer', description: 'From `mesoctl token create`.' } },
      parameters: { IdempotencyKey: IDEMPOTENCY_KEY },
      responses: Object.fromEntries(ERRORS.map(([, name, description]) => [name, { description, content }])),
      schemas: components.sorted(),
    },
  };
}

function describeOperation(route: NativeRoute, components: SchemaComponents): object {
  const { body, method, operationId, path, query, response, responseHeaders, summary } = route;
  const typeName = operationId.replace(/^./, (letter) => letter.toUpperCase());
  const inPath = Array.from(path.matchAll(/\{(\w+)\}/g), ([, name = '']) => ({
    name,
    in: 'path',
    required: true,
    description: PATH_PARAMETERS[name],
    schema: name === 'number' ? { type: 'integer', format: 'int64', minimum: 1 } : { type: 'string', minLength: 1 },
  }));
  const inQuery = components.fieldsOf(query).map(([name, field]) => ({ name, in: 'query', ...field }));
  const inHeader = method === 'get' ? [] : [{ $ref: '#/components/parameters/IdempotencyKey' }];
  return {
    operationId,
    summary,
    parameters: [...inPath, ...inQuery, ...inHeader],
    requestBody: body && { required: true, content: jsonContent(components.refer(body, `${typeName}Request`)) },
    responses: {
      200: {
        description: 'Success.',
        headers: responseHeaders && Object.fromEntries(components.fieldsOf(responseHeaders)),
        content:
          response === 'bytes'
            ? { 'application/octet-stream': {} }
            : jsonContent(components.refer(response, `${typeName}Response`)),
      },
      ...Object.fromEntries(ERRORS.map(([status, name]) => [status, { $ref: `#/components/responses/${name}` }])),
    },
  };
}

function jsonContent(schema: JsonSchema): object {
  return { 'application/json': { schema } };
}

/** Collects the named schemas. A schema gets its name from `.meta({id})`. */
class SchemaComponents {
  readonly #schemas = new Map<string, JsonSchema>();

  /** Registers the schema as a component and returns a `$ref` to it. `defaultName` is used if the schema has no id. */
  refer(schema: z.ZodType, defaultName: string): JsonSchema {
    const name = schema.meta()?.id;
    const converted = this.#convert(schema);
    if (name === undefined) this.#schemas.set(defaultName, converted);
    return { $ref: `#/components/schemas/${name ?? defaultName}` };
  }

  /** Describes the keys of an object as parameters or headers. */
  fieldsOf(object: z.ZodType | undefined): readonly (readonly [name: string, field: object])[] {
    const { properties = {}, required = [] } = object === undefined ? {} : this.#convert(object);
    return Object.entries(properties).map(([name, property]) => {
      const { description, ...schema } = property as JsonSchema;
      return [name, { description, required: required.includes(name), schema }];
    });
  }

  sorted(): Record<string, JsonSchema> {
    return Object.fromEntries([...this.#schemas].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  #convert(schema: z.ZodType): JsonSchema {
    // Wrap the schema, so that zod also moves a named root into `$defs`. With `io: 'input'`, non-strict objects allow
    // additional properties.
    const wrapper = z.toJSONSchema(z.object({ schema }), { io: 'input', override: simplify });
    const text = JSON.stringify(wrapper).replaceAll('"#/$defs/', '"#/components/schemas/');
    const { $defs = {}, properties } = JSON.parse(text) as JsonSchema;
    for (const [name, { id: _, ...definition }] of Object.entries($defs)) this.#schemas.set(name, definition);
    return properties?.schema as JsonSchema;
  }
}

/** Rewrites zod's JSON Schema output in place to use only keywords that OpenAPI client generators understand. */
function simplify({ jsonSchema, zodSchema }: { jsonSchema: JsonSchema; zodSchema: z.core.$ZodTypes }): void {
  const { def } = zodSchema._zod;
  // Zod omits the default of a value that is transformed.
  if (def.type === 'default' && typeof def.defaultValue === 'number') jsonSchema.default = def.defaultValue;
  delete jsonSchema.readOnly;
  // Only the command line accepts the key `build`.
  if (jsonSchema.properties?.image !== undefined) delete jsonSchema.properties.build;
  if (jsonSchema.pattern !== undefined) delete jsonSchema.format;
  if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum;
  if (jsonSchema.maximum !== Number.MAX_SAFE_INTEGER) return;
  delete jsonSchema.maximum;
  jsonSchema.format = 'int64';
}
