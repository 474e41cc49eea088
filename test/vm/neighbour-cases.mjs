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
const BUSY_READERS = { nullb0: 12, nullb1: 4 };
/** The history sees all times multiplied by this, so that its minute takes 15 s. */
const SPEEDUP = 4;

/**
 * Distinct offsets keep the kernel from merging the requests of different readers. Writes would not queue fairly, because
 * mq-deadline admits only a few at a time.
 */
const read = (disk, index = 0) => `dd if=/dev/${disk} of=/dev/null bs=4k skip=${index}M iflag=direct`;

function createDisks() {
  execFileSync('modprobe', ['null_blk', 'nr_devices=0']);
  if (!existsSync(CONFIG)) execFileSync('mount', ['-t', 'configfs', 'none', '/sys/kernel/config']);
  for (const [disk, hw_queue_depth] of Object.entries(QUEUE_DEPTHS)) {
    mkdirSync(`${CONFIG}/${disk}`);
    for (const [name, value] of Object.entries({ irqmode: 2, completion_nsec: 50e6, hw_queue_depth, power: 1 }))
      writeFileSync(`${CONFIG}/${disk}/${name}`, String(value));
    writeFileSync(`/sys/block/${disk}/queue/scheduler`, 'mq-deadline');
    writeFileSync(`/sys/block/${disk}/queue/nr_requests`, '64');
    // Serves requests in the order of their arrival. By default, a sequential reader gets several turns in a row.
    for (const [name, value] of Object.entries({ fifo_batch: 1, read_expire: 0 }))
      writeFileSync(`/sys/block/${disk}/queue/iosched/${name}`, String(value));
  }
}

/** Returns a function that removes the containers and the disks. */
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
    const readers = [await launch(read('nullb0')), await launch(read('nullb1'))];
    const [saturated, spare] = readers;
    const isWaiting = (id) => history.ratesOf(id)?.disk_wait_share > 0.5;
    await sampleUntil('both readers wait most of the time', () => readers.every(isWaiting));
    const startedAt = now();
    await sampleUntil('the usual wait is known', () => now() - startedAt > 125);
    for (const id of readers) checkEqual(history.findDiskNeighbour(id), undefined, 'the neighbour on an idle disk');

    const commands = Object.entries(BUSY_READERS).flatMap(([disk, length]) =>
      Array.from({ length }, (_, i) => read(disk, i + 1)),
    );
    const busy = await launch(`${commands.join(' & ')} & wait`);
    // Nothing is sampled while the readers start, because a wait that rises over several minutes becomes the usual one.
    await until('the busy container reads from both disks', () => {
      const disks = [...gauges.readIo(running.at(-1).pid, busy).disks.values()];
      return disks.filter(({ reads }) => reads > 0).length === 2;
    });
    // A busy host can stall the guest, which lengthens the waits on both disks for a while.
    const { containerId, share, waitRatio } = await sampleUntil(
      'a neighbour is named on the saturated disk, but not on the other one that it dominates',
      () =>
        history.ratesOf(busy)?.disk_read_ops > 2 * history.ratesOf(spare).disk_read_ops &&
        history.findDiskNeighbour(spare) === undefined &&
        history.findDiskNeighbour(saturated),
    );
    checkEqual(containerId, busy, 'the neighbour');
    return `${waitRatio.toFixed(1)} times the usual wait, with a share of ${share.toFixed(2)}`;
  }

  runner.add('neighbours: the busy task is named, and no task on an idle disk', run, { deadlineMs: 4 * SLOW_MS });
  return async () => {
    for (const container of running) await containers.destroy(container);
    await containers.close();
    if (!existsSync(CONFIG)) return;
    for (const disk of Object.keys(QUEUE_DEPTHS)) rmdirSync(`${CONFIG}/${disk}`);
    // Other cases load the module with their own parameters.
    execFileSync('modprobe', ['-r', 'null_blk']);
  };
}
