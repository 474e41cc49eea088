/**
 * A container with an image cannot change the device nodes of its host. The agent runs in a mount namespace whose /dev
 * is a directory of the test, so that a failure cannot damage the nodes of this machine.
 */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { chmodSync, chownSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { ContainerSpec } from '../../../src/runtime/containerizer.js';
import { makeSystemRoot } from '../../harness/system-root.js';
import { AgentProcess } from './agent-driver.js';
import { ACCOUNTING, NAMESPACES, until } from './fixture.js';
import { makeLayers, rootOf } from './image-layers.js';

const ISOLATION = [...ACCOUNTING, ...NAMESPACES, 'namespaces/cgroup', 'linux/devices'];
/** Major and minor numbers. `extra` is a second zero device, which the agent's flag allows. */
const NODES = { null: '1 3', zero: '1 5', full: '1 7', random: '1 8', urandom: '1 9', tty: '5 0', extra: '1 5' };
const USE_OWN_DEV = `mount --bind "$0" /dev && mount -t devpts -o newinstance,ptmxmode=666 devpts /dev/pts &&
  mount -t tmpfs shm /dev/shm && exec "$@"`;
/** Every path that may lead to a node of the host. /proc/timer_list is masked with a null device. */
const PATHS = [...Object.keys(NODES).map((name) => `/dev/${name}`), '/dev/stdin', '/proc/timer_list'].join(' ');
const CHANGE_ALL = `for path in ${PATHS}; do busybox chmod 606 $path; busybox chown 999 $path; done`;
const USE = 'echo lost >/dev/null && busybox head -c 3 /dev/zero | busybox wc -c';

describe('the device nodes of a container with an image', () => {
  let dir: string;
  let agent: AgentProcess;
  let original: readonly string[];

  const describeHostNodes = () =>
    Object.keys(NODES).map((name) => {
      const { gid, mode, uid } = statSync(join(dir, 'dev', name));
      return `${name} ${uid}:${gid} ${mode.toString(8)}`;
    });

  beforeEach(() => {
    dir = mkdtempSync('/var/tmp/mesoctl-nodes-');
    chmodSync(dir, 0o755);
    for (const name of ['pts', 'shm']) mkdirSync(join(dir, 'dev', name), { recursive: true });
    symlinkSync('pts/ptmx', join(dir, 'dev/ptmx'));
    for (const [name, numbers] of Object.entries(NODES))
      execFileSync('mknod', ['-m', '666', join(dir, 'dev', name), 'c', ...numbers.split(' ')]);
    chownSync(join(dir, 'dev/extra'), 7, 44);
    chmodSync(join(dir, 'dev/extra'), 0o660);
    original = describeHostNodes();
  });
  afterEach(async () => {
    agent.send({ do: 'recover', checkpoints: [] });
    await agent.wait('recovered');
    await agent.stop();
    rmSync(dir, { recursive: true });
  });

  function startAgent(isolation: readonly string[] = ISOLATION, prefix: readonly string[] = []): void {
    const allowedDevices = [{ device: { path: '/dev/extra' }, access: { read: true, write: true } }];
    const cgroupsRoot = `mesoctl-test-${randomUUID().slice(0, 8)}`;
    const launcher = ['unshare', '--mount', 'sh', '-c', USE_OWN_DEV, join(dir, 'dev'), ...prefix];
    agent = new AgentProcess({ dir, cgroupsRoot, isolation, allowedDevices }, launcher);
  }

  function launch(script: string, more: Partial<ContainerSpec>): ContainerSpec {
    const containerId = randomUUID();
    const spec = {
      containerId,
      argv: ['sh', '-c', script],
      environment: { PATH: '/bin' },
      sandboxDir: join(dir, 'sandboxes', containerId),
      requests: { cpus: 0.1, memMb: 32, diskMb: 0 },
      limits: {},
      ...more,
    };
    agent.send({ do: 'launch', spec });
    return spec;
  }

  /** Runs a script to its end and returns its stdout. */
  async function run(script: string, more: Partial<ContainerSpec>): Promise<string> {
    const { containerId, sandboxDir } = launch(script, more);
    const { message } = await until('the container has terminated', () =>
      agent.events.find(({ event, termination }) => event === 'failed' || termination?.containerId === containerId),
    );
    expect(message).toBeUndefined();
    return readFileSync(join(sandboxDir, 'stdout'), 'utf8');
  }

  const image = () => ({ root: rootOf(dir, makeLayers(dir)) });

  it("start with the host's owner and mode, and root changes them only for itself", async () => {
    startAgent();
    const show = 'stat -c "%u:%g %a" /dev/full /dev/extra';
    const stdout = await run(`${show}; ${CHANGE_ALL}; ${show}; ${USE}; readlink /proc/self/fd/0`, image());
    expect(describeHostNodes()).toEqual(original);
    expect(stdout).toBe('0:0 666\n7:44 660\n999:0 606\n999:44 606\n3\n/dev/null\n');
  });

  it('are also the ones that an exec process has', async () => {
    startAgent();
    const { containerId } = launch('sleep 1000', image());
    await agent.wait('launched');
    const stdout = await run(`${CHANGE_ALL}; ${USE}`, { joins: containerId });
    agent.send({ do: 'destroy', containerId });
    await agent.wait('terminated', 2);
    expect(describeHostNodes()).toEqual(original);
    expect(stdout).toBe('3\n');
  });

  it.each([
    { name: 'in a user namespace', isolation: [...ISOLATION, 'namespaces/user'], prefix: [] },
    { name: 'if the agent cannot create nodes', isolation: ISOLATION, prefix: ['setpriv', '--bounding-set=-mknod'] },
  ])("work, and leave the host's unchanged, $name", async ({ isolation, prefix }) => {
    startAgent(isolation, prefix);
    const stdout = await run(`${CHANGE_ALL}; ${USE}`, image());
    expect(describeHostNodes()).toEqual(original);
    expect(stdout).toBe('3\n');
  });

  it("work, and leave the host's unchanged, under LXC", async () => {
    startAgent();
    makeSystemRoot(join(dir, 'system'));
    const docker = { image: 'system', parameters: [{ key: 'runtime', value: 'lxc' }] };
    const root = rootOf(dir, [join(dir, 'system')]);
    const stdout = await run(`${CHANGE_ALL}; ${USE}`, { root, containerInfo: { type: 'DOCKER', docker } });
    expect(describeHostNodes()).toEqual(original);
    expect(stdout).toBe('3\n');
  });
});
