/** Network and disk limits in definitions and flags, in placement, and at the feature gate. */
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/base/random.js';
import { readAppOrPod } from '../../../src/services/formats/marathon/read-pod.js';
import { toNativeDocument } from '../../../src/services/formats/native/print-document.js';
import { buildTaskOrTaskGroup } from '../../../src/services/placement/task/task-group.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { featuresOfRegistration } from '../../../src/wire/agent-features.js';
import { parseRateLimitLabels } from '../../../src/wire/rate-limits.js';
import { ROLE } from '../../sim/services/reserving-cluster.js';
import { specOfAppRun, specOfAppSet, specOfJobFlags } from '../apps/flag-specs.js';
import { startVerdictFixture } from '../apps/verdict-fixture.js';
import { REPORT, startNativePort } from './http/native-fixture.js';
import { errorsOf, read, valid } from './spec/native/documents.js';

const APP = { kind: 'app', name: 'web', cmd: 'x' };
const JOB = { ...APP, kind: 'job' };
const POD = { kind: 'pod', name: 'web', containers: { main: { cmd: 'x' } } };
const NET = { limits: { net_in: '8Mbit' } };
const DISK = { limits: { disk_iops: 50 } };

/** Returns the tasks and the executor that the scheduler launches for a definition. */
function launch(document: object) {
  const spec = read(document) as AppSpec;
  const { group, task } = buildTaskOrTaskGroup({
    demand: { spec, configId: '1' },
    waiting: { taskId: 'web.instance-00000000-0000-0000-0000-000000000000._app.1' },
    place: { agentId: 'S1', host: 'a1', ports: [] },
    resources: (['cpus', 'mem', 'disk'] as const).map((name) => ({
      name,
      type: 'SCALAR',
      scalar: { value: spec[name] },
    })),
    random: seededRandom(1),
  });
  return { task, executor: group?.executor ?? task.executor };
}

describe.each([APP, POD, JOB])('a definition of kind $kind', (base) => {
  it.each(['host', 'overlay'])('is refused with a network limit on the network %s', (network) => {
    expect(errorsOf({ ...base, ...NET, network })).toEqual([
      expect.stringMatching(/^limits.net_in: .*network: bridge/),
    ]);
    expect(errorsOf({ ...base, ...DISK, network })).toEqual([]);
  });

  it('is refused with a rate in the wrong unit', () => {
    expect(errorsOf({ ...base, network: 'bridge', limits: { net_out: '10M' } })).toEqual([
      'limits.net_out: "10M" is not a rate from 8kbit to 100Gbit, such as 100Mbit',
    ]);
  });

  it('stores nothing for "unlimited", so no task restarts', () => {
    expect(read({ ...base, limits: { net_out: 'unlimited', disk_iops: 'unlimited' } })).toStrictEqual(read(base));
  });
});

it.each([NET, DISK])('refuses %j for Docker Engine', (keys) => {
  const app = { kind: 'app', name: 'web', image: 'web:1', network: 'bridge', host_user: 'root', ...keys };
  const errorsFor = (type: string) => errorsOf({ ...app, marathon: { container: { type } } });
  expect([errorsFor('DOCKER'), errorsFor('MESOS')]).toEqual([[expect.stringContaining('Docker Engine cannot')], []]);
});

it('says at which level of a pod each limit belongs', () => {
  expect(errorsOf({ ...POD, containers: { main: { cmd: 'x', ...DISK } } })).toEqual([
    expect.stringMatching(/^containers.main.limits.disk_iops: .*whole pod/),
  ]);
  expect(errorsOf({ ...POD, limits: { mem: '1G' } })).toEqual([expect.stringMatching(/^limits.mem: .*"containers"/)]);
});

it('gives a custom executor the limits of its task', () => {
  const { executor } = launch({ ...APP, ...DISK, marathon: { executor: './run' } });
  expect(parseRateLimitLabels(executor?.labels)).toEqual(DISK.limits);
});

