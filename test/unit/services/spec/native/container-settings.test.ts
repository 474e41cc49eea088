// The rules of hosts, dns, sysctls, tmpfs, directories and host names, and which agents get their tasks.
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../../src/base/random.js';
import { validateRunOptions } from '../../../../../src/runtime/docker-semantics/run-options.js';
import { adviseOnPlacement } from '../../../../../src/services/diagnosis/app-advice.js';
import { findMissingFeature, resourceProfileOf } from '../../../../../src/services/placement/resource-profile.js';
import { buildTaskInfo } from '../../../../../src/services/placement/task/task-info.js';
import type { AppSpec } from '../../../../../src/services/spec/app-spec.js';
import { featureLevelOf, newFeaturesOfApp } from '../../../../../src/services/spec/rules/definition-features.js';
import { dockerSemanticsLabels } from '../../../../../src/wire/docker-semantics.js';
import { errorsOf, expectFaithfulDocument, read } from './documents.js';

const app = (keys: object) => ({ kind: 'app', name: 'shop/web', image: 'web:1', host_user: 'root', ...keys });
const specOf = (keys: object) => read(app(keys)) as AppSpec;
const ENGINE = { marathon: { container: { type: 'DOCKER' } } };
const INSTANCE = 'shop_web.instance-1a2b3c4d-0000-0000-0000-000000000000._app';

function taskOf(keys: object, taskId = `${INSTANCE}.1`, extraEnv?: Record<string, string>) {
  const demand = { spec: specOf(keys), configId: '1' };
  const place = { agentId: 'S1', host: 'a1', ports: [] };
  return buildTaskInfo({ demand, waiting: { taskId, extraEnv }, place, resources: [], random: seededRandom(1) });
}

const labelOf = (task: ReturnType<typeof taskOf>, name: string) =>
  task.labels?.labels?.find(({ key }) => key.endsWith(name))?.value;

