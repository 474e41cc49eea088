// Every stored definition can be printed as a native document. Applying that document changes nothing.

import { readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isJsonObject } from '../../../../../src/base/json-object.js';
import { readAppOrPod } from '../../../../../src/services/formats/marathon/read-pod.js';
import { normalizeJobDefinition } from '../../../../../src/services/formats/metronome/normalize-job.js';
import { assignServicePorts } from '../../../../../src/services/spec/network/service-ports.js';
import { isSpecErrors } from '../../../../../src/services/spec/spec-errors.js';
import { FULL_APPS, FULL_JOBS } from '../../../../upgrade/full-definitions.js';
import { definitionOf } from '../../compatibility/check-keys.js';
import { APP_KEYS } from '../../compatibility/marathon-app-keys.js';
import { POD_KEYS } from '../../compatibility/marathon-pod-keys.js';
import { jobKeys, ownJobKeys } from '../../compatibility/metronome.js';
import type { Json, KeyRow } from '../../compatibility/rows.js';
import { expectFaithfulDocument, type Spec, valid } from './documents.js';

function store(json: Json) {
  if ('run' in json) return normalizeJobDefinition(json, 0);
  const spec = readAppOrPod(json, { isPartial: false });
  return isSpecErrors(spec) ? spec : (assignServicePorts(spec, undefined, new Set(), { next: () => 0.5 }) as Spec);
}

/** Finds the stored definitions in the reports of a release. */
function specsIn(value: unknown): Spec[] {
  if (typeof value !== 'object' || value === null) return [];
  const run = 'run' in value && isJsonObject(value.run) ? value.run : value;
  const isSpec = 'id' in value && 'fetch' in run && 'secrets' in run;
  return isSpec ? [value as Spec] : Object.values(value).flatMap(specsIn);
}

// Release 0.1.0 has no apps and jobs.
it.each(['30911955', '142d5a1c5', '84104da84', '4290e64ec'])('the definitions that %s stored', (commit) => {
  const path = new URL(`../../../../fixtures/state-${commit}/reported.json`, import.meta.url);
  const { apps, jobs, scheduledJob } = JSON.parse(readFileSync(path, 'utf8'));
  const specs = specsIn([apps, jobs, scheduledJob]);
  expect(specs.length).toBeGreaterThan(10);
  // The scheduler adds `accountDefaults` when it accepts a definition. No document has them.
  for (const spec of specs) expectFaithfulDocument({ ...spec, accountDefaults: undefined } as Spec);
});

it.each([...FULL_APPS, ...FULL_JOBS])('the full definition $id', (json) => expectFaithfulDocument(valid(store(json))));

it('a pod whose mounts are printed in another order, one of them with an explicit default', () => {
  const volumeMounts = [
    { name: 'relative', mountPath: '/a', readOnly: false },
    { name: 'temporary', mountPath: '/b' },
  ];
  const containers = [{ name: 'main', resources: {}, exec: { command: { shell: 'serve' } }, volumeMounts }];
  const volumes = [{ name: 'relative', host: 'data' }, { name: 'temporary' }];
  expectFaithfulDocument(valid(store({ id: '/pod', containers, volumes })));
});

it.each([0, 2, 3])('an autoscaled app that has %i instances', (instances) => {
  const autoscale = { min: 2, max: 6, cpu: 0.5 };
  expectFaithfulDocument(valid(store({ id: '/web', cmd: 'serve', autoscale, instances })));
});

function edgeValues(value: unknown): readonly unknown[] {
  if (Array.isArray(value)) return [[], [...value, ...value], value.toReversed()];
  if (typeof value === 'string') return ['', '8080'];
  return { number: [0, 1.5], boolean: [!value] }[typeof value as string] ?? [{}];
}

describe.each([
  ['an app', APP_KEYS],
  ['a pod', POD_KEYS],
  ['a job', [...jobKeys, ...ownJobKeys]],
])('%s in the older format', (_kind, rows) => {
  const variants = rows.flatMap((row) => [row.value, ...edgeValues(row.value)].map((value) => ({ ...row, value })));
  const addKey = (json: Json | undefined, row: KeyRow) => {
    const extended = definitionOf({ ...row, base: { ...row.base, ...json } });
    const spec = store(extended);
    // Metronome's reader accepts a job whose command is an empty list, which cannot run.
    return isSpecErrors(spec) || ('run' in spec && spec.run.args?.length === 0) ? json : extended;
  };
  const check = (chosen: readonly KeyRow[]) => {
    const json = chosen.reduce(addKey, undefined);
    if (json !== undefined) expectFaithfulDocument(valid(store(json)));
  };

  it('with a usual or unusual value of each key', () => {
    for (const row of variants) check([row]);
  });

  it('with any combination of keys', async () => {
    await fc.assert(fc.property(fc.array(fc.constantFrom(...variants), { minLength: 2 }), check));
  });
});
