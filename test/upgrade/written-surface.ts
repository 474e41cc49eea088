/**
 * Reads a checkout's public surface from files: commands, flags, exit statuses, JSON output, protobuf messages, library names and
 * environment variables. It uses published and generated files, because source files move.
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import type { Declarations } from './client-surface.js';
import { readLibraryNames } from './library-surface.js';
import type { RoutePaths } from './running-surface.js';

/**
 * Entries of the public surface, grouped by owner, such as a command or a route. An entry that starts with `needs ` is
 * a requirement on users or peers: it may be removed but not added. Any other entry is a guarantee: it may be added but
 * not removed.
 */
export type Surface = Readonly<Record<string, readonly string[]>>;

const NEED = 'needs ';

/** Contents of a release's fixture file. */
export interface RecordedRelease {
  readonly surface: Surface;
  readonly paths: RoutePaths;
  readonly declarations: Declarations;
}

/** Returns the breaking changes since a release: removed guarantees and new requirements. */
export function findBreaks(released: Surface, today: Surface): readonly string[] {
  return Object.entries(released).flatMap(([owner, facts]) => {
    const found = today[owner];
    if (found === undefined) return [`${owner}: gone`];
    const lost = facts.filter((fact) => !fact.startsWith(NEED) && !found.includes(fact));
    const asked = found.filter((fact) => fact.startsWith(NEED) && !facts.includes(fact));
    return [...lost.map((fact) => `${owner}: gone: ${fact}`), ...asked.map((fact) => `${owner}: now ${fact}`)];
  });
}

/** Reads the surface of the built checkout at `root`. */
export function readWrittenSurface(root: string): Surface {
  return {
    ...readCommands(root),
    ...readSchemas(root),
    ...readNativeApi(root),
    ...readMessages(root),
    ...readEnvironment(root),
    ...readLibraryNames(root),
  };
}

/** Error codes, as JSON errors name them, with the exit status of each. */
export async function readExitStatuses(root: string): Promise<Surface> {
  // A release may have one compiled file per module. The current build is a bundle, so its source is used.
  const compiled = join(root, 'dist/base/error.js');
  const path = existsSync(compiled) ? compiled : join(root, 'src/base/error.ts');
  const { EXIT_STATUS_OF_ERROR } = (await import(path)) as {
    readonly EXIT_STATUS_OF_ERROR: Readonly<Record<string, number>>;
  };
  return { errors: Object.entries(EXIT_STATUS_OF_ERROR).map(([code, status]) => `${code} exits ${status}`) };
}

interface ManifestOption {
  readonly name: string;
  readonly type?: 'option' | 'boolean';
  readonly char?: string;
  readonly aliases?: readonly string[];
  readonly options?: readonly string[];
  readonly multiple?: boolean;
  readonly allowNo?: boolean;
  readonly required?: boolean;
}

interface ManifestCommand {
  readonly aliases: readonly string[];
  readonly strict: boolean;
  readonly flags: Readonly<Record<string, ManifestOption>>;
  readonly args: Readonly<Record<string, ManifestOption>>;
  readonly helpExtras?: { readonly exits?: string };
}

function readCommands(root: string): Surface {
  const { commands } = readJson(join(root, 'oclif.manifest.json')) as {
    readonly commands: Readonly<Record<string, ManifestCommand>>;
  };
  return Object.fromEntries(
    Object.entries(commands).map(([id, command]) => [
      `mesoctl ${id.replaceAll(':', ' ')}`,
      [
        ...command.aliases.map((alias) => `also called ${alias}`),
        ...(command.strict ? [] : ['takes any number of arguments']),
        ...Object.values(command.args).flatMap(entriesOfArgument),
        ...Object.values(command.flags).flatMap(entriesOfFlag),
        ...exitStatusesIn(command.helpExtras?.exits ?? '').map((status) => `exits ${status}`),
      ],
    ]),
  );
}

function entriesOfArgument({ name, options = [], required }: ManifestOption): readonly string[] {
  return [
    `argument ${name}`,
    ...options.map((value) => `argument ${name}: ${value}`),
    ...(required === true ? [`${NEED}argument ${name}`] : []),
  ];
}

function entriesOfFlag(flag: ManifestOption): readonly string[] {
  const name = `--${flag.name}`;
  return [
    flag.type === 'boolean' ? name : `${name} VALUE`,
    ...(flag.char === undefined ? [] : [`${name}: -${flag.char}`]),
    ...(flag.aliases ?? []).map((alias) => `${name}: --${alias}`),
    ...(flag.allowNo === true ? [`${name}: --no-${flag.name}`] : []),
    ...(flag.multiple === true ? [`${name}: several times`] : []),
    ...(flag.options ?? []).map((value) => `${name} ${value}`),
    ...(flag.required === true ? [`${NEED}${name}`] : []),
  ];
}

/** Extracts the numbers from help text such as `5 no leader · 6 it is a member already`. */
function exitStatusesIn(text: string): readonly string[] {
  return text.split(' · ').flatMap((part) => /^\d[\d, ]*/.exec(part)?.[0].match(/\d+/g) ?? []);
}

