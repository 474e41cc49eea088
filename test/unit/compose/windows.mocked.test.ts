/**
 * A Compose file becomes the same project on Linux and on Windows. The stand-in for Windows has Node's `path.win32`, a
 * drive C: that ignores case, and the modes of https://nodejs.org/api/fs.html#file-modes, which have no execute bit.
 */
import { dirname } from 'node:path/posix';
import * as fc from 'fast-check';
import { afterEach, expect, test, vi } from 'vitest';
import { parseYamlDocuments } from '../../../src/base/text/yaml-text.js';
import { diskFiles } from '../../../src/cli/shared/files/disk-files.js';
import { convertCompose } from '../../../src/compose/convert-compose.js';
import { withStoredVolumeNames } from '../../../src/views/operations/projects/volume-names.js';
import { writeProject } from './compose-directory.js';

const system = vi.hoisted(() => ({ isWindows: false }));

vi.mock('node:path', async (original) => {
  const real = await original<typeof import('node:path')>();
  const mock = { ...real };
  for (const key of ['basename', 'dirname', 'isAbsolute', 'join', 'relative', 'resolve', 'sep'] as const)
    Object.defineProperty(mock, key, { get: () => (system.isWindows ? real.win32 : real.posix)[key] });
  return mock;
});

vi.mock('node:fs', async (original) => {
  const real = await original<typeof import('node:fs')>();
  const onDisk = (path: string) =>
    !system.isWindows
      ? path
      : path
          .replace(/^c:/i, '')
          .replaceAll('\\', '/')
          .replace(/\/shop(\/.*)?$/i, (inside) => inside.toLowerCase());
  const wrap =
    (call: (...args: never[]) => unknown) =>
    (path: unknown, ...rest: unknown[]) =>
      Reflect.apply(call, undefined, [typeof path === 'string' ? onDisk(path) : path, ...rest]);
  return {
    ...real,
    existsSync: wrap(real.existsSync),
    openSync: wrap(real.openSync),
    readdirSync: wrap(real.readdirSync),
    readFileSync: wrap(real.readFileSync),
    realpathSync: Object.assign(wrap(real.realpathSync), { native: wrap(real.realpathSync.native) }),
    statSync(path: string, options?: object) {
      const stats = real.statSync(onDisk(path), options);
      return stats && system.isWindows ? Object.assign(stats, { mode: (stats.mode & ~0o777) | 0o666 }) : stats;
    },
  };
});

afterEach(() => {
  system.isWindows = false;
});

const FILES = {
  'init.sh': '#!/bin/sh\n',
  'site/index.html': 'A',
  'site/bin/run.sh': '#!/bin/sh\n',
  'keys/db': 'B',
  'env/web.env': 'A=1\r\nB="two words"\r\n',
  'parts/base.yaml': 'services: {base: {image: b, volumes: ["../site/bin:/base:ro", "./cache:/cache"]}}',
  'parts/more.yaml': 'services: {more: {build: ../site, env_file: ../env/web.env, volumes: ["../../data:/data"]}}',
};

/** Converts the text in the project directory `directory`, as a client on that system would. */
function convertOn(isWindows: boolean, directory: string, text: string) {
  system.isWindows = isWindows;
  const own = isWindows ? `C:${directory.replaceAll('/', '\\')}` : directory;
  const source = {
    file: 'compose.yaml',
    documents: parseYamlDocuments(text, 'compose.yaml'),
    directory: own,
    isPiped: false,
  };
  try {
    return convertCompose(diskFiles, [source], {}, { HOME: `${own}/home` });
  } finally {
    system.isWindows = false;
  }
}

const DIRECTORIES = [
  './site',
  './site/uploads',
  './site/bin/',
  '../data',
  '../../a/b',
  '~/db',
  `./x/${'y'.repeat(60)}`,
];
const mount = fc.tuple(fc.constantFrom(...DIRECTORIES, './init.sh', './site/index.html'), fc.constantFrom('', ':ro'));
const service = fc.record({
  mounts: fc.array(mount, { maxLength: 3 }),
  key: fc.constantFrom('', 'env_file', 'extends', 'build', 'secrets', 'configs'),
});

