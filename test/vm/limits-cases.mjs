// The operator's per-container limits on CPU sets, disk I/O and huge pages are enforced, and are released with the
// container.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as checks from './guest-checks.mjs';
import { GuestContainers, groupOf } from './guest-containers.mjs';
import { mountDisk } from './guest-disk.mjs';

const { check, checkEqual, MIB, SLOW_MS, until } = checks;
const ISOLATION =
  'cgroups/cpu,cgroups/mem,cgroups/pids,cgroups/cpuset,cgroups/io,cgroups/hugetlb,namespaces/pid,namespaces/mnt';
const WRITTEN_MB = 6;
const PAGES = 8;

export function addLimitsCases(runner) {
  let disk;
  const containers = new GuestContainers((dir) => {
    disk = mountDisk(dir);
    return {
      cgroupsRoot: 'mesos-limits',
      isolation: ISOLATION.split(','),
      cpusetCpus: '1',
      ioLimits: { writeBytes: 2 * MIB },
      workDir: disk,
      hugetlbLimits: new Map([[2 * MIB, 4 * MIB]]),
    };
  });
  const run = (...args) => containers.run(...args);
  // The containerizer of these cases confines every container to CPU 1.
  const add = (name, test) =>
    runner.add(`limits: ${name}`, () => checks.withTwoCpus(test), { deadlineMs: 3 * SLOW_MS });

  add('top-level and nested containers run only on the allowed CPUs', async () => {
    const show = 'sed -n "s/^Cpus_allowed_list:\\s*//p" /proc/self/status; taskset -c 0 true 2>/dev/null || echo held';
    checkEqual(await run(show), '1\nheld', 'cpus');
    checkEqual(await run(show, { within: groupOf(64) }), '1\nheld', 'cpus within another');
  });

  add('a container is throttled to its write limit, and its writes appear in the statistics', async () => {
    await containers.ready();
    const write = `dd if=/dev/zero of=${disk}/file bs=1M count=${WRITTEN_MB} oflag=direct 2>/dev/null`;
    // The container reads the clock itself, so a delay of this process cannot shorten the measured time.
    const timed = `read -r start _ </proc/uptime; ${write}; read -r end _ </proc/uptime; echo $start $end`;
    const container = await containers.launch(`${timed}; sleep 10000`, { mem: 64 });
    const printed = () => checks.read(container.checkpoint.sandboxDir, 'stdout');
    await until('the container has written the file', () => printed() !== '');
    const [start, end] = printed().split(' ');
    const seconds = end - start;
    const { blkio_statistics: told } = await containers.containerizer.usage(container.containerId);
    const bytes = told?.throttling?.[0]?.io_service_bytes?.find(({ op }) => op === 'WRITE')?.value ?? 0;
    await containers.destroy(container);
    check(seconds > WRITTEN_MB / 2 - 1, `${WRITTEN_MB} MB took ${seconds.toFixed(1)} s`);
    check(bytes >= WRITTEN_MB * MIB, `only ${bytes} bytes were counted`);
    return `${WRITTEN_MB} MB in ${seconds.toFixed(1)} s`;
  });

  add('a container cannot exceed its huge page limit, and releases its pages', async () => {
    const pages = join(await containers.ready(), 'pages');
    mkdirSync(pages);
    execFileSync('mount', ['-t', 'hugetlbfs', '-o', 'pagesize=2M', 'none', pages]);
    const freePages = () => Number(/^HugePages_Free:\s+(\d+)$/m.exec(checks.read('/proc', 'meminfo'))?.[1]);
    // The kernel silently provides fewer pages while its memory is fragmented.
    await until(`the guest has ${PAGES} huge pages`, () => {
      writeFileSync('/proc/sys/vm/compact_memory', '1');
      writeFileSync('/proc/sys/vm/nr_hugepages', String(PAGES));
      return freePages() === PAGES;
    });
    const take = (mb) => run(`fallocate -l ${mb}M ${pages}/${mb} 2>&1 && echo allocated; rm -f ${pages}/${mb}`);
    const refusal = await take(6);
    check(refusal.includes('No space left on device'), `allocating 6 MB printed ${JSON.stringify(refusal)}`);
    checkEqual(await take(4), 'allocated', 'the output of allocating 4 MB');
    checkEqual(freePages(), PAGES, 'free pages');
  });

  return async () => {
    await containers.leave();
    if (disk === undefined) return;
    check(!existsSync('/sys/fs/cgroup/mesos-limits'), 'the cgroup of the agent is left');
    writeFileSync('/proc/sys/vm/nr_hugepages', '0');
    for (const place of [disk, join(containers.dir, 'pages')])
      if (existsSync(place)) execFileSync('umount', ['-q', place]);
    await containers.close();
  };
}
