/** Tests the rules that turn network and disk counters into rates, reached limits and a named neighbour. */
import { describe, expect, it } from 'vitest';
import { type DiskCounters, IoHistory, type IoOwner } from '../../../src/daemon/agent/usage/io-history.js';

/** What a container does per second. `waitSecs` is its wait for each operation. */
interface Load extends Partial<DiskCounters> {
  readonly disks?: readonly string[];
  readonly waitSecs?: number;
  readonly inBytes?: number;
  readonly outBytes?: number;
}

const STEP_SECS = 5;
const KB = 1024;
const writer = (writes: number, more: Load = {}, size = 4 * KB): Load => ({
  writes,
  writeBytes: writes * size,
  ...more,
});
const QUIET = writer(20, { waitSecs: 0.004 });
const SLOW = writer(20, { waitSecs: 0.048 });
const BUSY = writer(180);

/** An agent's machine. The load `host` belongs to no container. */
class Machine {
  readonly history = new IoHistory();
  readonly #totals = new Map<string, number>();
  #at = 0;

  constructor(private readonly owners: Readonly<Record<string, Partial<IoOwner>>> = {}) {}

  run(secs: number, loads: Readonly<Record<string, Load>>): this {
    for (const end = this.#at + secs; this.#at < end;) {
      this.#at += STEP_SECS;
      const wholeDisks = new Map<string, DiskCounters>();
      for (const [id, { disks = ['8:0'], waitSecs = 0, ...load }] of Object.entries(loads)) {
        for (const disk of disks) wholeDisks.set(disk, this.#addDisk(disk, load));
        if (id === 'host') continue;
        this.history.record(id, { workload: id, ...this.owners[id] }, this.#at, {
          disks: new Map(disks.map((disk) => [disk, this.#addDisk(`${id} ${disk}`, load)])),
          waitSecs: this.#add(`${id} wait`, waitSecs * ((load.reads ?? 0) + (load.writes ?? 0))),
          network: { inBytes: this.#add(`${id} in`, load.inBytes), outBytes: this.#add(`${id} out`, load.outBytes) },
        });
      }
      this.history.recordHost(this.#at, { disks: wholeDisks });
    }
    return this;
  }

  get neighbour() {
    return this.history.findDiskNeighbour('db');
  }

  #add(key: string, rate = 0): number {
    this.#totals.set(key, (this.#totals.get(key) ?? 0) + rate * STEP_SECS);
    return this.#totals.get(key) ?? 0;
  }

  #addDisk(key: string, load: Load): DiskCounters {
    const add = (name: keyof DiskCounters) => this.#add(`${key} ${name}`, load[name]);
    return { readBytes: add('readBytes'), writeBytes: add('writeBytes'), reads: add('reads'), writes: add('writes') };
  }
}

const afterQuietMinutes = (owners?: Record<string, Partial<IoOwner>>) => new Machine(owners).run(300, { db: QUIET });

describe('the disk neighbour', () => {
  it('is the task with most operations once the wait has been five times the usual one for a minute', () => {
    const machine = afterQuietMinutes();
    expect(machine.run(35, { db: SLOW, etl: BUSY }).neighbour).toBeUndefined();
    expect(machine.run(30, { db: SLOW, etl: BUSY }).neighbour).toEqual({
      containerId: 'etl',
      waitRatio: expect.closeTo(12),
      share: expect.closeTo(0.9),
      limit: 'disk_iops',
    });
    expect(machine.history.findDiskNeighbour('etl')).toBeUndefined();
  });

  it.each<[string, Record<string, Load>, string | undefined]>([
    ['a wait of 5.1 times the usual one', { db: writer(20, { waitSecs: 0.0204 }), etl: BUSY }, 'disk_iops'],
    ['a wait of 4.9 times the usual one', { db: writer(20, { waitSecs: 0.0196 }), etl: BUSY }, undefined],
    ['a neighbour with 51% of the disk', { db: SLOW, etl: writer(21) }, 'disk_iops'],
    ['a neighbour with 49% of the disk', { db: SLOW, etl: writer(19) }, undefined],
    ['an idle neighbour', { db: SLOW, etl: writer(0) }, undefined],
    ['few large writes', { db: SLOW, etl: writer(5, {}, 1024 * KB) }, 'disk_write'],
    ['few large reads', { db: SLOW, etl: { reads: 5, readBytes: 5120 * KB } }, 'disk_read'],
    ['a neighbour on another disk', { db: SLOW, etl: { ...BUSY, disks: ['8:16'] } }, undefined],
    ['a busier process of the host', { db: SLOW, etl: BUSY, host: writer(200) }, undefined],
    ['two neighbours with 45% each', { db: SLOW, etl: writer(90), other: writer(90) }, undefined],
    ['own operations that are 12 times larger', { db: { ...SLOW, writeBytes: 960 * KB }, etl: BUSY }, undefined],
    ['a wait for 4.8% of the time', { db: writer(1, { waitSecs: 0.048 }), etl: BUSY }, undefined],
    ['a wait for 9.6% of the time', { db: writer(2, { waitSecs: 0.048 }), etl: BUSY }, 'disk_iops'],
  ])('with %s', (_, loads, limit) => {
    expect(afterQuietMinutes().run(65, loads).neighbour?.limit).toBe(limit);
  });

  it('is nobody for a synchronous writer that always waits, even next to a task with most operations', () => {
    const db = writer(20, { waitSecs: 0.05 });
    const machine = new Machine().run(300, { db }).run(300, { db, etl: BUSY });
    expect(machine.history.ratesOf('db')?.disk_wait_share).toBe(1);
    expect(machine.neighbour).toBeUndefined();
  });

  it('is nobody without a usual wait', () => {
    expect(new Machine().run(60, { db: SLOW, etl: BUSY }).neighbour).toBeUndefined();
    const rarely = writer(0.1, { waitSecs: 0.004 });
    expect(new Machine().run(300, { db: rarely }).run(65, { db: SLOW, etl: BUSY }).neighbour).toBeUndefined();
  });

  it('is nobody after a single stall', () => {
    const machine = afterQuietMinutes().run(60, { db: writer(2, { waitSecs: 0.004 }), etl: BUSY });
    expect(machine.run(5, { db: writer(2, { waitSecs: 0.5 }), etl: BUSY }).neighbour).toBeUndefined();
  });

  it('stays named for hours, and is no longer named once the wait is back to usual', () => {
    const machine = afterQuietMinutes().run(3 * 3600, { db: SLOW, etl: BUSY });
    expect(machine.neighbour?.waitRatio).toBeCloseTo(12);
    expect(machine.run(35, { db: QUIET, etl: BUSY }).neighbour).toBeUndefined();
  });

  it('is nobody once a longer wait without a neighbour has become the usual one', () => {
    const machine = new Machine().run(3 * 3600, { db: QUIET }).run(3600, { db: SLOW });
    expect(machine.run(65, { db: SLOW, etl: BUSY }).neighbour).toBeUndefined();
  });

  it('has a finite ratio for a task that normally does not wait', () => {
    const machine = new Machine().run(300, { db: writer(20) }).run(65, { db: SLOW, etl: BUSY });
    expect(machine.neighbour?.waitRatio).toBeCloseTo(4800);
  });

  it('can be several tasks of one workload', () => {
    const machine = afterQuietMinutes({ other: { workload: 'etl' } });
    expect(machine.run(65, { db: SLOW, etl: writer(90), other: writer(90) }).neighbour?.share).toBeCloseTo(0.9);
  });

  it('is never the affected task itself', () => {
    expect(afterQuietMinutes().run(65, { db: SLOW }).neighbour).toBeUndefined();
  });

  it('is nobody on a disk that the task hardly uses', () => {
    const history = new IoHistory();
    const disk = (writes: number) => ({ readBytes: 0, reads: 0, writeBytes: writes, writes });
    for (let at = 0; at <= 365; at += STEP_SECS) {
      const slowSecs = Math.max(0, at - 300);
      const disks = new Map(Object.entries({ '8:0': disk(20 * at), '8:16': disk(at) }));
      history.record('db', { workload: 'db' }, at, { disks, waitSecs: 0.1 * at + 0.9 * slowSecs });
      history.record('etl', { workload: 'etl' }, at, { disks: new Map([['8:16', disk(180 * slowSecs)]]) });
    }
    expect(history.findDiskNeighbour('db')).toBeUndefined();
  });

  it('is named although the task has spent most of the hour at its own limit', () => {
    const machine = afterQuietMinutes({ db: { limits: { disk_iops: 25 } } });
    machine.run(1800, { db: writer(25, { waitSecs: 0.04 }) });
    expect(machine.run(65, { db: SLOW, etl: BUSY }).neighbour?.waitRatio).toBeCloseTo(12);
  });

  it.each([
    [20, undefined],
    [200, 'etl'],
  ])("under the agent's ceiling of %i operations is %s", (disk_iops, containerId) => {
    const machine = afterQuietMinutes({ db: { ceilings: [{}, { disk_iops }] } });
    expect(machine.run(65, { db: SLOW, etl: BUSY }).neighbour?.containerId).toBe(containerId);
  });

  it('is nobody once the neighbour has exited', () => {
    const machine = afterQuietMinutes().run(65, { db: SLOW, etl: BUSY });
    machine.history.delete('etl');
    expect(machine.neighbour).toBeUndefined();
  });

  it.each([
    [20, undefined],
    [100, 'etl'],
  ])('of a task with 20 writes a second and a limit of %i is %s', (disk_iops, containerId) => {
    const machine = new Machine({ db: { limits: { disk_iops } } }).run(300, { db: writer(10, { waitSecs: 0.004 }) });
    expect(machine.run(65, { db: SLOW, etl: BUSY }).neighbour?.containerId).toBe(containerId);
  });
});

describe('rates', () => {
  it('cover the last ten seconds, and count a volume and the disk below it once', () => {
    const disks = ['253:0', '8:0'];
    const db = writer(20, { disks, reads: 3, readBytes: 300, waitSecs: 0.01, inBytes: 7, outBytes: 9 });
    const { history } = new Machine().run(60, { db: { ...BUSY, disks } }).run(10, { db });
    expect(history.ratesOf('db')).toEqual({
      net_in: 7,
      net_out: 9,
      disk_read: 300,
      disk_write: 80 * KB,
      disk_read_ops: 3,
      disk_write_ops: 20,
      disk_wait_share: expect.closeTo(0.23),
    });
  });

  it('need two samples, omit what is not measured, and are not negative after a counter was reset', () => {
    const history = new IoHistory();
    const record = (at: number, inBytes: number) =>
      history.record('db', { workload: 'db' }, at, { network: { inBytes, outBytes: 0 } });
    record(0, 100);
    expect(history.ratesOf('db')).toBeUndefined();
    record(5, 0);
    expect(history.ratesOf('db')).toEqual({ net_in: 0, net_out: 0 });
    expect(history.ratesOf('unknown')).toBeUndefined();
  });
});

it.each<[Load, string[]]>([
  [{ outBytes: 890, inBytes: 890, readBytes: 890, writeBytes: 890, reads: 890, writes: 890 }, []],
  [{ outBytes: 900 }, ['net_out']],
  [{ outBytes: 9000 }, ['net_out']],
  [{ inBytes: 900 }, ['net_in']],
  [{ readBytes: 900 }, ['disk_read']],
  [{ writeBytes: 900 }, ['disk_write']],
  [{ writeBytes: 9000 }, []],
  [{ reads: 900 }, ['disk_iops']],
  [{ writes: 900 }, ['disk_iops']],
])('a task with %j and limits of 1000 has reached %j', (db, names) => {
  const limits = { net_out: 1000, net_in: 1000, disk_read: 1000, disk_write: 1000, disk_iops: 1000 };
  const { history } = new Machine({ db: { limits } }).run(15, { db, unlimited: db });
  expect(history.listReachedLimits('db')).toEqual(names.map((name) => ({ name, limit: 1000 })));
  expect(history.listReachedLimits('unlimited')).toEqual([]);
});

it('the largest sender and receiver are those of the last minute, with at least 1 Mbit/s', () => {
  const loads = { a: { outBytes: 2e6, inBytes: 124e3 }, b: { outBytes: 3e6 }, c: { outBytes: 1e6 } };
  const { history } = new Machine().run(65, loads).run(10, { ...loads, young: { outBytes: 9e6 } });
  expect(history.findLargestTraffic('outBytes')).toEqual({ containerId: 'b', rate: 3e6 });
  expect(history.findLargestTraffic('inBytes')).toBeUndefined();
});
