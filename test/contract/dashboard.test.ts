/**
 * Type-checks the dashboard against the types that Grafana publishes. No Grafana is started, because neither Debian nor
 * npm packages it. test/interop runs every query against Prometheus.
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

/** Returns the compiler errors from type-checking `text` as a dashboard. */
function problemsOf(text: string): readonly string[] {
  // The compiler does not accept string literals as enum values.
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

it('the dashboard matches the types of @grafana/schema', () => {
  expect(problemsOf(json)).toEqual([]);
  expect(problemsOf(json.replace('"gridPos"', '"gridPlace"'))).toHaveLength(1);
});

it('dashboard panels have unique ids and do not overlap', () => {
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
