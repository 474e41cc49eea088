/** Agents and tasks for the tests and the benchmark of private ports. */
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import type { FakeAgent } from './fake-agent.js';
import type { Harness } from './harness.js';

const scalar = (name: string, value: number): mesos.Resource => ({ name, type: 'SCALAR', scalar: { value } });
const ports = (begin: number, end = begin): mesos.Resource => ({
  name: 'ports',
  type: 'RANGES',
  ranges: { range: [{ begin, end }] },
});

export function addBridgeAgent(harness: Harness, ip: string, supportsPrivatePorts = true): FakeAgent {
  const resources = [scalar('cpus', 100), scalar('mem', 100_000), ports(31_000, 33_000)];
  const agent = harness.agent({ hostname: ip, ip, port: 5051 + harness.agents.length, resources });
  return Object.assign(agent, { supportsScopes: true, privatePorts: supportsPrivatePorts ? {} : undefined }).register();
}

/** The fields of a member of `scope`, with a private port if `port` is given. */
export function scopeTask(scope: string, port?: number, label = String(port ?? '')): Partial<mesos.TaskInfo> {
  const port_mappings = port ? [{ host_port: port, container_port: 80 }] : [];
  return {
    resources: [scalar('cpus', 0.1), scalar('mem', 32), ...(port ? [ports(port)] : [])],
    container: { type: 'MESOS', network_infos: [{ name: 'bridge', port_mappings }] },
    labels: {
      labels: [
        { key: 'mesoctl.scope', value: scope },
        { key: 'mesoctl.private_ports', value: label },
      ],
    },
  };
}