/** Writes a Compose file, in which `spell` writes each local path. */
function composeOf(
  services: readonly (typeof service extends fc.Arbitrary<infer T> ? T : never)[],
  includes: boolean,
  spell: (path: string) => string,
) {
  const keys: Record<string, string> = {
    env_file: `env_file: '${spell('env/web.env')}'`,
    extends: `extends: {file: '${spell('parts/base.yaml')}', service: base}`,
    build: `build: {context: '${spell('./site/bin')}', dockerfile: '${spell('../Dockerfile')}', secrets: [s]}`,
    secrets: 'secrets: [s]',
    configs: 'configs: [c, text]',
  };
  return [
    includes ? `include: ['${spell('parts/more.yaml')}']` : '',
    'services:',
    ...services.flatMap(({ key, mounts }, i) => [
      `  s${i}:`,
      key === 'build' ? '' : '    image: a',
      `    ${keys[key] ?? ''}`,
      `    volumes: [${mounts.map(([path, option], j) => `'${spell(path)}:/m${j}${option}'`).join()}]`,
    ]),
    `secrets: {s: {file: '${spell('keys/db')}'}}`,
    `configs:\n  c: {file: '${spell('site/bin/run.sh')}'}\n  text:\n    content: |\n      one\n      two\n`,
  ].join('\n');
}

test('either system converts either spelling of a file to the same project', async () => {
  const directory = dirname(writeProject('', FILES));
  const projectOf = (isWindows: boolean, text: string) => {
    const { secrets, source } = convertOn(isWindows, directory, text);
    return { secrets, document: source.value };
  };
  await fc.assert(
    fc.property(fc.array(service, { minLength: 1, maxLength: 3 }), fc.boolean(), (services, includes) => {
      const posix = composeOf(services, includes, (path) => path);
      const windows = composeOf(services, includes, (path) => path.replaceAll('/', '\\')).replaceAll('\n', '\r\n');
      const expected = projectOf(false, posix);
      for (const [isWindows, text] of [
        [true, posix],
        [true, windows],
        [false, windows],
      ] as const)
        expect(projectOf(isWindows, text)).toEqual(expected);
    }),
    { numRuns: 60 },
  );
});

const withMounts = (...mounts: string[]) => `services: {a: {image: a, volumes: ['${mounts.join("', '")}']}}`;

test('a path with a drive is local, in any case, and only Windows has it', () => {
  const directory = dirname(writeProject('', FILES));
  const absolute = `c:${directory.replace(/shop$/, 'SHOP')}`;
  const text = withMounts(`${absolute.replaceAll('/', '\\')}\\site:/srv:ro`, `${absolute}/site/uploads:/up`);
  const relative = withMounts('./site:/srv:ro', './site/uploads:/up');
  expect(convertOn(true, directory, text).source.value).toEqual(convertOn(false, directory, relative).source.value);
  expect(() => convertOn(false, directory, text)).toThrow('is a Windows path');
});

test("refuses to copy a secret's file whose path differs only in case", () => {
  const text = `${withMounts('./keys:/keys:ro')}\nsecrets: {s: {file: Keys/DB}}`;
  expect(() => convertOn(true, dirname(writeProject('', FILES)), text)).toThrow('would store the secret s unencrypted');
});

test.each([
  ['../data', [], undefined, 'local.up-data'],
  ['../data', ['local...-data'], undefined, 'local...-data'],
  ['../data', ['local...-data', 'local.up-data'], 'local...-data', 'local...-data'],
  ['../data', ['local...-data', 'local.up-data'], 'local.up-data', 'local.up-data'],
  ['.\\data', ['local..-data'], undefined, 'local..-data'],
])('%s with the volumes %j, of which %s is mounted, is the volume %s', async (path, stored, mounted, name) => {
  const project = convertOn(false, dirname(writeProject('')), withMounts(`${path}:/data`));
  const spec = { sharedVolumes: [{ volume: `/shop:${mounted}` }] };
  const services = {
    apps: async () => [{ id: '/shop/a', spec }],
    volumes: async () => ({ volumes: stored.map((one) => ({ appId: `/shop:${one}`, state: 'created' })) }),
  };
  const { value } = (await withStoredVolumeNames(project, { services, cluster: { timeoutMs: 60_000 } } as never))
    .source;
  expect(value.volumes).toEqual({ [name]: { size: '1G', fill: false } });
  expect(value.services).toMatchObject({ a: { volumes: { '/data': { name } } } });
});
