/** New features of definitions in a cluster with masters or agents of an earlier release. */
import { expect, it, vi } from 'vitest';
import { FeatureGate } from '../../../../src/services/shell/feature-gate.js';
import { UNLIMITED_WAIT_SECONDS } from '../../../../src/services/spec/job-spec.js';
import { featuresOfRegistration } from '../../../../src/wire/agent-features.js';
import { JobSimulation, jobSpec } from '../../../sim/services/job-simulation.js';
import { POD, startSimulatedPort, WEB } from './simulated-port.js';

const files = { a: { content: 'text' } };
const routes = ['http://shop.test'];
const docker = { image: 'web', parameters: [{ key: 'cap-drop', value: 'ALL' }] };
const podWithPort = { ...POD, containers: [{ ...POD.containers[0], endpoints: [{ name: 'http', hostPort: 0 }] }] };
const mastersWith = (features: number | undefined) => [
  { name: 'm1', features: 6 },
  { name: 'm2', features },
];

async function start(features: number | undefined) {
  const listMasters = vi.fn(async () => mastersWith(features));
  return { listMasters, ...(await startSimulatedPort({ listMasters })) };
}

it.each([
  ['POST', '/v2/apps', { ...WEB, secrets: { s: { source: 's' } } }],
  ['POST', '/v2/pods', { ...POD, files }],
  ['PUT', '/v2/groups/shop', { apps: [{ ...WEB, rollout: { onSecretChange: 'none' } }] }],
  ['PUT', '/mesoctl/v1/dry-run/apps', [{ ...WEB, files }]],
  ['POST', '/v1/jobs', { id: 'report', run: { cmd: 'report', files } }],
  ['POST', '/v2/apps', { ...WEB, routes }],
  ['POST', '/v2/pods', { ...podWithPort, routes }],
  ['POST', '/v2/apps', { ...WEB, scope: 'shop' }],
  ['POST', '/v2/apps', { ...WEB, container: { type: 'MESOS', docker }, imageSemantics: 'docker' }],
  ['POST', '/v1/jobs', { id: 'report', run: { cmd: 'report', scope: 'shop' } }],
  ['POST', '/v1/jobs', { id: 'report', run: { cmd: 'report', resourceLimits: { cpus: 8 } } }],
  ['POST', '/v2/apps', { ...WEB, priority: 60 }],
  ['POST', '/v2/pods', { ...POD, priority: 60 }],
  ['POST', '/v1/jobs', { id: 'report', run: { cmd: 'report', array: '1-2' } }],
  ['POST', '/v1/jobs', { id: 'report', run: { cmd: 'report', nodes: 2 } }],
  ['POST', '/v1/jobs', { id: 'report', run: { cmd: 'report', preemptible: true } }],
  ['PUT', '/mesoctl/v1/dry-run/jobs/report', { after: ['extract'], run: { cmd: 'report' } }],
])('%s %s answers 409 and names the older master', async (method, path, body) => {
  const { ask, world } = await start(4);
  expect(await ask(method, path, body)).toMatchObject({
    status: 409,
    text: expect.stringContaining('master m2 runs an earlier version'),
  });
  expect(world.core.view.apps.size).toBe(0);
});

it('queries the masters only for a change that starts to use a feature', async () => {
  const { ask, listMasters } = await start(5);
  await ask('POST', '/v2/apps', { ...WEB, files });
  listMasters.mockRejectedValue(new Error('no leader'));
  expect((await ask('PUT', `/v2/apps${WEB.id}?force=true`, { instances: 0 })).status).toBe(200);
  expect((await ask('POST', '/v2/apps', { ...WEB, id: '/plain' })).status).toBe(201);
  expect((await ask('POST', '/v2/pods', { ...POD, files })).status).toBe(503);
});

it.each([
  [5, 'master m2 runs an earlier version'],
  [undefined, 'version of master m2 is unknown'],
])('refuses a feature of level 6 with a master of level %s, although level 5 is in use', async (level, message) => {
  const { ask, listMasters } = await start(5);
  expect((await ask('POST', '/v2/apps', { ...WEB, files })).status).toBe(201);
  listMasters.mockResolvedValue(mastersWith(level));
  const documents = [{ kind: 'app', name: 'seed', cmd: 'seed', restart: 'never' }];
  expect((await ask('POST', '/mesoctl/v2/apply', { documents })).text).toContain(message);
});

