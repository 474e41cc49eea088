import type { NetworkInterfaceInfo } from 'node:os';
import { expect, test } from 'vitest';
import { externalIp } from '../../../src/net/ip.js';

function ipv4(address: string, internal = false): NetworkInterfaceInfo {
  return { address, internal, family: 'IPv4', netmask: '255.255.255.0', mac: '', cidr: null };
}

test('an agent keeps its IP address while the host has it, even if other interfaces appear', () => {
  const lo = [ipv4('127.0.0.1', true)];
  const before = externalIp(undefined, { lo, eth0: [ipv4('10.0.0.1')] });
  expect(before).toBe('10.0.0.1');
  expect(externalIp(before, { lo, bridge: [ipv4('172.17.0.1')], eth0: [ipv4('10.0.0.1')] })).toBe('10.0.0.1');
  expect(externalIp(before, { lo, eth0: [ipv4('10.0.0.2')] })).toBe('10.0.0.2');
  expect(externalIp(before, { lo })).toBe('127.0.0.1');
  expect(externalIp(undefined, { lo, mesoctl0: [ipv4('10.200.0.1')], eth0: [ipv4('10.0.0.1')] })).toBe('10.0.0.1');
});

test('an agent that started on loopback switches to the first external address', () => {
  const lo = [ipv4('127.0.0.1', true)];
  expect(externalIp(externalIp(undefined, { lo }), { lo, eth0: [ipv4('10.0.0.1')] })).toBe('10.0.0.1');
});
