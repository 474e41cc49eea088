// Builds the JSON Schema of definition files from the Zod schemas that `app deploy` uses, and from descriptions.yaml.
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { z } from 'zod';
import {
  appWithNamedPortsSchema,
  appWithPortListSchema,
  groupFileSchema,
  podFileSchema,
} from '../../src/services/formats/marathon/file-schemas.ts';
import { jobFileSchema } from '../../src/services/formats/metronome/job-schema.ts';
import { documentSchemas, projectSchema, serviceSchemas } from '../../src/services/formats/native/document-schema.ts';
import { withAppDefaults } from '../../src/services/spec/completion/app-defaults.ts';

const DESCRIPTIONS = 'tools/file-reference/descriptions.yaml';

const ref = (name) => ({ $ref: `#/definitions/${name}` });
const hasAnyKey = (...keys) => ({ type: 'object', anyOf: keys.map((key) => ({ required: [key] })) });
// biome-ignore lint/suspicious/noThenProperty: `then` is a keyword of JSON Schema.
const branch = (condition, ifTrue, ifFalse) => ({ if: condition, then: ifTrue, else: ifFalse });

/** Returns the JSON Schema of each kind of native document. */
export function buildNativeSchemas() {
  const schemas = { ...documentSchemas, project: projectSchema };
  return Object.fromEntries(Object.entries(schemas).map(([kind, schema]) => [kind, convert(schema)]));
}

/** Returns the schema of an entry of `services`. It refers to the keys that a document of the same kind has too. */
function buildServiceSchema(native) {
  const [app, pod, job] = Object.entries(serviceSchemas).map(([kind, schema]) => {
    const own = convert(schema);
    for (const [key, value] of Object.entries(own.properties))
      if (isDeepStrictEqual(value, native[kind].properties[key]))
        own.properties[key] = ref(`native-${kind}/properties/${key}`);
    return own;
  });
  const isKind = (kind) => ({ type: 'object', properties: { kind: { const: kind } }, required: ['kind'] });
  return branch(isKind('job'), job, branch(isKind('pod'), pod, app));
}

/** Returns the JSON Schema of each kind of document without `kind`. */
export function buildOlderSchemas() {
  const [app, pod, job, group] = [appWithNamedPortsSchema, podFileSchema, jobFileSchema, groupFileSchema].map(convert);
  app.properties.ports = { anyOf: [app.properties.ports, convert(appWithPortListSchema).properties.ports] };
  // A route that is only a URL becomes an object before parsing.
  for (const { routes } of [app.properties, pod.properties])
    routes.items = { anyOf: [{ type: 'string' }, routes.items] };
  // An app's top-level defaults are applied after parsing, because a partial update has none.
  for (const [key, value] of Object.entries(withAppDefaults({}, {})))
    if (isScalar(value) && value !== '') app.properties[key].default = value;
  for (const kind of ['app', 'pod', 'group']) group.properties[`${kind}s`].items = ref(kind);
  const definitions = { app, pod, job, group };
  addDescriptions(definitions);
  return definitions;
}

export function buildJsonSchema(outlines, older) {
  const native = structuredClone(outlines);
  native.project.properties.services.additionalProperties = buildServiceSchema(native);
  const kinds = Object.keys(native);
  const byKind = kinds.reduceRight(
    (others, kind) => branch({ type: 'object', properties: { kind: { const: kind } } }, ref(`native-${kind}`), others),
    { type: 'object', properties: { kind: { enum: kinds } } },
  );
  // The keys select the kind, as in `readDocument`. An editor then reports errors for that kind only.
  const jobOrApp = branch(hasAnyKey('run', 'schedule', 'schedules'), ref('job'), ref('app'));
  const notPod = branch(hasAnyKey('apps', 'pods', 'groups'), ref('group'), jobOrApp);
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'mesoctl project, app, pod, job or group',
    ...branch(
      { type: 'array' },
      { type: 'array', items: { $ref: '#' } },
      branch(hasAnyKey('kind'), byKind, branch(hasAnyKey('containers'), ref('pod'), notPod)),
    ),
    definitions: { ...older, ...Object.fromEntries(kinds.map((kind) => [`native-${kind}`, native[kind]])) },
  };
}

function convert(schema) {
  const { $schema: _, ...converted } = z.toJSONSchema(schema, { target: 'draft-7', io: 'input', override });
  // The copy separates the parts that several keys share, so that each can get its own description.
  return JSON.parse(JSON.stringify(converted));
}

function override({ zodSchema, jsonSchema }) {
  // Zod omits the default of a value that is transformed, and treats a preprocessed key as optional.
  const { defaultValue, shape } = zodSchema.def;
  if (isScalar(defaultValue)) jsonSchema.default = defaultValue;
  if (shape !== undefined) {
    jsonSchema.patternProperties = { '^x-': {} };
    const required = Object.keys(shape).filter((key) => !shape[key].safeParse(undefined).success);
    if (required.length > 0) jsonSchema.required = required;
  }
  if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum;
  // Strict validators reject a format for which they have no plugin, and the pattern checks the same.
  if (jsonSchema.pattern !== undefined) delete jsonSchema.format;
  // In a file, an unquoted value such as `PORT: 8080` or `user: 1000` is read as text.
  // Sizes and durations have a title, and need a unit.
  if (jsonSchema.type === 'string' && !(jsonSchema.enum ?? jsonSchema.const ?? jsonSchema.title))
    jsonSchema.type = ['string', 'number', 'boolean'];
  // Where a number is valid as such, as in a size, it must not bypass its range by passing as text.
  if (jsonSchema.anyOf?.some(({ type }) => type === 'number' || type === 'integer'))
    jsonSchema.anyOf = jsonSchema.anyOf.map((option) =>
      Array.isArray(option.type) ? { ...option, type: 'string' } : option,
    );
}

export function isScalar(value) {
  return value !== undefined && typeof value !== 'object';
}

/** Returns the keys directly below a schema, looking through lists, maps and alternatives. */
export function membersOf(schema) {
  if (/^(Deprecated|Not supported)/.test(schema.description ?? '')) return [];
  if (schema.items !== undefined) return membersOf(schema.items);
  if (typeof schema.additionalProperties === 'object' && schema.properties === undefined)
    return membersOf(schema.additionalProperties);
  if (schema.anyOf !== undefined) return schema.anyOf.flatMap(membersOf);
  return Object.entries(schema.properties ?? {}).map(([name, member]) => ({
    name,
    schema: member,
    isRequired: schema.required?.includes(name) ?? false,
  }));
}

/** Throws if a key has no description, or a description has no key. */
function addDescriptions(definitions) {
  const descriptions = new Map(
    Object.entries(parse(readFileSync(new URL(`../../${DESCRIPTIONS}`, import.meta.url), 'utf8'))),
  );
  const unused = new Set(descriptions.keys());
  const errors = [];
  const visit = (parent, parentPath) => {
    for (const { name, schema } of membersOf(parent)) {
      const path = [...parentPath, name];
      const entry = path.map((_, i) => path.slice(i).join('.')).find((suffix) => descriptions.has(suffix));
      if (entry === undefined) errors.push(`add a description of ${path.join('.')}`);
      unused.delete(entry);
      schema.description = descriptions.get(entry);
      visit(schema, path);
    }
  };
  for (const [kind, schema] of Object.entries(definitions)) visit(schema, [kind]);
  for (const entry of unused) errors.push(`remove ${entry}, which matches no key`);
  if (errors.length > 0) throw new Error(`${DESCRIPTIONS} is out of date:\n${errors.join('\n')}`);
}
