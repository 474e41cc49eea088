/** Which networks a container may ask for. */
import { describe, expect, test } from 'vitest';
import { validateNetworkPorts } from '../../../src/runtime/network/mapped-ports.js';
import { findUnsupportedExecField, findUnsupportedTaskField } from '../../../src/runtime/validation/support.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { taskInfo } from '../agent/core-harness.js';

const container = (...network_infos: mesos.NetworkInfo[]): mesos.ContainerInfo => ({ type: 'MESOS', network_infos });
const mapping = (host_port: number, container_port = 80): mesos.NetworkInfo => ({
  name: 'web',
  port_mappings: [{ host_port, container_port }],
});

describe('a container', () => {
  test('may use named networks and the host network', () => {
    expect(findUnsupportedTaskField(taskInfo('t', { container: container({ name: 'web' }, {}) }))).toBeUndefined();
    expect(findUnsupportedExecField({ value: 'true' }, container({}))).toBeUndefined();
  });

  test('cannot have a network of its own if it joins another container', () => {
    expect(findUnsupportedExecField({ value: 'true' }, container({ name: 'web' }))).toBe('container.network_infos');
  });

  test('may map only host ports that are among its resources', () => {
    const ports: mesos.Resource[] = [
      { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31000, end: 31001 }] } },
      { name: 'other', type: 'RANGES', ranges: { range: [{ begin: 1, end: 9 }] } },
    ];
    expect(validateNetworkPorts(container(mapping(31001)), ports)).toBeUndefined();
    expect(validateNetworkPorts(undefined, [])).toBeUndefined();
    expect(validateNetworkPorts(container(mapping(1)), ports)?.message).toBe(
      'port 1 of network_infos.port_mappings is not among the ports of its resources',
    );
    expect(validateNetworkPorts(container(mapping(31000, 0)), ports)?.message).toContain('0 in network_infos');
  });
});
