import { expect, it } from 'vitest';
import { assertPresent } from '../../../../src/base/assert.js';
import { findUnsupportedExecutorField } from '../../../../src/runtime/validation/support.js';
import { readPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { demandOf, matchOffers, offerOf, passInput, VERSION } from './small-cluster.js';

const WEB = {
  name: 'web',
  image: { id: 'nginx', forcePull: true },
  resources: { cpus: 0.5, mem: 64 },
  resourceLimits: { mem: 128 },
  environment: { WHO: 'web', HOST: 'mine' },
  user: 'www',
  labels: { tier: 'front' },
  lifecycle: { killGracePeriodSeconds: 1.5 },
  volumeMounts: [{ name: 'pages', mountPath: '/srv', readOnly: true }],
};
const SIDE = {
  name: 'side',
  exec: { command: { argv: ['fill', '-v'] } },
  resources: { cpus: 0.25, mem: 16, disk: 5 },
  artifacts: [{ uri: 'http://files/fill', executable: true }],
  healthCheck: { exec: { command: { argv: ['test', '-f', 'a b'] } } },
  volumeMounts: [
    { name: 'pages', mountPath: 'out' },
    { name: 'certs', mountPath: 'certs' },
  ],
};

function placed(pod: object, web: object = {}, side: object = {}) {
  const spec = readPod({
    id: '/shop/web',
    user: 'shop',
    environment: { WHO: 'all', ALL: 'yes' },
    volumes: [{ name: 'pages' }, { name: 'certs', host: '/etc/ssl' }],
    containers: [
      { ...WEB, ...web },
      { ...SIDE, ...side },
    ],
    ...pod,
  });
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  const offers = [offerOf('a1', { ports: [31_000, 31_001] })];
  const { group, place } = assertPresent(matchOffers(passInput([demandOf(spec, 1)], offers)).placed[0], 'it fits');
  const { executor, task_group } = assertPresent(group, 'it is a pod');
  const tasks = task_group.tasks ?? [];
  for (const task of tasks) expect(findUnsupportedExecutorField(executor, task, true)).toBeUndefined();
  return { executor, place, web: assertPresent(tasks[0], 'web'), side: assertPresent(tasks[1], 'side') };
}

const amounts = (resources: readonly mesos.Resource[] = []) =>
  resources.map(({ name, ranges, scalar }) => `${name} ${scalar?.value ?? ranges?.range?.[0]?.begin}`);
const variables = ({ command }: mesos.TaskInfo) =>
  Object.fromEntries((command?.environment?.variables ?? []).map(({ name, value }) => [name, value]));

it('gives each container a task, and the executor the ports', () => {
  const { executor, place, side, web } = placed(
    {},
    { endpoints: [{ name: 'http' }] },
    { endpoints: [{ name: 'my-admin', hostPort: 31_000 }], check: { tcp: { endpoint: 'my-admin' } } },
  );
  expect(place).toMatchObject({ ports: [31_001, 31_000], containers: ['web', 'side'] });
  expect(executor).toMatchObject({ type: 'DEFAULT', executor_id: { value: 'instance-shop_web.0.1' } });
  expect(amounts(executor.resources)).toEqual(['cpus 0.1', 'mem 32', 'disk 10', 'ports 31000', 'ports 31001']);
  expect([amounts(web.resources), amounts(side.resources)]).toEqual([
    ['cpus 0.5', 'mem 64'],
    ['cpus 0.25', 'mem 16', 'disk 5'],
  ]);
  const pages = { type: 'SANDBOX_PATH', sandbox_path: { type: 'PARENT', path: 'volumes/pages' } };
  expect(web).toMatchObject({
    name: 'web',
    task_id: { value: 'shop_web.instance-0.web.1' },
    command: { shell: false, user: 'www' },
    container: {
      type: 'MESOS',
      mesos: { image: { docker: { name: 'nginx' }, cached: false } },
      volumes: [{ container_path: '/srv', mode: 'RO', source: pages }],
      linux_info: { share_cgroups: false },
    },
    limits: { mem: { value: 128 } },
    kill_policy: { grace_period: { nanoseconds: 1.5e9 } },
    discovery: { name: 'web.shop', ports: { ports: [{ name: 'http', number: 31_001 }] } },
  });
  expect(side).toMatchObject({
    command: { shell: false, user: 'shop', value: 'fill', arguments: ['fill', '-v'], uris: [{ executable: true }] },
    container: { volumes: [{ mode: 'RW', source: pages }, { host_path: '/etc/ssl' }] },
    health_check: { type: 'COMMAND', command: { shell: false, value: 'test', arguments: ['test', '-f', 'a b'] } },
    check: { type: 'TCP', tcp: { port: 31_000 } },
  });
  expect([web.health_check, side.kill_policy]).toEqual([undefined, undefined]);
  expect(variables(web)).toEqual({
    WHO: 'web',
    ALL: 'yes',
    HOST: 'a1.lan',
    MESOS_TASK_ID: 'shop_web.instance-0.web.1',
    MESOS_EXECUTOR_ID: 'instance-shop_web.0.1',
    MARATHON_APP_ID: '/shop/web',
    MARATHON_APP_VERSION: VERSION,
    MARATHON_APP_ENFORCE_GROUP_ROLE: 'FALSE',
    MARATHON_APP_LABELS: 'TIER',
    MARATHON_APP_LABEL_TIER: 'front',
    MARATHON_CONTAINER_ID: 'web',
    MARATHON_CONTAINER_RESOURCE_CPUS: '0.5',
    MARATHON_CONTAINER_RESOURCE_MEM: '64.0',
    MARATHON_CONTAINER_RESOURCE_DISK: '0.0',
    MARATHON_CONTAINER_RESOURCE_GPUS: '0',
    PORT_HTTP: '31001',
    'PORT_MY-ADMIN': '31000',
    ENDPOINT_HTTP: '31001',
    EP_HOST_HTTP: '31001',
    ENDPOINT_MY_ADMIN: '31000',
    EP_HOST_MY_ADMIN: '31000',
  });
});

it('gives the network to the executor, so that all containers share it', () => {
  const { executor, place, side, web } = placed(
    { networks: [{ mode: 'container', name: 'dcos' }] },
    { endpoints: [{ name: 'http', containerPort: 80, hostPort: 31_001 }], healthCheck: { http: { endpoint: 'http' } } },
    { endpoints: [{ name: 'inner', containerPort: 9000 }] },
  );
  expect(place.ports).toEqual([31_001, null]);
  expect(executor.container?.network_infos).toEqual([
    { name: 'dcos', port_mappings: [{ host_port: 31_001, container_port: 80, protocol: 'tcp' }] },
  ]);
  expect([web.container?.network_infos, side.container?.network_infos]).toEqual([undefined, undefined]);
  expect(web.health_check).toMatchObject({ type: 'HTTP', http: { port: 80, scheme: 'http' } });
  expect(variables(side)).toMatchObject({ ENDPOINT_HTTP: '80', EP_HOST_HTTP: '31001', EP_CONTAINER_INNER: '9000' });
  expect(variables(side)).not.toHaveProperty('EP_HOST_INNER');
});

it('never kills an unhealthy container if maxConsecutiveFailures is 0', () => {
  const healthCheck = { ...SIDE.healthCheck, maxConsecutiveFailures: 0 };
  expect(placed({}, {}, { healthCheck }).side.health_check?.consecutive_failures).toBe(2 ** 32 - 1);
});

it("passes argv to the image's entrypoint unless overrideEntrypoint is set", () => {
  const command = { argv: ['serve', '-q'] };
  expect(placed({}, { exec: { command } }).web.command).not.toHaveProperty('value');
  expect(placed({}, { exec: { command, overrideEntrypoint: true } }).web.command?.value).toBe('serve');
});
