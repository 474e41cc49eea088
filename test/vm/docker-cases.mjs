// Limits of Docker containers, with Debian's Docker Engine started inside the guest.
import { execFileSync, spawn } from 'node:child_process';
import { symlinkSync, writeFileSync } from 'node:fs';
import * as checks from './guest-checks.mjs';

const { check, checkEqual, SLOW_MS } = checks;
const MIB = 1024 * 1024;
/** Kernel modules that Docker requires, and would load itself if it were allowed to. */
const MODULES = ['nfnetlink', 'nf_conntrack_netlink', 'xfrm_user'];

export function addDockerCases(runner, guest) {
  const add = (name, run) => runner.add(`docker: ${name}`, run, { deadlineMs: 4 * SLOW_MS });
  let engine;

  /** Starts Docker Engine for the first task, so the agent starts without it. */
  async function startEngine() {
    await guest.open();
    execFileSync('modprobe', ['-a', ...MODULES]);
    writeFileSync('/sys/fs/cgroup/cgroup.subtree_control', '+cpu +memory +pids');
    const { DockerEngine } = await import('../../dist/test/vm/product.js');
    const started = await DockerEngine.start(
      { start: spawn },
      '--bridge=none',
      '--iptables=false',
      '--ip6tables=false',
    );
    symlinkSync(started.socketPath, guest.dockerSocket);
    return started;
  }

  const launch = async (command, options) => {
    engine ??= await startEngine();
    const container = { type: 'DOCKER', docker: { image: engine.image, network: 'HOST' } };
    return guest.launch(command, { ...options, container });
  };

  add('a CPU hog limited to 0.5 CPUs gets 0.5, within ten percent, and can be killed', async () => {
    const hog = await launch(checks.HOGS.cpu, { limits: { cpus: 0.5 } });
    const note = await checks.checkCpuLimit(hog.cgroup, 0.5);
    await guest.kill(hog);
    return note;
  });

  add('a memory hog gets TASK_FAILED with its limit and usage', async () => {
    const hog = await launch(checks.HOGS.memory, { mem: 64 });
    const end = await guest.endOf(hog);
    checkEqual(end.state, 'TASK_FAILED', 'state');
    checkEqual(end.reason, 'REASON_CONTAINER_LIMITATION_MEMORY', 'reason');
    check(/\b64(\.0)? ?MB/.test(end.message), `the message has no limit: ${end.message}`);
    const limited = end.limitation?.resources?.find((resource) => resource.name === 'mem');
    checkEqual(limited?.scalar?.value, 64, 'limitation');
    return end.message;
  });

  add('a resource update changes the limits of a running container', async () => {
    const { buildResourceUpdate, containerName } = await import('../../dist/test/vm/product.js');
    const task = await launch('sleep 1000', { mem: 64, limits: { cpus: 0.5 } });
    const readLimits = () =>
      `${checks.read(task.cgroup, 'memory.max') / MIB} MB, ${checks.read(task.cgroup, 'cpu.max')}`;
    checkEqual(readLimits(), '64 MB, 50000 100000', 'limits at the start');
    const larger = { requests: { cpus: 1, memMb: 256, diskMb: 0 }, limits: {} };
    await engine.client.update(containerName(task.containerId), buildResourceUpdate(larger, true, 64 * MIB));
    checkEqual(readLimits(), '256 MB, 100000 100000', 'limits after the update');
    await guest.kill(task);
  });

  return () => engine?.close();
}
