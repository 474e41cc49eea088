/**
 * The TypeScript SDK, held against the declarations that a release published: every export is there, takes at least what it took and gives
 * at least what it gave. The compiler judges. The messages of the wire are those of today: written-surface.ts compares them by name.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import ts from 'typescript';

/** Text by path below dist/, without comments. */
export type Declarations = Readonly<Record<string, string>>;

const ENTRY = 'client/index.d.ts';
const WIRE = /^wire\/gen\//;
/** Where the release's declarations stand while they are compared; nothing is written there. */
const RELEASED = 'released-sdk';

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

/** Of a built checkout: what `mesoctl/client` exports, and all that this is made of but the messages. */
export function readDeclarations(root: string): Declarations {
  const dist = join(root, 'dist');
  const found: Record<string, string> = {};
  const waiting = [ENTRY];
  for (let path = waiting.pop(); path !== undefined; path = waiting.pop()) {
    if (path in found || WIRE.test(path)) continue;
    const text = withoutComments(readFileSync(join(dist, path), 'utf8'));
    found[path] = text;
    for (const { fileName } of ts.preProcessFile(text).importedFiles)
      if (fileName.startsWith('.')) waiting.push(join(dirname(path), fileName.replace(/\.js$/, '.d.ts')));
  }
  return Object.fromEntries(Object.entries(found).sort());
}

/** `#private` would make a class its own and no other. */
function withoutComments(text: string): string {
  const file = ts.createSourceFile('one.d.ts', text, ts.ScriptTarget.ES2023);
  const printed = ts.createPrinter({ removeComments: true }).printFile(file);
  return printed.replace(/^\s*#private;\n/gm, '');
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
      files.set(join(dist, folder, path), withNewErrorCodes(text));
    const comparison = join(dist, `sdk-comparison-${index}.ts`);
    files.set(comparison, comparisonOf(exportsOf(declarations[ENTRY] ?? ''), folder));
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

/** Programs have to expect codes that they do not know; one that is gone still shows. */
function withNewErrorCodes(text: string): string {
  return text.replace('type MesoErrorCode =', `type MesoErrorCode = import('../../../base/error.js').MesoErrorCode |`);
}

/** Of the compiler's way down to what does not fit: which members it went through, and the end. */
function reasonOf(explanation: string): string {
  const lines = explanation.split('\n').map((line) => line.trim());
  return lines.filter((line, at) => /propert/i.test(line) || at === lines.length - 1).join(' ');
}

interface Exported {
  readonly name: string;
  /** A type alone, a value, or a namespace of types. */
  readonly kind: 'type' | 'value' | 'namespace';
}

function exportsOf(entry: string): readonly Exported[] {
  const file = ts.createSourceFile(ENTRY, entry, ts.ScriptTarget.ES2023);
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
 * One line per export, its name behind it. Methods become functions, since the compiler lets methods ask for more than they did; by two
 * types that say the same, since of one it would compare only the arguments. Of a type it is not known who makes it and who reads it:
 * its fields must be there, and one way or the other it must fit.
 */
function comparisonOf(exports: readonly Exported[], folder: string): string {
  return [
    `import type * as released from './${folder}/client/index.js';`,
    `import type * as today from './client/index.js';`,
    ...['Old', 'New'].flatMap((age) => [
      `type ${age}<T> = T extends new (...args: infer A) => infer I ? { create: (...args: A) => ${age}Members<I> } & ${age}Members<T>`,
      `  : T extends (...args: infer A) => infer R ? (...args: A) => R : T;`,
      `type ${age}Members<T> = { [K in keyof T]: ${age}<T[K]> };`,
    ]),
    "type Fits<A, B> = [A] extends [B] ? Has<A, B> : A extends string ? 'a value is gone' : [B] extends [A] ? Has<A, B> : 'its fields changed';",
    "type Has<A, B> = [Keys<A>] extends [Keys<B>] ? 'fits' : 'a field is gone';",
    'type Keys<T> = T extends unknown ? keyof T : never;',
    ...exports.map(({ name, kind }) => {
      if (kind === 'namespace') return `import type { ${name} } from './client/index.js'; // ${name}`;
      if (kind === 'type') return `export const ${name}_: Fits<released.${name}, today.${name}> = 'fits'; // ${name}`;
      return `export const ${name}_ = (now: New<typeof today.${name}>): Old<typeof released.${name}> => now; // ${name}`;
    }),
  ].join('\n');
}

/** Reads the disk, but for `files`; the messages that released declarations ask for are today's. */
function hostWith(files: ReadonlyMap<string, string>, dist: string): ts.CompilerHost {
  const host = ts.createCompilerHost(OPTIONS);
  const textOf = (path: string): string | undefined => {
    const name = relative(join(dist, RELEASED), path).replace(/^\d+\//, '');
    if (!WIRE.test(name)) return files.get(path);
    return existsSync(join(dist, name)) ? `export * from '../../../../${name.replace(/\.d\.ts$/, '.js')}';` : undefined;
  };
  const { fileExists, readFile, getSourceFile, directoryExists } = host;
  host.fileExists = (path) => textOf(path) !== undefined || fileExists(path);
  host.readFile = (path) => textOf(path) ?? readFile(path);
  host.directoryExists = (path) => path.startsWith(join(dist, RELEASED)) || directoryExists?.(path) !== false;
  host.getSourceFile = (path, version) => {
    const text = textOf(path);
    return text === undefined ? getSourceFile(path, version) : ts.createSourceFile(path, text, version);
  };
  return host;
}
