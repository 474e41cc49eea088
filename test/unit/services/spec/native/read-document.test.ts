import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { FileInliner } from '../../../../../src/cli/shared/files/inline-files.js';
import { checkDocuments } from '../../../../../src/services/api/documents.js';
import { readAppOrPod } from '../../../../../src/services/formats/marathon/read-pod.js';
import { serializeApp } from '../../../../../src/services/formats/marathon/write-app.js';
import { readJob } from '../../../../../src/services/formats/metronome/read-job.js';
import { toNativeDocument } from '../../../../../src/services/formats/native/print-document.js';
import { parseDefinitions } from '../../../../../src/services/formats/parse-definitions.js';
import type { AppSpec } from '../../../../../src/services/spec/app-spec.js';
import { measureJson } from '../../../../../src/services/spec/rules/definition-size.js';
import { errorsOf, expectFaithfulDocument, read, valid } from './documents.js';

const app = (keys: string) => parse(`{kind: app, name: a, ${keys}}`);
const pod = (keys: string) => parse(`{kind: pod, name: p, ${keys}}`);
const job = (keys: string) => parse(`{kind: job, name: j, ${keys}}`);
const storedApp = (json: object) => valid(readAppOrPod({ id: 'a', ...json }, { isPartial: false }));

it('keeps the restart policy in a request of Marathon, whose responses omit it', () => {
  const existing = read(app('cmd: x, restart: never')) as AppSpec;
  const json = serializeApp(existing);
  expect(json).not.toHaveProperty('restart');
  expect(readAppOrPod(json, { existing, isPartial: false })).toMatchObject({ restart: 'never' });
  expect(read(app('cmd: x, restart: always'), { existing })).not.toHaveProperty('restart');
});

