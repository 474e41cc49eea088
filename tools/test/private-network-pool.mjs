// A vitest pool that starts each worker in new network and mount namespaces. The test can then attach itself to a
// network of its own (test/failover/network.ts), and the kernel removes that network when its last process exits.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';

const NAME = 'private-network';
const SET_UP = 'mkdir -p /run/netns && mount -t tmpfs netns /run/netns && ip link set lo up && exec "$@"';
/** The arguments of `unshare` that precede a command. */
export const UNSHARE_ARGS = ['--net', '--mount', 'sh', '-c', SET_UP, 'sh'];

class PrivateNetworkWorker {
  name = NAME;
  cacheFs = true;
  #options;
  #child;

  constructor(options) {
    this.#options = options;
  }

  async start() {
    const { distPath, env, execArgv } = this.#options;
    this.#child ??= fork(join(distPath, 'workers/forks.js'), [], {
      execPath: 'unshare',
      execArgv: [...UNSHARE_ARGS, process.execPath, ...execArgv],
      env: { ...env, MESOCTL_TEST_PRIVATE_NETWORK: '1' },
      serialization: 'advanced',
    });
  }

  async stop() {
    const child = this.#child;
    if (child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  on(event, listener) {
    this.#child.on(event, listener);
  }

  off(event, listener) {
    this.#child.off(event, listener);
  }

  send(message) {
    this.#child.send(message);
  }

  deserialize(message) {
    return message;
  }
}

export const privateNetworkPool = { name: NAME, createPoolWorker: (options) => new PrivateNetworkWorker(options) };
