/** What the web UI's backend makes of a pasted project, with the server's own files and variables within reach. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import { getErrorMessage } from '../../../src/base/error.js';
import { readVariableOwners, withVariable } from '../../../src/views/web/pages/project/variables-text.js';
import type { ProjectInput } from '../../../src/views/web/projects-protocol.js';
import { createEnvMask } from '../../../src/views/web-backend/operations/env-mask.js';
import { readPastedEnv, readPastedProject } from '../../../src/views/web-backend/operations/pasted-project.js';

const directory = mkdtempSync(join(tmpdir(), 'pasted-'));
const [ENV, YAML] = [join(directory, 'server.env'), join(directory, 'server.yaml')];
writeFileSync(ENV, 'LEAK=server-only\n');
writeFileSync(YAML, 'services: {base: {image: server-only}}\n');
afterAll(() => rmSync(directory, { recursive: true }));
afterEach(() => vi.unstubAllEnvs());

function read(text: string, { env = '', ...fields }: Partial<ProjectInput> = {}) {
  return readPastedProject({ text, name: 'shop', ...fields }, readPastedEnv(env));
}

function errorOf(...args: Parameters<typeof read>): string {
  try {
    read(...args);
  } catch (error) {
    return getErrorMessage(error);
  }
  return 'accepted';
}

const web = (keys: string, rest = '') => `services:\n  web:\n    image: web\n    ${keys}\n${rest}`;
const document = (keys: string, rest = '') => `kind: project\nname: shop\nservices:\n  web: {${keys}}\n${rest}`;
const envOf = ({ source }: ReturnType<typeof read>) => (source.value.services as { web: { env?: object } }).web.env;

test.each([
  ['env_file', web(`env_file: ${ENV}`), 4],
  ['/etc/passwd as env_file', web('env_file: /etc/passwd'), 4],
  ['a .env of another directory', web('env_file: ../.env'), 4],
  ['include', web('tty: true', `include: [${YAML}]`), 5],
  ['extends', web(`extends: {file: ${YAML}, service: base}`), 4],
  ['a secret file', web('secrets: [key]', `secrets:\n  key: {file: ${ENV}}`), 6],
  ['a config file', web('configs: [conf]', `configs:\n  conf: {file: ${ENV}}`), 6],
  ['a relative bind mount', web('volumes: [./data:/data]'), 4],
  ['a read-only bind mount', web('volumes: ["./src:/src:ro"]'), 4],
  ['a bind mount in the home directory', web('volumes: [~/.ssh:/keys]'), 4],
  ['a bind mount of .env', web('volumes: [./.env:/app/.env]'), 4],
  ['build', 'services:\n  web:\n    build: .', 3],
  ['files in x-mesoctl', web(`x-mesoctl: {files: {/a: {from: ${ENV}}}}`), 4],
  ['build in a document', document('build: .'), 4],
  ['files in a document', document(`cmd: x, files: {a: {from: ${ENV}}}`), 4],
  ['a secret file in a document', document('cmd: x', `secrets:\n  key: {from: ${ENV}}`), 6],
])('%s is refused with its line and the command to use', (_, text, line) => {
  const message = errorOf(text, { env: 'A=1' });
  expect(message).toMatch(new RegExp(`^Definition line ${line}, .*mesoctl (project|app) deploy`));
  expect(message).not.toContain('server-only');
});

test("the server's variables are invisible", () => {
  for (const name of ['HOME', 'LEAK', 'COMPOSE_PROJECT_NAME', 'COMPOSE_PROFILES']) vi.stubEnv(name, 'server-only');
  vi.stubEnv('COMPOSE_ENV_FILES', ENV);
  const project = read(web('environment: [A=$HOME, B=$LEAK, LEAK]', 'name: own'), { name: undefined });
  expect([project.name, envOf(project)]).toEqual(['own', { A: '', B: '' }]);
  expect(project.warnings.join()).toContain('HOME is not set');
  expect(errorOf(web('secrets: [key]', 'secrets:\n  key: {environment: LEAK}'))).toMatch(/line 6.* not set/);
  expect(errorOf(document('cmd: x', 'secrets:\n  key: {env: LEAK}'))).toMatch(/line 6.* not set: add it to .env/);
});

test('the pasted .env serves variables, env_file and secrets, with a byte order mark and CRLF', () => {
  const saved = (text: string) => `\uFEFF${text.replaceAll('\n', '\r\n')}`;
  const env = saved('A=1\nKEY="two words"\n');
  const text = web('env_file: .env\n    environment: [B=$A]\n    secrets: [key]', 'secrets: {key: {environment: KEY}}');
  const secrets = new Map([['key', new TextEncoder().encode('two words')]]);
  expect(envOf(read(saved(text), { env }))).toEqual({ A: '1', B: '1', KEY: 'two words' });
  expect(read(saved(text), { env }).secrets).toEqual(secrets);
  expect(read(saved(document('cmd: x', 'secrets: {key: {env: KEY}}')), { env }).secrets).toEqual(secrets);
});

test('a missing .env is an error, and an optional env file is skipped with a warning', () => {
  expect(errorOf(web('env_file: .env'))).toMatch(/line 4.* paste or upload it/);
  const project = read(web(`env_file: [{path: ${ENV}, required: false}]`));
  expect([envOf(project), project.warnings]).toEqual([undefined, [expect.stringContaining('is skipped')]]);
});

test('a service of an inactive profile may use local files, and an absolute path belongs to the agent', () => {
  const project = read(web('volumes: ["/etc/ssl:/ssl:ro"]', '  dev: {build: ., profiles: [dev], volumes: [.:/src]}'));
  expect(project.source.value.services).toMatchObject({ web: { volumes: { '/ssl': { host: '/etc/ssl' } } } });
  expect(project.inactiveServices).toEqual(['dev']);
});

test('a project needs a name, and the fields cannot contradict a project document', () => {
  expect(errorOf(web('tty: true'), { name: undefined })).toContain('"Project name"');
  expect(errorOf(document('cmd: x'), { name: 'blog' })).toMatch(/line 2.* blog/);
  expect(errorOf(document('cmd: x', 'role: a'), { role: 'b' })).toMatch(/line 5.* b:/);
  expect(read(document('cmd: x'), { role: 'b' }).source.value.role).toBe('b');
});

const repeat = (count: number, line: (i: number) => string) =>
  Array.from({ length: count }, (_, i) => line(i)).join('\n');
const ALIASES = `x-0: &a0 [x]\n${repeat(30, (i) => `x-${i + 1}: &a${i + 1} [*a${i}, *a${i}]`)}\n`;

test.each([
  ['tokens', web(`command: [${'a,'.repeat(20_000)}]`), '', /too large/],
  ['aliases', ALIASES + web('command: *a30'), '', /alias/i],
  ['services', `services:\n${repeat(101, (i) => `  s${i}: {image: a}`)}`, '', /100 services/],
  ['the size of .env', web('tty: true'), `A=${'x'.repeat(65_536)}`, /64 KiB/],
  ['variables', web('tty: true'), repeat(1_001, (i) => `V${i}=`), /1000 variables/],
  ['interpolation', web(`command: [${'$A,'.repeat(50)}]`), `A=${'x'.repeat(60_000)}`, /too large/],
  ['interpolation in .env', web('tty: true'), `A=${'x'.repeat(60_000)}\n${'B=$A\n'.repeat(50)}`, /exceed 2 MiB/],
])('a text beyond the limit on %s is refused', (_, text, env, message) => {
  expect(errorOf(text, { env })).toMatch(message);
});

const items = (count: number, item: (i: number) => string) => repeat(count, item).replaceAll('\n', ',');
const ranges = (count: number) => `expose: [${items(count, (i) => `${i * 100 + 1}-${i * 100 + 100}`)}]`;
const copies = (keys: (i: number) => string) => repeat(99, (i) => `  s${i}: {${keys(i)}}`);
const chain = copies((i) => `extends: ${i === 0 ? 'web' : `s${i - 1}`}`);
const rule = `Host(${items(300, (i) => `\`h${i}\``)}) && PathPrefix(${items(300, (i) => `\`/p${i}\``)})`;

test.each([
  ['port ranges', web(ranges(600)), ''],
  [
    'port ranges and extends',
    web(
      ranges(5),
      copies(() => 'extends: web'),
    ),
    '',
  ],
  ['a chain of extends', web(`environment: [${items(20, (i) => `V${i}=1`)}]`, chain), ''],
  [
    'a long text and extends',
    web(
      `command: ${'a '.repeat(5_000)}`,
      copies(() => 'extends: web'),
    ),
    '',
  ],
  [
    'env_file',
    web(
      'tty: true',
      copies(() => 'image: a, env_file: .env'),
    ),
    repeat(500, (i) => `V${i}=`),
  ],
  [
    'links',
    web(
      `links: [${items(500, (i) => `s0:a${i}`)}]`,
      copies(() => 'image: a'),
    ),
    '',
  ],
  ['the hosts and paths of a Traefik rule', web(`labels: {traefik.http.routers.a.rule: '${rule}'}`), ''],
  ['the words of a command', web(`command: ${'a '.repeat(200_000)}`), ''],
  ['warnings', web(`command: ${'$A'.repeat(30_000)}`), ''],
])('a text that multiplies its work with %s exhausts the budget', (_, text, env) => {
  expect(errorOf(text, { env })).toMatch(/more than 20000 values. Use: mesoctl project deploy/);
});

test('the budget admits 30 services that extend one, with 100 variables and a port range each', () => {
  const text = web(
    `env_file: .env\n    ${ranges(1)}`,
    repeat(29, (i) => `  s${i}: {extends: web}`),
  );
  expect(errorOf(text, { env: repeat(100, (i) => `V${i}=value`) })).toBe('accepted');
});

test('the mask hides long values and the lines of values, but not what the Compose file itself says', () => {
  const { variables } = readPastedEnv('PW=hunter2$$&\nPORT=80\nDB=wordpress\nKEY="first-line\nsecond-line"');
  const mask = createEnvMask(variables, 'services: {wordpress: {}}');
  expect(mask('wordpress:80 hunter2$& +second-line')).toBe(`wordpress:80 \${PW} +\${KEY}`);
});

test.each(['1.10', 'true', '', ' a: b #c', 'two\nlines\n', '*x'])('the variable field stores %j as text', (value) => {
  const before = document('cmd: x');
  const [owner] = readVariableOwners(before) ?? [];
  if (owner === undefined) throw new Error('the document has no service');
  const text = withVariable(withVariable(before, owner, 'A', 'old'), owner, 'A', value);
  expect(envOf(read(text))).toEqual({ A: value });
  expect(readVariableOwners(text)?.[0]?.variables).toMatchObject([{ name: 'A', value }]);
  expect(envOf(read(withVariable(text, owner, 'A', undefined)))).toBeUndefined();
});
