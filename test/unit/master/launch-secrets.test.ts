/** How the master core resolves secret references in LAUNCH and LAUNCH_GROUP. */
import { inspect } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import { NO_SECRETS, noSecretForRole, type Secrets } from '../../../src/daemon/master/core/secrets.js';
import { fileModesLabels } from '../../../src/wire/file-modes.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { csiContainer } from '../../harness/csi-messages.js';
import { commandWithSecrets, secretReference, secretValue, secretVolume } from '../../harness/secret-messages.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem, Harness, resource } from './support/harness.js';

type Fields = Partial<mesos.TaskInfo>;

const VALUES: Readonly<Record<string, Buffer>> = {
  db: Buffer.from('xyzzy'),
  nul: Buffer.from('a\0b'),
  latin1: Buffer.from([0xe4]),
  large: Buffer.alloc(64 * 1024),
};
const secrets: Secrets = {
  ...NO_SECRETS,
  resolve: ({ key, name }, role) => {
    const value = role === 'web' ? VALUES[name] : undefined;
    return value === undefined
      ? noSecretForRole(name, role)
      : { name, version: 1, value: key ? Buffer.from(key) : value };
  },
};

const commandOf = (name: string) => commandWithSecrets('true', { PW: secretReference(name) });
const imageOf = (name: string): mesos.Image => ({
  type: 'DOCKER',
  docker: { name: 'i', config: secretReference(name) },
});
const filesOf = (name: string, length = 1): Fields => ({
  container: { type: 'MESOS', volumes: Array.from({ length }, (_, i) => secretVolume(`f${i}`, secretReference(name))) },
});
const executorOf = (name: string): Fields => ({
  command: undefined,
  executor: { executor_id: { value: 'e' }, command: commandOf(name), resources: cpusMem(1, 128) },
});

function setUp({ role = 'web', supportsSecrets = true } = {}) {
  const harness = new Harness({ secrets });
  const agent = harness.agent({ resources: cpusMem(64, 65_536).concat(resource('disk', 100)) });
  agent.supportsSecrets = supportsSecrets;
  agent.features = ['csi/disks'];
  agent.register();
  const scheduler = harness.scheduler({ role });
  scheduler.subscribe();
  harness.settle();
  const offer = scheduler.takeOffer();
  const tasksOf = (all: readonly Fields[]) => all.map((fields, i) => taskInfo(offer, `t${i}`, fields));
  const result = () => ({ runs: agent.received('run_tasks'), updates: scheduler.updates });
  return {
    recordOf: (id: string) => harness.core.view.frameworks.get(scheduler.id)?.tasks.get(id)?.message,
    launch(...all: readonly Fields[]) {
      scheduler.launch(offer, ...tasksOf(all));
      return result();
    },
    launchGroup(...all: readonly Fields[]) {
      const resources = [...cpusMem(1, 128), resource('disk', 10)];
      const executor = {
        type: 'DEFAULT' as const,
        executor_id: { value: 'e' },
        framework_id: offer.framework_id,
        resources,
      };
      scheduler.accept(
        [offer],
        [{ type: 'LAUNCH_GROUP', launch_group: { executor, task_group: { tasks: tasksOf(all) } } }],
      );
      return result();
    },
  };
}

function refusal(message: string, reason = 'REASON_TASK_INVALID') {
  return { state: 'TASK_ERROR', reason, message: expect.stringContaining(message) };
}

