/** Apps with Marathon's volume provider `csi`: validation, permissions, placement and the launched task. */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { findTeamViolation } from '../../../../src/security/rules/team-policy.js';
import { needsOfWorkload } from '../../../../src/services/auth/workload-needs.js';
import { buildTaskInfo } from '../../../../src/services/placement/task/task-info.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { secretReferencesOf } from '../../../../src/services/spec/secrets/secret-references.js';
import { featuresOfApiAgent, featuresOfRegistration, toApiAgentFields } from '../../../../src/wire/agent-features.js';
import { csiAppContainer } from '../../../harness/csi-messages.js';
import { secretReference } from '../../../harness/secret-messages.js';
import { startVerdictFixture } from '../../apps/verdict-fixture.js';
import { errorsOf, expectFaithfulDocument, read } from '../spec/native/documents.js';
import { FakeMaster } from './fake-master.js';
import { startPort } from './fixture.js';
import { startSimulatedPort } from './simulated-port.js';

const capability = { accessMode: 'SINGLE_NODE_WRITER', accessType: 'mount', fsType: 'xfs', mountFlags: ['noatime'] };
const FULL = csiAppContainer('SINGLE_NODE_WRITER', 'RW', {
  capability,
  nodeStageSecret: { user: 'login' },
  nodePublishSecret: { key: 'token@2' },
  volumeContext: { share: '/orders' },
});
const documentOf = (container: object, keys: object = {}) => ({
  kind: 'app',
  name: 'db',
  cmd: 'x',
  marathon: { container },
  ...keys,
});
const appOf = (id: string, container: object = csiAppContainer()) => ({ id, cmd: 'x', container });

it('launches a task with the volume, and with references to the current versions of its secrets', () => {
  const spec = read(documentOf(FULL)) as AppSpec;
  expect(secretReferencesOf(spec).map(({ source }) => source)).toEqual(['login', 'token@2']);
  const task = buildTaskInfo({
    demand: { spec, configId: '1', secretVersions: { login: 7 } },
    waiting: { taskId: 'db.instance-00000000-0000-0000-0000-000000000000._app.1' },
    place: { agentId: 'a1', host: 'a1', ports: [] },
    resources: [],
    random: seededRandom(1),
  });
  const static_provisioning = {
    volume_id: 'orders',
    volume_capability: {
      mount: { fs_type: 'xfs', mount_flags: ['noatime'] },
      access_mode: { mode: 'SINGLE_NODE_WRITER' },
    },
    node_stage_secrets: { user: secretReference('login@7') },
    node_publish_secrets: { key: secretReference('token@2') },
    volume_context: { share: '/orders' },
  };
  const source = { type: 'CSI_VOLUME', csi_volume: { plugin_name: 'disks', static_provisioning } };
  expect(task.container?.volumes).toEqual([{ container_path: 'data', mode: 'RW', source }]);
});

it('returns the volume as it was sent, and exports it without loss', async () => {
  const { ask } = await startSimulatedPort({ listMasters: async () => [{ name: 'm1', features: 8 }] });
  const { json, status } = await ask('POST', '/v2/apps', appOf('/db', FULL));
  expect([status, json.container.volumes]).toEqual([201, FULL.volumes]);
  expectFaithfulDocument(read(documentOf(FULL)));
  expectFaithfulDocument(read(documentOf(csiAppContainer('MULTI_NODE_READER_ONLY', 'RO'))));
});

it.each<[string, object]>([
  ['options.pluginName: is required', csiAppContainer(undefined, 'RW', { pluginName: undefined })],
  ['options.capability: is required', csiAppContainer(undefined, 'RW', { capability: undefined })],
  ['capability.accessMode: ', csiAppContainer('ALL')],
  ['nodeStageSecret.user: ', csiAppContainer(undefined, 'RW', { nodeStageSecret: { user: 5 } })],
  ['nodeStageSecret.user: ', csiAppContainer(undefined, 'RW', { nodeStageSecret: { user: 'not a name' } })],
  ['options.nodeStageSecrets: ', csiAppContainer(undefined, 'RW', { nodeStageSecrets: {} })],
  ['use "mount"', csiAppContainer(undefined, 'RW', { capability: { ...capability, accessType: 'block' } })],
  ['must have mode RO', csiAppContainer('MULTI_NODE_READER_ONLY')],
  ['use type MESOS', { ...csiAppContainer(), type: 'DOCKER' }],
])('refuses a definition with "%s"', (message, container) => {
  expect(errorsOf(documentOf(container, { image: 'db:1' }))).toEqual([expect.stringContaining(message)]);
});

