import { expect, test } from 'vitest';
import { readApp } from '../../../../src/services/formats/marathon/read-app.js';
import { serializeApp } from '../../../../src/services/formats/marathon/write-app.js';
import { isSpecErrors } from '../../../../src/services/spec/spec-errors.js';

function write(json: object): object {
  const app = readApp(json, { isPartial: false });
  if (isSpecErrors(app)) throw new Error(JSON.stringify(app.details));
  return serializeApp(app);
}

test('writes only keys that strict clients know, and omits empty collections except labels', () => {
  expect(write({ id: 'web', cmd: './serve', args: [], env: {}, rollout: { canary: 1 } })).toStrictEqual({
    id: '/web',
    backoffFactor: 1.15,
    backoffSeconds: 1,
    cmd: './serve',
    cpus: 1,
    disk: 0,
    executor: '',
    instances: 1,
    labels: {},
    maxLaunchDelaySeconds: 300,
    mem: 128,
    gpus: 0,
    networks: [{ mode: 'host' }],
    portDefinitions: [{ port: 0, protocol: 'tcp', name: 'default' }],
    requirePorts: false,
    upgradeStrategy: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
    killSelection: 'YOUNGEST_FIRST',
    unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
    role: '*',
  });
});

test.each<object>([
  { id: 'a', cmd: 'x', healthChecks: [{ path: '/' }, { protocol: 'COMMAND', command: { value: 'true' } }] },
  { id: 'a', cmd: 'x', check: { tcp: { portIndex: 0 } }, constraints: [['hostname', 'UNIQUE']] },
  {
    id: 'a/b',
    networks: [{ mode: 'container/bridge', labels: { a: 'b' } }],
    container: {
      docker: { image: 'nginx', parameters: [{ key: 'init', value: 'true' }] },
      volumes: [{ containerPath: '/a', hostPath: '/b', mode: 'RO' }],
      portMappings: [{ containerPort: 80, name: 'http', labels: { VIP_0: 'web:80' } }],
    },
    readinessChecks: [{ portName: 'http' }],
    resourceLimits: { mem: 'unlimited' },
    taskKillGracePeriodSeconds: 20,
    tty: true,
  },
])('an app is unchanged after it is written and read again', (json) => {
  const once = write(json);
  expect(write(once)).toStrictEqual(once);
  expect(JSON.parse(JSON.stringify(once))).toStrictEqual(once);
});