it('refuses the owner of a file with a master of 0.3.0', async () => {
  const { ask } = await start(6);
  expect(await ask('POST', '/v2/apps', { ...WEB, files: { a: { ...files.a, gid: 5 } } })).toMatchObject({
    status: 409,
    text: expect.stringContaining('uses files and uid or gid in files, but master'),
  });
});

it('lets a master of an unknown release block only the first use', async () => {
  const { ask, listMasters } = await start(undefined);
  expect((await ask('POST', '/v2/apps', { ...WEB, files })).text).toContain('version of master m2 is unknown');
  listMasters.mockResolvedValueOnce(mastersWith(5));
  await ask('POST', '/v2/apps', { ...WEB, files });
  expect((await ask('POST', '/v2/pods', { ...POD, files })).status).toBe(201);
});

it('refuses files for an app whose volumes are on an older agent', async () => {
  const { ask, report, world } = await start(5);
  world.tellOf('a1', { features: { secrets: false } });
  await ask('POST', '/v2/apps', {
    ...WEB,
    container: { type: 'MESOS', volumes: [{ containerPath: 'data', persistent: { size: 10 } }] },
  });
  report('TASK_RUNNING');
  expect(await ask('PUT', `/v2/apps${WEB.id}?force=true`, { files })).toMatchObject({
    status: 409,
    text: expect.stringContaining('upgrade that agent first'),
  });
});

it('refuses to resize an app with volumes while an older master could take over', async () => {
  const { ask } = await start(4);
  const container = { type: 'MESOS', volumes: [{ containerPath: 'data', mode: 'RW', persistent: { size: 10 } }] };
  await ask('POST', '/v2/apps', { ...WEB, container });
  const put = (change: object) => ask('PUT', `/v2/apps${WEB.id}?force=true`, change);
  expect(await put({ mem: 256 })).toMatchObject({ status: 409, text: expect.stringContaining('resizing') });
  expect((await put({ cmd: './other' })).status).toBe(200);
});

it('refuses settings and conditions of a run next to an older master, but no plain job or run', async () => {
  const world = new JobSimulation();
  const gate = new FeatureGate({
    machine: world.core,
    listMasters: async () => mastersWith(4),
  });
  const put = { type: 'put-job', spec: jobSpec([], { maxLaunchDelaySeconds: UNLIMITED_WAIT_SECONDS }) } as const;
  expect(gate.checkJobChange(put)).toBeUndefined();
  world.answerTo(put);
  const run = { type: 'run-job', jobId: 'report' } as const;
  expect(gate.checkJobChange(run)).toBeUndefined();
  expect(await gate.checkJobChange({ ...run, settings: { array: '1-2' } })).toContain('uses array');
  expect(await gate.checkJobChange({ ...run, after: [{ jobId: 'report', on: 'any' }] })).toContain('between runs');
  expect(await gate.checkJobChange({ ...run, type: 'set-priority', priority: 1 })).toContain('uses priority');
});

it('refuses a private port next to an older master, or while a member of its scope is on an older agent', async () => {
  const { ask, listMasters, report, world } = await start(5);
  world.tellOf('a1', { features: { 'private-ports': false } });
  await ask('POST', '/v2/apps', { ...WEB, scope: 'shop' });
  report('TASK_RUNNING');
  const container = { type: 'MESOS', portMappings: [{ containerPort: 80, labels: { 'mesoctl.private': 'true' } }] };
  const create = (scope: string) => ask('POST', '/v2/apps', { ...WEB, id: '/db', scope, container });
  expect((await create('blog')).text).toContain('private ports, but master m2');
  listMasters.mockResolvedValue(mastersWith(6));
  expect((await create('shop')).text).toContain(`${WEB.id} of its scope is on agent`);
  expect((await create('blog')).status).toBe(201);
});

it.each([
  ['fd00::1', 409],
  ['10.0.0.5', 201],
])('answers an app with a port in a scope, if the only agent advertises %s, with %i', async (ip, status) => {
  const { ask, world } = await start(6);
  world.tellOf('a1', { features: { ipv4: featuresOfRegistration({ ip }).ipv4 } });
  world.advance(1_000);
  const container = { type: 'MESOS', portMappings: [{ containerPort: 80, hostPort: 0 }] };
  const response = await ask('POST', '/v2/apps', { ...WEB, scope: 'shop', container });
  expect([response.status, response.text.includes('--advertise-ip')]).toEqual([status, status === 409]);
});