it.each([
  ['SINGLE_NODE_WRITER', 'RW', false],
  ['SINGLE_NODE_READER_ONLY', 'RO', false],
  ['MULTI_NODE_SINGLE_WRITER', 'RW', false],
  ['MULTI_NODE_SINGLE_WRITER', 'RO', true],
  ['MULTI_NODE_READER_ONLY', 'RO', true],
  ['MULTI_NODE_MULTI_WRITER', 'RW', true],
])('with %s and mode %s, allows two tasks at a time: %s', async (accessMode, mode, isAllowed) => {
  const container = csiAppContainer(accessMode, mode);
  const errors = isAllowed ? [] : [expect.stringContaining(`its access mode ${accessMode} forbids`)];
  for (const keys of [{ instances: 2 }, { rollout: { max_extra: '100%' } }])
    expect(errorsOf(documentOf(container, keys))).toEqual(errors);
  const { ask } = await startSimulatedPort({ listMasters: async () => [{ name: 'm1', features: 8 }] });
  expect((await ask('POST', '/v2/apps', appOf('/db', container))).status).toBe(201);
  const { text } = await ask('POST', '/v2/apps', appOf('/other', container));
  expect(text.includes('cannot deploy /other')).toBe(!isAllowed);
});

it('refuses the first CSI volume while a master of 0.4.0 could take over', async () => {
  const { ask } = await startSimulatedPort({ listMasters: async () => [{ name: 'm1', features: 7 }] });
  expect(await ask('POST', '/v2/apps', appOf('/db'))).toMatchObject({
    status: 409,
    text: expect.stringContaining('uses CSI volumes, but master m1 runs an earlier version'),
  });
});

it('needs the permission to run as root, and is forbidden to teams', async () => {
  const master = await FakeMaster.start();
  master.security = 'required';
  const ci = { principal: 'ci', security: 'required', level: 'OPERATE' } as const;
  master.callers.set('Bearer ci', { ...ci, run_as: ['nobody'] });
  const port = await startPort({ master });
  const response = await port.ask('POST', '/v2/apps', appOf('/db'), { authorization: 'Bearer ci' });
  expect(response).toMatchObject({ status: 403, text: expect.stringContaining('which CSI volumes require') });
  const needs = needsOfWorkload(read(documentOf(FULL)) as AppSpec, 'nobody');
  expect(findTeamViolation({ name: 'shop', policy: { host_user: 'nobody' } }, needs)).toContain('a CSI volume');
});

it('waits for an agent that reports the plugin, and names the plugin', async () => {
  const { advance, put, services, world } = await startVerdictFixture();
  const report = (features: string[]) => {
    const fields = toApiAgentFields(featuresOfRegistration({ features }));
    world.tellOf('a1', {
      total: { cpus: 4, mem: 4096, disk: 1000, gpus: 0 },
      features: featuresOfApiAgent({ ...fields, agent_id: { value: 'a1' }, state: 'ACTIVE' }),
    });
    advance(10_000);
  };
  report([]);
  await put('db', { container: csiAppContainer() });
  report(['csi/other']);
  expect(world.cluster.tasks.size).toBe(0);
  expect((await services.app('/db', new AbortController().signal))?.verdict?.message).toContain('csi/disks');
  report(['csi/disks']);
  expect(world.cluster.tasks.size).toBe(1);
});

it.each([200, 2000])('keeps the fix of a failed mount whose message quotes %i characters', async (length) => {
  const { fail, put, services } = await startVerdictFixture();
  await put('db');
  const message = `cannot mount the CSI volume '${'v'.repeat(100)}': "${'x'.repeat(length)}". Start the plugin`;
  fail('db', 3, { hasRun: false, reason: 'REASON_CONTAINER_LAUNCH_FAILED', message });
  const verdict = (await services.app('/db', new AbortController().signal))?.verdict?.message;
  expect(verdict).toMatch(/cannot mount the CSI volume .*Start the plugin/);
  expect(verdict?.includes(message)).toBe(length === 200);
});
