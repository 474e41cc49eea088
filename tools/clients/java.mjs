// Emits the types and route methods of the Java library. Each class is a typed view of a JSON object (JsonObject.java).

const FOLDER = 'clients/java/src/main/java/mesoctl/generated';
const IMPORTS = [
  'com.fasterxml.jackson.databind.JsonNode',
  'com.fasterxml.jackson.databind.node.ObjectNode',
  ...['java.time.Duration', 'java.util.List', 'java.util.Map'],
  ...['mesoctl.JsonEnum', 'mesoctl.JsonObject', 'mesoctl.JsonValue', 'mesoctl.LogPart', 'mesoctl.Routes'],
];
/** Keywords, and the methods of `Object` and `JsonObject`. */
const RESERVED = new Set(
  `abstract assert boolean break byte case catch char class const continue default do double else enum extends false final
  finally float for goto if implements import instanceof int interface long native null package private protected public
  return short static strictfp super switch synchronized this throw throws transient true void volatile while yield
  clone equals finalize getClass hashCode notify notifyAll toString has json set`.split(/\s+/),
);
const RENAMED = new Map(Object.entries({ try: 'suggestions', new: 'isNew', wait: 'waitFor' }));
const SCALARS = {
  string: { boxed: 'String', read: 'STRING' },
  integer: { boxed: 'Long', primitive: 'long', read: 'LONG' },
  number: { boxed: 'Double', primitive: 'double', read: 'DOUBLE' },
  boolean: { boxed: 'Boolean', primitive: 'boolean', read: 'BOOLEAN' },
  bytes: { boxed: 'byte[]', read: 'BYTES' },
  duration: { boxed: 'Duration' },
};
const UNTYPED = { boxed: 'JsonNode', read: 'NODE' };

const capitalize = (name) => name[0].toUpperCase() + name.slice(1);
const camelCase = (key) => key.replace(/[^a-z0-9]+(.)/gi, (_, letter) => letter.toUpperCase());
const block = (head, lines) => [`${head} {`, ...lines.map((line) => line && `  ${line}`), '}'];
const paragraphs = (parts) => parts.filter((lines) => lines.length > 0).flatMap((lines) => ['', ...lines]);
const tagOf = ({ isRequired, type }) => (isRequired && type.values?.length === 1 ? type.values[0] : undefined);

function memberName(key) {
  const name = camelCase(key);
  return RENAMED.get(name) ?? (RESERVED.has(name) ? `${name}Value` : name);
}

