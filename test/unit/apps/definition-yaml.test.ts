/** The YAML that the views show must be the whole definition: deploying it yields the stored app or job again. */

import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { readAppOrPod } from '../../../src/services/formats/marathon/read-pod.js';
import { normalizeJobDefinition } from '../../../src/services/formats/metronome/normalize-job.js';
import { toNativeDocument } from '../../../src/services/formats/native/print-document.js';
import { readNativeDocument } from '../../../src/services/formats/native/read-document.js';
import { isSpecErrors, type SpecErrors } from '../../../src/services/spec/spec-errors.js';
import { workloadPlacementFields } from '../../../src/views/fields/details/workload.js';
import { formatDefinition } from '../../../src/views/fields/services/definition.js';
import { DEFINITION_REQUESTS } from '../../../src/views/web-backend/operations/definitions.js';
import type { BrowserClientContext } from '../../../src/views/web-backend/subscriptions/subscription.js';
import { FULL_APPS, FULL_JOBS } from '../../upgrade/full-definitions.js';

function valid<Spec extends object>(spec: Spec | SpecErrors): Spec {
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

const ODD_TEXTS = {
  id: '/odd',
  cmd: 'a\u00A0b',
  env: { A: '010', B: '', C: 'null' },
  files: { a: { content: ' a\r\n\n' } },
};

test.each([
  ...[...FULL_APPS, ODD_TEXTS, { id: '/plain', cmd: 'true' }].map((json) =>
    valid(readAppOrPod(json, { isPartial: false })),
  ),
  ...FULL_JOBS.map((json) => valid(normalizeJobDefinition(json, 0))),
])('the YAML of $id is a native document that is read back unchanged', (spec) => {
  const shown = parse(formatDefinition(spec));
  expect(shown).toEqual(toNativeDocument(spec));
  expect(valid(readNativeDocument(shown, { existing: spec }))).toEqual(spec);
});

async function previewAs(level: string | undefined, text: string) {
  const client = { callExtension: async () => ({ whoami: { principal: 'ann', level } }) };
  const request = { ask: 'deploy', kind: 'job', text, isDryRun: true, force: false } as const;
  const handler = DEFINITION_REQUESTS.find(({ name }) => name === request.ask);
  return await handler?.handle({ client } as unknown as BrowserClientContext, request, new AbortController().signal);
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

test('constraints are shown with their native keys, and those without one in the form of Marathon', () => {
  const constraints = [
    ['rack', 'LIKE', 'a|b'],
    ['hostname', 'UNIQUE'],
    ['zone', 'GROUP_BY', '3'],
  ];
  const spec = valid(readAppOrPod({ id: '/a', cmd: 'true', constraints }, { isPartial: false }));
  expect(JSON.stringify(workloadPlacementFields(spec))).toContain(
    'where: {rack: [a, b]}, unique: hostname, zone GROUP_BY 3',
  );
});
