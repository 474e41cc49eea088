/** Secrets and files in definitions: parsing, validation, updates, and the tasks that are built from them. */
import { describe, expect, it } from 'vitest';
import { describeOfferRejections } from '../../../../src/services/api/messages/offer-rejections.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { serializeApp } from '../../../../src/services/formats/marathon/write-app.js';
import { writePod } from '../../../../src/services/formats/marathon/write-pod.js';
import { readJob } from '../../../../src/services/formats/metronome/read-job.js';
import { writeMetronomeJob } from '../../../../src/services/formats/metronome/write-job.js';
import { parseDefinitions } from '../../../../src/services/formats/parse-definitions.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { secretReferencesOf } from '../../../../src/services/spec/secrets/secret-references.js';
import { isSpecErrors, type SpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { demandOf, matchOffers, offerOf, passInput, schedulerAgentsOf } from '../placement/small-cluster.js';

type Json = Record<string, unknown>;

const app = (keys: Json) => ({ id: '/web', cmd: 'serve', ...keys });
const member = (name: string, keys: Json = {}) => ({
  name,
  resources: {},
  exec: { command: { shell: 'serve' } },
  ...keys,
});
const pod = (keys: Json, first: Json = {}) => ({ id: '/pod', containers: [member('a', first), member('b')], ...keys });
const job = (run: Json) => ({ id: 'report', run: { cmd: 'report', ...run } });
const volumes = (volume: Json) => ({ container: { type: 'MESOS', volumes: [volume] } });
const many = (count: number, make: (i: number) => Json) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => [`f${i}`, make(i)]));
const TEXT = { content: 'text' };
const secrets = { pw: { source: '/shop/db' } };

function valid<Spec>(spec: Spec | SpecErrors): Spec {
  if (isSpecErrors(spec)) throw new Error(spec.details.map(({ errors, path }) => `${path}: ${errors}`).join('\n'));
  return spec;
}

const read = (json: Json, existing?: AppSpec, isPartial = false) => valid(readAppOrPod(json, { existing, isPartial }));
const fromFile = (text: string) => parseDefinitions(text, 'app.yaml')[0]?.json ?? {};

