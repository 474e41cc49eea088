import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { MesoError } from '../../../src/base/error.js';
import { readApp } from '../../../src/services/formats/marathon/read-app.js';
import { readPod } from '../../../src/services/formats/marathon/read-pod.js';
import { readJob } from '../../../src/services/formats/metronome/read-job.js';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';

const sample = (name: string): string => readFileSync(new URL(`../../fixtures/apps/${name}`, import.meta.url), 'utf8');

/** Returns the validation errors for `text`, one per line of the error message. */
function validationErrors(text: string): string[] {
  try {
    parseDefinitions(text, 'web.yaml');
  } catch (error) {
    if (error instanceof MesoError && error.code === 'BAD_INPUT') return error.message.split('\n');
    throw error;
  }
  return [];
}

describe('app and job definition files', () => {
  test.each(['\uFEFF---\n', '---\n\uFEFF', '\uFEFF# the second\r\n---\r\n'])(
    'may have a byte order mark before each document: %j',
    (between) => {
      const text = `id: a\ncmd: one\n${between}id: b\ncmd: two\n`;
      expect(parseDefinitions(text, 'web.yaml').map(({ json }) => json)).toEqual([
        { id: '/a', cmd: 'one' },
        { id: '/b', cmd: 'two' },
      ]);
    },
  );

  test('expand short forms and keep number-like environment values as strings', () => {
    const [web, report] = parseDefinitions(sample('web.yaml'), 'web.yaml');
    expect(web?.json).toEqual({
      id: '/shop/web',
      cmd: './serve --port $PORT_HTTP',
      instances: 3,
      mem: 256,
      env: { MODE: '0800', VERSION: '1.10', GREETING: 'Grüße; 5 > 3', EMPTY: '' },
      portDefinitions: [
        { name: 'http', port: 0 },
        { name: 'admin', port: 9000 },
      ],
      requirePorts: true,
      constraints: [
        ['rack', 'GROUP_BY'],
        ['disk', 'IS', 'ssd'],
      ],
      healthChecks: [
        {
          protocol: 'HTTP',
          path: '/health',
          portIndex: 0,
          intervalSeconds: 10,
          gracePeriodSeconds: 60,
          maxConsecutiveFailures: 3,
        },
      ],
      rollout: { canary: 1, minHealthySeconds: 10, deadlineSeconds: 600, onFailure: 'rollback' },
    });
    expect(readJob(report?.json)).toMatchObject({
      id: 'report',
      run: { cmd: './report', mem: 1024, retries: 3, timeoutSeconds: 7200 },
      schedules: [
        {
          id: 'default',
          cron: '0 2 * * *',
          timezone: 'Europe/Berlin',
          concurrencyPolicy: 'FORBID',
          startingDeadlineSeconds: 3600,
        },
      ],
    });
  });

  test('may contain a Marathon group, whose apps inherit its dependencies', () => {
    const definitions = parseDefinitions(sample('group.json'), 'group.json');
    expect(definitions.map(({ id, json }) => [id, json.dependencies])).toEqual([
      ['/shop/data/db', undefined],
      ['/shop/front/web', ['/shop/data']],
    ]);
  });

  test('tolerate CRLF, non-breaking spaces, empty documents and loosely typed values', () => {
    const text = sample('web.yaml');
    const read = (source: string) =>
      parseDefinitions(source, 'web.yaml').map(({ at, id, json, kind }) => ({ at, id, json, kind }));
    const clean = read(text);
    expect(read(text.replaceAll('\n', '\r\n'))).toEqual(clean);
    expect(read(text.replaceAll(': ', ':\u00A0'))).toEqual(clean);
    expect(read(`${text}\n---\n`)).toEqual(clean);
    const [app] = parseDefinitions('{"id": " web ", "cmd": "x", "cpus": "0.5", "env": {"A": null}}', 'web.json');
    expect(app?.json).toMatchObject({ id: '/web', cpus: 0.5, env: { A: '' } });
  });

  test('yield the same spec when an expanded definition is read again', () => {
    const [web] = parseDefinitions(sample('web.yaml'), 'web.yaml');
    const [again] = parseDefinitions(JSON.stringify(web?.json), 'again.json');
    const spec = readApp(web?.json, { isPartial: false });
    expect(spec).toMatchObject({ rollout: { canary: 1 } });
    expect(readApp(again?.json, { isPartial: false })).toEqual(spec);
  });

  test('put an image with ports on the bridge network', () => {
    const [nginx] = parseDefinitions('{id: web, image: nginx, ports: {http: 80}}', 'web.yaml');
    expect(nginx?.json).toMatchObject({
      networks: [{ mode: 'container/bridge' }],
      container: { type: 'MESOS', docker: { image: 'nginx' }, portMappings: [{ name: 'http', containerPort: 80 }] },
    });
  });

  test('report an unknown key with its position and the closest known key', () => {
    expect(validationErrors('id: web\ncmd: x\nmemory: 64\n')).toEqual([
      'web.yaml line 3, column 1: unknown key "memory". Did you mean "mem"?',
    ]);
    expect(validationErrors('id: web\ncmd: x\nhealth: {http: /, intervall: 3}')).toEqual([
      'web.yaml line 3, column 19: unknown key "intervall". Did you mean "interval"?',
    ]);
  });

  test.each([
    ['id: web\ncmd: x\nmem: lots\n', /line 3, column 1: "lots" is not a size/],
    ['id: web\ncmd: x\ninstances: two\n', /line 3, column 1: must be a number/],
    [
      'id: web\ncmd: x\nspread: rack\nconstraints: []\n',
      /line 3, column 1: cannot be combined with its long form "constraints"/,
    ],
    ['id: web\ncmd: x\nwhere: {disk: "a b"}\n', /line 3, column 1: the value of IS may contain only/],
    ['id: web\ncmd: x\nhealth: {http: /, port: web}\n', /line 3, column 1: the app has no port named "web"/],
    ['id: web\ncmd: x\n---\nid: db\n', /line 4, column 1: an app needs "cmd" or "args"/],
    ['id: web\ncmd: "x\n', /line 2|line 3/],
    ['id: web\nid: web\n', /line 2, column 1: /],
    ['id: web\ncontainers: []\n', /line 2, column 1: must have 1 or more items/],
    ['id: web\ncontainers:\n- {name: a, resources: {}, cmd: x}\n', /line 3, column 28: unknown key "cmd"/],
    ['id: web\ncontainers:\n- {name: a, resources: {}}\n', /line 3, column 3: a container needs "exec"/],
    [
      'id: web\nwhere: {a: "b c"}\ncontainers: [{name: a, resources: {}, image: {id: x}}]\n',
      /line 2, column 1: the value of IS/,
    ],
    ['id: job\nrun: {cmd: x}\nschedule: {cron: "* * * * *", zone: UTC}\n', /line 3, column 31: unknown key "zone"/],
    ['hello', /line 1, column 1: expected an object that defines an app/],
    ['a: *b', /line 1/],
  ])('report the position of the error in %j', (text, words) => {
    expect(validationErrors(text)).toEqual([expect.stringMatching(words)]);
  });

  test('expand the short forms of a pod, which inherits the dependencies of its group', () => {
    const text = `
      id: shop
      dependencies: [/db]
      pods:
        - id: web
          scaling: {kind: fixed, instances: 2}
          spread: rack
          rollout: {deadline: 10m}
          environment: {MODE: 0800}
          containers: [{name: a, image: {id: nginx}, resources: {cpus: 0.5, mem: 1G}}]`;
    const [web] = parseDefinitions(text, 'web.yaml');
    expect(web).toMatchObject({ kind: 'app', id: '/shop/web', json: { instances: 2 } });
    expect(readPod(web?.json)).toMatchObject({
      instances: 2,
      mem: 1056,
      env: { MODE: '0800' },
      dependencies: ['/db'],
      constraints: [['rack', 'GROUP_BY']],
      rollout: { deadlineSeconds: 600 },
    });
  });

  test('report all validation errors at once', () => {
    expect(validationErrors('- {id: a, cmd: x, cpu: 1}\n- {id: b, cmd: x, mem: -1}\n')).toHaveLength(2);
  });
});