describe.each<[string, (name: string) => Fields]>([
  ['a variable', (name) => ({ command: commandOf(name) })],
  ['a file', filesOf],
  ['a health check', (name) => ({ health_check: { type: 'COMMAND', command: commandOf(name) } })],
  ['a check', (name) => ({ check: { type: 'COMMAND', command: { command: commandOf(name) } } })],
  ['an image', (name) => ({ container: { type: 'MESOS', mesos: { image: imageOf(name) } } })],
  [
    'an image volume',
    (name) => ({ container: { type: 'MESOS', volumes: [{ container_path: 'v', mode: 'RO', image: imageOf(name) }] } }),
  ],
  [
    'a Docker image',
    (name) => ({ container: { type: 'DOCKER', docker: { image: 'i' }, mesos: { image: imageOf(name) } } }),
  ],
  ['a custom executor', executorOf],
  ['a CSI stage call', (name) => ({ container: csiContainer({ node_stage_secrets: { k: secretReference(name) } }) })],
  [
    'a CSI publish call',
    (name) => ({ container: csiContainer({ node_publish_secrets: { k: secretReference(name) } }) }),
  ],
])('a secret reference in %s', (_where, fieldsOf) => {
  it('stays in the task, and its value is sent next to it', () => {
    const [run] = setUp().launch(fieldsOf('db')).runs;
    expect(run?.secrets).toEqual([{ reference: { name: 'db' }, value: VALUES.db }]);
    const tasks = inspect([run?.tasks, run?.executor], { depth: null });
    expect(tasks).toContain('REFERENCE');
    expect(tasks).not.toContain('Buffer');
  });

  it('is refused alike if the secret is missing or belongs to another role', () => {
    expect(setUp().launch(fieldsOf('none'))).toMatchObject({
      runs: [],
      updates: [refusal('no secret none for role web')],
    });
    expect(setUp({ role: 'etl' }).launch(fieldsOf('db'))).toMatchObject({
      runs: [],
      updates: [refusal('no secret db for role etl')],
    });
  });

  it('is not sent to an agent of an older release', () => {
    expect(setUp({ supportsSecrets: false }).launch(fieldsOf('db'))).toMatchObject({
      runs: [],
      updates: [refusal('too old for secret references')],
    });
  });
});

describe('a launch with secrets', () => {
  it.each([
    ['nul', 'it contains a NUL byte'],
    ['latin1', 'it is not valid UTF-8'],
  ])('accepts the value %s as a file but not as a variable', (name, cause) => {
    const { runs, updates } = setUp().launch(filesOf(name), {
      ...filesOf(name),
      health_check: { type: 'COMMAND', command: commandOf(name) },
    });
    expect(runs).toHaveLength(1);
    expect(updates).toMatchObject([refusal(cause)]);
  });

  it('sends one value for each key of a secret, and each only once in a group', () => {
    const command = commandWithSecrets('true', { A: secretReference('db', 'a'), B: secretReference('db', 'b') });
    const [run] = setUp().launchGroup({ command }, { command, ...filesOf('db') }).runs;
    expect(run?.secrets?.map(({ value }) => String(value))).toEqual(['a', 'b', 'xyzzy']);
  });

  it('refuses a whole group for one bad reference', () => {
    const refused = refusal('no secret none', 'REASON_TASK_GROUP_INVALID');
    expect(setUp().launchGroup(filesOf('db'), filesOf('none'))).toMatchObject({
      runs: [],
      updates: [refused, refused],
    });
  });

  it('resolves nothing for a running executor, or in the tasks of a custom executor', () => {
    const { runs } = setUp().launch({ ...executorOf('db'), ...filesOf('none') }, executorOf('db'));
    expect(runs.map((run) => run.secrets?.length)).toEqual([1, undefined]);
  });

  it('allows 100 references in a task', () => {
    const { runs, updates } = setUp().launch(filesOf('db', 100), filesOf('db', 101));
    expect(runs).toHaveLength(1);
    expect(updates).toMatchObject([refusal('at most 100 secret references')]);
  });

  it("refuses the tasks of an ACCEPT whose values could overflow the agent's link", () => {
    const { runs, updates } = setUp().launch(...Array.from({ length: 11 }, () => filesOf('large', 100)), {});
    expect(runs).toHaveLength(11);
    expect(updates).toMatchObject([{ task_id: { value: 't10' }, ...refusal('exceed 64 MiB') }]);
  });

  it.each(['', '[]', '{"f":288}', '{"f":"4755"}', '{"f":"0800"}'])('refuses the file modes %j', (value) => {
    const { updates } = setUp().launch({ labels: { labels: [{ key: 'mesoctl.file_modes', value }] } });
    expect(updates).toMatchObject([refusal('The label mesoctl.file_modes must')]);
  });

  it.each([
    ...['', '[]', '{"f":1}', '{"f":{"uid":-1}}', '{"f":{"gid":"1"}}', '{"f":{"on_disk":1}}'].map((value) => [
      value,
      'file_options must',
    ]),
    ['{"f":{"gid":0}}', 'too old for file owners'],
  ])('refuses the file options %j for an agent of 0.3.0', (value, message) => {
    const { updates } = setUp().launch({ labels: { labels: [{ key: 'mesoctl.file_options', value }] } });
    expect(updates).toMatchObject([refusal(message)]);
  });

  it('refuses file modes for an older agent, which would ignore them', () => {
    const labels = { labels: fileModesLabels(new Map([['f', 0o444]])) };
    expect(setUp({ supportsSecrets: false }).launch({ labels }).updates).toMatchObject([
      refusal('too old for file modes'),
    ]);
  });
});

