/** The errors of merged files, and the search for files. The tier `compose` compares the merged values with docker-compose itself. */

import { dirname, join, relative, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { diskFiles } from '../../../src/cli/shared/files/disk-files.js';
import { readProjectSources } from '../../../src/cli/workloads/project/read-project.js';
import { convertCompose, findComposeFiles } from '../../../src/compose/convert-compose.js';
import { convertFile, errorsOf, writeProject } from './compose-directory.js';

test('an error names the file and line of the value that the merge has kept', async () => {
  const path = writeProject(
    `include: [lib/db.yaml]
services:
  web:
    extends: {file: lib/base.yaml, service: base}
    cpus: replaced
    cap_add: [FIRST]`,
    {
      'lib/db.yaml': 'services:\n  db:\n    image: a\n\n\n\n    privileged: true',
      'lib/base.yaml': 'services:\n  base:\n    image: a\n    stop_signal: NOPE\n    user: ${',
      'more.yaml': 'services:\n  web:\n    cpus: 1\n    cap_add:\n      - KILL\n      - SECOND',
    },
  );
  const errors = await errorsOf(convertFile([path, join(dirname(path), 'more.yaml')]));
  expect(errors.map((error) => /\w+\.yaml line \d+/.exec(error)?.[0]).sort()).toEqual([
    ...['base.yaml line 4', 'base.yaml line 5', 'compose.yaml line 6', 'db.yaml line 7', 'more.yaml line 6'],
  ]);
});

test.each([
  ['include: [compose.yaml]', 'includes itself'],
  ['include: [loop.yaml]', 'includes itself'],
  ['include: ["oci://registry.test/a"]', 'download the file'],
  ['include: loop.yaml', 'include: must be'],
  ['  b: {image: a, extends: b}', 'in a cycle'],
  ['  b: {image: a, extends: {file: loop.yaml, service: c}}', 'in a cycle'],
  ['  b: {image: a, extends: {file: absent.yaml, service: c}}', 'does not exist'],
  ['  b: {image: a, extends: {file: loop.yaml, service: d}}', 'has no service d'],
])('refuses %s', async (line, message) => {
  const loop =
    'include: [compose.yaml]\nservices: {c: {image: a, extends: {file: loop.yaml, service: e}}, e: {extends: c}}';
  const path = writeProject(`services:\n  a: {image: a}\n${line}`, { 'loop.yaml': loop });
  expect(await errorsOf(convertFile(path))).toContainEqual(expect.stringMatching(`yaml line \\d, .*${message}`));
});

test('limits the files that repeated includes read', async () => {
  const files = Array.from({ length: 30 }, (_, i) => [
    `${i}.yaml`,
    i < 29 ? `include: [${i + 1}.yaml, ${i + 1}.yaml]` : '{}',
  ]);
  const path = writeProject('include: [0.yaml]\nservices: {a: {image: a}}', Object.fromEntries(files));
  await expect(convertFile(path)).rejects.toThrow('at most 1000 files');
});

test('finds the default file in a parent directory with its override file, unless COMPOSE_FILE names others', () => {
  const directory = dirname(writeProject('', { 'docker-compose.override.yml': '', 'sub/a': '' }));
  const find = (env: Record<string, string>) =>
    findComposeFiles(diskFiles, {}, env, join(directory, 'sub')).map((path) => relative(directory, resolve(path)));
  expect(find({})).toEqual(['compose.yaml', 'docker-compose.override.yml']);
  expect(find({ COMPOSE_FILE: 'a,../b', COMPOSE_PATH_SEPARATOR: ',' })).toEqual(['sub/a', 'b']);
});

test('reads no override file beside a named file', async () => {
  const path = writeProject('services: {a: {image: a}}', { 'compose.override.yaml': 'services: {b: {image: a}}' });
  expect(Object.keys((await convertFile(path)).services)).toEqual(['a']);
});

test('chooses the env files as docker-compose does', async () => {
  const directory = dirname(
    writeProject('', {
      '.env': 'COMPOSE_FILE=deploy/compose.yaml\nCOMPOSE_PROJECT_NAME=staging\nA=outer',
      'deploy/compose.yaml': 'services: {web: {image: "web:v.$A.$B"}}',
      'deploy/.env': 'A=inner\nB=after-$A',
      'a.env': 'A=a\nB=a',
      'b.env': 'B=b',
    }),
  );
  const [a, b] = [join(directory, 'a.env'), join(directory, 'b.env')];
  const convert = async (env: NodeJS.ProcessEnv, flags = {}) =>
    convertCompose(diskFiles, await readProjectSources(flags, directory), flags, env).source.value;
  const project = (name: string, tag: string) => ({ name, services: { web: { image: `web:v.${tag}` } } });
  const file = [join(directory, 'deploy/compose.yaml')];
  expect(await convert({})).toMatchObject(project('staging', 'outer.after-outer'));
  expect(await convert({}, { file })).toMatchObject(project('deploy', 'inner.after-inner'));
  expect(await convert({ COMPOSE_DISABLE_ENV_FILE: '1' }, { file })).toMatchObject(project('deploy', '.'));
  expect(await convert({ COMPOSE_ENV_FILES: `${a},${b}` }, { file })).toMatchObject(project('deploy', 'a.b'));
  expect(await convert({ COMPOSE_ENV_FILES: a }, { file, 'env-file': [b] })).toMatchObject(project('deploy', '.b'));
});

test('expands ~ in the paths of env files, configs and secrets', async () => {
  const path = writeProject(
    `services: {web: {image: a, env_file: [{path: ~/env, required: false}], configs: [c], secrets: [s]}}
configs: {c: {file: ~/env}}
secrets: {s: {file: ~/login}}`,
    { 'home/env': 'A=1', 'home/login': 'token' },
  );
  const { secrets, services } = await convertFile(path, { env: { HOME: join(dirname(path), 'home') } });
  expect(services.web).toMatchObject({ env: { A: '1' }, files: { '/c': { content: 'A=1' } } });
  expect(new TextDecoder().decode(secrets.get('s'))).toBe('token');
});

const web = (keys: string) => `services: {web: {${keys}}}\n`;
const image = (keys: string) => web(`image: a, ${keys}`);
const EXTENDS = 'extends: {file: lib/base.yaml, service: web}';
const INCLUDE = 'include: [lib/base.yaml]\n';
const MONOREPO = {
  ...{ 'a.env': 'A=a', 'b.env': 'A=b', 'octal.env': String.raw`A="\0123\0"`, conf: 'top' },
  ...{ 'lib/a.env': 'A=lib\nB=$A', 'lib/conf': 'lib', 'lib/.env': 'A=dot' },
};
const PATHS = 'env_file: a.env, volumes: ["./conf:/conf:ro"]';
const TAGS = 'user: !reset null, environment: !override {B: b}';

// The expected values follow docker-compose 5.
test.each<[string, string[], string, object]>([
  [
    'equal paths in two directories',
    [web(`${EXTENDS}, ${PATHS}`)],
    image(PATHS),
    { env: { A: 'a' }, files: { '/conf': { content: 'top' } } },
  ],
  [
    'a mount that a third file restores',
    ['a', 'b', 'a'].map((name) => image(`volumes: ["/${name}:/data"]`)),
    '',
    { volumes: { '/data': { host: '/a' } } },
  ],
  ['a repeated env file', [image('env_file: [a.env, b.env, {path: a.env}]')], '', { env: { A: 'b' } }],
  ['a tagged number as text', [image('environment: {A: !override 1.10}')], '', { env: { A: '1.10' } }],
  [
    'ro,rw as writable',
    [image('volumes: ["/a:/a:ro,rw"]')],
    '',
    { volumes: { '/a': expect.not.objectContaining({ read_only: true }) } },
  ],
  ['octal escapes', [image('env_file: octal.env')], '', { env: { A: 'S\\' } }],
  [
    'tags of an included file',
    [image('user: u, environment: [A=a]'), INCLUDE],
    web(TAGS),
    { user: 'u', env: { A: 'a' } },
  ],
  [
    'tags of an extended file',
    [image('user: u, environment: [A=a]'), web(EXTENDS)],
    web(TAGS),
    { user: 'u', env: { A: 'a' } },
  ],
  ['extends below !override', [`services: {web: !override {${EXTENDS}}}`], image('user: u'), { user: 'u' }],
  [
    'a tag on a host',
    [image('extra_hosts: {a: 10.0.0.1}'), web('extra_hosts: {a: !override 10.0.0.2}')],
    '',
    { hosts: { a: ['10.0.0.2'] } },
  ],
  ['the default context of an extended build', [web(EXTENDS)], web('build: {target: a}'), { build: { context: '.' } }],
  [
    'the default context of an included build',
    [INCLUDE, web('build: {target: b}')],
    web('build: {target: a}'),
    { build: { context: 'lib' } },
  ],
  ['variables in an included env file', [INCLUDE], image('env_file: a.env'), { env: { B: 'lib' } }],
  [
    'an include with no env files',
    ['include: [{path: lib/base.yaml, env_file: []}]'],
    image('user: $A'),
    { user: 'dot' },
  ],
  ['an extended file with two documents', [web(EXTENDS)], `${image('user: a')}---\n${web('user: b')}`, { user: 'b' }],
])('resolves %s', async (_title, documents, base, expected) => {
  const path = writeProject(documents.join('---\n'), { ...MONOREPO, 'lib/base.yaml': base });
  expect((await convertFile(path)).services.web).toMatchObject(expected);
});

test("does not offer an included project's variables to the build secrets of others", async () => {
  const path = writeProject(INCLUDE, { ...MONOREPO, 'lib/base.yaml': image('') });
  expect((await convertFile(path)).variables?.has('A')).toBe(false);
});

test('reports a required variable that is inherited from a service of an inactive profile', async () => {
  const path = writeProject(`services:
  base: {image: a, profiles: [template], environment: ["A=\${PASSWORD:?}"]}
  web: {extends: base, profiles: !reset [], environment: {B: b}}`);
  await expect(convertFile(path)).rejects.toThrow('PASSWORD has no value');
});
