/** The key `build` in Compose files and native documents, up to the options of the builder. */
import { readFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { toBuilderOptions, withAbsolutePaths } from '../../../src/cli/workloads/image/build-arguments.js';
import { withBuilder } from '../../../src/cli/workloads/image/builder.js';
import { inspectDockerfile } from '../../../src/cli/workloads/image/dockerfile.js';
import { ownPlatform } from '../../../src/runtime/provision/platform.js';
import { findBuilds, readBuildKeys, withBuiltImage } from '../../../src/services/formats/native/builds.js';
import { parseDefinitionFile } from '../../../src/services/formats/parse-definitions.js';
import { type ConvertOptions, convertFile, errorsOf, writeProject } from './compose-directory.js';

const web = (keys: string, options?: ConvertOptions) =>
  convertFile(writeProject(`services:\n  web: {${keys}}\nsecrets: {other: {external: true}}`), options);

test('every supported key becomes an option of the builder', async () => {
  const text = `
services:
  web:
    build:
      context: ./app
      dockerfile: ../Prod
      target: prod
      args: [A=1, EMPTY=, INHERITED, UNSET]
      labels: [team=shop, bare]
      additional_contexts: [assets=./assets, base=docker-image://base:1]
      secrets: [npm, {source: token, target: api}]
      ssh: [default, git=~/key]
      platforms: [linux/arm64]
      network: host
      entitlements: [network.host]
      extra_hosts: ["a:10.0.0.1", "b=[::1]"]
      shm_size: 100mb
      ulimits: {nproc: 5, nofile: {soft: 1, hard: 2}}
      cache_from: [web:old]
      no_cache: true
      pull: true
secrets: {npm: {file: ./npmrc}, token: {environment: TOKEN}}`;
  const { document, notes, secrets } = await convertFile(writeProject(text, { '.env': 'INHERITED=x' }));
  const [keys = {}] = findBuilds(document).map((target) => withAbsolutePaths(readBuildKeys(target), '/src'));
  const common = `file=/src/Prod target=prod platform=linux/arm64 network=host build-arg=A=1 build-arg=EMPTY= build-arg=INHERITED=x
    label=team=shop label=bare= build-context=assets=/src/assets build-context=base=docker-image://base:1
    secret=id=npm,src=/src/npmrc secret=id=api,env=TOKEN ssh=default ssh=git=${homedir()}/key
    add-host=a:10.0.0.1 add-host=b:::1 shm-size=100M ulimit=nproc=5 ulimit=nofile=1:2`;
  const options = (own: string) => `${common} ${own}`.split(/\s+/).map((one) => `--${one}`);
  expect(keys).toMatchObject({ context: '/src/app' });
  expect(toBuilderOptions(keys, 'docker')).toEqual(options('cache-from=web:old no-cache=true pull=true'));
  expect(toBuilderOptions(keys, 'buildah')).toEqual(options('no-cache=true pull=always'));
  expect([notes, secrets.size]).toEqual([[], 0]);
});

test('a remote context keeps the path of its Dockerfile', () => {
  const keys = { context: 'https://git.test/shop.git#main:web', dockerfile: 'Prod' };
  expect(withAbsolutePaths(keys, '/src')).toMatchObject(keys);
});

test.each(['cache_to: [a]', 'isolation: process', 'provenance: true', 'sbom: true', 'tags: [a]'])(
  '%s gets a note',
  async (key) => {
    expect((await web(`build: {${key}}`)).notes).toEqual([
      expect.stringMatching(`build.${key.split(':')[0]}: ignored`),
    ]);
  },
);

test.each([
  ['privileged: true', 'mesoctl image push'],
  ['entitlements: [security.insecure]', 'mesoctl image push'],
  ['additional_contexts: {base: "service:base"}', 'a stage of this Dockerfile'],
  ['secrets: [other]', 'a local secret'],
  ['dockerfile: a, dockerfile_inline: b', 'cannot be combined'],
  ['contxt: .', '"context"'],
])('%s is refused, unless the service runs its image', async (key, remedy) => {
  expect(await errorsOf(web(`build: {${key}}`))).toEqual([expect.stringMatching(`line 2.*${remedy}`)]);
  expect((await web(`image: a, build: {${key}}`)).services.web).toMatchObject({ image: 'a' });
});

test('--build also builds the services that name the built image', async () => {
  const path = writeProject('services: {web: {image: a, build: app}, worker: {image: a}, db: {image: b}}');
  expect(findBuilds((await convertFile(path)).document)).toEqual([]);
  expect(findBuilds((await convertFile(path, { build: true })).document)).toMatchObject([
    { repository: 'shop/web', build: { context: 'app' } },
    { repository: 'shop/worker', build: { context: 'app' } },
  ]);
});

test('files merge the short and long forms, and a context stays relative to its own file', async () => {
  const path = writeProject(
    'services: {web: {extends: {file: lib/base.yaml, service: base}, build: {args: [A=1, B=1]}}}',
    {
      'lib/base.yaml': 'services: {base: {build: ./app}}',
      'prod.yaml': 'services: {web: {build: {target: prod, args: {B: 2}}}}',
    },
  );
  const { services } = await convertFile([path, join(dirname(path), 'prod.yaml')]);
  expect(services.web?.build).toEqual({ context: 'lib/app', target: 'prod', args: { A: '1', B: '2' } });
});

test.each([
  ['{kind: app, name: /shop/web, KEYS, init: true}', 'shop/web'],
  ['{kind: job, name: report, KEYS}', 'report'],
  ['{kind: pod, name: p, containers: {c: {KEYS}}}', 'p/c'],
  ['{kind: project, name: shop, services: {build: {KEYS, routes: ["http://a.test"]}}}', 'shop/build'],
  ['{kind: project, name: shop, services: {p: {kind: pod, containers: {c: {KEYS}}}}}', 'shop/p/c'],
])('%s is built as %s', (text, repository) => {
  const read = (keys: string) => {
    const { definitions, projects } = parseDefinitionFile(text.replace('KEYS', keys), 'f');
    return (projects[0] ?? definitions[0]?.source)?.value ?? {};
  };
  const document = read('build: {args: {V: 1.10, N: 2}}');
  expect(
    findBuilds(document).map((one) => [one.repository, readBuildKeys(one), withBuiltImage(document, one, 'a')]),
  ).toEqual([[repository, { args: { V: '1.10', N: '2' } }, read('image: a')]]);
  expect(() => read('build: ., image: a')).toThrow('build: cannot be combined with "image"');
  expect(() => read('build: {contxt: .}')).toThrow(/^f line 1.*build.contxt.*"context".*$/);
});

test.each<[Record<string, string>, string]>([
  [
    { Dockerfile: '# RUN --mount=target=/a\nRUN echo $((1<<2))', Containerfile: '' },
    'cache=true buildkit=0 Dockerfile',
  ],
  [{ Dockerfile: 'RUN --mount=type=cache,target=/a make' }, 'cache=true buildkit=1 Dockerfile'],
  [{ Dockerfile: 'RUN --mount=type=ssh \\\n --mount=type=bind,target=/a make' }, 'cache=false buildkit=1 Dockerfile'],
  [{ Containerfile: 'RUN --mount=from=stage,target=/a make' }, 'cache=false buildkit=1 Containerfile'],
  [{ Dockerfile: "RUN <<'END'\nmake\nEND" }, 'cache=false buildkit=1 Dockerfile'],
  [{ Dockerfile: 'COPY . /', 'Dockerfile.dockerignore': '.env' }, 'cache=true buildkit=1 Dockerfile'],
  [{ Dockerfile: 'FROM a\nRUN make\nARG V\nENV V=$V\nFROM b\nRUN make' }, 'cache=false buildkit=0 Dockerfile'],
  [{ Dockerfile: 'FROM a\nARG V\nCOPY a \\\n /$V/\nRUN make' }, 'cache=false buildkit=0 Dockerfile'],
  [{ Dockerfile: 'ARG B\nFROM $B\nARG V\nENV V=$V\nRUN make\nCOPY a /$V/' }, 'cache=true buildkit=0 Dockerfile'],
  [{ Dockerfile: 'FROM a\nARG V=1\nARG W\nENV V="$V"\nENV W $W\nRUN make' }, 'cache=true buildkit=0 Dockerfile'],
  [{ Dockerfile: 'FROM a\nARG U V\nENV W=$V\nENV V=0\nRUN make' }, 'cache=false buildkit=0 Dockerfile'],
  [{ Dockerfile: 'FROM a\nARG V\nVOLUME /$V\nRUN make' }, 'cache=false buildkit=0 Dockerfile'],
  [{ Dockerfile: 'FROM a AS b\nARG V\nFROM b\nENV W=$V' }, 'cache=false buildkit=0 Dockerfile'],
  [{ Dockerfile: 'FROM a\nARG TARGETARCH\nRUN make' }, 'cache=true buildkit=1 Dockerfile'],
  [{ Dockerfile: 'COPY --from=a --chmod=755 a /' }, 'cache=true buildkit=1 Dockerfile'],
  [{ Dockerfile: 'COPY --from=a --chown=1 a /' }, 'cache=true buildkit=0 Dockerfile'],
  [{ Dockerfile: 'COPY . /', '.containerignore': 'a', '.dockerignore': 'a' }, 'cache=true buildkit=0 Dockerfile'],
])('%j is built with %s', async (files, expected) => {
  const script = '#!/bin/sh\necho cache=$BUILDAH_LAYERS buildkit=$DOCKER_BUILDKIT $(basename -- "$2") >"$0.$1"';
  const context = dirname(writeProject('', { ...files, 'docker.sh': script }));
  await withBuilder({ builder: join(context, 'docker.sh'), quiet: true }, (builder) =>
    builder.build('web', { context }, { DOCKER_BUILDKIT: '0' }, async () => undefined),
  );
  expect(readFileSync(join(context, 'docker.sh.build'), 'utf8').trim()).toBe(expected);
});

test.each([
  ['V', true],
  ['W', true],
  ['FOR_ONBUILD', false],
])('with the argument %s, the cache of podman is safe: %s', (name, isCacheSafe) => {
  const keys = { context: '/', dockerfile_inline: 'FROM a\nARG V=FOR_ONBUILD \\\n W\nRUN make', args: { [name]: '1' } };
  expect(inspectDockerfile(keys)).toMatchObject({ isCacheSafe });
});

test.each([
  [ownPlatform().architecture, false],
  ['mips64le', true],
])('a build for %s needs BuildKit: %s', (architecture, needsBuildKit) => {
  const keys = { context: '/', dockerfile_inline: 'FROM a', platforms: [`linux/${architecture}`] };
  expect(inspectDockerfile(keys)).toMatchObject({ needsBuildKit });
});

test('docker is not given a context whose only ignore file is .containerignore', async () => {
  const context = dirname(writeProject('', { '.containerignore': '.env', 'docker.sh': '#!/bin/sh' }));
  const building = withBuilder({ builder: join(context, 'docker.sh'), quiet: true }, (builder) =>
    builder.build('web', { context }, {}, async () => undefined),
  );
  await expect(building).rejects.toThrow('docker would copy the files that');
});

test('podman is not given an additional context whose .dockerignore it would not read', async () => {
  const context = dirname(writeProject('', { '.dockerignore': '.env', 'podman.sh': '#!/bin/sh' }));
  const building = withBuilder({ builder: join(context, 'podman.sh'), quiet: true }, (builder) =>
    builder.build('web', { context, additional_contexts: { shared: context } }, {}, async () => undefined),
  );
  await expect(building).rejects.toThrow('podman would copy the files that');
});
