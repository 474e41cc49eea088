import { describe, expect, it } from 'vitest';
import { readAppOrPod, readPod } from '../../../../src/services/formats/marathon/read-pod.js';
import { writePod } from '../../../../src/services/formats/marathon/write-pod.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { isSpecErrors, type SpecErrors } from '../../../../src/services/spec/spec-errors.js';

const ONE = { name: 'a', exec: { command: { shell: 'true' } }, resources: { cpus: 0.1, mem: 16 } };
const NAMED = [{ mode: 'container', name: 'dcos' }];

function valid(spec: AppSpec | SpecErrors): AppSpec {
  if (isSpecErrors(spec)) throw new Error(JSON.stringify(spec.details));
  return spec;
}

/** Returns each validation error as `/path: message`. */
function validationErrors(spec: AppSpec | SpecErrors): string[] {
  return isSpecErrors(spec) ? spec.details.flatMap(({ errors, path }) => errors.map((why) => `${path}: ${why}`)) : [];
}

const podOf = (pod: object, ...containers: object[]) => ({
  id: 'shop/web',
  containers: (containers.length === 0 ? [{}] : containers).map((own) => ({ ...ONE, ...own })),
  ...pod,
});

it('replaces an unreachable pod although it has the label of a single-instance app', () => {
  const { unreachableStrategy } = valid(readPod(podOf({ labels: { MARATHON_SINGLE_INSTANCE_APP: 'true' } })));
  expect(unreachableStrategy).toEqual({ inactiveAfterSeconds: 0, expungeAfterSeconds: 0 });
});

