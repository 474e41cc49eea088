// Converts the OpenAPI description of the native API into the declarations and operations of model.mjs.
//
// Programs use the generated names, so a name depends only on the position of its schema, never on its content. An
// unnamed type is named after its owner and its key, as in `PlannedChangeFile`. Apps, pods, jobs and services share
// their keys, so those types are named after the key alone, as in `HealthSpec`, and have the fields of all four.

/** These keys hold settings in another product's spelling. Their types would double the size of the libraries. */
const UNTYPED_KEYS = new Set(['marathon', 'metronome']);
const WORKLOADS = new Set(['AppDocument', 'PodDocument', 'JobDocument', 'ProjectServiceSpec', 'ContainerSpec']);
/** These operations use POST only because they have a body. */
const READS_WITH_BODY = new Set(['plan']);

export function readOpenApi({ components: { schemas }, paths }) {
  const types = new Map();
  for (const [name, schema] of Object.entries(schemas)) declare(types, name, readType(schema), descriptionOf(schema));
  // The API takes any object as a document, because it also accepts the older format.
  const documents = Object.keys(schemas).filter((name) => name.endsWith('Document') && schemas[name].properties);
  types.get('AnyDocument').type = { kind: 'union', of: documents.map((name) => ({ kind: 'ref', name })) };
  // The document of a single run needs no name.
  types.get('JobDocument').type.fields.find(({ name }) => name === 'name').isRequired = false;
  return {
    declarations: [...types].map(([name, { description, type }]) => ({ name, description, ...toDeclaration(type) })),
    operations: Object.entries(paths).flatMap(([path, methods]) =>
      Object.entries(methods).map(([method, operation]) => readOperation(method.toUpperCase(), path, operation)),
    ),
  };
}

function toDeclaration(type) {
  if (type.kind === 'object') return type;
  return type.values ? { kind: 'enum', values: type.values } : { kind: 'alias', type };
}

function readOperation(method, path, { operationId, parameters, requestBody, responses, summary }) {
  const parametersIn = (place) =>
    parameters
      .filter((parameter) => parameter.in === place)
      .map(({ description, name, required, schema }) => readField(name, { ...schema, description }, required));
  const typeOf = ({ content }) =>
    content['application/json'] ? readType(content['application/json'].schema) : { kind: 'bytes' };
  return {
    name: operationId,
    description: summary,
    method,
    path,
    pathParameters: parametersIn('path'),
    queryParameters: parametersIn('query'),
    body: requestBody && typeOf(requestBody),
    response: typeOf(responses[200]),
    isChange: method !== 'GET' && !READS_WITH_BODY.has(operationId),
  };
}

/** Returns a type that can still contain unnamed objects. */
function readType(schema) {
  const { $ref, additionalProperties, anyOf, items, oneOf, properties, required = [], type = 'any' } = schema;
  if ($ref) return { kind: 'ref', name: $ref.split('/').at(-1) };
  if (anyOf ?? oneOf) return (anyOf ?? oneOf).map(readType).reduce(merge);
  if (properties) {
    const fields = Object.entries(properties).map(([key, value]) => readField(key, value, required.includes(key)));
    return { kind: 'object', fields };
  }
  if (type === 'object') return { kind: 'map', of: readType(additionalProperties ?? {}) };
  if (type === 'array') return { kind: 'list', of: readType(items ?? {}) };
  if (type === 'string') return { kind: type, values: schema.enum ?? (schema.const && [schema.const]) };
  return [type]
    .flat()
    .map((kind) => ({ kind }))
    .reduce(merge);
}

function readField(name, schema, isRequired) {
  const type = readType(UNTYPED_KEYS.has(name) ? {} : schema);
  return { name, type, isRequired, description: descriptionOf(schema) };
}

function descriptionOf({ default: fallback, description }) {
  const text = description?.replace(/\[([^\]]+)\]\([^)]+\)/g, '$1');
  return [text, fallback !== undefined && `The default is \`${fallback}\`.`].filter(Boolean).join(' ') || undefined;
}

/** Returns a type that has the values of both. Alternative objects become one object with the fields of all. */
function merge(first, second) {
  const members = new Map();
  for (const member of [first, second].flatMap((type) => (type.kind === 'union' ? type.of : [type]))) {
    const key = member.name ?? member.kind;
    members.set(key, members.has(key) ? mergeSameKind(members.get(key), member) : member);
  }
  if (members.has('number')) members.delete('integer');
  const of = [...members.values()];
  return members.get('any') ?? (of.length === 1 ? of[0] : { kind: 'union', of });
}

function mergeSameKind(a, b) {
  if (a.of) return { ...a, of: merge(a.of, b.of) };
  if (a.kind === 'string') return { ...a, values: a.values && b.values && [...new Set([...a.values, ...b.values])] };
  if (a.kind !== 'object') return a;
  const names = new Set([...a.fields, ...b.fields].map(({ name }) => name));
  // C++ initializers depend on the order of fields. This one was released as the last, before an earlier variant had it.
  if (names.delete('accept_data_risk')) names.add('accept_data_risk');
  const fields = [...names].map((name) => {
    const [left, right] = [a, b].map(({ fields }) => fields.find((field) => field.name === name));
    if (!left || !right) return { ...(left ?? right), isRequired: false };
    return { ...left, type: merge(left.type, right.type), isRequired: left.isRequired && right.isRequired };
  });
  return { ...a, fields };
}

/** Adds a named type and the types of its fields to `types`, and returns a reference to it. */
function declare(types, name, type, description) {
  const fields = type.fields?.map((field) => ({ ...field, type: declareFieldType(types, name, field) }));
  const named = fields ? { ...type, fields } : type;
  const earlier = types.get(name);
  if (earlier && !name.endsWith('Spec'))
    throw new Error(`Cannot generate the libraries: two types are named ${name}. Give one schema another id.`);
  types.set(name, earlier ? { ...earlier, type: merge(earlier.type, named) } : { type: named, description });
  return { kind: 'ref', name };
}

function declareFieldType(types, owner, { description, name: key, type }) {
  const isDefinition = /(Document|Spec)$/.test(owner);
  const prefix = WORKLOADS.has(owner) ? '' : owner.replace(/(Document|Spec)$/, '');
  const suffix = isDefinition ? 'Spec' : '';
  const word = key.replace(/(?:^|_)(.)/g, (_, letter) => letter.toUpperCase());
  // In a definition, a choice stays text, as it is in a file.
  if (!isDefinition && type.values?.length > 1) return declare(types, prefix + word, type, description);
  const nameObjects = (part, noun) => {
    if (part.kind === 'object') return declare(types, prefix + noun + suffix, part, description);
    if (part.kind === 'union') return { ...part, of: part.of.map((member) => nameObjects(member, noun)) };
    return part.of ? { ...part, of: nameObjects(part.of, word.replace(/s$/, '')) } : part;
  };
  return nameObjects(type, word);
}
