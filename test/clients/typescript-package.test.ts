/** The package mesoctl-client, as npm installs it from a tarball outside the checkout. */
import { lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { projectRoot } from '../harness/process.mjs';
import { withDevCluster } from './dev-cluster.js';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

const PROGRAM = `import { commandTask, connect } from 'mesoctl-client';

const client = await connect();
const run = await client.run({ cmd: 'echo hello', mem: '32M' });
for await (const line of run.logs()) console.log(line);

await using scheduler = await client.scheduler({ name: 'packaged' });
let isLaunched = false;
for await (const event of scheduler) {
  if (event.type === 'OFFER' && !isLaunched) {
    const taken = event.take({ cpus: 0.1, mem: 32 });
    if (taken) event.launch(commandTask('one', 'true', taken));
    isLaunched = taken !== undefined;
  }
  if (event.type === 'UPDATE' && event.isTerminal) {
    console.log(event.status.state);
    await scheduler.teardown();
  }
}

// @ts-expect-error This compiles if the types of documents have degraded to any.
export const mistake = () => client.run({ cmd: 5 });
`;

const project = mkdtempSync(join(tmpdir(), 'mesoctl-client-'));
const modules = join(project, 'node_modules');
const readJson = (...path: string[]) => JSON.parse(readFileSync(join(...path), 'utf8'));
// The test runner removes NODE_EXTRA_CA_CERTS, so npm uses the system's CA store to verify a registry mirror.
const env = { NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt' };
const npm = (...args: string[]) => execa('npm', args, { cwd: project, env });
let tarball: string;

beforeAll(async () => {
  writeFileSync(join(project, 'package.json'), '{"type": "module"}');
  writeFileSync(join(project, 'program.ts'), PROGRAM);
  tarball = (await npm('pack', join(projectRoot, 'clients/typescript'))).stdout;
  await npm('install', '--no-audit', '--prefer-offline', `./${tarball}`);
});

afterAll(() => rmSync(project, { recursive: true }));

test('installs only itself and the packages of its types, without native code or scripts', async ({ annotate }) => {
  const { '': _project, ...packages } = readJson(project, 'package-lock.json').packages;
  const expected = ['@types/node', 'mesoctl-client', 'undici-types', 'zod'];
  expect(Object.keys(packages)).toEqual(expected.map((name) => `node_modules/${name}`));
  for (const installed of Object.values(packages)) expect(installed).not.toHaveProperty('hasInstallScript');
  const files = readdirSync(modules, { recursive: true, encoding: 'utf8' });
  expect(files.filter((name) => name.endsWith('.node'))).toEqual([]);
  const megabytesOf = (prefix: string) =>
    files.reduce((sum, name) => sum + (name.startsWith(prefix) ? lstatSync(join(modules, name)).size / 1e6 : 0), 0);
  expect(megabytesOf('mesoctl-client/')).toBeLessThan(4);
  expect(megabytesOf('')).toBeLessThan(20);
  await annotate(`${megabytesOf('mesoctl-client/').toFixed(1)} MB, and ${megabytesOf('').toFixed(1)} MB in total`);
});

test("has the product's version, and its ranges of Node and zod", () => {
  const { version, engines, dependencies } = readJson(projectRoot, 'package.json');
  const expected = { version, engines, dependencies: { zod: dependencies.zod } };
  expect(readJson(modules, 'mesoctl-client/package.json')).toMatchObject(expected);
});

test('a program and the declarations type-check', async () => {
  const tsc = join(projectRoot, 'node_modules/typescript/bin/tsc');
  const args = [tsc, '--noEmit', '--strict', '--module', 'nodenext', '--lib', 'esnext', 'program.ts'];
  expect(await execa(process.execPath, args, { cwd: project, reject: false })).toMatchObject({
    stdout: '',
    exitCode: 0,
  });
});

test('the program runs a job and a framework against mesoctl dev', async () => {
  const output = await withDevCluster((run) => run([process.execPath, join(project, 'program.ts')]));
  expect(output).toBe('hello\nTASK_FINISHED');
});

// This test installs a second copy, so it comes last.
test('exports what mesoctl/client does, and replaces it under an alias', async () => {
  await npm('install', '--no-audit', '--prefer-offline', `mesoctl@file:${tarball}`);
  const exportsOf = async (name: string, cwd: string) =>
    (await execa(process.execPath, ['--print', `Object.keys(require('${name}')).join()`], { cwd })).stdout;
  const expected = await exportsOf('mesoctl/client', projectRoot);
  expect(expected).toContain('connect');
  expect(await exportsOf('mesoctl-client', project)).toBe(expected);
  expect(await exportsOf('mesoctl/client', project)).toBe(expected);
});