it.each([
  [{ sysctls: { 'vm.max_map_count': 1 } }, /^sysctls.vm.max_map_count: .*whole machine/],
  [{ sysctls: { 'kernel.hostname': 'a' } }, /^sysctls.kernel.hostname: /],
  [{ network: 'bridge', sysctls: { 'net/../vm/swappiness': 1 } }, /whole machine/],
  [{ network: 'bridge', sysctls: { 'net...vm.swappiness': 1 } }, /whole machine/],
  [{ sysctls: { 'net.core.somaxconn': 1 } }, /^sysctls.net.core.somaxconn: on the host's network/],
  [{ sysctls: { 'kernel.msgmax': '1\n2' } }, /one line/],
  [{ hosts: { db: 'db.lan' } }, /^hosts.db: /],
  [{ hosts: { 'a\n10.0.0.1 b': '10.0.0.2' } }, /must map a host name/],
  [{ dns: { servers: ['10.0.0.1', '10.0.0.256'] } }, /^dns.servers.1: /],
  [{ dns: { options: ['a\nnameserver 10.0.0.1'] } }, /^dns.options.0: /],
  [{ volumes: { tmp: { tmpfs: true } } }, /^volumes.tmp: the path must be absolute/],
  [{ volumes: { '/proc/sys': { tmpfs: true } } }, /^volumes.\/proc\/sys: /],
  [{ volumes: { '/a': { tmpfs: true, host: '/b' } } }, /cannot be combined/],
  [{ volumes: { '/a/b': { tmpfs: true } }, files: { '/a': { content: '' } } }, /^files.\/a: .*tmpfs at "\/a\/b"/],
  [{ files: { '/a': { directory: true, content: '' } } }, /excludes all other keys/],
  [{ files: { a: { directory: true } } }, /^files.a: the path must be absolute/],
  [{ files: { '/a': { content: '' }, '/a/b': { directory: true } } }, /conflicts with the file "\/a"/],
  [{ hostname: `${'a'.repeat(55)}-{instance}` }, /^hostname: /],
])('refuses %j', (keys, error) => {
  expect(errorsOf(app(keys))).toContainEqual(expect.stringMatching(error));
});

it('refuses a directory in a pod, and a network sysctl of a job on the network of its host', () => {
  const containers = { main: { image: 'web:1', files: { '/a': { directory: true } } } };
  expect(errorsOf({ kind: 'pod', name: 'p', containers })).toEqual([expect.stringContaining('a pod cannot hide')]);
  const job = { kind: 'job', name: 'j', image: 'web:1', sysctls: { 'net.core.somaxconn': 1 } };
  expect(errorsOf(job)).toEqual([expect.stringMatching(/^sysctls.net.core.somaxconn: /)]);
  expect(errorsOf({ ...job, network: 'bridge' })).toEqual([]);
});

it.each(['/a:size=50%', '/a:size=1', '/a:mode=7', '/a:uid=70000', '/a:suid', '/a:rw,size=64m'])(
  'prints the stored parameter tmpfs=%s faithfully',
  (value) => {
    const container = { type: 'DOCKER', docker: { parameters: [{ key: 'tmpfs', value }] } };
    expectFaithfulDocument(
      read(
        { ...app({ marathon: { container } }), host_user: undefined },
        { defaults: { chooseHostUser: () => 'root' } },
      ),
    );
  },
);

it('makes the agent refuse a sysctl of the whole machine in the task of any framework', () => {
  const withSysctl = (value: string) => {
    const labels = dockerSemanticsLabels({ parameters: [{ key: 'sysctl', value }], usesImageHealthCheck: false });
    return validateRunOptions({ ...taskOf({}), labels: { labels } })?.message;
  };
  expect([withSysctl('kernel.shmmax=1'), withSysctl('kernel.core_pattern=1')]).toEqual([
    undefined,
    expect.stringContaining('whole machine'),
  ]);
});

it('puts the short id into a host name, which differs between instances and between runs, but not between restarts', () => {
  const ids = [
    `${INSTANCE}.1`,
    `${INSTANCE}.2`,
    `${INSTANCE.replace('1a', '2a')}.1`,
    'j.20260102T030400Z_7.1',
    'j.20260102T030400Z_8.1',
  ];
  expect(ids.map((id) => labelOf(taskOf({ hostname: 'web-{instance}' }, id), 'hostname'))).toEqual([
    'web-1a2b3c4d',
    'web-1a2b3c4d',
    'web-2a2b3c4d',
    'web-30400z71',
    'web-30400z81',
  ]);
  expect(labelOf(taskOf({}), 'hostname')).toBeUndefined();
});

it('names the own service of an app, but not of a job, whose name may be that of an app', () => {
  const tasks = [undefined, {}].map((jobEnv) => taskOf({ scope: 'shop' }, undefined, jobEnv));
  expect(tasks.map((task) => labelOf(task, 'scope.service'))).toEqual(['web', undefined]);
});

describe.each([
  { hosts: { db: '10.0.0.1' } },
  { dns: { search: ['lan'] } },
  { sysctls: { 'kernel.msgmax': 1 } },
  { volumes: { '/a': { tmpfs: true } } },
  { read_only: true },
  { files: { '/a': { directory: true } } },
])('%j', (keys) => {
  it('waits for an upgraded agent, and says so', () => {
    const spec = specOf(keys);
    const missing = (has: boolean) =>
      findMissingFeature(resourceProfileOf(spec), { features: { 'container-settings': has } });
    expect([missing(true), missing(false)]).toEqual([undefined, 'container-settings']);
    const wait = {
      missingFeature: missing(false),
      offers: { rejects: [{ reason: 'UnfulfilledConstraint', declined: 1, processed: 1 }] },
    };
    expect(adviseOnPlacement({ spec, wait } as never).text).toContain('version 0.3.0');
  });

  it('needs upgraded masters', () => {
    expect(featureLevelOf(newFeaturesOfApp(specOf(keys)))).toBe(6);
  });
});

it('leaves the parameters of a container of type DOCKER to the Docker Engine of any agent', () => {
  const spec = specOf({ ...ENGINE, read_only: true });
  expect(resourceProfileOf(spec)).toMatchObject({
    features: ['docker', 'docker-semantics', 'namespaces/pid'],
    featuresWithEngine: [],
  });
  expect(newFeaturesOfApp(spec)).toEqual([]);
});
