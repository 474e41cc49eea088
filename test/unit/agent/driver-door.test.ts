// Whose plain connections an agent takes for messages of drivers.
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { DriverListener } from '../../../src/daemon/agent/drivers/driver-listener.js';
import { machineIpOf } from '../../../src/daemon/agent/drivers/machine-ip.js';
import { externalIp } from '../../../src/net/ip.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { silentLogger } from '../http/fixture.js';
import { CoreHarness, FRAMEWORK_ID, runTasks, taskInfo } from './core-harness.js';

const [CONTAINER, FAR] = ['203.0.113.2', '203.0.113.99'];

function launch(agent: CoreHarness, container?: mesos.ContainerInfo): void {
  const executor = {
    executor_id: { value: 'e' },
    framework_id: { value: FRAMEWORK_ID },
    command: { value: 'p' },
    container,
  };
  agent.frame(runTasks([taskInfo('t', { command: undefined, executor })], { executor, launch_executor: true }));
}

/** The socket is in name only. */
function isTaken({ core }: CoreHarness, remoteAddress: string, takesPlainFromAll = false): boolean {
  const taken: Socket[] = [];
  const office = { claims: () => true, take: (socket: Socket) => void taken.push(socket) };
  const socket = Object.assign(new PassThrough(), { remoteAddress });
  new DriverListener({ office, logger: silentLogger, takesPlainFromAll, findView: () => core.view }).take(
    socket as unknown as Socket,
  );
  expect(socket.writableEnded).toBe(taken.length === 0);
  socket.destroy();
  return taken.length > 0;
}

it('those of its own machine; of other machines only if it is open', () => {
  const agent = new CoreHarness();
  launch(agent);
  expect(['127.0.0.1', '::ffff:127.0.0.1', FAR].map((ip) => isTaken(agent, ip))).toEqual([true, true, false]);
  expect(isTaken(agent, FAR, true)).toBe(true);
});

it('those of the container of an executor, also before its address is known, and until it ends', () => {
  const agent = new CoreHarness();
  launch(agent, { type: 'MESOS', network_infos: [{ name: 'bridge' }] });
  expect(isTaken(agent, CONTAINER)).toBe(true);
  const containerId = agent.lastLaunch();
  const networks = [{ name: 'bridge', ip_addresses: [{ ip_address: CONTAINER }] }];
  agent.post({ kind: 'container-launched', containerId, pid: 100, networks });
  expect([CONTAINER, FAR].map((ip) => isTaken(agent, ip))).toEqual([true, false]);
  agent.terminate(containerId, { waitStatus: 0 });
  expect(isTaken(agent, CONTAINER)).toBe(false);
});

it('a driver is to listen at an address of IPv4 that the machine has', () => {
  expect(machineIpOf('127.0.0.2', '0.0.0.0')).toBe('127.0.0.2');
  expect(machineIpOf(FAR, '127.0.0.3')).toBe('127.0.0.3');
  expect(machineIpOf(FAR, '0.0.0.0')).toBe(externalIp());
  expect(machineIpOf('::1', '::1')).toBe(externalIp());
});