function javadoc(markdown) {
  if (!markdown) return [];
  const html = markdown
    .replace(/[&<>@\\]|(?<=\*)\/|[^ -~]/gu, (character) => `&#${character.codePointAt(0)};`)
    .replace(/`([^`]+)`/g, '<code>$1</code>');
  return [`/** ${html} */`];
}

/** Emits the declarations that are nested in one class. */
class Namespace {
  constructor(declarations) {
    this.byName = new Map(declarations.map((declaration) => [declaration.name, declaration]));
    // A named union of objects becomes an interface. Other aliases are expanded.
    const isObject = ({ name }) => this.byName.get(name)?.kind === 'object';
    const unions = declarations.filter(({ type }) => type?.kind === 'union' && type.of.every(isObject));
    this.interfaces = new Map(unions.map(({ name, type }) => [name, type.of.map((member) => member.name)]));
  }

  /** Returns the members of a union, or the type itself. */
  alternatives(type) {
    const aliased = this.interfaces.has(type.name) ? undefined : this.byName.get(type.name)?.type;
    if (aliased) return this.alternatives(aliased);
    return type.kind === 'union' ? type.of.flatMap((member) => this.alternatives(member)) : [type];
  }

  /** Returns the Java type, and an expression for the function that reads it from a `JsonNode`. */
  describe(declared) {
    const [type, ...others] = this.alternatives(declared).filter(({ kind }) => kind !== 'null');
    const { kind, name } = type;
    if (others.length > 0 || kind === 'any') return UNTYPED;
    if (kind === 'list' || kind === 'map') {
      const item = this.describe(type.of);
      const of = (element) => (kind === 'list' ? `List<${element}>` : `Map<String, ${element}>`);
      const accepted = this.interfaces.has(item.boxed) ? `? extends ${item.boxed}` : item.boxed;
      const parameter = of(item === UNTYPED ? '?' : accepted);
      return { boxed: of(item.boxed), parameter, read: `${kind}Of(${item.read})` };
    }
    if (kind !== 'ref') return SCALARS[kind];
    if (this.byName.get(name).kind === 'enum')
      return { boxed: name, isEnum: true, read: `enumOf(${name}.UNRECOGNIZED)` };
    return { boxed: name, read: `objectOf(${name}::${this.interfaces.has(name) ? 'of' : 'new'})` };
  }

  parameter(type) {
    const { boxed, parameter, primitive } = this.describe(type);
    return boxed === UNTYPED.boxed ? 'Object' : (parameter ?? primitive ?? boxed);
  }

  getters({ description, isRequired, name: key, type }) {
    const { boxed, isEnum, primitive, read } = this.describe(type);
    const getter = (result, name, reader) => `public ${result} ${name}() { return readField("${key}", ${reader}); }`;
    return [
      ...javadoc(description),
      getter((isRequired && type.kind !== 'union' && primitive) || boxed, memberName(key), read),
      ...(isEnum ? [getter('String', `${camelCase(key)}AsString`, 'STRING')] : []),
    ];
  }

  /** Returns the name, parameters and statement of each setter for one member of a field's type. */
  overloads(key, type) {
    const name = memberName(key);
    const suffix = capitalize(camelCase(key));
    if (type.kind === 'null') return [[`${name}Null`, '', `set("${key}", json().nullNode())`]];
    const plain = [name, `${this.parameter(type)} value`, `set("${key}", value)`];
    const items = (type.of ? this.alternatives(type.of) : []).filter(({ kind }) => kind !== 'null');
    const values = items.map((item) => `${this.parameter(item)} value`);
    if (type.kind === 'list')
      return [plain, ...values.map((value) => [`add${suffix}`, value, `appendItem("${key}", value)`])];
    if (type.kind === 'map')
      return [
        plain,
        ...values.map((value) => [`put${suffix}`, `String key, ${value}`, `setEntry("${key}", key, value)`]),
      ];
    const isId = /[a-z]ID$/.test(type.name ?? '');
    return isId ? [plain, [name, 'String value', `${name}(new ${type.name}().value(value))`]] : [plain];
  }

  setters(owner, { description, name: key, type }) {
    return this.alternatives(type).flatMap((member) => {
      const values = member.values && `Values: ${member.values.map((value) => `\`${value}\``).join(', ')}.`;
      return this.overloads(key, member).flatMap(([name, parameters, statement]) => [
        ...javadoc([description, values].filter(Boolean).join(' ')),
        `public ${owner} ${name}(${parameters}) { ${statement}; return this; }`,
      ]);
    });
  }

  /** Returns the interfaces that have all of `members` and at least one more. */
  supertypes(members) {
    const isWider = (all) => all.length > members.length && members.every((member) => all.includes(member));
    return [...this.interfaces].flatMap(([name, all]) => (isWider(all) ? name : [])).join(', ');
  }

  object({ fields, name }, isWritable) {
    const supertypes = this.supertypes([name]);
    const tags = fields
      .filter(tagOf)
      .map((field) => ` if (!has("${field.name}")) set("${field.name}", "${tagOf(field)}");`);
    return block(`public static final class ${name} extends JsonObject${supertypes && ` implements ${supertypes}`}`, [
      `public ${name}() {${tags.join('')} }`,
      `public ${name}(ObjectNode json) { super(json);${tags.join('')} }`,
      ...fields.flatMap((field) => [
        ...this.getters(field),
        ...(isWritable && !tagOf(field) ? this.setters(name, field) : []),
      ]),
    ]);
  }

  union(name) {
    const members = this.interfaces.get(name);
    const kindOf = (member) => tagOf(this.byName.get(member).fields.find((field) => field.name === 'kind'));
    return block(`public interface ${name} extends ${this.supertypes(members) || 'JsonValue'}`, [
      ...javadoc('Wraps JSON in the class of its `kind`. JSON of another kind passes through unchanged.'),
      ...block(
        `static ${name} of(ObjectNode json)`,
        block('switch (json.path("kind").asText())', [
          ...members.map((member) => `case "${kindOf(member)}": return new ${member}(json);`),
          'default: return () -> json;',
        ]),
      ),
    ]);
  }

  /** Only the types that can occur in `requests` get setters. */
  declarations(requests) {
    const writable = new Set();
    const visit = (type) => {
      if (type === undefined || writable.has(type.name)) return;
      [type.of].flat().forEach(visit);
      if (type.kind !== 'ref') return;
      writable.add(type.name);
      const declaration = this.byName.get(type.name);
      for (const part of declaration.fields ?? [declaration]) visit(part.type);
    };
    requests.forEach(visit);
    return [...this.byName.values()].map((declaration) => {
      const { description, kind, name } = declaration;
      if (kind === 'object') return [...javadoc(description), ...this.object(declaration, writable.has(name))];
      if (kind === 'enum') return [...javadoc(description), ...enumeration(declaration)];
      return this.interfaces.has(name) ? [...javadoc(description), ...this.union(name)] : [];
    });
  }

  /** Returns a route's Java type, and a function that wraps the expression for its request. */
  result({ kind, name }) {
    if (kind === 'bytes') return ['LogPart', (request) => `requestBytes(${request})`];
    if (this.interfaces.has(name)) return [name, (request) => `${name}.of(requestJson(${request}))`];
    if (this.byName.get(name)?.kind === 'object') return [name, (request) => `new ${name}(requestJson(${request}))`];
    return ['ObjectNode', (request) => `requestJson(${request})`];
  }

  route({ body, description, isChange, method, name, path, pathParameters, queryParameters, response }) {
    const inputs = pathParameters.map((field) => [this.parameter(field.type), memberName(field.name)]);
    if (body) inputs.push([this.parameter(body), 'body']);
    const target = `"${path.replace(/\{(\w+)\}/g, (_, key) => `" + encode(${memberName(key)}) + "`)}"`.replace(
      ' + ""',
      '',
    );
    const [result, read] = this.result(response);
    const overload = (all, query) => {
      const request = `new Request("${name}", "${method}", ${target}, ${query}, ${body ? 'body' : 'null'}, ${isChange})`;
      const head = `public ${result} ${name}(${all.map((input) => input.join(' ')).join(', ')})`;
      return [...javadoc(description), ...block(head, [`return ${read(request)};`])];
    };
    const withoutQuery = overload(inputs, 'new JsonObject()');
    if (queryParameters.length === 0) return withoutQuery;
    const query = `${capitalize(name)}Query`;
    const setters = queryParameters.flatMap((field) => this.setters(query, { ...field, type: queryType(field) }));
    return [
      ...withoutQuery,
      ...overload([...inputs, [query, 'query']], 'query'),
      ...javadoc(`The optional parameters of \`${name}\`.`),
      ...block(`public static final class ${query} extends JsonObject`, setters),
    ];
  }
}

