// `project convert` prints a `healthcheck` with native keys, and the printed document restarts nothing.
import { expect, test } from 'vitest';
import { withImageCheckKey, withoutImageCheckKey } from '../../../src/services/formats/native/image-check.js';
import { submitDocuments } from '../../../src/views/operations/submit-documents.js';
import { errorsOf, read } from '../services/spec/native/documents.js';
import { convertFile, writeProject } from './compose-directory.js';

const APP = { kind: 'app', name: 'web', image: 'nginx' };
const convert = (keys: string) => convertFile(writeProject(`services: {web: {image: nginx, init: true, ${keys}}}`));
const webOf = ({ services }: Record<string, unknown>) => ({ ...APP, ...(services as { web: object }).web });

test.each([
  ['{test: a || b}', { cmd: 'a || b' }],
  [
    '{test: [CMD, up, a b], start_interval: 1100ms, retries: 2, interval: 90s, timeout: 1m, start_period: 1m}',
    { args: ['up', 'a b'], interval: '90s', timeout: '1m', start_interval: '1.1s', failures: 2 },
  ],
  ['{start_period: 1m}, x-mesoctl: {health: {cmd: up}}', { grace: '1m' }],
  ['{disable: true}, x-mesoctl: {health: {cmd: up}}', false],
])('healthcheck: %s', async (keys, image_check) => {
  const { document, source } = await convert(`healthcheck: ${keys}`);
  const printed = withImageCheckKey(document);
  expect(webOf(printed)).toHaveProperty('image_check', image_check);
  expect(webOf(printed)).not.toHaveProperty('marathon');
  expect(read(webOf(printed))).toEqual(read(webOf(document)));
  // The scheduler of 0.3.0 does not know the key.
  const { sent } = await submitDocuments([{ ...source, value: printed }], async (sent) => ({ sent, warnings: [] }));
  expect(sent).toEqual([document]);
});

test('image_check in x-mesoctl replaces the healthcheck', async () => {
  const { document } = await convert('healthcheck: {test: a}, x-mesoctl: {image_check: {cmd: b, grace: 1m}}');
  expect(read(webOf(document))).toEqual(
    read({ ...webOf(document), health: undefined, marathon: undefined, image_check: { cmd: 'b', grace: '1m' } }),
  );
});

test.each([{ 'health-interval': '5s' }, { label: 'a=b', 'health-cmd': 'up' }, { 'no-healthcheck': 'false' }])(
  'keeps the parameters %j, which the key would change',
  (values) => {
    const parameters = Object.entries(values).map(([key, value]) => ({ key, value }));
    const document = { ...APP, marathon: { container: { docker: { parameters } } } };
    expect(withImageCheckKey(document)).toEqual(document);
  },
);

test('a request means the same as the key, whatever the types of its scalars', () => {
  const document = { ...APP, image_check: { args: ['sleep', 1], cmd: null, failures: '03', grace: 0, timeout: null } };
  expect(read(withoutImageCheckKey(document))).toEqual(read(document));
});

test.each([
  { image: undefined, cmd: 'serve', image_check: { cmd: 'up' } },
  { image_check: { cmd: 'up', args: ['up'] } },
  { health: false, image_check: { cmd: 'up' } },
  { health: { grace: 'unlimited' }, image_check: { grace: '1m' } },
  { kind: 'job', image_check: { cmd: 'up' } },
])('refuses %j', (keys) => {
  expect(errorsOf({ ...APP, ...keys })).toEqual([expect.stringMatching(/^image_check: /)]);
});