describe('validation', () => {
  it.each<[string, Json]>([
    ['/env/A/secret: references an undefined secret', app({ env: { A: { secret: 'constructor' } } })],
    ['/container/volumes(0): volume.secret must refer', app(volumes({ containerPath: 'a', secret: 's' }))],
    [
      '/container/docker/pullConfig: pullConfig.secret must',
      app({ container: { docker: { image: 'a', pullConfig: { secret: 's' } } } }),
    ],
    ['/volumes(0)/secret: volume.secret must refer', pod({ volumes: [{ name: 'v', secret: 's' }] })],
    ['/secrets: a key must not be empty', app({ secrets: { '': { source: 'a' } } })],
    [
      '/secrets/s/source: invalid secret name',
      app({ secrets: { s: { source: '../x' } }, env: { A: { secret: 's' } } }),
    ],
    ['/files/a: invalid version', app({ files: { a: { secret: 'a@0' } } })],
    [
      'uses 101 secrets',
      app({ secrets: many(101, (i) => ({ source: `s${i}` })), env: many(101, (i) => ({ secret: `f${i}` })) }),
    ],
    ['/: a task has 101 secret references', app({ secrets, env: many(101, () => ({ secret: 'pw' })) })],
    ['/run: a task has 101 secret references', job({ secrets, env: many(101, () => ({ secret: 'pw' })) })],
    [
      '/containers(0): a task has 101 secret references',
      pod({ secrets, environment: many(100, () => ({ secret: 'pw' })) }, { files: { a: { secret: 'pw' } } }),
    ],
    ['must not contain ".."', app({ files: { 'a/../b': TEXT } })],
    ['must end with a file name', app({ files: { 'a/': TEXT } })],
    ['control characters', app({ files: { 'a\0': TEXT } })],
    ['at most 255 bytes', app({ files: { ['é'.repeat(128)]: TEXT } })],
    ["hold the task's output", app({ files: { './stdout': TEXT } })],
    ['an absolute path needs an image', pod({ files: { '/a': TEXT } }, { image: { id: 'a' } })],
    ['conflicts with the file "a"', app({ files: { a: TEXT, './a': TEXT } })],
    ['conflicts with the file "a/b"', app({ files: { 'a/b': TEXT, a: TEXT } })],
    [
      'conflicts with the file "k"',
      app({ secrets, files: { 'k/a': TEXT }, ...volumes({ containerPath: 'k', secret: 'pw' }) }),
    ],
    [
      'conflicts with the volume at "a/b"',
      app({ files: { a: TEXT }, ...volumes({ containerPath: 'a/b', hostPath: '/b' }) }),
    ],
    ['exactly one of', app({ files: { a: { ...TEXT, secret: 's' } } })],
    ['/files/a/from: only', app({ files: { a: { from: './a' } } })],
    ['Did you mean "content"', app({ files: { a: { contents: '' } } })],
    ['not valid base64', app({ files: { a: { content: 'a=bc', encoding: 'base64' } } })],
    ['not valid Unicode', app({ files: { a: { content: '\ud800' } } })],
    ['/files/a/mode: must be octal', app({ files: { a: { ...TEXT, mode: 288 } } })],
    ['there are 101 files', app({ files: many(101, () => TEXT) })],
    ['exceed 256 KiB:', app({ files: { a: { content: 'é'.repeat(128 * 1024) }, b: { content: 'x' } } })],
    ['exceed 256 KiB, counted over all containers', pod({ files: { a: { content: 'x'.repeat(129 * 1024) } } })],
    ['/run: The following secrets are referenced, but undefined: s.', job({ env: { A: { secret: 's' } } })],
    ['/run: The following secrets are defined, but not referenced: pw.', job({ secrets })],
    ['/run/pull_secret: applies only to an image', job({ pull_secret: 's' })],
    ['/run/files/..: the path', job({ files: { '..': TEXT } })],
  ])('reports: %s', (message, json) => {
    expect(() => ('run' in json ? valid(readJob(json)) : read(json))).toThrow(message);
  });

  it('accepts an empty file, a file inside a volume, and contents of exactly 256 KiB', () => {
    const files = { 'data/a': { content: '' }, data2: { content: 'x'.repeat(256 * 1024) } };
    expect(read(app({ files, ...volumes({ containerPath: 'data', hostPath: '/b' }) })).files).toEqual(files);
  });
});

describe('definition files', () => {
  const withMode = (mode: string) => `id: web\ncmd: serve\nfiles:\n  a: {content: 1.10, mode: ${mode}}`;

  it.each(['0440', '0o440', '"0440"'])('read the mode %s as octal', (mode) => {
    expect(read(fromFile(withMode(mode))).files).toEqual({ a: { content: '1.10', mode: '0440' } });
  });

  it.each(['420', '04755', '0480'])('refuse the mode %s at its line', (mode) => {
    expect(() => fromFile(withMode(mode))).toThrow(/app.yaml line 4.*octal/s);
  });

  it.each([
    [
      app({ image: 'web', pull_secret: 'r', secrets, env: { A: { secret: 'pw' }, B: { secret: 'b@2' } } }),
      ['env.A /shop/db', 'env.B b@2', 'container.docker.pullConfig r'],
    ],
    [
      pod({ pull_secret: 'r' }, { image: { id: 'web' }, environment: { A: { secret: 'a' } } }),
      ['containers.0.environment.A a', 'containers.0.image.pullConfig r'],
    ],
    [
      job({ image: 'web', pull_secret: 'r', volumes: [{ containerPath: 'k', secret: 'a' }] }),
      ['pull_secret r', 'volumes.0 a'],
    ],
  ])('expand the short forms into a valid request (%#)', (written, expected) => {
    const json = fromFile(JSON.stringify(written));
    const spec = 'run' in json ? valid(readJob(json)).run : read(json);
    expect(secretReferencesOf(spec).map(({ at, source }) => `${at.join('.')} ${source}`)).toEqual(expected);
  });
});

