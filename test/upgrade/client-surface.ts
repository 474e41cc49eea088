/**
 * Uses the TypeScript compiler to compare the SDK with a release's published declarations. Every export must still
 * exist, accept what it accepted and return what it returned. Both sides use the current wire message types, which
 * written-surface.ts compares by name.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';

/** Declaration files without comments, by path relative to dist/. */
export type Declarations = Readonly<Record<string, string>>;

/** The first one exports everything of the second, which is the only one before 0.3.0. */
const ENTRIES = ['sdk/index.d.ts', 'client/index.d.ts'];
const WIRE = /^wire\/gen\//;
/** Virtual directory that holds the released declarations during the comparison. Nothing is written to disk. */
const RELEASED = 'released-sdk';

/** It makes a class incompatible with every other declaration, so it is removed on both sides. */
const PRIVATE_MARKER = /^\s*#private;\n/gm;
/** These do the same. A private member is removed, and a protected one is compared like a public one, because subclasses use it. */
const HIDDEN_MEMBER = /^ *private (?!constructor).*;$|(?<=^ *)protected /gm;
/** The arguments with which generic types are compared. `Api` has the requests and responses of all operations. */
const TYPE_ARGUMENTS: Readonly<Record<string, string>> = {
  RequestOf: "<'getJob'>",
  ResponseOf: "<'getJob'>",
  Change: '<never>',
};

const OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2023,
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  strict: true,
  noEmit: true,
  skipLibCheck: true,
  lib: ['lib.es2023.d.ts'],
  types: ['node'],
};

/** Reads the declarations of `mesoctl/client` and its imports from a built checkout, except wire messages. */
export function readDeclarations(root: string): Declarations {
  const dist = join(root, 'dist');
  const found: Record<string, string> = {};
  const waiting = ENTRIES.filter((entry) => existsSync(join(dist, entry)));
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (path in found || WIRE.test(path)) continue;
    const text = withoutComments(readFileSync(join(dist, path), 'utf8'));
    found[path] = text;
    for (const { fileName } of ts.preProcessFile(text).importedFiles)
      if (fileName.startsWith('.')) waiting.push(join(dirname(path), fileName.replace(/\.js$/, '.d.ts')));
  }
  return Object.fromEntries(Object.entries(found).sort());
}

function withoutComments(text: string): string {
  const file = ts.createSourceFile('one.d.ts', text, ts.ScriptTarget.ES2023);
  const printed = ts.createPrinter({ removeComments: true }).printFile(file);
  return printed.replace(PRIVATE_MARKER, '');
}

/**
 * Returns, for each release, the exports that the SDK in `root` lacks or has narrowed. All releases share one program,
 * because loading today's declarations takes most of the time.
 */
export function findNarrowedExports(releases: readonly Declarations[], root: string): readonly (readonly string[])[] {
  const dist = join(root, 'dist');
  const files = new Map<string, string>();
  const comparisons = releases.map((declarations, index) => {
    const folder = `${RELEASED}/${index}`;
    for (const [path, text] of Object.entries(declarations))
      files.set(join(dist, folder, path), withNewErrorCodes(text).replace(HIDDEN_MEMBER, ''));
    const comparison = join(dist, `sdk-comparison-${index}.ts`);
    const entries = ENTRIES.filter((entry) => entry in declarations);
    const exports = entries.flatMap((entry) => exportsOf(declarations[entry] ?? ''));
    files.set(comparison, comparisonOf(exports, join(folder, dirname(entries[0] ?? ''))));
    return comparison;
  });
  const program = ts.createProgram(comparisons, OPTIONS, hostWith(files, dist));
  return comparisons.map((comparison) => {
    const source = program.getSourceFile(comparison);
    return ts.getPreEmitDiagnostics(program, source).map(({ start = 0, messageText }) => {
      const line = source?.text.slice(source.text.lastIndexOf('\n', start) + 1).split('\n')[0] ?? '';
      return `${/\/\/ (.*)$/.exec(line)?.[1] ?? line}: ${reasonOf(ts.flattenDiagnosticMessageText(messageText, '\n'))}`;
    });
  });
}

/**
 * Adds the current error codes to the released type. Clients must expect new codes; removed ones are still detected.
 */
function withNewErrorCodes(text: string): string {
  return text.replace('type MesoErrorCode =', `type MesoErrorCode = import('../../../base/error.js').MesoErrorCode |`);
}