describe('a definition that predates the limits', () => {
  it.each([APP, POD])('keeps a label with the name of a limit, without effect, in kind $kind', (base) => {
    const label = { key: 'mesoctl.limits.net_in', value: '1Mbit' };
    const { executor, task } = launch({ ...base, labels: { [label.key]: label.value } });
    const { labels } = executor ?? task;
    expect(labels?.labels?.findLast(({ key }) => key === label.key)).toEqual(label);
    expect(parseRateLimitLabels(labels)).toBeUndefined();
  });

  it("gets no limit from unknown keys in Marathon's format", () => {
    const json = { id: '/web', cmd: 'x', ...NET, rateLimits: { net_in: 1e6 } };
    expect(valid(readAppOrPod(json, { isPartial: false })).rateLimits).toBeUndefined();
  });
});

it('keeps the limits when a Marathon client updates the app', () => {
  const existing = read({ ...APP, ...DISK }) as AppSpec;
  const updated = valid(readAppOrPod({ id: '/web', cmd: 'y' }, { isPartial: false, existing }));
  expect(toNativeDocument(updated)).toMatchObject({ cmd: 'y', ...DISK });
});

describe('--rate-limit', () => {
  const FLAGS = { words: ['serve'], env: [], role: '*', health: {}, networks: ['bridge'] };
  const rateLimits = ['net_out=8Mbit', 'disk_iops=50'];

  it('sets the limits of an app and of a job', () => {
    const specs = [specOfAppRun('web', { ...FLAGS, rateLimits }), specOfJobFlags('etl', { ...FLAGS, rateLimits }).run];
    for (const spec of specs) expect(spec.rateLimits).toEqual({ net_out: 1e6, disk_iops: 50 });
  });

  it('changes only the named limits in app set', () => {
    const before = { ...specOfAppRun('web', { ...FLAGS, rateLimits }), resourceLimits: { mem: 512 } };
    const after = specOfAppSet(before, { rateLimits: ['net_out=unlimited', 'disk_read=1K'] });
    expect([after.rateLimits, after.resourceLimits]).toEqual([{ disk_read: 1024, disk_iops: 50 }, { mem: 512 }]);
  });

  it.each(['net=8Mbit', 'net_out', 'net_out=8MB'])('rejects %s', (text) => {
    expect(() => specOfAppRun('web', { ...FLAGS, rateLimits: [text] })).toThrow('--rate-limit');
  });
});

it.each([
  ['network-limits', 'disk-limits', NET],
  ['disk-limits', 'network-limits', DISK],
])('places no task on an agent until it reports %s, and names that feature', async (feature, other, keys) => {
  const { advance, change, services, world } = await startVerdictFixture();
  const total = { cpus: 4, mem: 4096, disk: 1000, gpus: 0 };
  const report = (features: string[]) => {
    world.tellOf('a1', { total, features: featuresOfRegistration({ features }) });
    advance(10_000);
    return world.cluster.tasks.size;
  };
  report([]);
  await change('POST', '/mesoctl/v2/apply', { documents: [{ ...APP, ...keys, role: ROLE, network: 'bridge' }] });
  expect([report([]), report([other])]).toEqual([0, 0]);
  expect((await services.app('/web', new AbortController().signal))?.verdict).toMatchObject({
    code: 'unplaced',
    message: expect.stringContaining(`${feature} (for limits.`),
    advice: expect.stringContaining('0.5.0'),
  });
  expect(report([feature])).toBe(1);
});

it.each([APP, POD, REPORT])('refuses limits in kind $kind while a master of 0.4.0 could take over', async (base) => {
  const { apply, masters } = await startNativePort();
  masters.push({ name: 'm2', features: 7 });
  expect(await apply([{ ...base, ...DISK }])).toMatchObject({
    status: 409,
    json: { error: { message: expect.stringMatching(/network or disk limits.*master m2 runs an earlier version/) } },
  });
});
