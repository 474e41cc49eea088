/**
 * A v0 driver executor and its agent can connect to each other in every kind of container network. Everything runs in a
 * private network namespace.
 */
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { DockerCluster } from './docker-cluster.js';

const AGENT_IP = '198.51.100.1';
let docker: DockerCluster | undefined;

afterAll(() => docker?.stop());

it('a v0 driver executor registers from each kind of network with an agent that authenticates executors', async () => {
  docker = await DockerCluster.start();
  const { cluster, engine, host } = docker;
  host.run('ip', ['address', 'add', `${AGENT_IP}/32`, 'dev', 'lo']);
  await cluster.addAgent({
    launcher: host.launcher,
    resources: 'cpus:8;mem:4096',
    args: [
      ...['--containerizers', 'mesos,docker', '--docker-socket', engine.socketPath],
      ...['--ip', AGENT_IP, '--insecure', '--authenticate-http-executors', '--executor-shutdown-grace-period', '0secs'],
    ],
  });
  const script = join(import.meta.dirname, 'old-executor-networks.mjs');
  expect(host.run(process.execPath, [script, cluster.master.url, engine.image]).trim().split('\n')).toEqual([
    'bridge TASK_FINISHED',
    'docker-host TASK_FINISHED',
    'docker-bridge TASK_FINISHED',
  ]);
});
