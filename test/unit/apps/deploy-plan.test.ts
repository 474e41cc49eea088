/** What `app deploy` reports and sends for a definition that was deployed before. */

import { expect, test } from 'vitest';
import { normalizeJobDefinition } from '../../../src/services/formats/metronome/normalize-job.js';
import { parseDefinitions } from '../../../src/services/formats/parse-definitions.js';
import type { JobSpec } from '../../../src/services/spec/job-spec.js';
import { reportOf } from './fixtures.js';
import { planOf } from './plan-fixture.js';

const LABELS = { 'mesoctl.port-variables': 'container' };
const SHORT = { image: 'web:1', ports: { http: 8000 } };

function longForm(mapping: object = {}) {
  const portMappings = [{ name: 'http', containerPort: 8000, ...mapping }];
  return {
    container: { type: 'MESOS', docker: { image: 'web:1' }, portMappings },
    networks: [{ mode: 'container/bridge' }],
  };
}

function plan(written: object, stored: object = {}) {
  const [definition] = parseDefinitions(JSON.stringify({ id: 'web', cmd: './serve', ...written }), 'web.json');
  const report = reportOf(longForm({ servicePort: 10_001, ...stored }));
  const { spec, summary: text } = planOf(definition?.source.value, { app: report });
  return { text, hasLabels: JSON.stringify(spec).includes('mesoctl.port-variables') };
}

test('an unchanged file changes nothing, whichever release deployed it', () => {
  expect(plan(SHORT).text).toBe('no changes.');
  expect(plan(SHORT, { labels: LABELS }).text).toBe('no changes.');
});

test('a file that only scales the app keeps its tasks and their port variables', () => {
  expect(plan({ ...SHORT, instances: 3 })).toEqual({ text: 'instances 1 -> 3.', hasLabels: false });
});

test.each([
  ['a new image', { ...SHORT, image: 'web:2' }],
  ['a label that the user wrote', longForm({ labels: LABELS })],
])('%s replaces the tasks and gives them the new port variables', (_, written) => {
  expect(plan(written)).toEqual({ text: expect.stringContaining('Restarts 1 instance'), hasLabels: true });
});

test('a file that relies on the defaults of its account changes nothing when it is deployed again', () => {
  const defaults = { role: 'a', user: 'team-a' };
  const [definition] = parseDefinitions(JSON.stringify({ id: 'web', cmd: './serve', ...longForm() }), 'web.json');
  const app = reportOf({ ...longForm(), ...defaults });
  expect(planOf(definition?.json, { app, defaults })).toMatchObject({ summary: 'no changes.', change: 'none' });

  const job = { id: 'report', run: { cmd: 'true' } };
  const before = normalizeJobDefinition({ ...job, run: { ...job.run, ...defaults } }, 0) as JobSpec;
  expect(normalizeJobDefinition(job, 0, { before, defaults })).toEqual(before);
  // The scheduler keeps the role of a job whose definition names none, for every account.
  expect(normalizeJobDefinition(job, 0, { before })).toMatchObject({ run: { role: 'a' } });
});
