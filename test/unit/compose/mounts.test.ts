/** Which mounts of a Compose file become volumes of the project, and which of them share data. */
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import { convertFile, errorsOf, writeProject } from './compose-directory.js';

const FILES = { 'data/.gitkeep': '', 'conf/site': 'A', 'conf/.gitignore': '*' };
const AWAITS_A = 'depends_on: {a: {condition: service_completed_successfully}}';

/** Converts the services `a` and `b`, which have these keys. */
const convert = (a: string, b = '', volumes = '') =>
  convertFile(writeProject(`services:\n  a: {image: a, ${a}}\n  b: {image: b, ${b}}\nvolumes: {${volumes}}`, FILES), {
    env: { HOME: '/nonexistent' },
  });

test.each([
  ['./data', 'local.data'],
  ['./absent/db/', 'local.absent-db'],
  ['../absent', 'local.up-absent'],
  ['~/.db', 'local.home-.db'],
  [`./${'x'.repeat(80)}`, expect.stringMatching(/^local\.x{48}-[\da-f]{8}$/)],
])('the writable directory %s is an empty volume', async (source, name) => {
  const { document, services } = await convert(`volumes: ["${source}:/d"]`);
  expect(Object.entries(document.volumes as object)).toEqual([[name, { size: '1G', fill: false }]]);
  expect(services.a).toMatchObject({ volumes: { '/d': { name } } });
  expect(services.a).not.toHaveProperty('files');
});

test('an absolute path gets a warning if it is inside the directory of the project', async () => {
  const file = writeProject('services: {a: {image: a, volumes: ["$PWD/conf:/c:ro", "/etc/conf:/e:ro"]}}', FILES);
  const { warnings } = await convertFile(file, { env: { PWD: dirname(file) } });
  expect(warnings).toEqual([expect.stringContaining('To use your local files, mount ./conf')]);
});

test('a directory that one service writes is a volume for its readers too, with the local files inside', async () => {
  const { services } = await convert('volumes: ["./conf:/w"]', 'volumes: ["./conf/../conf:/r:ro"]');
  expect([services.a?.files, services.b?.files]).toEqual([
    { '/w/site': { content: 'A' } },
    { '/r/site': { content: 'A' } },
  ]);
  expect(services.b?.volumes).toEqual({ '/r': { name: 'local.conf', read_only: true } });
});

test('a service sees the writes to a directory inside its own', async () => {
  const { services } = await convert(
    'volumes: ["./data:/d", "./conf:/c:ro"]',
    'volumes: ["./data/in:/i:ro", "./conf/out:/o"]',
  );
  expect(services.a?.volumes).toEqual({
    '/d': { name: 'local.data' },
    '/d/in': { name: 'local.data-in' },
    '/c/out': { name: 'local.conf-out', read_only: true },
  });
  expect(services.b?.volumes).toEqual({
    '/i': { name: 'local.data-in', read_only: true },
    '/o': { name: 'local.conf-out' },
  });
});

test('refuses two directories whose volumes would have one name', async () => {
  expect(await errorsOf(convert('volumes: ["./x/y:/a"]', 'volumes: ["./x-y:/a"]'))).toEqual([
    expect.stringMatching(/line 3, .*also becomes the volume local.x-y: rename/),
  ]);
});

test('a global service gets no volumes, with a message that says so', async () => {
  const { document, warnings } = await convert('deploy: {mode: global}, volumes: ["./conf:/c", /cache]');
  expect(document).not.toHaveProperty('volumes');
  expect(warnings).toEqual([
    expect.stringContaining('cannot write to ./conf'),
    expect.stringContaining('/cache is lost'),
  ]);
  await expect(convert('deploy: {mode: global}, volumes: ["./absent:/c"]')).rejects.toThrow(
    'absolute path of the agent',
  );
});

