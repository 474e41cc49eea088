// A native document does not pass through Marathon's and Metronome's schemas, but has the same limits.
import { expect, it } from 'vitest';
import { errorsOf } from './documents.js';

const LONG = 'x'.repeat(1025);
const app = (keys: object) => ({ kind: 'app', name: 'web', cmd: 'serve', ...keys });
const job = (keys: object) => app({ kind: 'job', ...keys });
const pod = (keys: object) => ({ kind: 'pod', name: 'web', containers: { a: { cmd: 'serve', ...keys } } });

it.each([
  ['volumes./', app({ volumes: { '/': '1G' } })],
  ['marathon.container.docker.image', app({ marathon: { container: { docker: {} } } })],
  ['containers.a.image', pod({ image: LONG })],
  ['containers.a.volumes./v.name', pod({ volumes: { '/v': { name: 'A_' } } })],
  ['name', job({ name: 'A_' })],
  ['after.0', job({ after: ['A_'] })],
  ['cpus', job({ cpus: 0 })],
  ['wait', job({ wait: '0s' })],
  ['metronome.run.docker.image', job({ metronome: { run: { docker: {} } } })],
])('refuses an invalid %s', (path, document) => {
  expect(errorsOf(document).map((error) => error.split(': ')[0])).toEqual([path]);
});
