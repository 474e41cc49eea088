// The agent's memory guard and --total-memory-limit, on real containers. The limit is small, so that a task fills it
// quickly under emulation. The cases start no daemon, which would cost minutes.
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { freemem } from 'node:os';
import { createLogger, MemoryGuard, ResourceUsageReader, systemClock } from '../../dist/test/vm/product.js';
import { check, checkEqual, counter, MIB, read, SLOW_MS, until } from './guest-checks.mjs';
import { GuestContainers } from './guest-containers.mjs';

const NAME = 'mesos-total-limit';
const ROOT = `/sys/fs/cgroup/${NAME}`;
const BALLAST = '/tmp/ballast';
const RESERVED_MB = 64;
const BURSTABLE = { mem: RESERVED_MB, limits: { mem: Number.POSITIVE_INFINITY } };
/** Takes so much of the limit that its working set on a slow disk no longer fits into the page cache. */
const THRASH = `exec /usr/bin/python3 -Sc 'import mmap, os
pages = mmap.mmap(os.open("/dev/nullb0", os.O_RDONLY), 12 << 20, prot=mmap.PROT_READ)
for _ in range(3): pages[::4096]
os.system("fallocate -l 148M /dev/shm/leak")
while True: pages[::4096]'`;
/** Leaks data that zram cannot compress. */
const LEAK = 'head -c 4M /dev/urandom >/dev/shm/noise; while cat /dev/shm/noise >>/dev/shm/leak; do sleep 0.2; done';

/** Returns the agent's view of burstable tasks in these containers. */
function viewOf(launched) {
  const resources = [{ name: 'mem', type: 'SCALAR', scalar: { value: RESERVED_MB } }];
  const info = { resources, limits: { mem: { value: Number.POSITIVE_INFINITY } } };
  const tasks = new Map(
    launched.map(({ containerId: id, pid }) => [
      id,
      { taskId: id, state: 'TASK_RUNNING', info, container: { id, pid, phase: 'running' } },
    ]),
  );
  return { frameworks: new Map([['f', { executors: new Map([['e', { tasks }]]) }]]) };
}

export function addTotalLimitCases(runner) {
  const add = (name, run) => runner.add(`total limit: ${name}`, run, { deadlineMs: 3 * SLOW_MS });
  const containers = new GuestContainers(() => ({ cgroupsRoot: NAME, totalMemoryLimitBytes: 200 * MIB }));
  const limitMb = () => read(ROOT, 'memory.max') / MIB;
  const sh = (script) => execFileSync('sh', ['-ec', script]);

  /** Runs the guard as an agent does, until it has evicted `victim` for that reason. */
  async function checkEvicted(victim, others, reason) {
    const guard = new MemoryGuard({
      config: {},
      clock: systemClock,
      logger: createLogger({ name: 'guest', level: 'warn' }),
      gauges: new ResourceUsageReader({ proc: '/proc', cgroupMount: '/sys/fs/cgroup', cgroupsRoot: NAME }),
      view: viewOf([victim, ...others]),
      containerizer: containers.containerizer,
    });
    const timer = setInterval(() => guard.check(), 1000);
    const termination = guard.explain(await containers.endOf(victim).finally(() => clearInterval(timer)));
    const { cause } = termination;
    check(cause?.includes(reason) && cause.endsWith(`had reserved ${RESERVED_MB} MB`), JSON.stringify(termination));
    checkEqual(counter(ROOT, 'memory.events', 'oom_kill'), 0, 'kills by the kernel');
    return cause;
  }

  add('a task that thrashes at the limit is evicted, and one within its reservation survives', async () => {
    const db = await containers.launch('fallocate -l 40M /dev/shm/taken; exec sleep 10000', BURSTABLE);
    checkEqual(limitMb(), 200, 'limit of all tasks');
    await until('40 MB are in use', () => read(db.cgroup, 'memory.current') >= 40 * MIB);
    sh('modprobe null_blk irqmode=2 completion_nsec=20000000');
    const leak = await containers.launch(THRASH, BURSTABLE);
    const cause = await checkEvicted(leak, [db], 'stalled at their combined memory limit of 200 MB');
    check(read(db.cgroup, 'memory.current') >= 40 * MIB, 'the task within its reservation lost its memory');
    await containers.destroy(db);
    return cause;
  });

  add('a task that leaks into zram is evicted before the host runs out of memory', async () => {
    await containers.ready();
    sh('modprobe zram; echo 2G >/sys/block/zram0/disksize; busybox mkswap /dev/zram0; busybox swapon /dev/zram0');
    try {
      // Files in ramfs cannot be swapped, so the host is left with 350 MB.
      const count = Math.floor(freemem() / MIB - 350);
      sh(`mkdir ${BALLAST}; mount -t ramfs none ${BALLAST}; dd if=/dev/zero of=${BALLAST}/file bs=1M count=${count}`);
      return await checkEvicted(await containers.launch(LEAK, BURSTABLE), [], 'the host ran out of memory');
    } finally {
      sh(`umount ${BALLAST}; busybox swapoff /dev/zram0`);
    }
  });

  add("the flag's limit and an operator's memory.max both survive a restart without tasks", async () => {
    const restart = async () => {
      await containers.leave();
      await containers.run('true');
    };
    await containers.ready();
    await restart();
    checkEqual(limitMb(), 200, "the flag's limit");
    writeFileSync(`${ROOT}/memory.max`, '300M');
    await restart();
    checkEqual(limitMb(), 300, "the operator's limit");
  });

  return () => containers.close();
}
