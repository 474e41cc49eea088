// Each key that the kinds share has the same effect on the launched task or on its placement, or the kind refuses it.
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../../src/base/random.js';
import { documentSchemas } from '../../../../../src/services/formats/native/document-schema.js';
import { taskTemplateOf } from '../../../../../src/services/jobs/run-demand.js';
import { agentMeetsConstraint } from '../../../../../src/services/placement/fixed-constraints.js';
import { buildTaskOrTaskGroup } from '../../../../../src/services/placement/task/task-group.js';
import type { AppSpec, TaskTemplate } from '../../../../../src/services/spec/app-spec.js';
import { declaredPortsOf } from '../../../../../src/services/spec/app-traits.js';
import type * as mesos from '../../../../../src/wire/gen/mesos.js';
import { parseRateLimitLabels } from '../../../../../src/wire/rate-limits.js';
import { errorsOf, expectFaithfulDocument, read } from './documents.js';

const KINDS = ['app', 'pod', 'job'] as const;
type Kind = (typeof KINDS)[number];

interface Launch {
  readonly spec: TaskTemplate & Partial<AppSpec>;
  readonly priority: number | undefined;
  readonly task: mesos.TaskInfo;
  /** The task, or the executor of a pod, which holds its network and labels. */
  readonly owner: mesos.TaskInfo | mesos.ExecutorInfo;
}

type Row = readonly [
  key: string,
  value: unknown,
  effect: (launch: Launch) => unknown,
  expected: unknown,
  refusedBy?: Kind,
  along?: object,
];

const variable = ({ task }: Launch, name: string) =>
  task.command?.environment?.variables?.find((one) => one.name === name);
const amount =
  (name: string) =>
  ({ task }: Launch) =>
    task.resources?.find((one) => one.name === name)?.scalar?.value;
const hasLabel =
  (pattern: RegExp) =>
  ({ task }: Launch) =>
    pattern.test(JSON.stringify(task.labels ?? {}));
const hosts = ({ spec }: Launch) =>
  ['a', 'a.b', 'axb', 'a b'].filter((value) =>
    spec.constraints.every((one) => agentMeetsConstraint(one, { host: value, attributes: [] })),
  );
const constraints = ({ spec }: Launch) => spec.constraints;
const RATES = { net_out: '100Mbit', net_in: '1Gbit', disk_read: '1G', disk_write: '1K', disk_iops: 500 };
const PORTS = { ports: { http: 8000 } };