describe('a launch with a CSI volume', () => {
  const access_mode = { mode: 'SINGLE_NODE_WRITER' } as const;
  const source = { type: 'CSI_VOLUME', csi_volume: { plugin_name: 'disks' } } as const;

  it.each<[string, mesos.ContainerInfo]>([
    ["static_provisioning' must be set", { type: 'MESOS', volumes: [{ container_path: 'd', mode: 'RW', source }] }],
    ["set 'volume_capability.mount'", csiContainer({ volume_capability: { block: {}, access_mode } })],
    ["must have 'reference'", csiContainer({ node_publish_secrets: { k: { type: 'REFERENCE' } } })],
    ['has no CSI plugin', csiContainer({}, 'other')],
  ])('is refused in a task, an executor and a group with "%s"', (message, container) => {
    const executor = { ...executorOf('db').executor, executor_id: { value: 'e' }, container };
    for (const fields of [{ container }, { command: undefined, executor }])
      expect(setUp().launch(fields)).toMatchObject({ runs: [], updates: [refusal(message)] });
    expect(setUp().launchGroup({ container })).toMatchObject({
      runs: [],
      updates: [refusal(message, 'REASON_TASK_GROUP_INVALID')],
    });
  });

  it('sends inline secrets to the agent, and records the task without their values', () => {
    const cluster = setUp();
    const secrets = { node_stage_secrets: { a: secretValue('x') }, node_publish_secrets: { b: secretValue('y') } };
    const [run] = cluster.launch({ container: csiContainer(secrets) }).runs;
    expect(run?.tasks?.[0]?.container).toEqual(csiContainer(secrets));
    expect(cluster.recordOf('t0')?.container).toEqual(
      csiContainer({ node_stage_secrets: { a: { type: 'VALUE' } }, node_publish_secrets: { b: { type: 'VALUE' } } }),
    );
  });
});

describe('the run for which a secret is resolved', () => {
  const BUILT_IN = { value: 'services-0123456789ab' };
  const RUN_TASK = 'lab.etl.20270102T030405Z-abc123_7.1';
  const charged = { key: 'mesoctl.account', value: 'bob' };
  const owner = { key: 'mesoctl.secret_owner', value: 'ann' };

  it.each([
    ['a run', BUILT_IN, RUN_TASK, [charged, owner], { job: 'lab.etl', author: 'ann' }],
    ['a run of a scheduler of 0.4.0', BUILT_IN, RUN_TASK, [charged], { job: 'lab.etl', author: 'bob' }],
    ['an app', BUILT_IN, 'lab.etl.instance-0a1b._app.1', [charged, owner], undefined],
    ['another framework that imitates a run', undefined, RUN_TASK, [charged, owner], undefined],
  ])('is derived from the task of %s', (_, id, taskId, labels, expected) => {
    const resolve = vi.fn(secrets.resolve);
    const harness = new Harness({ secrets: { ...secrets, resolve } });
    const agent = harness.agent();
    agent.supportsSecrets = true;
    agent.register();
    const scheduler = harness.scheduler({ role: 'web', id });
    scheduler.subscribe();
    harness.settle();
    const offer = scheduler.takeOffer();
    scheduler.launch(offer, taskInfo(offer, taskId, { command: commandOf('db'), labels: { labels } }));
    expect(resolve.mock.calls).toEqual([[{ name: 'db' }, 'web', expected]]);
  });
});
