// The kernel's counters name the container that saturates a disk, under the isolation that `auto` selects.
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { findStrongestIsolation, IoHistory, ResourceUsageReader } from '../../dist/test/vm/product.js';
import { check, checkEqual, SLOW_MS, until } from './guest-checks.mjs';
import { GuestContainers } from './guest-containers.mjs';

const CONFIG = '/sys/kernel/config/nullb';
/** Both disks need 50 ms for an operation. The first does one at a time, and the second has capacity to spare. */
const QUEUE_DEPTHS = { nullb0: 1, nullb1: 64 };
/** The busy container's processes, by disk. Those of the second disk start last. */
const BUSY_WRITERS = { nullb0: 30, nullb1: 4 };
/** The history sees all times multiplied by this, so that its minute takes 15 s. */
const SPEEDUP = 4;

/** Distinct offsets keep the kernel from merging the requests of different writers. */
const write = (disk, index = 0) => `dd if=/dev/zero of=/dev/${disk} bs=4k seek=${index}M oflag=direct`;

function createDisks() {
  execFileSync('modprobe', ['null_blk', 'nr_devices=0']);
  if (!existsSync(CONFIG)) execFileSync('mount', ['-t', 'configfs', 'none', '/sys/kernel/config']);
  for (const [disk, hw_queue_depth] of Object.entries(QUEUE_DEPTHS)) {
    mkdirSync(`${CONFIG}/${disk}`);
    for (const [name, value] of Object.entries({ irqmode: 2, completion_nsec: 50e6, hw_queue_depth, power: 1 }))
      writeFileSync(`${CONFIG}/${disk}/${name}`, String(value));
    writeFileSync(`/sys/block/${disk}/queue/scheduler`, 'mq-deadline');
    writeFileSync(`/sys/block/${disk}/queue/nr_requests`, '64');
  }
}

export function addNeighbourCases(runner) {
  const settings = { cgroupsRoot: 'mesos-neighbours' };
  const containers = new GuestContainers(() => settings);
  const gauges = new ResourceUsageReader({ proc: '/proc', cgroupMount: '/sys/fs/cgroup' });
  const history = new IoHistory();
  const running = [];
  const now = () => (SPEEDUP * performance.now()) / 1000;

  async function launch(command) {
    running.push(await containers.launch(command, { mem: 128 }));
    return running.at(-1).containerId;
  }

  function sampleUntil(what, probe) {
    const sample = () => {
      history.recordHost(now(), gauges.readHostIo());
      for (const { containerId, pid } of running) {
        const counters = gauges.readIo(pid, containerId);
        const waitSecs = SPEEDUP * counters.waitSecs;
        history.record(containerId, { workload: containerId }, now(), { ...counters, waitSecs });
      }
      return probe();
    };
    const describe = ({ containerId }) => [history.ratesOf(containerId), history.findDiskNeighbour(containerId)];
    return until(what, sample, { pollMs: 1000, explain: () => JSON.stringify(running.map(describe)) });
  }

  async function run() {
    settings.isolation = (await findStrongestIsolation(settings)).isolation;
    check(settings.isolation.includes('cgroups/io'), `auto selects ${settings.isolation}`);
    createDisks();
    const writers = [await launch(write('nullb0')), await launch(write('nullb1'))];
    const [saturated, spare] = writers;
    const isWaiting = (id) => history.ratesOf(id)?.disk_wait_share > 0.5;
    await sampleUntil('both writers wait most of the time', () => writers.every(isWaiting));
    const startedAt = now();
    await sampleUntil('the usual wait is known', () => now() - startedAt > 125);
    for (const id of writers) checkEqual(history.findDiskNeighbour(id), undefined, 'the neighbour on an idle disk');

    const commands = Object.entries(BUSY_WRITERS).flatMap(([disk, length]) =>
      Array.from({ length }, (_, i) => write(disk, i + 1)),
    );
    const busy = await launch(`${commands.join(' & ')} & wait`);
    // Nothing is sampled while the writers start, because a wait that rises over several minutes becomes the usual one.
    await until('the busy container writes to both disks', () => {
      const disks = [...gauges.readIo(running.at(-1).pid, busy).disks.values()];
      return disks.filter(({ writes }) => writes > 0).length === 2;
    });
    // A busy host can stall the guest, which lengthens the waits on both disks for a while.
    const { containerId, share, waitRatio } = await sampleUntil(
      'a neighbour is named on the saturated disk, but not on the other one that it dominates',
      () =>
        history.ratesOf(busy)?.disk_write_ops > 2 * history.ratesOf(spare).disk_write_ops &&
        history.findDiskNeighbour(spare) === undefined &&
        history.findDiskNeighbour(saturated),
    );
    checkEqual(containerId, busy, 'the neighbour');
    return `${waitRatio.toFixed(1)} times the usual wait, with a share of ${share.toFixed(2)}`;
  }

  /** The writers would slow down the later cases, which also load null_blk with their own parameters. */
  async function cleanUp() {
    for (const container of running) await containers.destroy(container);
    if (!existsSync(CONFIG)) return;
    for (const disk of Object.keys(QUEUE_DEPTHS)) rmdirSync(`${CONFIG}/${disk}`);
    execFileSync('modprobe', ['-r', 'null_blk']);
  }

  runner.add('neighbours: the busy task is named, and no task on an idle disk', () => run().finally(cleanUp), {
    deadlineMs: 4 * SLOW_MS,
  });
  return () => containers.close();
}