describe('errors', () => {
  it.each([
    [app('image: x, healthChecks: []'), 'healthChecks: unknown key "healthChecks". Did you mean "health"?'],
    [app('image: x, pull_secret: a'), 'pull_secret: unknown key "pull_secret". Did you mean "image.pull_secret"?'],
    [
      app('image: x, ports: {h: {containerPort: 80}}'),
      'ports.h.containerPort: unknown key "containerPort". Did you mean "container"?',
    ],
    [app('cmd: echo a, b'), 'b: unknown key "b"'],
    [
      app('cmd: x, killSelection: OLDEST_FIRST'),
      'killSelection: this setting has no native key: move it below "marathon"',
    ],
    [app('cmd: x, marathon: {cpus: 1}'), 'marathon.cpus: "cpus" has a native key'],
    [app('cmd: x, marathon: {executr: a}'), 'marathon.executr: unknown key "executr". Did you mean "executor"?'],
    [app('cmd: x, spread: a, marathon: {constraints: [[a, FOO]]}'), 'marathon.constraints.0: unknown operator'],
    [app('cmd: x, mem: 512, limits: {mem: 64M}'), 'mem: 512 needs a unit'],
    [app('cmd: x, grace: 30'), 'grace: 30 needs a unit'],
    [app(`cmd: x, grace: "${'1'.repeat(100)}"`), 'grace: must be a duration'],
    [app('cmd: x, rollout: {min_ready: 101%}'), 'rollout.min_ready: "101%" is not a percentage'],
    [app('cmd: [a, b]'), 'cmd: must be one shell command. For a list of words, use "args"'],
    [app('cmd: a, args: [b]'), 'args: cannot be combined with "cmd"'],
    [app('image: x, cap_add: [BPF]'), 'add "marathon: {container: {type: DOCKER}}"'],
    [app('volumes: {d: 1G}'), ': there is nothing to run'],
    [app('cmd: x, where: {a: {}}'), 'where.a: needs "not" or "matches"'],
    [app('cmd: x, where: {a: b, c: {matches: "("}}'), 'where.c: "(" is not a supported regular expression'],
    [app('cmd: x, health: {grace: unlimited}'), 'health: a health check needs exactly one of'],
    [app('cmd: x, restart: unless-stopped'), 'restart: must be'],
    [app('image: x, health: {http: /}'), 'health: the check needs a port'],
    [app('image: x, ports: ["8080:80"]'), 'ports.0: must be a port number'],
    [app('image: x, network: host, ports: {h: {container: 80, host: 81}}'), 'ports.h: the host network cannot map'],
    [app('image: x, scope: s, network: host'), 'scope: a scope needs the bridge network: remove "network",'],
    [app('image: x, volumes: {/a/b: 1G, /a-b: 1G}'), 'volumes./a-b: the volume at "/a/b" is also named "a-b"'],
    [app('image: x, volumes: {/a: {host: /b, size: 1G}}'), 'volumes./a.size: cannot be combined with "host"'],
    [app('image: x, volumes: {/a: 1G, /stdout: 1G}'), 'volumes./stdout: "stdout" cannot be the name of a volume'],
    [app('image: x, volumes: {/a: 1G}, rollout: {max_extra: 5%}'), 'rollout.max_extra: must be 0 with persistent'],
    [pod('containers: {a: {cmd: x}}, env: {}'), 'env: this key belongs to a container'],
    [pod('containers: [{name: a}]'), 'containers: must be a map of names to containers'],
    [
      pod('containers: {a: {cmd: x}, b: {image: {name: x, pull_secret: "a b"}}}'),
      'containers.b.image.pull_secret: invalid',
    ],
    [
      pod('containers: {a: {cmd: x, health: {cmd: y, timeout: 10s}}}'),
      'containers.a.health.timeout: in a pod, "timeout"',
    ],
    [
      pod('containers: {a: {cmd: x, volumes: {d: {name: v, size: 1G}}}, b: {cmd: x, volumes: {d: {name: v}}}}'),
      'containers.b.volumes.d: the volume at "d" is also named "v", but differs',
    ],
    [pod('containers: {a: {cmd: x}}, marathon: {containers: [{name: b}]}'), 'marathon.containers.0: each entry needs'],
    [pod('containers: {a: {cmd: x}}, instances: all, spread: rack'), 'instances: "all" cannot be combined with a rule'],
    [job('cmd: x, schedule: ["@daily", {cron: "@daily", timezone: X}]'), 'schedule.1.timezone: unknown time zone'],
    [
      job('cmd: x, wait: 1h, metronome: {run: {placement: {constraint: []}}}'),
      'metronome.run.placement.constraint: unknown key',
    ],
    [app('cmd: x, ports: {h: 80}, health: {cmd: y, port: h}'), 'health.port: a check with "cmd" has no port'],
    [app('cmd: x, volumes: {d: {size: 1G, read_only: true}}'), 'volumes.d.read_only: a volume in the sandbox'],
    [app('image: x, volumes: {/d: {driver: nfs}}'), 'volumes./d: the volume of a driver needs "name"'],
    [pod('containers: {a: {cmd: x, volumes: {d: {driver: nfs, name: v}}}}'), 'It cannot have "driver"'],
    [pod('containers: {a: {cmd: x, ports: {h: 80}, health: {tcp: true, port: 81}}}'), 'has no port 81'],
    [pod('containers: {a: {cmd: x, ports: [80]}}'), 'containers.a.ports: the ports of a pod need names'],
    [pod('containers: {a: {image: x, args: [b]}}'), 'containers.a.args: in a pod, the arguments of an image'],
    [pod('containers: {a: {args: [b], entrypoint: e}}'), 'containers.a.entrypoint: in a pod'],
    [pod('containers: {a: {image: x, cmd: b, entrypoint: e}}'), 'containers.a.entrypoint: in a pod'],
    [pod('containers: {a: {image: x, entrypoint: ""}}'), 'containers.a.entrypoint: in a pod'],
    [pod('containers: {a: {cmd: x}}, marathon: {containers: [{name: a}, {name: a}]}'), 'containers.1: each entry'],
    [job('cmd: x, volumes: {d: 1G}'), 'volumes.d: a job can mount only'],
    [job('cmd: x, workdir: w'), 'workdir: must be an absolute path'],
    [job('cmd: x, error: "e-%q"'), 'error: "%q" is not a symbol'],
    [job('image: x, output: o'), 'output: with an image, an output file needs a shell command'],
    [{ kind: 'service', name: 'a' }, 'kind: must be project, app, pod or job'],
  ])('%j', (document, expected) => {
    expect(errorsOf(document)).toEqual([expect.stringContaining(expected)]);
  });

  it.each([
    ['instances: 2, ports: {h: 80}', /^$/],
    ['instances: 1, ports: {h: {container: 80, host: 81}}', /^$/],
    ['instances: 2, ports: {h: {container: 80, host: 81}}', /cannot have a fixed host port/],
    ['instances: 2, ports: {h: 80}, network: host', /cannot have a fixed host port/],
    ['instances: {min: 1, max: 2, cpu: 50%}, spread: rack', /cannot be spread/],
    ['instances: 2, unique: {by: rack, max: 2}', /^$/],
    ['instances: 3, unique: {by: rack, max: 2}', /cannot be spread/],
    ['instances: 3, where: {rack: "2"}', /^$/],
    ['role: "*"', /cannot have shared volumes/],
    ['name: web', /only the services of its project/],
    ['kind: job, nodes: 2', /a gang runs on several agents/],
  ])('of a service with a shared volume and {%s} match %s', (keys, expected) => {
    const service = { ...app('image: x, role: shop, volumes: {/d: {name: d}}'), name: 'shop/web' };
    expect(errorsOf({ ...service, ...parse(`{${keys}}`) }).join()).toMatch(expected);
  });

  it('include those of the schema and of the rules together', () => {
    const paths = checkDocuments([job('cmd: x'), app('cmd: x, mem: 1, helth: {}, role: a b, workdir: /w')]).map(
      ({ path }) => path,
    );
    expect(paths).toEqual([
      [1, 'mem'],
      [1, 'helth'],
      [1, 'workdir'],
      [1, 'role'],
    ]);
  });

  it('omit those that only follow from a misspelled key', () => {
    expect(errorsOf(app('imge: x, workdir: /w'))).toEqual(['imge: unknown key "imge". Did you mean "image"?']);
  });
});