/** Shortens a compiler diagnostic to the lines that name properties, plus the final cause. */
function reasonOf(explanation: string): string {
  const lines = explanation.split('\n').map((line) => line.trim());
  return lines.filter((line, at) => /propert/i.test(line) || at === lines.length - 1).join(' ');
}

interface Exported {
  readonly name: string;
  /** Whether the export is only a type, a value, or a namespace of types. */
  readonly kind: 'type' | 'value' | 'namespace';
}

function exportsOf(entry: string): readonly Exported[] {
  const file = ts.createSourceFile('index.d.ts', entry, ts.ScriptTarget.ES2023);
  return file.statements.filter(ts.isExportDeclaration).flatMap(({ exportClause, isTypeOnly }): readonly Exported[] => {
    if (exportClause === undefined) return [];
    if (ts.isNamespaceExport(exportClause)) return [{ name: exportClause.name.text, kind: 'namespace' }];
    return exportClause.elements.map((one) => ({
      name: one.name.text,
      kind: isTypeOnly || one.isTypeOnly ? 'type' : 'value',
    }));
  });
}

/**
 * Generates one type assertion per export, with the export's name in a trailing comment. Methods are mapped to function
 * types, because the compiler checks method parameters bivariantly. `Old` and `New` are identical aliases; with a
 * single alias, the compiler would compare only its type arguments. An exported type may be an input or an output, so
 * it must keep its fields and be assignable in at least one direction.
 */
function comparisonOf(exports: readonly Exported[], folder: string): string {
  return [
    `import type * as released from './${folder}/index.js';`,
    `import type * as today from './sdk/index.js';`,
    ...['Old', 'New'].flatMap((age) => [
      `type ${age}<T> = T extends new (...args: infer A) => infer I ? { create: (...args: A) => ${age}Members<I> } & ${age}Members<T>`,
      `  : T extends (...args: infer A) => infer R ? (...args: A) => R : T;`,
      `type ${age}Members<T> = { [K in keyof T]: ${age}<T[K]> };`,
    ]),
    "type Fits<A, B> = [A] extends [B] ? Has<A, B> : [Gone<A, B>] extends [never] ? Grown<A, B> : 'a value is gone or has changed';",
    'type Gone<A, B> = A extends unknown ? ([Extract<B, A>] extends [never] ? A : never) : never;',
    "type Grown<A, B> = [B] extends [A] ? Has<A, B> : 'its fields changed';",
    "type Has<A, B> = [Keys<A>] extends [Keys<B>] ? 'fits' : 'a field is gone';",
    'type Keys<T> = T extends unknown ? keyof T : never;',
    ...exports.map(({ name, kind }) => {
      if (kind === 'namespace') return `import type { ${name} } from './sdk/index.js'; // ${name}`;
      const type = name + (TYPE_ARGUMENTS[name] ?? '');
      if (kind === 'type') return `export const ${name}_: Fits<released.${type}, today.${type}> = 'fits'; // ${name}`;
      return `export const ${name}_ = (now: New<typeof today.${name}>): Old<typeof released.${name}> => now; // ${name}`;
    }),
  ].join('\n');
}

/**
 * Returns a compiler host that overlays `files` on the disk and resolves released wire messages to the current ones.
 */
function hostWith(files: ReadonlyMap<string, string>, dist: string): ts.CompilerHost {
  const host = ts.createCompilerHost(OPTIONS);
  host.jsDocParsingMode = ts.JSDocParsingMode.ParseNone;
  const textOf = (path: string): string | undefined => {
    const name = relative(join(dist, RELEASED), path).replace(/^\d+\//, '');
    if (!WIRE.test(name)) return files.get(path);
    return existsSync(join(dist, name)) ? `export * from '../../../../${name.replace(/\.d\.ts$/, '.js')}';` : undefined;
  };
  const { fileExists, readFile, getSourceFile, directoryExists } = host;
  host.fileExists = (path) => textOf(path) !== undefined || fileExists(path);
  host.readFile = (path) => {
    const text = textOf(path) ?? readFile(path)?.replace(PRIVATE_MARKER, '');
    return path.startsWith(dist) ? text?.replace(HIDDEN_MEMBER, '') : text;
  };
  host.directoryExists = (path) => path.startsWith(join(dist, RELEASED)) || directoryExists?.(path) !== false;
  host.getSourceFile = (path, version) => {
    const text = textOf(path);
    return text === undefined ? getSourceFile(path, version) : ts.createSourceFile(path, text, version);
  };
  return host;
}
