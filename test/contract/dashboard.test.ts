/**
 * The dashboard is one that Grafana can take: it fits the types that its makers publish. No Grafana is started, as there is none to be had from
 * Debian or npm; test/interop has Prometheus answer every query.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { ThresholdsMode } from '@grafana/schema';
import type TypeScript from 'typescript';
import { expect, it } from 'vitest';

// An `import` would first scan the compiler's nine megabytes for named exports.
const ts = createRequire(import.meta.url)('typescript') as typeof TypeScript;
/** Parsed declaration files, shared by both compilations. */
const declarations = new Map<string, TypeScript.SourceFile | undefined>();
const json = readFileSync(new URL('../../monitoring/dashboard.json', import.meta.url), 'utf8');

/** What the compiler objects to when `text` is to be a dashboard. */
function problemsOf(text: string): readonly string[] {
  // The values of enums are no texts to the compiler.
  const value = text.replaceAll(`"${ThresholdsMode.Absolute}"`, 'ThresholdsMode.Absolute');
  const code = `import { type Dashboard, ThresholdsMode } from '@grafana/schema';\nexport const dashboard: Dashboard = ${value};`;
  const path = fileURLToPath(new URL('dashboard-as-code.ts', import.meta.url));
  const options = {
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ES2022,
    lib: ['lib.es5.d.ts'],
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    types: [],
  };
  const host = ts.createCompilerHost(options);
  const read = host.getSourceFile.bind(host);
  const source = ts.createSourceFile(path, code, ts.ScriptTarget.ES2022);
  host.getSourceFile = (name, ...rest) => {
    if (name === path) return source;
    if (!declarations.has(name)) declarations.set(name, read(name, ...rest));
    return declarations.get(name);
  };
  const diagnostics = ts.getPreEmitDiagnostics(ts.createProgram([path], options, host), source);
  return diagnostics.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, '\n'));
}

it('fits the types of @grafana/schema', () => {
  expect(problemsOf(json)).toEqual([]);
  expect(problemsOf(json.replace('"gridPos"', '"gridPlace"'))).toHaveLength(1);
});

it('has panels side by side, each with an id of its own', () => {
  const { panels } = JSON.parse(json) as {
    readonly panels: readonly {
      readonly id: number;
      readonly gridPos: Readonly<Record<'x' | 'y' | 'w' | 'h', number>>;
    }[];
  };
  expect(new Set(panels.map(({ id }) => id)).size).toBe(panels.length);
  const cells = panels.flatMap(({ gridPos: { x, y, w, h } }) =>
    Array.from({ length: w * h }, (_, i) => `${x + (i % w)},${y + Math.floor(i / w)}`),
  );
  expect(new Set(cells).size).toBe(cells.length);
});
