/** The advice of an agent without root that cannot give a container the network that it needs. */
import { expect, test } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { RootlessNetworks } from '../../../src/runtime/network/rootless-networks.js';
import type { ContainerStateStore } from '../../../src/runtime/state/container-state-store.js';

test.each([
  ['bridge', /needs user namespaces.*or run the agent as root\. An image with ports/],
  ['overlay', /has only the network "bridge"\. Run the agent as root$/],
])('the error for the network %s names no flag of the task, which a file may have defined', async (name, advice) => {
  const stateStore = { section: () => ({}) } as unknown as ContainerStateStore;
  const networks = new RootlessNetworks({ stateStore, bootId: 'boot', hasUserNamespaces: false });
  const spec = { containerId: 'c', containerInfo: { type: 'MESOS', network_infos: [{ name }] } };
  const message = await networks.prepare(spec as unknown as ContainerSpec).catch((error: Error) => error.message);
  expect(message).toMatch(advice);
  expect(message).not.toMatch(/--publish|--network/);
});
