import { expect, test } from 'vitest';
import { quietPeriodMs } from '../../../src/daemon/master/registry/quiet-period.js';

const LOCAL = { ip: '127.0.0.1', raftIp: '127.0.0.1' };

test.each([
  ['only loopback addresses', 300, {}],
  ['--peers', 1_500, { peers: [{ name: 'm1', address: '127.0.0.1:5060' }] }],
  ['--join', 1_500, { join: '127.0.0.1:5060' }],
  ['--raft-advertise-ip', 1_500, { raftAdvertiseIp: '127.0.0.1' }],
  ['--advertise-ip', 1_500, { advertiseIp: '192.0.2.1' }],
  ['a reachable API', 1_500, { ip: '0.0.0.0' }],
  ['a reachable Raft port', 3_000, { raftIp: '192.0.2.1' }],
])('a new master with %s waits %d ms for an existing cluster', (_what, ms, flags) => {
  expect(quietPeriodMs({ ...LOCAL, ...flags }, true)).toBe(ms);
});

test('a master that was restored from a snapshot waits for peers of any release', () => {
  expect(quietPeriodMs(LOCAL, false)).toBe(1_500);
});