test('a job and an app share a named volume', async () => {
  const { document, services } = await convert(
    'volumes: ["v:/a"]',
    `volumes: ["v:/b:ro"], ${AWAITS_A}`,
    'v: , unused: ',
  );
  expect(document.volumes).toEqual({ v: { size: '1G' } });
  expect(services).toMatchObject({
    a: { kind: 'job', volumes: { '/a': { name: 'v' } } },
    b: { volumes: { '/b': { name: 'v' } } },
  });
});

test.each([
  ['volumes: ["v:/a"]', 'v: {name: other}', { other: { size: '1G' } }],
  ['volumes: ["v:/a"]', 'v: {name: shop_v}', { v: { size: '1G' } }],
  ['volumes: ["v:/a", "w:/b"]', 'v: {name: both}, w: {name: both}', { both: { size: '1G' } }],
  ['volumes: ["v:/a", "w:/b"]', 'v: {name: n, x-mesoctl: {size: 2G}}, w: {name: n}', { n: { size: '2G' } }],
  [
    'volumes: ["v:/a:nocopy"]',
    'v: {x-mesoctl: {size: 100, rollback: allow}}',
    { v: { size: '100M', fill: false, rollback: 'allow' } },
  ],
  ['volumes: ["v:/a"]', 'v: {driver_opts: {type: "", o: ""}}', { v: { size: '1G' } }],
  ['volumes: ["v:/a"], scale: 2', 'v: ', { v: { size: '1G' } }],
  ['volumes: ["v:/a"], scale: 2, x-mesoctl: {spread: rack}', 'v: ', { v: { size: '1G', per_instance: true } }],
  [
    'volumes: ["./data:/a"], scale: 2, x-mesoctl: {unique: hostname}',
    '',
    { 'local.data': { size: '1G', per_instance: true } },
  ],
  ['volumes: [/var/cache]', '', { 'anonymous.a-var-cache': { size: '1G', per_instance: true } }],
])('%s with {%s} declares %j', async (keys, volumes, expected) => {
  expect((await convert(keys, '', volumes)).document.volumes).toEqual(expected);
});

test.each([
  ['{external: true, x-mesoctl: {driver: nfs}}', { driver: 'nfs', name: 'v' }],
  ['{external: true, name: real, x-mesoctl: {driver: nfs}}', { driver: 'nfs', name: 'real' }],
  ['{driver: nfs, external: {name: real}}', { driver: 'nfs', name: 'real' }],
  ['{driver_opts: {type: none, o: bind, device: /srv/v}}', { host: '/srv/v' }],
  ['{driver_opts: {type: tmpfs, device: tmpfs}}', { tmpfs: { exec: true, mode: '1777' } }],
  ['{driver_opts: {type: tmpfs, o: "size=64m,noexec,mode=700"}}', { tmpfs: { size: '64M', mode: '700' } }],
])('the volume %s is outside the project', async (volume, expected) => {
  const { document, services } = await convert('volumes: ["v:/a"]', '', `v: ${volume}`);
  expect(services.a?.volumes).toEqual({ '/a': expected });
  expect(document).not.toHaveProperty('volumes');
});

test.each([
  ['{external: true}', '', 'line 4, .*x-mesoctl: {driver: NAME}'],
  ['{driver_opts: {type: nfs, device: ":/v"}}', '', 'line 4, .*use its absolute path'],
  ['{driver_opts: {type: tmpfs}}', 'volumes: ["v:/b"]', 'line 4, .*cannot be shared'],
  ['{driver_opts: {type: tmpfs, o: huge=always}}', '', 'line 4, .*use only size'],
  ['{driver: nfs}', AWAITS_A, 'line 2, .*without a driver'],
  ['{x-mesoctl: {sise: 1G}}', '', 'line 4, .*Did you mean "size"'],
])('refuses the volume %s', async (volume, b, message) => {
  expect(await errorsOf(convert('volumes: ["v:/a"]', b, `v: ${volume}`))).toEqual([expect.stringMatching(message)]);
});