describe('a file', () => {
  it('has several documents, whose scalars stay as they are written', () => {
    const text =
      'kind: app\nname: a\ncmd: true\nenv: {V: 1.10, Z: 0800, E: }\nx-note: {a: 1}\n---\n- {kind: job, name: a/b, args: [sleep, 010]}';
    expect(parseDefinitions(text, 'f').map(({ id, json, kind }) => [kind, id, json])).toEqual([
      ['app', '/a', { kind: 'app', name: 'a', cmd: 'true', env: { V: '1.10', Z: '0800', E: '' } }],
      ['job', 'a.b', { kind: 'job', name: 'a/b', args: ['sleep', '010'] }],
    ]);
  });

  it('has its local files inlined, also in a container named "files"', () => {
    const directory = mkdtempSync(join(tmpdir(), 'native-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    writeFileSync(join(directory, 'a.conf'), 'text');
    const text = '{kind: pod, name: p, containers: {files: {cmd: x, files: {a: {from: a.conf}}}}}';
    const [definition] = parseDefinitions(text, 'f', undefined, () => new FileInliner(directory));
    expect(definition?.json.containers).toEqual({ files: { cmd: 'x', files: { a: { content: 'text' } } } });
  });

  it.each([
    ['{name: a, cmd: x}', 'the key "kind" is missing'],
    ['{kind: app, id: a, cmd: x}', 'id: unknown key "id". Did you mean "name"?'],
    ['{id: g, apps: [{kind: app, name: a, cmd: x}]}', 'a group cannot contain a document with "kind"'],
    ['{kind: job, name: j, cmd: x, array: 1,5}', 'array: a comma ends a value'],
  ])('%s is refused', (text, message) => expect(() => parseDefinitions(text, 'f')).toThrow(message));

  it('is charged for the patterns in "where"', () => {
    const workOf = (selector: object) => measureJson({ where: { a: selector } }).work;
    expect(workOf({ matches: 'a{1000}' })).toBeGreaterThan(900);
    expect(workOf({ not: ['a'.repeat(1000)] })).toBeGreaterThan(900);
  });
});

describe('an update', () => {
  it('keeps the instance count, and resets every other omitted key', () => {
    const keys =
      'scope: s, aliases: [b], priority: 1, files: {a: {content: b}}, routes: [http://a.test], rollout: {canary: 1}';
    const existing = read(app(`image: x, instances: 3, ports: {h: 80}, ${keys}, marathon: {dependencies: [b]}`));
    expect(read(app('image: x'), { existing })).toEqual(read(app('image: x, instances: 3')));
  });

  it('turns "all" into a number only on request', () => {
    const existing = read(app('cmd: x, instances: all'));
    expect(read(app('cmd: y'), { existing })).toMatchObject({ allAgents: true });
    expect(toNativeDocument(read(app('cmd: x, instances: 2'), { existing }))).toMatchObject({ instances: 2 });
  });

  it('resets the omitted keys of a job', () => {
    const keys = 'scope: s, init: true, wait: 1h, array: 1-2, limits: {cpus: 1}, files: {a: {content: b}}, retries: 2';
    const existing = read(job(`image: {name: x, pull: always, pull_secret: a}, ${keys}`));
    const plain = job('image: {name: x, pull: always}');
    expect(read(plain, { existing })).toEqual(read(plain));
  });

  it("does not give an unchanged definition the caller's defaults", () => {
    const existing = read(app('cmd: x'));
    const defaults = { role: 'shop', user: 'alice' };
    expect(read(toNativeDocument(existing), { existing, defaults })).toEqual(existing);
    expect(read(app('cmd: x, role: shop'), { existing, defaults })).toMatchObject({ role: 'shop' });
  });

  it('keeps the stored order, secret keys and service ports of the settings that it leaves alone', () => {
    const existing = storedApp({
      cmd: 'x',
      constraints: [
        ['a', 'IS', 'b'],
        ['c', 'UNIQUE'],
        ['d', 'GROUP_BY'],
      ],
      secrets: { pw: { source: 'db' } },
      env: { A: { secret: 'pw' } },
      portDefinitions: [{ name: 'a', port: 10_001 }],
    });
    const document = toNativeDocument(existing);
    expect(document).toEqual(
      app('cmd: x, instances: 1, cpus: 1, env: {A: {secret: db}}, ports: {a: 0}, where: {a: b}, spread: d, unique: c'),
    );
    expect(read({ ...document, mem: '1G' }, { existing })).toEqual({ ...existing, mem: 1024 });
    const added = read({ ...document, ports: { b: 0, a: 0 } }, { existing }) as AppSpec;
    expect(added.portDefinitions.map(({ port }) => port)).toEqual([0, 10_001]);
    expect(read({ ...document, env: {} }, { existing })).toMatchObject({ env: {}, secrets: {} });
    const renamed = read({ ...document, env: { A: { secret: 'db' }, B: { secret: 'pw' } } }, { existing });
    expect(toNativeDocument(renamed)).toMatchObject({ env: { A: { secret: 'db' }, B: { secret: 'pw' } } });
  });

  it('keeps the meaning that an earlier release gave a cron expression', () => {
    const stored = valid(readJob({ id: 'j', run: { cmd: 'x' }, schedule: { cron: '0 0 */2 * 1' } }));
    const existing = { ...stored, schedules: stored.schedules.map(({ dialect: _, ...schedule }) => schedule) };
    const edited = read(
      { ...toNativeDocument(existing), schedule: { cron: '0 0 */2 * 1', enabled: false } },
      { existing },
    );
    expect(edited).toEqual({ ...existing, schedules: [{ ...existing.schedules[0], enabled: false }] });
  });

  it('keeps the Mesos semantics of an existing image, which the printed form shows', () => {
    const existing = storedApp({ container: { type: 'MESOS', docker: { image: 'x' } } });
    expect(toNativeDocument(existing)).toMatchObject({ marathon: { imageSemantics: 'mesos' } });
    expect(read(app('image: y'), { existing })).not.toHaveProperty('imageSemantics', 'docker');
  });
});

it.each([
  app(
    'image: x, instances: 2, mem: 1G, ports: {a: 80, b: {container: 53, host: 53, protocol: udp}}, health: {tcp: true, port: b}',
  ),
  app('image: x, instances: 1, health: {grace: unlimited}, restart: on-failure'),
  app(
    'image: x, instances: 1, health: {grace: unlimited}, marathon: {container: {docker: {parameters: [{key: health-retries, value: "2"}]}}}',
  ),
  app('image: x, instances: 1, health: {cmd: y, grace: unlimited}'),
  pod('instances: 1, containers: {a: {cmd: x, health: {cmd: y, grace: unlimited}}}, restart: never'),
  app('image: x, instances: 1, ports: [80], health: false, rollout: {min_ready: 50%, drain: 5s}'),
  app('image: x, instances: 1, ports: {a: 80, b: {container: 81, host: 0}}, network: overlay'),
  app(
    'image: x, role: r, instances: 1, volumes: {/a: {name: v, size: 1G}, /b: {name: v, size: 1G, read_only: true}, c: 1M}',
  ),
  app(
    'cmd: x, instances: 1, env: {__proto__: a, secret: b}, volumes: {d: {driver: ebs, name: v, options: {iops: "1"}}}',
  ),
  pod(
    'instances: all, containers: {a: {image: x, entrypoint: e, args: [b], volumes: {/t: {name: t}}}, b: {cmd: x, volumes: {t: {name: t}}}}',
  ),
  job('image: x, after: [a/b], retries: unlimited, timeout: 90m, wait: 1d, metronome: {run: {docker: {}}}'),
  job('cmd: x, schedule: ["@daily", {cron: "0 0 */2 * 1", name: b, overlap: forbid, catch_up: 1h}]'),
])('%j is printed as it was written', (document) => {
  expect(toNativeDocument(read(document))).toEqual(document);
  expectFaithfulDocument(read(document));
});