describe('updates', () => {
  const files = { a: TEXT, key: { secret: 'pw' } };

  it.each([
    ['an app', app({ secrets, files }), serializeApp],
    ['a pod', pod({ secrets, files }, { files: { own: TEXT } }), writePod],
  ])("keep the files of %s, which Marathon's response omits", (_kind, json, write) => {
    const before = read(json);
    const response = write(before);
    expect(response.secrets).toEqual(secrets);
    expect(JSON.stringify(response)).not.toContain('files');
    expect(read(response, before)).toEqual(before);
    expect(read({ ...response, secrets: {} }, before)).toEqual(before);
    expect(read({ instances: 2 }, before, true)).toEqual({ ...before, instances: 2 });
    for (const none of [null, {}])
      expect(JSON.stringify(read({ ...response, files: none }, before))).not.toContain('files');
  });

  it('remove the files in a partial update with null', () => {
    expect(read({ files: null }, read(app({ files })), true).files).toBeUndefined();
  });

  it("keep a job's files and pull secret, which Metronome's response omits", () => {
    const ucr = { image: { id: 'a' } };
    const before = valid(readJob(job({ secrets, files, ucr, pull_secret: 'r' })));
    const response = JSON.stringify(writeMetronomeJob(before));
    expect(response).not.toMatch(/files|pull_secret/);
    expect(readJob(JSON.parse(response), undefined, before.run)).toEqual(before);
    expect(readJob(job({ ucr, files: null, pull_secret: null }), undefined, before.run)).toEqual(readJob(job({ ucr })));
  });
});

describe('tasks', () => {
  const offers = [offerOf('a')];
  const reference = (name: string) => ({ type: 'REFERENCE', reference: { name } });
  const launch = (spec: AppSpec, version: number) =>
    matchOffers(passInput([demandOf(spec, 1, { secretVersions: { 'shop/db': version } })], offers)).placed[0];

  it('refer to the pinned version, unless the definition names its own', () => {
    const files = { key: { secret: 'shop/db@1' }, bin: { content: 'AP\n8=', encoding: 'base64' } };
    const spec = read(
      fromFile(JSON.stringify(app({ secrets, files, image: 'web', pull_secret: 'r', env: { A: { secret: 'pw' } } }))),
    );
    for (const version of [3, 4]) {
      const { command, container, labels } = launch(spec, version)?.task ?? {};
      expect(command?.environment?.variables).toContainEqual({
        name: 'A',
        type: 'SECRET',
        secret: reference(`shop/db@${version}`),
      });
      expect(container?.volumes?.map(({ source }) => source?.secret)).toEqual([
        reference('shop/db@1'),
        { type: 'VALUE', value: { data: Uint8Array.of(0, 255) } },
      ]);
      expect(container?.mesos?.image).toEqual({
        type: 'DOCKER',
        cached: true,
        docker: { name: 'web', config: reference('r') },
      });
      expect(labels?.labels).toContainEqual({ key: 'mesoctl.file_modes', value: '{"bin":"0444"}' });
    }
  });

  it("of a pod get the shared files, but not another container's", () => {
    const shared = { secrets, files: { all: TEXT }, volumes: [{ name: 'key', secret: 'pw' }, { name: 'dir' }] };
    const volumeMounts = ['key', 'dir'].map((name) => ({ name, mountPath: name }));
    const group = launch(read(pod(shared, { volumeMounts, files: { own: TEXT } })), 3)?.group;
    const paths = group?.task_group.tasks?.map(({ container }) => container?.volumes?.map((one) => one.container_path));
    expect(paths).toEqual([['dir', 'key', 'all', 'own'], ['all']]);
    expect(group?.executor.container).toBeUndefined();
  });

  it.each([
    ['of an earlier release', schedulerAgentsOf(offers, { features: { secrets: false } })],
    ['whose release is not known yet', new Map()],
  ])('with files are not placed on an agent %s', (_title, agents) => {
    const spec = read(app({ files: { a: TEXT } }));
    const { placed, rejects } = matchOffers(
      passInput([demandOf(spec, 1), demandOf(read(app({ id: '/plain' })), 1)], offers, { agents }),
    );
    expect(placed.map(({ demandId }) => demandId)).toEqual(['/plain']);
    expect(describeOfferRejections(rejects.get('/web') ?? [], spec)).toContain('version without secrets and files');
  });
});
