// Devices and GPUs of tasks on a whole agent, which finds what looks like a driver of NVIDIA. What the kernel was told of them goes with the task.
import { execFile, execFileSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { makeNvidiaTree, uuidOf } from '../../dist/test/vm/product.js';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import * as checks from './guest-checks.mjs';

const { check, checkEqual, SLOW_MS, until } = checks;
const ISOLATION =
  'cgroups/cpu,cgroups/mem,cgroups/pids,cgroups/devices,namespaces/pid,namespaces/mnt,namespaces/cgroup,gpu/nvidia';
const GPUS = 2;
/** Those that the kernel lets it use: there is no driver behind them, so none can be opened. */
const SHOW =
  'for i in 0 1; do (: <>/dev/nvidia$i) 2>&1 | grep -q permitted || echo $i; done; echo $NVIDIA_VISIBLE_DEVICES';

/** eBPF programs that the kernel has. */
function countPrograms() {
  return readFileSync('/proc/kallsyms', 'utf8').match(/\bbpf_prog_/g)?.length ?? 0;
}

export function addDevicesCases(runner, master) {
  let agent;

  async function mesoctl(...args) {
    const env = cleanEnvironment({ MESOCTL_MASTER: master.address });
    const { stdout } = await promisify(execFile)(process.execPath, [mesoctlPath, ...args], { env, timeout: SLOW_MS });
    return stdout.trim();
  }

  const add = (name, test) => runner.add(`devices: ${name}`, test, { deadlineMs: 5 * SLOW_MS });

  add('a task has the GPUs that it asked for, and the kernel refuses the others', async () => {
    execFileSync('mount', ['-t', 'tmpfs', 'none', '/proc/driver']);
    makeNvidiaTree('/', GPUS, true);
    agent = await master.addAgent({ isolation: ISOLATION, resources: 'cpus:4;mem:1200;disk:1000' });
    checkEqual(await mesoctl('task', 'launch', '--gpus', '1', '--', SHOW), `0\n${uuidOf(0)}`, 'with one');
  });

  add('what the kernel was told of a task is gone with it', async () => {
    const before = countPrograms();
    const taskId = await mesoctl('task', 'launch', '--detach', '--gpus', String(GPUS), '--', 'sleep', '10000');
    check(countPrograms() > before, 'the kernel was told nothing');
    await mesoctl('task', 'kill', taskId.split('\n').at(-1));
    await until('the kernel has forgotten it', () => countPrograms() === before, { deadlineMs: SLOW_MS });
    checkEqual(
      await mesoctl('task', 'launch', '--gpus', '2', '--', SHOW),
      `0\n1\n${uuidOf(0)},${uuidOf(1)}`,
      'with both',
    );
  });

  return async () => {
    if (agent === undefined) return;
    await master.removeAgent(agent);
    execFileSync('umount', ['/proc/driver']);
    for (const name of ['nvidia0', 'nvidia1', 'nvidiactl', 'nvidia-uvm']) rmSync(`/dev/${name}`);
  };
}