interface Schema {
  readonly $ref?: string;
  readonly $defs?: Readonly<Record<string, Schema>>;
  readonly anyOf?: readonly Schema[];
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly enum?: readonly unknown[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  readonly items?: Schema;
}

/** Reads the fields, types and enum values of the schemas in docs/schemas. */
function readSchemas(root: string): Surface {
  const directory = join(root, 'docs/schemas');
  const files = readdirSync(directory).filter((name) => name.endsWith('.json'));
  return Object.fromEntries(
    files.map((file) => [
      `docs/schemas/${file}`,
      [...new Set(entriesOfSchema(readJson(join(directory, file)) as Schema))].sort(),
    ]),
  );
}

interface Operation {
  readonly operationId: string;
  readonly parameters?: readonly { readonly name: string; readonly in: string; readonly required?: boolean }[];
  readonly responses: object;
}

/** Reads the operations and types of /mesoctl/v2, from which the client libraries are generated. */
function readNativeApi(root: string): Surface {
  const file = join(root, 'docs/schemas/openapi.json');
  if (!existsSync(file)) return {};
  const { components, paths } = readJson(file) as {
    readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
    readonly paths: Readonly<Record<string, Readonly<Record<string, Operation>>>>;
  };
  const surface: Record<string, readonly string[]> = {};
  for (const [name, schema] of Object.entries(components.schemas))
    surface[`type ${name} in /mesoctl/v2`] = [...new Set(entriesOfSchema(schema))].sort();
  for (const [path, operations] of Object.entries(paths))
    for (const [method, { operationId, parameters = [], responses }] of Object.entries(operations))
      surface[`${method.toUpperCase()} ${path}`] = [
        operationId,
        ...parameters.flatMap((one) => [`${one.name} in ${one.in}`, ...(one.required ? [NEED + one.name] : [])]),
        ...Object.keys(responses).map((status) => `responds ${status}`),
      ];
  return surface;
}

function entriesOfSchema(whole: Schema): readonly string[] {
  const resolved = (schema: Schema): Schema =>
    schema.$ref === undefined ? schema : (whole.$defs?.[schema.$ref.slice('#/$defs/'.length)] ?? {});
  const facts = (given: Schema, path: string): readonly string[] => {
    const variants = alternatives(given);
    const types = new Set(variants.flatMap(({ type = [] }) => type));
    const formats = variants.flatMap(({ format = [] }) => format);
    return [
      types.size === 0 ? path : `${path} is ${[...[...types].sort(), ...formats].join(' ')}`,
      ...variants.flatMap((schema) => factsInside(schema, path)),
    ];
  };
  const alternatives = (given: Schema): readonly Schema[] => {
    const schema = resolved(given);
    return schema.anyOf === undefined ? [schema] : schema.anyOf.flatMap(alternatives);
  };
  const factsInside = (schema: Schema, path: string): readonly string[] => [
    ...(schema.enum ?? []).map((value) => `${path} may be ${JSON.stringify(value)}`),
    ...(schema.required ?? []).map((key) => `${path}.${key} is always there`),
    ...Object.entries(schema.properties ?? {}).flatMap(([key, value]) => facts(value, `${path}.${key}`)),
    ...(typeof schema.additionalProperties === 'object' ? facts(schema.additionalProperties, `${path}.*`) : []),
    ...(schema.items === undefined ? [] : facts(schema.items, `${path}[]`)),
  ];
  return facts(whole, '$');
}

/** Reads mesoctl's own .proto files: the extension API, and the messages that masters and agents exchange and store. */
function readMessages(root: string): Surface {
  const protoDirectory = join(root, 'src/wire/proto');
  const files = readdirSync(join(protoDirectory, 'mesoctl')).map((name) => `mesoctl/${name}`);
  const loaded = new protobuf.Root();
  loaded.resolvePath = (_origin, target) => join(protoDirectory, target);
  loaded.loadSync(files, { keepCase: true }).resolveAll();
  const surface: Record<string, readonly string[]> = {};
  const add = (scope: protobuf.NamespaceBase): void => {
    for (const one of scope.nestedArray) {
      const name = one.fullName.slice(1);
      if (one instanceof protobuf.Enum)
        surface[name] = Object.entries(one.values).map(([value, number]) => `${value} = ${number}`);
      if (one instanceof protobuf.Type) surface[name] = one.fieldsArray.flatMap(entriesOfField);
      if (one instanceof protobuf.Namespace) add(one);
    }
  };
  const ours = loaded.lookup('mesoctl');
  if (ours instanceof protobuf.Namespace) add(ours);
  return surface;
}

function entriesOfField(field: protobuf.Field): readonly string[] {
  const rule = field.repeated ? 'repeated' : field.required ? 'required' : 'optional';
  const plain = field.resolvedType?.fullName.slice(1) ?? field.type;
  const type = field instanceof protobuf.MapField ? `map<${field.keyType}, ${plain}>` : plain;
  return [`${rule} ${type} ${field.name} = ${field.id}`, ...(field.required ? [`${NEED}${field.name}`] : [])];
}

/** Reads environment variable names from the man pages, which are generated from the tables that the programs use. */
function readEnvironment(root: string): Surface {
  const pages = readdirSync(join(root, 'man')).filter((name) => /\.\d$/.test(name));
  return Object.fromEntries(
    pages.map((page) => {
      const text = readFileSync(join(root, 'man', page), 'utf8');
      const names = text.match(/\b(?:(?:MESOS|MESOCTL|LIBPROCESS|INK)_[A-Z_]+|NO_COLOR|FORCE_COLOR)\b/g) ?? [];
      return [`environment in man/${page}`, [...new Set(names)].sort()];
    }),
  );
}

function readJson(path: string): unknown {
  return JSON.parse(readFileSync(path, 'utf8'));
}
