/** Tests how the app commands handle pods. */
import { expect, test } from 'vitest';
import { extractDefinitions } from '../../../src/cli/tools/import/extract-definitions.js';
import { planImport } from '../../../src/cli/tools/import/import-plan.js';
import { describeApp } from '../../../src/cli/workloads/app/show-app.js';
import { describeChange } from '../../../src/services/api/messages/describe-change.js';
import type { InstanceReport } from '../../../src/services/api/reports.js';
import { readPod } from '../../../src/services/formats/marathon/read-pod.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { isSpecErrors } from '../../../src/services/spec/spec-errors.js';
import { instanceTaskId, refuseUnknownContainer } from '../../../src/views/fields/services/pod-containers.js';
import { reportOf, VERSION } from './fixtures.js';
import { specOfAppSet } from './flag-specs.js';

const INIT = { name: 'init', exec: { command: { argv: ['fill', 'pages'] } }, resources: { cpus: 0.1, mem: 16 } };
const WEB = { name: 'web', image: { kind: 'DOCKER', id: 'nginx' }, resources: { cpus: 0.5, mem: 64 } };

function podOf(...containers: object[]): AppSpec {
  const spec = readPod({ id: '/web', containers });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

const instanceOf = (uuid: string, isHealthy: boolean): InstanceReport => ({
  id: `web.instance-${uuid}`,
  taskId: `web.instance-${uuid}.init.1`,
  appId: '/web',
  incarnation: 1,
  version: VERSION,
  phase: 'running',
  phaseSince: 0,
  place: { agentId: 'S1', host: 'node-1', values: {}, ports: [], launchedAt: 0, containers: ['init', 'web'] },
  containers: [{ name: 'web', state: 'TASK_RUNNING', addresses: [], isHealthy }],
  ends: [{ name: 'init', state: 'TASK_FINISHED', at: 0 }],
  health: [],
  isReady: isHealthy,
});

const report = reportOf({}, { spec: podOf(INIT, WEB), instances: [instanceOf('a', true), instanceOf('b', false)] });

test('app show lists the state of each container of a pod', () => {
  const text = describeApp(report, 0);
  expect(text).toMatch(/init +2 finished +0\.1 +16M +fill pages\n/);
  expect(text).toMatch(/web +1 running, 1 unhealthy +0\.5 +64M +nginx\n/);
});

test('app set changes the default user of a pod, and nothing else', () => {
  const pod = podOf({ ...INIT, user: 'daemon' }, WEB);
  expect(specOfAppSet(pod, { user: 'root' })).toEqual({ ...pod, user: 'root' });
  expect(() => specOfAppSet(pod, { user: 'root', mem: '1G' })).toThrow('web is a pod: change anything but its user');
});

test('a pod change names the changed containers and omits derived fields', () => {
  const larger = { ...WEB, resources: { cpus: 1, mem: 128 } };
  expect(describeChange(report, podOf({ ...INIT, name: 'log' }, larger)).text).toMatch(
    /^containers -init web \+log\. Restarts 1 instance/,
  );
  expect(describeChange(report, podOf(INIT, WEB)).hasChanges).toBe(false);
  expect(describeChange(report, podOf(WEB, INIT)).hasChanges).toBe(true);
});

test('selects the named container of a pod, or by default the first that has not terminated', () => {
  const instance = instanceOf('a', true);
  expect([instanceTaskId(instance, undefined), instanceTaskId(instance, 'init')]).toEqual([
    'web.instance-a.web.1',
    'web.instance-a.init.1',
  ]);
  expect(() => refuseUnknownContainer(report, 'log')).toThrow(
    'web has no container "log": its containers are init, web',
  );
  expect(() => refuseUnknownContainer(reportOf({}), 'log')).toThrow('it is not a pod');
});

test('app import plans the pods of a group and explains why an invalid pod is rejected', () => {
  const pod = { id: '/web', version: VERSION, containers: [INIT, WEB], secrets: {}, volumes: [] };
  const kept = {
    id: '/kept',
    containers: [{ ...INIT, volumeMounts: [{ name: 'v', mountPath: 'v' }] }],
    volumes: [{ name: 'v', persistent: { size: 1 } }],
  };
  const found = extractDefinitions(
    { id: '/', pods: [pod, { ...pod, id: '/new' }, kept, { ...kept, id: '/bad', volumes: [] }] },
    'marathon',
  );
  const here = { apps: [report], groups: [], jobs: [], defaultUser: 'nobody', nowMs: 0 };
  expect(found.map((one) => planImport(one, here))).toMatchObject([
    { kind: 'pod', id: '/web', fate: 'same' },
    { kind: 'pod', id: '/new', fate: 'new', json: { containers: pod.containers } },
    { kind: 'pod', id: '/kept', fate: 'new', notes: [expect.stringContaining('volumes start empty')] },
    { kind: 'pod', id: '/bad', fate: 'impossible', text: expect.stringContaining('should exist') },
  ]);
});