describe('large files and aliases', () => {
  const lines = (count: number, line: (at: number) => string) =>
    Array.from({ length: count }, (_, at) => line(at)).join('\n');

  // In quadratic time this takes many minutes.
  test('reads 30,000 variables that YAML parses as numbers', () => {
    const [app] = parseDefinitions(`id: a\ncmd: x\nenv:\n${lines(30_000, (at) => `  V${at}: 0${at}`)}`, 'web.yaml');
    expect(app?.json.env).toMatchObject({ V0: '00', V29999: '029999' });
  });

  test('accepts one anchor that 101 apps merge, and reads its values as they are written', () => {
    const apps = lines(101, (at) => `  - {<<: *base, id: a${at}}`);
    const read = parseDefinitions(`id: g\nx-base: &base {cmd: x, env: {V: 1.10}}\napps:\n${apps}`, 'web.yaml');
    expect(read).toHaveLength(101);
    expect(read[100]?.json).toMatchObject({ id: '/g/a100', env: { V: '1.10' } });
  });

  test.each([
    ['nested lists', `x-0: &a0 [x]\n${lines(30, (at) => `x-${at + 1}: &a${at + 1} [*a${at}, *a${at}]`)}`],
    ['nested merges', `x-0: &a0 {}\n${lines(30, (at) => `x-${at + 1}: &a${at + 1} {<<: [*a${at}, *a${at}]}`)}`],
    ['one long text', `x-0: &a ${'x'.repeat(100_000)}\nargs:\n${lines(2_000, () => '  - *a')}`],
  ])('refuses an expansion bomb of %s', (_, text) => {
    expect(validationErrors(text)).toEqual([expect.stringContaining('web.yaml: its aliases expand to too much data')]);
  });

  test('still refuses a key that is written twice', () => {
    expect(validationErrors('id: a\nenv: {A: x, A: y}')).toEqual([
      'web.yaml line 2, column 13: Map keys must be unique',
    ]);
  });
});

