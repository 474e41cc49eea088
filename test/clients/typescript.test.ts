/** The SDK's manual, in a project outside the checkout. Its unit tests are in test/unit/sdk. */
import { readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { expect, test, vi } from 'vitest';
import { projectRoot } from '../harness/process.mjs';
import { withDevCluster } from './dev-cluster.js';
import { createProject } from './typescript-library.js';

vi.setConfig({ testTimeout: 600_000 });

const manual = readFileSync(join(projectRoot, 'clients/typescript/README.md'), 'utf8');
const examples = Array.from(manual.matchAll(/```[jt]s\n(.*?)```/gs), ([, code = '']) => code);
const project = realpathSync(await createProject());

/** Each of these compiles if a type has degraded to `any`. */
const MISTAKES = [
  "client.apply({ kind: 'app', name: 'web', memory: '1G' })",
  'client.run({ cmd: 5 })',
  'client.api.getApp()',
  "client.api.getRelease({ name: 'shop' })",
  "client.api.getRun({ id: 'x', wait: 5 })",
  "client.api.performAction({ kind: 'app', name: 'web', action: 'scale' })",
  '(await client.api.listApps()).items[0]?.missing',
];

function write(name: string, code: string): string {
  writeFileSync(join(project, name), code);
  return join(project, name);
}

test('the first example runs against mesoctl dev', async () => {
  const output = await withDevCluster((run) => run([process.execPath, write('hello.mjs', examples[0] ?? '')]));
  expect(output).toBe('hello from the cluster\nsucceeded');
});

test('the declarations and the examples type-check, and mistakes do not', () => {
  const mistakes = MISTAKES.map((line) => `// @ts-expect-error\n${line};`).join('\n');
  const client = "declare const client: import('mesoctl-client').Client;\n";
  const files = [...examples, mistakes].map((code, i) => write(`example-${i}.ts`, i === 0 ? code : client + code));
  const program = ts.createProgram(files, {
    strict: true,
    module: ts.ModuleKind.NodeNext,
    lib: ['lib.es2023.d.ts'],
    types: [],
  });
  const errors = program
    .getSourceFiles()
    .filter(({ fileName }) => fileName.startsWith(project))
    .flatMap((file) => ts.getPreEmitDiagnostics(program, file));
  expect(ts.formatDiagnostics(errors, ts.createCompilerHost({}))).toBe('');
});