describe('a pod', () => {
  const whole = podOf(
    {
      scaling: { kind: 'fixed', instances: 3 },
      scheduling: {
        backoff: { backoff: 0.5 },
        placement: { constraints: [{ fieldName: 'rack', operator: 'MAX_PER', value: '2' }], acceptedResourceRoles: [] },
      },
      volumes: [{ name: 'v' }],
    },
    { endpoints: [{ name: 'admin', hostPort: 9000 }], lifecycle: { killGracePeriodSeconds: 7 } },
    {
      name: 'b',
      resources: { cpus: 0.2, mem: 32, disk: 5 },
      endpoints: [{ name: 'http', protocol: ['tcp', 'udp'] }],
      healthCheck: { http: { endpoint: 'http', path: '/up' } },
      volumeMounts: [{ name: 'v', mountPath: 'data' }],
    },
  );

  it('becomes an app with the summed resources of its containers and executor', () => {
    expect(valid(readPod(whole))).toMatchObject({
      id: '/shop/web',
      instances: 3,
      cpus: 0.4,
      mem: 80,
      disk: 15,
      backoffSeconds: 0.5,
      constraints: [['rack', 'MAX_PER', '2']],
      acceptedResourceRoles: undefined,
      requirePorts: true,
      portDefinitions: [
        { name: 'admin', port: 9000, protocol: 'tcp' },
        { name: 'http', port: 0, protocol: 'udp,tcp' },
      ],
      healthChecks: [{ protocol: 'MESOS_HTTP', path: '/up', portIndex: 1, gracePeriodSeconds: 300 }],
      taskKillGracePeriodSeconds: 7,
    });
  });

  it('is written with the defaults of Marathon', () => {
    expect(writePod(valid(readPod(podOf({}, { endpoints: [{ name: 'http' }] }))))).toEqual({
      id: '/shop/web',
      containers: [
        {
          ...ONE,
          resources: { cpus: 0.1, mem: 16, disk: 0, gpus: 0 },
          endpoints: [{ name: 'http', hostPort: 0, protocol: ['tcp'] }],
        },
      ],
      networks: [{ mode: 'host' }],
      scaling: { kind: 'fixed', instances: 1 },
      scheduling: {
        backoff: { backoff: 1, backoffFactor: 1.15, maxLaunchDelay: 300 },
        upgrade: { minimumHealthCapacity: 1, maximumOverCapacity: 1 },
        placement: {},
        killSelection: 'YOUNGEST_FIRST',
        unreachableStrategy: { inactiveAfterSeconds: 0, expungeAfterSeconds: 0 },
      },
      executorResources: { cpus: 0.1, mem: 32, disk: 10 },
      role: '*',
    });
  });

  it('is unchanged when its response is sent back, including fields that the response omits', () => {
    const existing = valid(readPod({ ...whole, dependencies: ['/db'], rollout: { canary: 1 } }));
    expect(writePod(existing)).not.toHaveProperty('rollout');
    expect(readPod(JSON.parse(JSON.stringify(writePod(existing))), { existing })).toEqual(existing);
  });

  it('accepts a partial update only to scale it', () => {
    const existing = valid(readPod(whole));
    const change = (json: Record<string, unknown>, isPartial = true) => readAppOrPod(json, { existing, isPartial });
    expect(change({ instances: 5 })).toEqual({ ...existing, instances: 5 });
    expect(validationErrors(change({ mem: 5 }))).toEqual([
      expect.stringMatching(/^\/mem: .* cannot be updated partially/),
    ]);
    expect(validationErrors(change({ cmd: 'true' }, false))).toEqual([
      expect.stringMatching(/^\/id: \/shop\/web is a pod/),
    ]);
  });

  const http = { name: 'http' };
  const constraints = [{ fieldName: 'a', operator: 'LIKE' }];
  it.each<[string, object, ...object[]]>([
    ['/containers: must have 1 or more items', { containers: [] }],
    ['/containers(0)/resources: is required', {}, { resources: undefined }],
    ['/containers(0)/name: a name must consist of', {}, { name: '_app' }],
    [
      '/containers(0)/name: the pod id and the container name together',
      { id: 'x'.repeat(150) },
      { name: 'y'.repeat(60) },
    ],
    ['/containers: container names must be unique', {}, {}, {}],
    ['/containers(0): a container needs "exec"', {}, { exec: undefined }],
    [
      '/containers(0)/exec/command: a command needs exactly one of',
      {},
      { exec: { command: { shell: 'a', argv: ['a'] } } },
    ],
    [
      '/containers(0)/environment/A/secret: references an undefined secret',
      {},
      { environment: { A: { secret: 's' } } },
    ],
    ['/containers(0)/artifacts(0)/uri: ', {}, { artifacts: [{ uri: 'a b' }] }],
    ['/containers(0)/resourceLimits/mem: the limit must not be less', {}, { resourceLimits: { mem: 8 } }],
    ['/containers(0)/resourceLimits: resourceLimits cannot', { legacySharedCgroups: true }, { resourceLimits: {} }],
    ['/containers(0)/image/pullConfig: ', {}, { image: { id: 'a', pullConfig: { secret: 's' } } }],
    ['/containers(0)/linuxInfo/ipcInfo/mode: ', {}, { linuxInfo: { ipcInfo: { mode: 'SHARE_PARENT' } } }],
    ['/: endpoint names must be unique', {}, { endpoints: [http] }, { name: 'b', endpoints: [http] }],
    ['/: host ports must be unique', {}, { endpoints: ['a', 'b'].map((name) => ({ name, hostPort: 80 })) }],
    [
      '/: container ports must be unique',
      { networks: NAMED },
      { endpoints: ['a', 'b'].map((name) => ({ name, containerPort: 80 })) },
    ],
    [
      '/containers(0)/endpoints(0)/containerPort: is not allowed',
      { networks: [{ mode: 'host' }] },
      { endpoints: [{ ...http, containerPort: 80 }] },
    ],
    ['/containers(0)/endpoints(0)/containerPort: is required', { networks: NAMED }, { endpoints: [http] }],
    ['/containers(0)/endpoints(0)/protocol: Duplicate', {}, { endpoints: [{ ...http, protocol: ['tcp', 'tcp'] }] }],
    ['/containers(0)/endpoints(0)/networkNames: ', {}, { endpoints: [{ ...http, networkNames: ['x'] }] }],
    [
      '/containers(1)/healthCheck/tcp/endpoint: the container has no endpoint named',
      {},
      { endpoints: [http] },
      { name: 'b', healthCheck: { tcp: { endpoint: 'http' } } },
    ],
    ['/containers(0)/healthCheck: a check needs exactly one of', {}, { healthCheck: {} }],
    [
      '/containers(0)/check/timeoutSeconds: must be less than "intervalSeconds", but is 20',
      {},
      { check: { exec: ONE.exec, intervalSeconds: 5 } },
    ],
    ['/containers(0)/volumeMounts(0)/name: Referenced', {}, { volumeMounts: [{ name: 'v', mountPath: 'v' }] }],
    ['/volumes(0): volume must be referenced', { volumes: [{ name: 'v' }] }],
    [
      '/volumes(0): a volume cannot have both "host" and "persistent"',
      { volumes: [{ name: 'v', host: '/v', persistent: { size: 1 } }] },
      { volumeMounts: [{ name: 'v', mountPath: 'v' }] },
    ],
    ['/id: invalid id segment "Web"', { id: 'Web' }],
    ['/role: ', { role: 'no role' }],
    ['/networks(0): mode container needs a network name', { networks: [{ mode: 'container' }] }],
    ['/scaling/instances: must be 100000 or less', { scaling: { instances: 100_001 } }],
    ['/instances: cannot be combined with its long form', { instances: 1, scaling: { instances: 2 } }],
    ['/scheduling/placement/constraints(0): LIKE needs', { scheduling: { placement: { constraints } } }],
    ['/executorResources/mem: must be 32 or more', { executorResources: { mem: 1 } }],
    ['/linuxInfo: the containers of a pod cannot share', { linuxInfo: { ipcInfo: { mode: 'PRIVATE' } } }],
  ])('is refused: %s', (words, pod, ...containers) => {
    expect(validationErrors(readPod(podOf(pod, ...containers)))).toEqual([expect.stringContaining(words)]);
  });
});
