/** What `app deploy` sends for an app whose short-form ports an earlier release expanded without labels. */
import { expect, test } from 'vitest';
import { present } from '../../../src/base/assert.js';
import { readDefinitions } from '../../../src/cli/app/definition-files.js';
import { planOf } from '../../../src/cli/app/deploy-plan.js';
import { reportOf } from './fixtures.js';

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
  const [definition] = readDefinitions(JSON.stringify({ id: 'web', cmd: './serve', ...written }), 'web.json');
  const report = reportOf(longForm({ servicePort: 10_001, ...stored }));
  const found = { definition: present(definition, 'the file has an app'), file: 'web.json' };
  const { json, text } = planOf(found, new Map([['/web', report]]));
  return { text, hasLabels: JSON.stringify(json).includes('mesoctl.port-variables') };
}

test('an unchanged file changes nothing, whichever release deployed it', () => {
  expect(plan(SHORT).text).toBe('nothing changes.');
  expect(plan(SHORT, { labels: LABELS }).text).toBe('nothing changes.');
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
