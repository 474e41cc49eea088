/** The YAML that the views show must be the whole definition: deploying it yields the stored app or job again. */

import { expect, test } from 'vitest';
import type { AppReport } from '../../../src/services/api/reports.js';
import { readAppOrPod } from '../../../src/services/spec/apps/read-pod.js';
import { normalizeJobDefinition } from '../../../src/services/spec/jobs/normalize-job.js';
import { readJob } from '../../../src/services/spec/jobs/read-job.js';
import type { SpecErrors } from '../../../src/services/spec/spec-errors.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import { formatAppDefinition, formatJobDefinition } from '../../../src/views/fields/services/definition.js';
import { parseDefinitions } from '../../../src/views/operations/parse-definitions.js';
import { deployDefinition } from '../../../src/views/web-backend/operations/definitions.js';
import type { BrowserClientContext } from '../../../src/views/web-backend/subscriptions/subscription.js';
import { FULL_APPS, FULL_JOBS } from '../../upgrade/full-definitions.js';
import { planOf } from './plan-fixture.js';

function valid<Spec extends object>(spec: Spec | SpecErrors): Spec {
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

const parse = (yaml: string) => parseDefinitions(yaml, 'shown.yaml')[0]?.json ?? {};
const IMAGE = { image: 'db:1', shm_size: 64, entrypoint: '', ulimits: { nofile: 512 }, cap_add: ['NET_ADMIN'] };

test.each([...FULL_APPS, { id: '/plain', cmd: 'true' }, parse(JSON.stringify({ id: '/image', ...IMAGE }))])(
  'the YAML of app $id is read back unchanged',
  (json) => {
    const spec = valid(readAppOrPod(json, { isPartial: false }));
    expect(valid(readAppOrPod(parse(formatAppDefinition(spec)), { isPartial: false, existing: spec }))).toEqual(spec);
  },
);

test.each([...FULL_JOBS, { id: 'image', run: { ...IMAGE, cmd: 'true' } }])(
  'the YAML of job $id is read back unchanged',
  (json) => {
    const spec = valid(readJob(json));
    expect(valid(readJob(parse(formatJobDefinition(spec))))).toEqual(spec);
  },
);

const ODD_TEXTS = {
  id: '/odd',
  cmd: 'a\u00A0b',
  env: { A: '010', B: '', C: 'null' },
  files: { a: { content: ' a\r\n\n' } },
};

test.each([...FULL_APPS, ODD_TEXTS])('the plan for the YAML of app $id has no changes', (json) => {
  const spec = valid(readAppOrPod(json, { isPartial: false }));
  const report = { spec, state: 'running', deployments: [], outdated: 0, ready: 0, wanted: 0 } as unknown as AppReport;
  expect(planOf(parse(formatAppDefinition(spec)), { app: report })).toMatchObject({ change: 'none', spec });
});

test.each(FULL_JOBS)('the plan for the YAML of job $id has no changes', (json) => {
  const spec = JSON.parse(JSON.stringify(valid(normalizeJobDefinition(json, 0))));
  const job = { spec, version: '1' };
  expect(planOf(parse(formatJobDefinition(spec)), { job })).toMatchObject({ change: 'none' });
});

function previewAs(level: string | undefined, text: string) {
  const client = { callExtension: async () => ({ whoami: { principal: 'ann', level } }) };
  const request = { ask: 'deploy', kind: 'job', text, isDryRun: true, force: false } as const;
  return deployDefinition({ client } as unknown as BrowserClientContext, request);
}

test.each([
  ['VIEW', 'NOT_ALLOWED'],
  ['FRAMEWORK', 'NOT_ALLOWED'],
  ['ADMIN', 'BAD_INPUT'],
  [undefined, 'BAD_INPUT'],
])('the editor checks the level %s before it parses invalid YAML', async (level, code) => {
  await expect(previewAs(level, '[')).rejects.toMatchObject({ code });
});

test.each([
  ['too large for the editor', `id: a\nargs: [${'a,'.repeat(10_000)}]`],
  ['aliases expand to too much data', `a: &a [${'a,'.repeat(100)}]\nb: [${'*a,'.repeat(100)}]`],
  // The lines of a file do not count, so this text reaches a later check.
  ['expected a job', `id: a\ncmd: a\nfiles:\n  a:\n    content: |\n${'      a\n'.repeat(21_000)}`],
])('the editor rejects a text before it queries the scheduler: %s', async (message, text) => {
  await expect(previewAs('OPERATE', text)).rejects.toThrow(message);
});

test('a constraint is written on one line, and its value is quoted where necessary', () => {
  const spec = valid(
    readAppOrPod({ id: '/a', cmd: 'true', constraints: [['rack', 'LIKE', '[a,b]']] }, { isPartial: false }),
  );
  expect(formatAppDefinition(spec)).toContain('- [ rack, LIKE, "[a,b]" ]');
});
