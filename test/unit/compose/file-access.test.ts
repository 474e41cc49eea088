/** The owners, modes and writability of mounted files, from the Compose file to the plan of a release. */
import { describe, expect, test } from 'vitest';
import { valueAt } from '../../../src/services/formats/native/draft-builder.js';
import { buildFileModeLabels, buildFileVolumes } from '../../../src/services/spec/secrets/secret-volumes.js';
import { withReadOnlyFiles } from '../../../src/views/operations/projects/local-project.js';
import { appOf, changesOf, ProjectCluster } from '../services/plan/project-cluster.js';
import { convertFile, errorsOf, writeProject } from './compose-directory.js';

const FILES = { conf: 'A', password: 'B', 'keys/public': 'C', 'keys/password': 'D' };
const TOP = 'configs: {c: {file: conf}, p: {file: password}}\nsecrets: {s: {external: true}}';
const convert = (keys: string, hasEarlierRules = false) =>
  convertFile(writeProject(`services:\n  a: {image: a, ${keys}}\n${TOP}`, FILES), { hasEarlierRules });

test.each([
  ['volumes: ["./conf:/c:ro"]', { content: 'A' }],
  ['volumes: ["./conf:/c"]', { content: 'A', writable: true }],
  ['configs: [{source: c, uid: "999", gid: 0, mode: 0440}]', { content: 'A', uid: 999, gid: 0, mode: '0440' }],
  ['secrets: [{source: s, target: /c, uid: "0", mode: "0400"}]', { secret: 's', uid: 0, mode: '0400' }],
  ['volumes: ["./conf:/c:ro"], x-mesoctl: {files: {/c: {gid: 5}}}', { content: 'A', gid: 5 }],
])('%s becomes %j', async (keys, file) => {
  const { services, warnings } = await convert(keys);
  expect([services.a?.files, warnings]).toEqual([{ '/c': file }, []]);
});

test('the rules of 0.2.0 keep files read-only and with the user of the container', async () => {
  const { services, warnings } = await convert('volumes: ["./conf:/v"], configs: [{source: c, uid: "9"}]', true);
  expect(services.a?.files).toEqual({ '/v': { content: 'A' }, '/c': { content: 'A' } });
  expect(warnings).toEqual([expect.stringContaining('uid: ignored')]);
});

test('warns of an owner that is a name', async () => {
  expect((await convert('configs: [{source: c, uid: www}]')).warnings).toEqual([expect.stringContaining('numeric id')]);
});

test.each([
  ['configs: [{source: c, uid: "4294967295"}]', 'must be a numeric id from 0'],
  ['x-mesoctl: {files: {/s: {secret: s, writable: true}}}', 'a secret cannot be writable'],
  ['volumes: ["./keys:/k:ro"], x-mesoctl: {files: {/k: {uid: 0}}}', 'excludes all other keys'],
])('refuses %s', async (keys, message) => {
  expect(await errorsOf(convert(keys))).toEqual([expect.stringContaining(message)]);
});

test.each([
  ['volumes: ["./password:/p:ro"]', ['/p']],
  ['volumes: ["./keys:/k:ro"]', ['/k/password']],
  ['configs: [p]', ['/p']],
  ['configs: [{source: p, mode: 0444}]', []],
  ['volumes: ["./password:/p:ro"], x-mesoctl: {files: {/p: {mode: "0600"}}}', []],
])('%s warns of the private files %j', async (keys, paths) => {
  expect((await convert(keys)).warnings).toEqual(
    paths.map((path) => expect.stringMatching(`${path} is private .* uid, gid and mode`)),
  );
});

test('a task gets a writable copy on disk, and the owners of its files', async () => {
  const { document } = await convert('volumes: ["./conf:/v"], configs: [{source: c, uid: "9"}]');
  const spec = appOf(new ProjectCluster().plan(document), 'a');
  expect(buildFileVolumes(spec).map(({ mode }) => mode)).toEqual(['RW', 'RO']);
  expect(buildFileModeLabels(spec.files).map(({ value = '' }) => JSON.parse(value))).toEqual([
    { '/v': '0644', '/c': '0444' },
    { '/v': { on_disk: true }, '/c': { uid: 9 } },
  ]);
});

test.each([
  ['entrypoint: bundle exec, command: rails server', '1'],
  ['entrypoint: bundle, command: exec rails server', undefined],
  ['entrypoint: bundle exec, x-mesoctl: {args: [check]}', undefined],
])('with %s, the number of arguments that belong to the entrypoint is %s', async (keys, count) => {
  const { services } = await convert(keys);
  expect(valueAt(services.a, ['labels', 'mesoctl.compose.entrypoint-args'])).toBe(count);
});

