// Oversubscription: unused resources go to revocable tasks. These yield CPU immediately, and are preempted before
// memory runs out.
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { get } from '../harness/api.mjs';
import * as checks from './guest-checks.mjs';
import { GuestCluster } from './guest-cluster.mjs';

const { checkEqual, MIB, SLOW_MS, until } = checks;

const AGENT = {
  // The estimate is the owner's cpus, less the guest's usage and 10% of these. It must stay above 0.5 even if a loaded
  // host makes the guest's two cores look fully busy.
  resources: 'cpus:4;mem:1900',
  capabilities: ['REVOCABLE_RESOURCES', 'PARTITION_AWARE'],
  args: [
    ...['--resource-estimator', 'pressure', '--qos-controller', 'pressure'],
    ...['--oversubscribed-resources', 'cpus:0.5;mem:320', '--oversubscribed-resources-interval', '1secs'],
  ],
};
/**
 * Returns a command that allocates memory in its /dev/shm with fallocate. Writing that much would take minutes under
 * emulation.
 */
const take = (mb) => `fallocate -l ${mb}M /dev/shm/taken; exec sleep 10000`;
/**
 * Returns a command that waits for a file with a size in MB, then allocates it twice: in the sandbox and in /dev/shm,
 * which holds only half of the machine's memory.
 */
const takeLater = (order) =>
  `while [ ! -s ${order} ]; do sleep 1; done; fallocate -l $(cat ${order})M taken; ${take(`$(cat ${order})`)}`;
const freeMb = () => Number(/^MemAvailable:\s*(\d+)/m.exec(readFileSync('/proc/meminfo', 'utf8'))?.[1]) / 1024;

/** These cases need the guest's memory for themselves. Returns a function that stops their agent. */
export function addOversubscriptionCases(runner, master) {
  const add = (name, run) => runner.add(`oversubscription: ${name}`, run, { deadlineMs: 4 * SLOW_MS });
  const guest = new GuestCluster(master, AGENT);
  const order = join(tmpdir(), `grow-${randomUUID()}`);
  let owner;

  /** Returns the regular task, which is allocated most of the agent and is idle at first. Launches it on first use. */
  async function findOwner() {
    owner ??= await guest.launch(takeLater(order), { cpus: 3.5, mem: 1600 });
    return owner;
  }

  add('a revocable task gets little CPU time when it competes with a regular task', async () => {
    await findOwner();
    const borrower = await guest.launch(checks.HOGS.cpu, { cpus: 0.5, mem: 32, isRevocable: true });
    checkEqual(checks.read(borrower.cgroup, 'cpu.weight'), '1', 'cpu.weight');
    checkEqual(checks.read(borrower.cgroup, 'memory.low'), '0', 'memory.low');
    await until(
      'the revocable task is using CPU time',
      () => checks.counter(borrower.cgroup, 'cpu.stat', 'usage_usec') > 1e6,
    );
    const other = await guest.launch(checks.HOGS.cpu, { cpus: 0.3 });
    checkEqual(checks.read(other.cgroup, 'cpu.weight'), '30', 'cpu.weight of the other task');
    // The weights give a ratio of 1 to 30, but the clock of an emulated machine is coarse.
    const [lent, own] = await checks.measureUntil(
      'the revocable task gets less than 30% of the CPU time of the other task',
      () => Promise.all([borrower, other].map(({ cgroup }) => checks.measureCpus(cgroup))),
      ([revocable, regular]) => revocable < 0.3 * regular,
    );
    await guest.kill(other);
    await guest.kill(borrower);
    return `${lent.toFixed(3)} revocable cpus, ${own.toFixed(2)} regular cpus`;
  });

  add('revocable memory is reclaimed before its owner runs short, and nothing leaks', async () => {
    const { cgroup } = await findOwner();
    const borrower = await guest.launch(take(200), { cpus: 0.1, mem: 320, isRevocable: true });
    const heldMb = () => checks.counter(borrower.cgroup, 'memory.stat', 'shmem') / MIB;
    await until('the revocable task has allocated its memory', () => heldMb() >= 200, guest.slow());
    // The regular task now allocates almost all free memory.
    const [limitMb, usedMb] = ['memory.max', 'memory.current'].map((file) => checks.read(dirname(cgroup), file) / MIB);
    writeFileSync(order, String(Math.floor((Math.min(freeMb(), limitMb - usedMb) - 50) / 2)));
    const end = await guest.endOf(borrower);
    checkEqual(end.state, 'TASK_GONE', `state (${end.message})`);
    checkEqual(end.reason, 'REASON_CONTAINER_PREEMPTED', 'reason');
    await checks.checkGone(borrower);
    checkEqual(checks.counter(cgroup, 'memory.events', 'oom_kill'), 0, "the owner's oom_kill");
    const counts = JSON.parse((await get(`${master.url}/metrics/snapshot`)).text);
    checkEqual(counts['master/mem_revocable_total'], 0, 'still on loan');
    await guest.kill(owner);
    return end.message;
  });

  return () => guest.close();
}