const ROWS: readonly Row[] = [
  ['image', 'web:2', ({ task }) => task.container?.mesos?.image?.docker?.name, 'web:2'],
  ['image', { name: 'web:1', pull: 'always' }, ({ task }) => task.container?.mesos?.image?.cached, false],
  [
    'image',
    { name: 'web:1', pull_secret: 'hub' },
    ({ task }) => task.container?.mesos?.image?.docker?.config?.reference?.name,
    'hub',
  ],
  ['cmd', 'a b', ({ task }) => [task.command?.shell, task.command?.value], [true, 'a b']],
  ['args', ['a', 7], ({ task }) => task.command?.arguments, ['a', '7'], 'pod'],
  ['args', ['a', 7], ({ task }) => task.command?.arguments?.slice(-2), ['a', '7'], undefined, { entrypoint: '/e' }],
  ['entrypoint', '/e', (launch) => launch.task.command?.value === '/e' || hasLabel(/entrypoint.*\/e/)(launch), true],
  ['user', 'www', ({ task }) => task.command?.user, 'www', undefined, { image: undefined, cmd: 'x' }],
  ['cpus', 0.5, amount('cpus'), 0.5],
  ['mem', '1G', amount('mem'), 1024],
  ['disk', '10M', amount('disk'), 10],
  ['gpus', 2, amount('gpus'), 2],
  [
    'limits',
    { cpus: 'unlimited', mem: '1G' },
    ({ task }) => task.limits,
    { cpus: { value: Infinity }, mem: { value: 1024 } },
  ],
  [
    'limits',
    RATES,
    ({ owner, task }) => [owner, task].map(({ labels }) => parseRateLimitLabels(labels)),
    Array(2).fill({ net_out: 12.5e6, net_in: 125e6, disk_read: 2 ** 30, disk_write: 1024, disk_iops: 500 }),
    undefined,
    { network: 'bridge' },
  ],
  ['env', { A: 1 }, (launch) => variable(launch, 'A')?.value, '1'],
  ['env', { A: { secret: 'db' } }, (launch) => variable(launch, 'A')?.secret?.reference?.name, 'db'],
  [
    'files',
    { '/a': { secret: 'db' } },
    ({ task }) => task.container?.volumes?.[0]?.source?.secret?.reference?.name,
    'db',
  ],
  [
    'volumes',
    { '/a': { host: '/b', read_only: true } },
    ({ task }) => task.container?.volumes,
    [{ container_path: '/a', host_path: '/b', mode: 'RO' }],
  ],
  [
    'volumes',
    { '/data': '1G' },
    ({ spec, task }) => [spec.container?.volumes[0], task.container?.volumes?.[0]?.container_path],
    [{ containerPath: 'data', mode: 'RW', persistent: { size: 1024, type: 'root', constraints: [] } }, '/data'],
    'job',
  ],
  [
    'fetch',
    [{ url: '/a.tgz', path: 'b', extract: false }],
    ({ task }) => task.command?.uris,
    [{ value: '/a.tgz', output_file: 'b', extract: false, executable: false, cache: false }],
  ],
  ['grace', '1m', ({ task }) => task.kill_policy?.grace_period?.nanoseconds, 60e9],
  [
    'ports',
    PORTS.ports,
    (launch) => [variable(launch, 'PORT_HTTP')?.value, launch.owner.container?.network_infos],
    ['8000', [{ name: 'bridge', port_mappings: [{ host_port: 31_000, container_port: 8000, protocol: 'tcp' }] }]],
    'job',
  ],
  [
    'ports',
    PORTS.ports,
    ({ spec }) => [spec.requirePorts, spec.portDefinitions[0]?.port],
    [true, 8000],
    'job',
    { image: undefined, cmd: 'x' },
  ],
  [
    'health',
    { cmd: 'ok', interval: '30s', failures: 5 },
    ({ task }) => task.health_check,
    {
      type: 'COMMAND',
      command: { shell: true, value: 'ok' },
      delay_seconds: 15,
      interval_seconds: 30,
      timeout_seconds: 20,
      grace_period_seconds: 300,
      consecutive_failures: 5,
    },
    'job',
  ],
  [
    'health',
    { http: '/up', port: 'b' },
    ({ spec }) => spec.healthChecks.map(({ intervalSeconds, path, portIndex }) => [path, portIndex, intervalSeconds]),
    [['/up', 1, 10]],
    'job',
    { ports: { a: 1, b: 2 } },
  ],
  ['health', { cmd: 'ok', interval: '1s' }, ({ task }) => task.health_check?.interval_seconds, 1, 'job'],
  ['tty', true, ({ task }) => task.container?.tty_info, {}, 'job'],
  ['workdir', '/w', hasLabel(/workdir.*\/w/), true, 'pod'],
  ['groups', ['audio'], hasLabel(/group-add.*audio/), true, 'pod'],
  ['init', true, hasLabel(/init.*true/), true, 'pod'],
  ['stop_signal', 'QUIT', hasLabel(/stop-signal.*QUIT/), true, 'pod'],
  ['shm_size', '1G', hasLabel(/shm-size.*1024m/), true, 'pod'],
  ['ulimits', { nofile: 64 }, hasLabel(/nofile=64:64/), true, 'pod'],
  [
    'cap_add',
    ['NET_ADMIN'],
    ({ task }) => task.container?.linux_info?.bounding_capabilities?.capabilities?.includes('NET_ADMIN'),
    true,
    'pod',
  ],
  ['cap_drop', ['CHOWN'], hasLabel(/cap-drop.*CHOWN/), true, 'pod'],
  ['read_only', true, hasLabel(/read-only.*true/), true, 'pod'],
  [
    'hosts',
    { db: ['10.0.0.1', '::1'], me: 'host-gateway' },
    hasLabel(/db:10.0.0.1.*db:::1.*me:host-gateway/),
    true,
    'pod',
  ],
  [
    'dns',
    { search: ['lan'], servers: ['10.0.0.2'], options: ['ndots:2'] },
    hasLabel(/dns".*10.0.0.2.*dns-search.*lan.*dns-option.*ndots:2/),
    true,
    'pod',
  ],
  ['sysctls', { 'kernel.msgmax': 9000 }, hasLabel(/sysctl.*kernel.msgmax=9000/), true, 'pod'],
  ['volumes', { '/a': { tmpfs: true } }, hasLabel(/tmpfs","value":"\/a"/), true, 'pod'],
  ['volumes', { '/a': { tmpfs: '64k' } }, hasLabel(/"\/a:size=65536"/), true, 'pod'],
  [
    'volumes',
    { '/a': { tmpfs: { size: '1M', mode: '1770', uid: 5, gid: 0, exec: true }, read_only: true } },
    hasLabel(/"\/a:ro,exec,size=1048576,mode=1770,uid=5,gid=0"/),
    true,
    'pod',
  ],
  ['hostname', 'box', hasLabel(/hostname.*box/), true, 'pod'],
  ['host_user', 'alice', ({ task }) => task.command?.user, 'alice', 'pod'],
  ['scope', 'shop', hasLabel(/scope.*shop/), true, 'pod'],
  ['reaches', ['a', 'b', 'a'], hasLabel(/reaches","value":"a,b"/), true, 'pod', { scope: 'shop' }],
  ['name', 'a/b', ({ spec }) => spec.id, '/a/b'],
  ['role', 'shop', ({ spec }) => spec.role, 'shop'],
  ['labels', { a: 1 }, ({ owner }) => owner.labels?.labels?.find(({ key }) => key === 'a')?.value, '1'],
  ['network', 'overlay', ({ owner }) => owner.container?.network_infos, [{ name: 'overlay' }]],
  ['where', { hostname: 'a.b' }, hosts, ['a.b']],
  ['where', { hostname: 'a b' }, hosts, ['a b']],
  ['where', { hostname: ['a', 'a.b'] }, hosts, ['a', 'a.b']],
  ['where', { hostname: { not: 'a.b' } }, hosts, ['a', 'axb', 'a b']],
  ['where', { hostname: { matches: 'a.b' } }, hosts, ['a.b', 'axb', 'a b']],
  ['spread', 'rack', constraints, [['rack', 'GROUP_BY']]],
  [
    'unique',
    ['hostname', { by: 'rack', max: 2 }],
    constraints,
    [
      ['hostname', 'UNIQUE'],
      ['rack', 'MAX_PER', '2'],
    ],
  ],
  ['priority', 70, ({ priority }) => priority, 70],
  ['instances', 3, ({ spec }) => spec.instances, 3, 'job'],
  ['request_check', false, ({ spec }) => spec.requestCheck, false, 'job'],
  ['restart', 'never', ({ spec }) => spec.restart, 'never', 'job'],
  ['routes', ['http://a.test'], ({ spec }) => spec.routes, [{ url: 'http://a.test' }], 'job', PORTS],
  [
    'rollout',
    { min_ready: '7%', drain: '1m' },
    ({ spec }) => [spec.upgradeStrategy, spec.rollout?.drainSeconds],
    [{ minimumHealthCapacity: 0.07, maximumOverCapacity: 1 }, 60],
    'job',
  ],
];

const keysOf = (kind: Kind) => Object.keys(documentSchemas[kind].out.shape);
const POD_LEVEL = new Set([...keysOf('pod'), 'scope', 'reaches', 'hostname', 'host_user']);

function documentOf(kind: Kind, keys: object): object {
  const entries = Object.entries({ name: 'w', image: 'web:1', ...keys });
  if (kind !== 'pod') return { kind, ...Object.fromEntries(entries) };
  const isOfPod = ([key, value]: [string, unknown]) => (key === 'limits' ? value === RATES : POD_LEVEL.has(key));
  const part = (isShared: boolean) => Object.fromEntries(entries.filter((entry) => isOfPod(entry) === isShared));
  return { kind, ...part(true), containers: { main: part(false) } };
}

function launch(document: object): Launch {
  const stored = read(document);
  const spec = 'run' in stored ? taskTemplateOf(stored) : stored;
  const { group, task } = buildTaskOrTaskGroup({
    demand: { spec, configId: '1' },
    waiting: { taskId: 'w.instance-00000000-0000-0000-0000-000000000000._app.1' },
    place: { agentId: 'S1', host: 'a1', ports: declaredPortsOf(spec).map((_, i) => 31_000 + i) },
    resources: (['cpus', 'mem', 'disk', 'gpus'] as const).map((name) => ({
      name,
      type: 'SCALAR',
      scalar: { value: spec[name] },
    })),
    random: seededRandom(1),
  });
  return { spec, priority: ('run' in stored ? stored.run : stored).priority, task, owner: group?.executor ?? task };
}

describe.each(KINDS)('in kind: %s', (kind) => {
  it.each(ROWS)('%s: %j', (key, value, effect, expected, refusedBy, along) => {
    const document = documentOf(kind, { ...along, [key]: value });
    if (kind === refusedBy) {
      const own = errorsOf(document).filter((error) => error.replace('containers.main.', '').startsWith(key));
      expect(own).toEqual([expect.stringMatching(new RegExp(`: .*a ${kind}`))]);
      return;
    }
    expect(effect(launch(document))).toEqual(expected);
    expect(effect(launch(documentOf(kind, { ...along })))).not.toEqual(expected);
    expectFaithfulDocument(read(document));
  });

  it('reserves 0.1 CPUs and 128M on the host network, without ports, by default', () => {
    const launched = launch(documentOf(kind, {}));
    expect([amount('cpus')(launched), amount('mem')(launched)]).toEqual([0.1, 128]);
    expect(launched.spec).toMatchObject({ networks: [{ mode: 'host' }], portDefinitions: [] });
  });

  it.each([{ role: 'a b' }, { env: { '': 'x' } }, { fetch: ['a b'] }, { limits: { mem: '1M' } }])(
    'refuses %j',
    (keys) => {
      expect(errorsOf(documentOf(kind, keys))).toEqual([expect.stringContaining(Object.keys(keys).join())]);
    },
  );
});

it('has a row for every key that two kinds share', () => {
  const others = new Set([...keysOf('job'), ...keysOf('pod'), 'ports', 'health', 'tty']);
  // No task sees `build`. test/unit/compose/build.test.ts checks it for each kind.
  const shared = keysOf('app').filter((key) => others.has(key) && !['build', 'kind', 'marathon'].includes(key));
  expect(new Set(ROWS.map(([key]) => key))).toEqual(new Set(shared));
});
