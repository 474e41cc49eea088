/** Runs the import check of `npm run check`, with the project's rules, on a small source tree that has planted imports. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';

const TIMEOUT_MS = 120_000;
const STATEMENTS = {
  value: (path: string) => `export { value } from '${path}';`,
  type: (path: string) => `import type { Type } from '${path}';\nexport type Alias = Type;`,
  lazy: (path: string) => `export const load = () => import('${path}');`,
};

/** The paths are relative to src/, without an extension. */
type Import = readonly [from: string, kind: keyof typeof STATEMENTS, to: string];

const ALLOWED: readonly Import[] = [
  ['cli/workloads/app/list', 'value', 'services/api/reports'],
  ['cli/cluster/daemon/run-services', 'value', 'services/main'],
  ['views/fields/app', 'value', 'services/spec/app'],
  ['services/api/client', 'lazy', 'services/compat/earlier'],
  ['cli/workloads/job/flags', 'value', 'cli/oclif'],
  ['daemon/master/start', 'value', 'daemon/auth/keys'],
];

const FORBIDDEN: readonly (readonly [rule: string, ...Import])[] = [
  ['clients-use-the-api', 'cli/workloads/app/show', 'value', 'services/core/model'],
  ['clients-use-the-api', 'cli/workloads/app/typed', 'type', 'services/core/model'],
  ['clients-use-the-api', 'commands/app/show', 'lazy', 'services/core/model'],
  ['clients-use-the-api', 'views/fields/app', 'value', 'services/plan/app'],
  ['layer-services/api', 'services/api/hidden', 'type', 'services/core/model'],
  ['api-loads-compat-lazily', 'services/api/eager', 'value', 'services/compat/earlier'],
  ['layer-daemon/auth', 'daemon/auth/accounts', 'value', 'daemon/master/registry'],
  ['layer-daemon/master', 'daemon/master/new', 'value', 'daemon/unlisted/file'],
  ['layer-cli/workloads/app', 'cli/workloads/app/deploy', 'lazy', 'cli/workloads/project/read'],
  ['layer-cli/shared', 'cli/shared/args/flags', 'value', 'cli/workloads/project/read'],
  ['layer-services/spec', 'services/spec/app', 'type', 'services/formats/native/schema'],
  ['direction-sdk', 'sdk/client', 'value', 'cli/oclif'],
  ['only-ingress-knows-services', 'daemon/master/apps', 'value', 'services/api/reports'],
  ['core-knows-no-system', 'services/core/clock', 'value', 'base/system/clock'],
  ['compose-does-no-io', 'compose/project', 'value', 'base/system/read-text'],
];

function checkImports(imports: readonly Import[]) {
  const root = mkdtempSync(join(tmpdir(), 'mesoctl-import-rules-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  for (const name of [
    '.dependency-cruiser.cjs',
    '.oxlintrc.json',
    'tsconfig.json',
    'tools/check.mjs',
    'tools/pure-files.cjs',
  ])
    cpSync(join(projectRoot, name), join(root, name));
  symlinkSync(join(projectRoot, 'node_modules'), join(root, 'node_modules'));
  const write = (name: string, text: string) => {
    mkdirSync(join(root, 'src', dirname(name)), { recursive: true });
    writeFileSync(join(root, 'src', `${name}.ts`), text);
  };
  for (const [from, kind, to] of imports) {
    write(to, 'export const value = 1;\nexport type Type = number;');
    write(from, STATEMENTS[kind](`./${relative(dirname(from), to)}.js`));
  }
  return spawnSync(process.execPath, [join(root, 'tools/check.mjs'), 'import direction'], {
    encoding: 'utf8',
    timeout: TIMEOUT_MS,
  });
}

it('passes the imports that the rules allow', { timeout: TIMEOUT_MS }, () => {
  expect(checkImports(ALLOWED)).toMatchObject({ status: 0, stdout: expect.stringContaining('import direction: ok') });
});

it('fails on each forbidden import, such as one of services/core in cli', { timeout: TIMEOUT_MS }, () => {
  const { status, stdout } = checkImports(FORBIDDEN.map(([, ...planted]) => planted));
  for (const [rule, from, , to] of FORBIDDEN) expect(stdout).toContain(`${rule}: src/${from}.ts → src/${to}.ts`);
  expect(status).toBe(1);
});
