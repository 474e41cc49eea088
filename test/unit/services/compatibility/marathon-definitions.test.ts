// Checks the rows about definitions in docs/reference/marathon-compatibility.md against the code.
import { describe, expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { taskEnvironment } from '../../../../src/daemon/agent/shell/task-environment.js';
import { appRequestSchema } from '../../../../src/services/formats/marathon/app-schema.js';
import { podRequestSchema } from '../../../../src/services/formats/marathon/pod-schema.js';
import { groupRequestSchema, readGroup } from '../../../../src/services/formats/marathon/read-group.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';
import { checkKeys, type Outcome } from './check-keys.js';
import { APP_KEYS } from './marathon-app-keys.js';
import { GROUP_KEYS, REFUSED_VALUES, VARIABLES } from './marathon-definitions.js';
import { POD_KEYS, podOf } from './marathon-pod-keys.js';
import { DATABASE, launch, SCENARIOS, Timeline } from './marathon-scenarios.js';
import type { Json, KeyRow } from './rows.js';

const OPTIONS = { isPartial: false, defaults: { chooseHostUser: () => 'root' } };

async function submit(json: Json, { scenario = 'launch' }: Pick<KeyRow, 'scenario'> = {}): Promise<Outcome> {
  const warnings: unknown[] = [];
  const spec = readAppOrPod(json, { ...OPTIONS, onWarnings: (found) => warnings.push(...found) });
  if (isSpecErrors(spec)) return { errors: spec.details };
  return { warnings, effect: await assertPresent(SCENARIOS[scenario], 'the scenario exists')(spec) };
}

function submitGroup(json: Json): Outcome {
  const warnings: unknown[] = [];
  const apps = new Map([[DATABASE.id, DATABASE]]);
  const update = readGroup(json, '/', { apps, groups: new Map(), onWarnings: (found) => warnings.push(...found) });
  if (isSpecErrors(update)) return { errors: update.details };
  // ../http/rollback.test.ts tests what a rollback restores.
  if (update.kind === 'version') return { warnings, effect: 'rollback' };
  const specs = [...new Map([...apps, ...update.apps]).values()].filter((spec) => spec !== null);
  const groups = [...update.groups.values()].filter((group) => group !== null);
  return { warnings, effect: [specs.map(launch), new Timeline().deploy(specs, groups).run(4).events] };
}

describe('app keys', () => checkKeys(appRequestSchema, APP_KEYS, submit));
describe('pod keys', () => checkKeys(podRequestSchema, POD_KEYS, submit));
describe('group keys', () => checkKeys(groupRequestSchema, GROUP_KEYS, submitGroup));

it.each(REFUSED_VALUES)('refuses $name', async ({ example }) => {
  expect(await submit(example)).toEqual({ errors: [expect.anything()] });
});

it('lists exactly the variables that tasks get', () => {
  const definitions = [
    { id: '/web', cmd: 'serve', labels: { team: 'shop' } },
    { id: '/web', container: { docker: { image: 'web' } } },
    podOf({ endpoints: [{ name: 'http' }] }, { networks: [{ mode: 'container/bridge' }] }),
  ];
  const agent = {
    config: { executorShutdownGracePeriodMs: 1, executorReregistrationTimeoutMs: 1, recoveryTimeoutMs: 1 },
    agentId: 'a',
    endpoint: '127.0.0.1:5051',
    machineIp: '127.0.0.1',
    sandboxDir: '/sandbox',
    framework: { name: 'marathon', user: 'root', checkpoint: true },
  };
  const names = definitions
    .flatMap((json) => launch(readAppOrPod(json, OPTIONS) as AppSpec))
    .flatMap(({ group, task }) => Object.keys(taskEnvironment({ ...agent, task, within: group })));
  const listed = VARIABLES.flatMap(({ name }) => name.split(', '));
  const entryOf = (name: string) =>
    listed.find((entry) => entry.endsWith('*') && name.startsWith(entry.slice(0, -1))) ?? name;
  expect(new Set(names.map(entryOf))).toEqual(new Set(listed));
});
