/** `instances: all` in definitions, on the command line and in the plan of `app deploy`. */
import { expect, it } from 'vitest';
import { parseInstanceCount } from '../../../../src/cli/workloads/app/instance-count-arg.js';
import type { AppReport } from '../../../../src/services/api/reports.js';
import { readAppOrPod } from '../../../../src/services/formats/marathon/read-pod.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { newFeaturesOfApp } from '../../../../src/services/spec/rules/definition-features.js';
import { planOf } from '../../apps/plan-fixture.js';

const APP = { id: '/logs', cmd: 'ship' };
const read = (fields: object) => readAppOrPod({ ...APP, instances: 'all', ...fields }, { isPartial: false });

it.each([
  [{ container: { type: 'MESOS', volumes: [{ containerPath: 'd', persistent: { size: 1 } }] } }, 'persistent volumes'],
  [{ rollout: { canary: 1 } }, 'a canary'],
  [{ labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } }, 'the label'],
  [{ constraints: [['rack', 'UNIQUE']] }, 'UNIQUE on rack'],
  [{ constraints: [['hostname', 'CLUSTER']] }, 'CLUSTER on hostname'],
  [{ allAgents: false }, 'must be a number'],
  [{ instances: 2, allAgents: true }, 'must be "all"'],
  [{ instances: 'every' }, 'must be a number or "all"'],
])('refuses instances: all with %j', (fields, why) => {
  expect(read(fields)).toMatchObject({ errors: [{ at: ['instances'], why: expect.stringContaining(why) }] });
});

it('accepts UNIQUE on hostname, reads its stored form back, and needs current masters', () => {
  const spec = read({ constraints: [['hostname', 'UNIQUE']] }) as AppSpec;
  expect(read(spec)).toEqual(spec);
  expect(newFeaturesOfApp(spec)).toEqual(['instances: all']);
});

it.each([
  [{}, 'no changes.'],
  [{ instances: 'all' }, 'no changes.'],
  [{ instances: 3 }, 'instances all -> 3.'],
  [{ mem: 64 }, 'mem 128 -> 64. Restarts 3 instances, one agent at a time.'],
])('plans a file with %j for an app on all agents', (fields, text) => {
  const report = { spec: read({}), state: 'running', wanted: 3, deployments: [] } as unknown as AppReport;
  expect(planOf({ ...APP, ...fields }, { app: report }).summary).toBe(text);
});

it.each(['', '-1', '1.5', '100001', 'al'])('rejects the count %j on the command line', (text) => {
  expect(() => parseInstanceCount('COUNT', text)).toThrow('or "all"');
});
