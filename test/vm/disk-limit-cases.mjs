// The disk limits of tasks, on a slow disk that serves one operation at a time.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import * as checks from './guest-checks.mjs';
import { GuestCluster } from './guest-cluster.mjs';
import { GuestContainers, groupOf } from './guest-containers.mjs';
import { mountDisk } from './guest-disk.mjs';

const { check, checkEqual, measureUntil, MIB, SLOW_MS } = checks;
const ISOLATION = 'cgroups/cpu,cgroups/mem,cgroups/pids,cgroups/io,namespaces/pid,namespaces/mnt';
/** Each operation takes 50 ms, so that the time which the emulated CPU adds hardly matters. */
const NULL_BLK = 'nr_devices=1 gb=1 memory_backed=1 irqmode=2 completion_nsec=50000000 hw_queue_depth=1'.split(' ');
const WINDOW_MS = 5000;

/** Returns MAJOR:MINOR of the device that holds a path. */
function deviceOf(path) {
  return execFileSync('stat', ['-c', '%Hd:%Ld', path], { encoding: 'utf8' }).trim();
}

/** Returns a command that writes synchronously, with one operation in flight for each of `count` files. */
function writers(name, count) {
  const loop = (file) =>
    `while :; do dd if=/dev/zero of=data/${file} bs=4k count=1000 oflag=direct conv=notrunc 2>/dev/null; done &`;
  return `${Array.from({ length: count }, (_, i) => loop(`${name}${i}`)).join(' ')} wait`;
}

export function addDiskLimitCases(runner, master) {
  let dir;
  let workDisk;
  let slowDisk;
  function mountDisks() {
    if (dir !== undefined) return;
    dir = mkdtempSync(join(tmpdir(), 'mesoctl-disks-'));
    workDisk = mountDisk(dir, { mib: 512 });
    slowDisk = join(dir, 'slow');
    mkdirSync(slowDisk);
    // An earlier case may have loaded the module with other parameters.
    execFileSync('modprobe', ['-r', 'null_blk']);
    execFileSync('modprobe', ['null_blk', ...NULL_BLK]);
    writeFileSync('/sys/block/nullb0/queue/scheduler', 'none');
    execFileSync('mkfs.ext4', [
      '-q',
      '-b',
      '4096',
      '-N',
      '64',
      '-O',
      '^has_journal,^resize_inode',
      '/dev/nullb0',
      '64M',
    ]);
    execFileSync('mount', ['/dev/nullb0', slowDisk]);
  }
  const containers = new GuestContainers(() => {
    mountDisks();
    return {
      cgroupsRoot: 'mesos-disk-limits',
      isolation: ISOLATION.split(','),
      ioLimits: { writeBytes: 2 * MIB, readBytes: 8 * MIB },
      workDir: workDisk,
    };
  });
  const volumesAt = (source) => [{ source, containerPath: 'data', readOnly: false }];
  const limitsOf = (cgroup) => checks.read(cgroup, 'io.max').split('\n').sort().join('\n');
  const add = (name, test) => runner.add(`disk limits: ${name}`, test, { deadlineMs: 5 * SLOW_MS });

  add('cover the work directory below its ceilings and each volume, and survive a restart', async () => {
    await containers.ready();
    const rateLimits = { disk_read: MIB, disk_write: 4 * MIB, disk_iops: 50 };
    const expected = [
      `${deviceOf(workDisk)} rbps=${MIB} wbps=${2 * MIB} riops=50 wiops=50`,
      `${deviceOf(slowDisk)} rbps=${MIB} wbps=${4 * MIB} riops=50 wiops=50`,
    ]
      .sort()
      .join('\n');
    const volumes = volumesAt(slowDisk);
    const inPod = await containers.launch('sleep 10000', { rateLimits, within: { ...groupOf(64), volumes } });
    checkEqual(limitsOf(dirname(inPod.cgroup)), expected, 'io.max of the pod');
    await containers.destroy(inPod);
    const container = await containers.launch('sleep 10000', { rateLimits, volumes });
    await containers.leave();
    await containers.open([container.checkpoint]);
    checkEqual(limitsOf(container.cgroup), expected, 'io.max after the restart');
    await containers.destroy(container);
  });

  add('fail a launch with a volume that has no block device, or without cgroups/io', async () => {
    const failureOf = (on, options) =>
      on.launch('true', { rateLimits: { disk_iops: 50 }, ...options }).then(
        () => 'launched',
        ({ message }) => message,
      );
    const onTmpfs = await failureOf(containers, { volumes: volumesAt('/dev/shm') });
    check(onTmpfs.includes('/dev/shm is not on a block device'), onTmpfs);
    const plain = new GuestContainers(() => ({ isolation: ['cgroups/cpu', 'cgroups/mem'] }));
    const withoutIsolator = await failureOf(plain).finally(() => plain.close());
    check(withoutIsolator.includes('add cgroups/io'), withoutIsolator);
  });

  add('give a synchronous writer its rate back once the busy task is limited', async () => {
    await containers.ready();
    const options = { volumes: volumesAt(slowDisk), mem: 64, cpus: 1 };
    const database = await containers.launch(writers('db', 1), options);
    const pattern = new RegExp(`^${deviceOf(slowDisk)} .*wios=(\\d+)`, 'm');
    const writesOf = ({ cgroup }) => Number(pattern.exec(checks.read(cgroup, 'io.stat'))?.[1] ?? 0);
    const rate = async () => {
      const [before, start] = [writesOf(database), performance.now()];
      await delay(WINDOW_MS);
      return Math.round(((writesOf(database) - before) * 1000) / (performance.now() - start));
    };
    const besideBusyTask = async (rateLimits, what, accept) => {
      const busy = await containers.launch(writers('busy', 8), { ...options, rateLimits });
      await checks.until('the busy task writes', () => writesOf(busy) > 8, { deadlineMs: SLOW_MS });
      const measured = await measureUntil(what, rate, accept);
      await containers.destroy(busy);
      return measured;
    };
    const alone = await measureUntil('the writer saturates the disk', rate, (value) => value >= 15);
    const slowed = await besideBusyTask(undefined, 'the writer suffers', (value) => value < alone / 2);
    const recovered = await besideBusyTask({ disk_iops: 2 }, 'the writer recovers', (value) => value >= 0.75 * alone);
    await containers.destroy(database);
    return `writes per second: ${alone} alone, ${slowed} beside the busy task, ${recovered} with its limit`;
  });

  add("reach the cgroup from a framework's task label", async () => {
    mountDisks();
    const guest = new GuestCluster(master, { isolation: ISOLATION, args: [], workDir: join(workDisk, 'agent') });
    try {
      const task = await guest.launch('sleep 10000', { labels: [{ key: 'mesoctl.limits.disk_write', value: '1M' }] });
      checkEqual(limitsOf(task.cgroup), `${deviceOf(workDisk)} rbps=max wbps=${MIB} riops=max wiops=max`, 'io.max');
      await guest.kill(task);
    } finally {
      await guest.close();
    }
  });

  return async () => {
    await containers.close();
    if (dir === undefined) return;
    execFileSync('umount', [workDisk, slowDisk]);
    rmSync(dir, { recursive: true });
  };
}
