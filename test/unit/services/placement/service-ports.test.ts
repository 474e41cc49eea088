import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/base/random.js';
import { isRejection } from '../../../../src/base/rejection.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { assignServicePorts, servicePortsOf } from '../../../../src/services/spec/network/service-ports.js';
import { appSpec } from './small-cluster.js';

const random = seededRandom(3);
const withPorts = (...ports: number[]) =>
  appSpec({ portDefinitions: ports.map((port) => ({ port, protocol: 'tcp' as const })) });

function assignedPorts(spec: AppSpec, previous?: AppSpec, taken: Iterable<number> = []): readonly number[] {
  const result = assignServicePorts(spec, previous, new Set(taken), random);
  if (isRejection(result)) throw new Error(result.message);
  return servicePortsOf(result);
}

describe('service ports', () => {
  it('are assigned uniquely from 10000 to 20000 where the app specifies 0', () => {
    const ports = assignedPorts(withPorts(0, 8080, 0));
    expect(ports[1]).toBe(8080);
    expect(new Set(ports).size).toBe(3);
    expect(ports.every((port) => port === 8080 || (port >= 10_000 && port <= 20_000))).toBe(true);
  });

  it('are reused in an update unless the app names them or another app has them', () => {
    const before = withPorts(10_001, 10_002);
    expect(assignedPorts(withPorts(0, 0), before)).toEqual([10_001, 10_002]);
    expect(assignedPorts(withPorts(0, 10_001), before)).toEqual([10_002, 10_001]);
    expect(assignedPorts(withPorts(0), before, [10_001])).toEqual([10_002]);
  });

  it.each([
    ['http', 'admin http', 'new 1'],
    ['http admin', 'admin http', '2 1'],
    ['http admin', 'admin', '2'],
    ['http', 'admin', 'new'],
    ['default', 'http', '1'],
    ['-', 'admin -', 'new 1'],
    ['- -', '- - -', '1 2 new'],
    ['-:80', '-:9000 -:80', 'new 1'],
    ['http:80', 'web:80', '1'],
    ['http:80', 'http:8080 admin:80', '1 new'],
  ])('follow the identity of a port from [%s] to [%s]', (before, after, expected) => {
    const specOf = (text: string, isAssigned: boolean) => {
      const portMappings = text.split(' ').map((port, i) => {
        const [name, containerPort = 0] = port.split(':');
        const numbers = { containerPort: Number(containerPort), servicePort: isAssigned ? i + 1 : 0 };
        return { ...numbers, name: name === '-' ? undefined : name, protocol: 'tcp' as const };
      });
      return appSpec({
        networks: [{ mode: 'container/bridge' }],
        container: { type: 'MESOS', volumes: [], portMappings },
      });
    };
    const ports = assignedPorts(specOf(after, false), specOf(before, true));
    expect(ports.map((port) => (port >= 10_000 ? 'new' : port)).join(' ')).toBe(expected);
  });

  it('are assigned to the port mappings of a container network', () => {
    const portMappings = [{ containerPort: 80, hostPort: 0, servicePort: 0, protocol: 'tcp' as const }];
    const spec = appSpec({
      networks: [{ mode: 'container/bridge' }],
      container: { type: 'MESOS', volumes: [], portMappings },
    });
    expect(assignedPorts(spec)[0]).toBeGreaterThanOrEqual(10_000);
  });

  it('cannot be assigned to an app that needs more than the range has', () => {
    const all = Array.from({ length: 10_001 }, () => 0);
    expect(new Set(assignedPorts(withPorts(...all))).size).toBe(10_001);
    const refused = assignServicePorts(withPorts(...all, 0), undefined, new Set(), random);
    expect(isRejection(refused) && refused.message).toMatch(
      /needs 10002 service ports, but only 10001 from 10000 to 20000 .* --max-service-port/,
    );
  });

  it('come from above 20000 only when the default range is full', () => {
    const taken = { has: (port: number) => port !== 15_000 && port <= 20_001 };
    const assign = (...ports: number[]) => assignServicePorts(withPorts(...ports), undefined, taken, random, 20_002);
    expect(assign(0, 0)).toEqual(withPorts(15_000, 20_002));
    expect(assign(0, 0, 0)).toMatchObject({ message: expect.stringContaining('only 2 from 10000 to 20002') });
  });
});