function queryType({ name, type }) {
  if (name === 'wait') return { kind: 'duration' };
  return type.values?.toSorted().join() === 'false,true' ? { kind: 'boolean' } : type;
}

function enumeration({ name, values }) {
  const constant = (value) => value.toUpperCase().replace(/\W+|^(?=\d)/g, '_');
  return block(`public enum ${name} implements JsonEnum`, [
    `${values.map((value) => `${constant(value)}("${value}")`).join(', ')}, UNRECOGNIZED(null);`,
    'private final String text;',
    `${name}(String text) { this.text = text; }`,
    '@Override public String text() { return text; }',
  ]);
}

function file(description, head, lines, moreImports = []) {
  const body = [...javadoc(description), ...block(head, lines)].join('\n');
  const used = IMPORTS.filter((name) => new RegExp(`\\b${name.split('.').at(-1)}\\b`).test(body));
  const imports = [...used, ...moreImports].map((name) => `import ${name};\n`).join('');
  return `// Generated by tools/gen-clients.mjs. Do not edit.\npackage mesoctl.generated;\n\n${imports}\n${body}\n`;
}

/** @param {import('./model.mjs').Model} model */
export function generate({ api, mesos, operations }) {
  const types = new Namespace(api);
  return {
    [`${FOLDER}/Types.java`]: file('The types of the API for projects, apps and jobs.', 'public final class Types', [
      'private Types() {}',
      ...paragraphs(types.declarations(operations.map(({ body }) => body))),
    ]),
    [`${FOLDER}/Mesos.java`]: file('The messages of the Mesos scheduler API.', 'public final class Mesos', [
      'private Mesos() {}',
      ...paragraphs(new Namespace(mesos).declarations([{ kind: 'ref', name: 'Call' }])),
    ]),
    [`${FOLDER}/Api.java`]: file(
      'One method for each route of `/mesoctl/v2`. `Client.api()` returns an instance.',
      'public abstract class Api extends Routes',
      ['protected Api() {}', ...paragraphs(operations.map((operation) => types.route(operation)))],
      ['mesoctl.generated.Types.*'],
    ),
  };
}