describe.each(['app', 'job'])('an %s that the converter of 0.3.0 wrote', (kind) => {
  const RESTART = { a: kind === 'app' ? 'restart' : 'update' };
  const read = (keys: string) => convert(kind === 'job' ? `${keys}, x-mesoctl: {kind: job}` : keys);
  const current = async (keys: string) => (await read(keys)).document;
  const earlier = async (keys: string) => withReadOnlyFiles({ ...(await read(keys)), notes: [] }).source.value;
  async function deployEarlier(keys: string) {
    const cluster = new ProjectCluster();
    cluster.registry = { a: { digest: `sha256:${'a'.repeat(64)}` } };
    cluster.deploy(await earlier(keys));
    return cluster;
  }

  test.each([
    ['volumes: ["./conf:/c:ro"]', false],
    ['volumes: ["./conf:/c"]', true],
    ['secrets: [{source: s, uid: "999"}]', true],
    ['entrypoint: python manage.py', false],
    ['entrypoint: python manage.py, volumes: ["./conf:/c"]', true],
  ])('keeps running with the unchanged %s', async (keys, isDeferred) => {
    const cluster = await deployEarlier(keys);
    for (const document of [await current(keys), await current(keys), await earlier(keys)]) {
      const plan = cluster.deploy(document);
      expect(changesOf(plan)).toEqual({});
    }
    expect(cluster.plan(await current(keys)).services[0]?.deferred.includes('files')).toBe(isDeferred);
  });

  test('gets the new settings with its next change', async () => {
    const cluster = await deployEarlier('volumes: ["./conf:/c"]');
    const plan = cluster.deploy(await current('volumes: ["./conf:/c"], environment: [A=1]'));
    expect(changesOf(plan)).toEqual(RESTART);
    expect(JSON.stringify(cluster.deployed.values().next().value)).toContain('"writable":true');
  });

  test('gets a changed mode, a new image, and an owner that changes after it was postponed', async () => {
    const cluster = await deployEarlier('configs: [{source: c, uid: "1"}]');
    expect(changesOf(cluster.plan(await current('configs: [{source: c, uid: "1", mode: 0400}]')))).toEqual(RESTART);
    const same = await current('configs: [{source: c, uid: "1"}]');
    cluster.registry = { a: { digest: `sha256:${'b'.repeat(64)}` } };
    expect(changesOf(cluster.plan(same, { pull: true }))).toEqual(RESTART);
    cluster.deploy(same);
    expect(changesOf(cluster.plan(await current('configs: [{source: c, uid: "2"}]')))).toEqual(RESTART);
  });

  test('differs from one of the current converter, which gets a new owner at once', async () => {
    const cluster = new ProjectCluster();
    cluster.deploy(await current('configs: [c]'));
    expect(changesOf(cluster.plan(await current('configs: [{source: c, uid: "1"}]')))).toEqual(RESTART);
    expect(changesOf(cluster.plan(await earlier('configs: [c]')))).toEqual({});
  });

  test('keeps running with the mode that a secret had on Windows', async () => {
    const cluster = await deployEarlier('secrets: [{source: s, mode: 0666}]');
    expect(changesOf(cluster.plan(await current('secrets: [{source: s, mode: 0644}]')))).toEqual({});
  });
});

test('does not call the private port of an app of 0.3.0 open while a change of its files is postponed', async () => {
  const cluster = new ProjectCluster();
  const converted = await convert('expose: [80], volumes: ["./conf:/c"]');
  cluster.deploy(withReadOnlyFiles({ ...converted, notes: [] }).source.value);
  const [service] = cluster.plan(converted.document).services;
  expect(service?.deferred).toContain('files');
  expect(service?.warnings.join()).not.toContain('open');
});

test('scaling an app of 0.3.0 that has read-only files restarts nothing', async () => {
  const cluster = new ProjectCluster();
  const { source, warnings } = withReadOnlyFiles({ ...(await convert('configs: [c]')), notes: [] });
  expect([JSON.stringify(source.value).includes('file-access'), warnings]).toEqual([false, []]);
  cluster.deploy(source.value);
  expect(changesOf(cluster.plan((await convert('configs: [c], scale: 2')).document))).toEqual({ a: 'update' });
});

test('warns that a scheduler of 0.3.0 gets no owners', async () => {
  const { source, warnings } = withReadOnlyFiles({ ...(await convert('configs: [{source: c, uid: "1"}]')), notes: [] });
  expect(source.value).toHaveProperty(['services', 'a', 'files'], { '/c': { content: 'A' } });
  expect(warnings).toEqual([expect.stringContaining('until the masters run 0.4.0')]);
});