test.each([
  ['cmd: x', 'the key "id" is missing'],
  ['id: a\ncontainers: [{name: a}]', 'the key "containers.0.resources" is missing'],
  ['services:\n  web: {image: nginx}', 'this is a Docker Compose file'],
  ['apiVersion: apps/v1\nkind: Deployment', 'this is a Kubernetes manifest'],
])('the error for %j names the missing key or the format', (text, message) => {
  expect(validationErrors(text)).toEqual([expect.stringContaining(message)]);
});

test.each([
  ['kind: app\nname: a\ncmd: x\nenv:\n  PGHOST: {{ db_host }}', 'line 5, column 11: "{{" starts a template'],
  ['id: a\ncmd: {{ bin }}/serve', 'line 2, column 6: "{{" starts a template'],
  ['// The shop.\n{\n  "id": "a",\n  "cmd": "x"\n}', 'line 1, column 1: "//" does not start a comment'],
  ['{\n  // The name.\n  "id": "a",\n  "cmd": "x"\n}', 'line 2, column 3: "//" does not start a comment'],
  ['{\n  "id": "a", //name\n  "cmd": "x"\n}', 'line 2, column 14: "//" does not start a comment'],
  ['id: a\ncmd: x\nuris: [a]\nfetch: [{uri: b}]', '"uris" cannot be combined with "fetch"'],
  ['id: a\nx-a: {{ b }}\nlabels: {//c: "{{ d }}", "// e": f}', 'an app needs "cmd" or "args"'],
])('the error for %j names its cause, without a Node warning', (text, message) => {
  const emitWarning = vi.spyOn(process, 'emitWarning');
  onTestFinished(() => emitWarning.mockRestore());
  expect(validationErrors(text)).toEqual([expect.stringContaining(message)]);
  expect(emitWarning).not.toHaveBeenCalled();
});

test('rejects array indexes that a comma in a flow mapping would cut off', () => {
  expect(validationErrors('id: a\nrun: {cmd: x, array: 1,10-20:5}')).toEqual([
    expect.stringMatching(/line 2.*quote the indexes/),
  ]);
  for (const run of [' {array: "1,5", cmd: x}', ' {cmd: x, array: 5}', '\n  cmd: x\n  array: 1,5'])
    expect(validationErrors(`id: a\nrun:${run}`)).toEqual([]);
});
