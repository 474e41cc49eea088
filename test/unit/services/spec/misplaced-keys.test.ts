// In a document without `kind`, a known key in the wrong place is applied or refused, and never dropped.
import { expect, it } from 'vitest';
import { parseDefinitions } from '../../../../src/services/formats/parse-definitions.js';

function parse(text: string) {
  const warnings: string[] = [];
  const [definition] = parseDefinitions(text, 'f', (warning) => warnings.push(warning));
  return { json: JSON.parse(JSON.stringify(definition?.json)), warnings };
}

const job = (run: string, top = '') => `{id: j, run: {cmd: x, ${run}}, ${top}}`;
const pod = (top: string, own = '') =>
  `{id: p, containers: [{name: c, exec: {command: {shell: x}}, resources: {}, ${own}}], ${top}}`;
const SSD = 'placement: {constraints: [{attribute: disk, operator: IS, value: ssd}]}';

it.each([
  [job('where: {disk: ssd}'), job(SSD)],
  [job('', 'where: {disk: ssd}'), job(SSD)],
  [job('constraints: [[disk, IS, ssd]]'), job(SSD)],
  [job('', 'constraints: [[disk, IS, ssd]]'), job(SSD)],
  [job('fetch: [{uri: /a}]'), job('artifacts: [{uri: /a}]')],
  [job('', 'image: 1.10, retries: 2'), job('image: "1.10", retries: 2')],
  [job('schedule: {cron: "@daily"}'), job('', 'schedule: {cron: "@daily"}')],
  [pod('constraints: [[disk, IS, ssd]]'), pod('where: {disk: ssd}')],
  [pod('grace: 1m'), pod('', 'lifecycle: {killGracePeriodSeconds: 60}')],
  [pod('grace: 1m', 'grace: 5s'), pod('', 'lifecycle: {killGracePeriodSeconds: 5}')],
  [pod('killSelection: OLDEST_FIRST'), pod('scheduling: {killSelection: OLDEST_FIRST}')],
  [pod('', 'mem: 1G'), pod('').replace('resources: {}', 'resources: {mem: 1024}')],
  ['{id: a, cmd: x, artifacts: [{uri: /a}]}', '{id: a, cmd: x, fetch: [{uri: /a}]}'],
])('%s means %s', (misplaced, proper) => {
  expect(parse(misplaced)).toEqual({ json: parse(proper).json, warnings: [] });
});

it.each([
  [job('', 'instances: 2'), '"instances" would have no effect here: it is a key of an app, or of a pod'],
  [job('image: a', 'image: b'), '"image" would have no effect here'],
  [job('ports: {http: 80}'), '"ports" would have no effect here'],
  [pod('', 'workdir: /w'), '"workdir" would have no effect here'],
  [pod('', 'grace: 1s, lifecycle: {killGracePeriodSeconds: 2}'), 'cannot be combined with its long form "lifecycle"'],
  ['{id: a, cmd: x, retries: 2}', 'it is a key of the "run" of a job'],
  ['{id: a, cmd: x, privileged: true}', 'it is a key of "docker"'],
  ['{id: a, cmd: x, marathon: {executor: e}}', 'it is a key of a document with "kind"'],
  ['{id: g, role: shop, apps: []}', '"role" would have no effect here'],
])('%s is refused', (text, message) => expect(() => parse(text)).toThrow(message));

it('reports an error in a moved key at the line of that key', () => {
  expect(() => parse('id: j\nrun: {cmd: x}\nmem: lots')).toThrow('f line 3, column 1: "lots" is not a size');
  expect(() => parse('id: j\nrun: {cmd: x}\nwhere: {a: "b c"}')).toThrow('f line 3, column 1: the value of IS');
});

it('only warns about unknown and descriptive keys', () => {
  expect(parse('{id: a, cmd: x, kind: service, description: d, maintainer: m}').warnings).toHaveLength(3);
});
