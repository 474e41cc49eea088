/** The short forms of the web UI's editor read and write the text of a definition. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';
import { submitJobCommand } from '../../../src/views/web/pages/editor/editor-commands.js';
import { readForm, writeForm } from '../../../src/views/web/pages/editor/form-text.js';
import { buildTemplate } from '../../../src/views/web/pages/editor/templates.js';

const APP = `# The shop.
kind: app
name: web
image:
  name: shop:1 # Pinned.
  pull: always

ports: { http: { container: 80, host: 31080 } }
routes:
  - { url: https://shop.test/api, strip_path: true }
env:
  # Not a number.
  MODE: 010
  VERSION: 1.10
  KEY: { secret: key }
volumes:
  /data: { size: 1G, name: old }
labels: { id: 12345678901234567890, mask: 0x1F }
`;
const TRICKY = [
  'no',
  'On',
  '010',
  '1e3',
  'e3',
  '1_000',
  '1:30',
  '~',
  'null',
  '',
  ' a ',
  'a: b',
  'a:',
  'a #b',
  `"it's"`,
];
const HOSTILE = [
  'a\nrole: other',
  '{secret: x}',
  '*a',
  '!!js/x',
  '---',
  '<<',
  '\u00A0',
  '\u202E\0',
  'a\r\n',
  '2027-01-05',
];

test('a variable keeps its text for the master and for readers of YAML 1.1', async () => {
  const check = (value: string) => {
    for (const origin of ['kind: app\nname: a\ncmd: x\n', '{ kind: app, name: a, cmd: x, env: { B: c } }']) {
      const variables = [{ id: 0, name: 'NO', value, isSecret: false }];
      const text = writeForm(origin, { variables });
      const expected = { kind: 'app', name: 'a', cmd: 'x', env: { NO: value } };
      expect(parse(text, { version: '1.1' })).toEqual(expected);
      expect(readForm(text, 'app').values.variables).toEqual(variables);
      if (!value.includes('\0')) expect(parseDefinitions(text, 'form')[0]?.source.value).toEqual(expected);
    }
  };
  for (const value of [...TRICKY, ...HOSTILE]) check(value);
  await fc.assert(fc.property(fc.string(), check));
});

test('a change keeps comments, nested settings, other keys and the spelling of other values', () => {
  const { variables = [] } = readForm(APP, 'app').values;
  const changed = writeForm(APP, {
    image: 'shop:2',
    port: '8080',
    url: 'https://new.test/api',
    volume: { path: '/data', size: '2G' },
    variables: variables.map((row) => (row.name === 'KEY' ? { ...row, value: 'other' } : row)),
  });
  const replacements = [
    ['shop:1', 'shop:2'],
    ['container: 80', 'container: 8080'],
    ['shop.test', 'new.test'],
    ['1G', '2G'],
    ['secret: key', 'secret: other'],
  ] as const;
  expect(changed).toBe(replacements.reduce((text, [from, to]) => text.replace(from, to), APP));
});

test('the form sets and removes the protection of a volume, and keeps its other keys', () => {
  const volume = { path: '/data', size: '1G' };
  const fresh = writeForm('kind: app\n', { volume: { ...volume, isProtected: true } });
  expect(parse(fresh).volumes).toEqual({ '/data': { size: '1G', protect: true } });
  const existing = writeForm(APP, { volume: { ...volume, isProtected: true } });
  expect(readForm(existing, 'app').values.volume).toEqual({ ...volume, isProtected: true });
  expect(writeForm(existing, { volume })).toBe(APP);
});

test('an empty field removes its key, and a repeated variable is left for the review to reject', () => {
  const cleared = writeForm(APP, { port: '', url: ' ', variables: [], volume: { path: '', size: '1G' } });
  expect(Object.keys(parse(cleared))).toEqual(['kind', 'name', 'image', 'labels']);
  const variables = ['a', 'b'].map((value, id) => ({ id, name: 'A', value, isSecret: false }));
  expect(() => parseDefinitions(writeForm(APP, { variables }), 'form')).toThrow(/line \d+/);
});

test.each([
  ['app', 'port', 'ports: { a: 1, b: 2 }'],
  ['app', 'url', 'routes: [{ listen: 5432 }]'],
  ['app', 'instances', 'instances: { min: 1, max: 3, cpu: 70% }'],
  ['app', 'volume', 'volumes: { /a: { host: /srv } }'],
  ['app', 'variables', 'env: { A: [b] }'],
  ['job', 'command', 'args: [a]'],
  ['job', 'arraySize', 'array: 0-99%5'],
  ['job', 'schedule', 'schedule: [a, b]'],
] as const)('in the %s form, only the field %s is unavailable for `%s`', (kind, field, line) => {
  const all = Object.keys(readForm(`kind: ${kind}`, kind).values);
  expect(Object.keys(readForm(`kind: ${kind}\n${line}`, kind).values)).toEqual(all.filter((name) => name !== field));
});

test.each([
  ['invalid', 'kind: app\nname: [a'],
  ['invalid', 'kind: app\n---\nkind: app'],
  ['project', 'services: { web: { image: a } }'],
  ['other-format', 'id: a'],
  ['anchors', 'kind: app\nimage: &a b\nlabels: { image: *a }'],
  ['too-large', `kind: app\ncmd: ${'x'.repeat(200_000)}`],
])('the form has no values for a text with the obstacle %s', (obstacle, text) => {
  expect(readForm(text, 'app')).toEqual(expect.objectContaining({ obstacle, values: {} }));
});

test('the template names a role only for an account that has no default role', () => {
  expect(parse(buildTemplate('app', ['shop', 'shop/%']))).not.toHaveProperty('role');
  expect(parse(buildTemplate('app', ['shop', 'blog']))).toMatchObject({ name: 'shop/hello', role: 'shop' });
});

test('a job that flags cannot express is submitted through its file', () => {
  const commandOf = (keys: string) => submitJobCommand(readForm(`{ kind: job, name: a, cmd: x, ${keys} }`, 'job'));
  expect(commandOf('retries: 2')).toBe('mesoctl app deploy FILE && mesoctl job run a --detach');
  expect(commandOf('after: b')).toBe('mesoctl app deploy FILE');
  expect(commandOf('schedule: { cron: "@daily", timezone: Asia/Tokyo }')).toBe('mesoctl app deploy FILE');
});
