/** Tests how the agent reads and samples network and disk counters, and to whom it identifies a neighbour. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { describeContainerIo } from '../../../src/daemon/agent/http/container-io.js';
import { ResourceUsageReader } from '../../../src/daemon/agent/oversubscription/gauges.js';
import type { IoCounters } from '../../../src/daemon/agent/usage/io-history.js';
import { IoMonitor } from '../../../src/daemon/agent/usage/io-monitor.js';
import type { ActionObject } from '../../../src/security/rules/approver.js';
import { CoreHarness } from './core-harness.js';

it("reads io.stat, io.pressure, diskstats, and the traffic of a network that is not the agent's", () => {
  const root = mkdtempSync(join(tmpdir(), 'mesoctl-io-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const pathOf = (name: string) => {
    mkdirSync(dirname(join(root, name)), { recursive: true });
    return join(root, name);
  };
  for (const [pid, namespace] of Object.entries({ self: 1, 7: 2, 8: 1 })) {
    symlinkSync(`net:[${namespace}]`, pathOf(`${pid}/ns/net`));
    writeFileSync(pathOf(`${pid}/net/dev`), 'lo: 9 0 0 0 0 0 0 0 9\neth0: 100 1 0 0 0 0 0 0 200 2 0 0 0 0 0 0\n');
  }
  writeFileSync(pathOf('7/cgroup'), '0::/mesos/pod/nested\n');
  writeFileSync(pathOf('cg/mesos/pod/io.stat'), '7:0 \n8:0 rbytes=1 wbytes=2 rios=3 wios=4 dbytes=5 dios=6\n');
  writeFileSync(pathOf('diskstats'), '   7       0 loop0 0 0 0 0 0 0 0 0\n   8       0 sda 3 9 10 9 4 9 20 9 0 9 9\n');
  const gauges = new ResourceUsageReader({ proc: root, cgroupMount: join(root, 'cg') });
  expect(gauges.readIo(7, 'pod')).toEqual({
    disks: new Map([['8:0', { readBytes: 1, writeBytes: 2, reads: 3, writes: 4 }]]),
    network: { inBytes: 100, outBytes: 200 },
  });
  writeFileSync(pathOf('cg/mesos/pod/io.pressure'), 'some avg10=0.00 total=1500000\nfull avg10=0.00 total=7\n');
  expect(gauges.readIo(7, 'pod').waitSecs).toBe(1.5);
  expect([gauges.readIo(8, 'host'), gauges.readIo(9, 'exited')]).toEqual([{}, {}]);
  expect(gauges.readHostIo().disks).toEqual(
    new Map([['8:0', { readBytes: 5120, writeBytes: 10_240, reads: 3, writes: 4 }]]),
  );
});

function createMonitor(read: (containerId: string, secs: number) => IoCounters) {
  const agent = new CoreHarness({});
  let secs = 0;
  const monitor = new IoMonitor({
    clock: { now: () => ({ monotonicMs: 1000 * secs, unixMs: 0 }) },
    gauges: { readIo: (_pid, containerId) => read(containerId, secs), readHostIo: () => ({}) },
    view: agent.core.view,
  });
  const run = (duration: number) => {
    for (const end = secs + duration; secs < end; secs++) monitor.sample();
  };
  return { agent, history: monitor.history, run };
}

it('samples at most 50 executors a second, starves none, and drops those that exit', () => {
  let reads = 0;
  const { agent, history, run } = createMonitor((_, secs) => {
    reads++;
    return { network: { inBytes: secs, outBytes: 0 } };
  });
  const ids = Array.from({ length: 300 }, (_, i) => agent.start(`t${i}`));
  run(12);
  expect(reads).toBe(600);
  expect(new Set(ids.map((id) => history.ratesOf(id)?.net_in))).toEqual(new Set([1]));
  const [first = ''] = ids;
  agent.terminate(first, {});
  run(1);
  expect(history.ratesOf(first)).toBeUndefined();
});

it('reads the limits from the labels, and identifies neighbours only to a caller who may view them', () => {
  const { agent, history, run } = createMonitor((id, secs) => {
    const busySecs = Math.max(0, secs - 120);
    const writes = id === db ? 10 * secs : 90 * busySecs;
    return {
      disks: new Map([['8:0', { readBytes: 0, reads: 0, writeBytes: writes, writes }]]),
      waitSecs: 0.1 * secs + 0.9 * busySecs,
      network: { inBytes: id === db ? 125e3 * secs : 0, outBytes: id === db ? 0 : 1e6 * secs },
    };
  });
  const labels = { labels: [{ key: 'mesoctl.limits.net_in', value: '1Mbit' }] };
  const db = agent.start('db', { labels, command: { value: 'true', user: 'ann' } });
  agent.start('etl', { command: { value: 'true', user: 'bob' } });
  run(185);
  const call = { container_id: { value: 'nested', parent: { value: db } }, diagnose: true };
  const describeFor = (hiddenUser: string) => {
    const approves = (_: string, object?: ActionObject) => object?.value !== hiddenUser;
    return describeContainerIo(history, agent.core.view, { approves, approvesAll: () => false }, call);
  };
  const task = (value: string) => ({ framework_id: expect.anything(), task_id: { value } });
  const expected = (neighbour: object) => ({
    io: expect.objectContaining({ disk_write_ops: 10 }),
    reached_limits: [{ name: 'net_in', limit: 125e3 }],
    disk_neighbour: { task: neighbour, wait_ratio: expect.closeTo(10), share: 0.9, limit_name: 'disk_iops' },
    largest_sender: { task: neighbour, rate: 1e6 },
    largest_receiver: { task: task('db'), rate: 125e3 },
  });
  expect(describeFor('nobody')).toEqual(expected(task('etl')));
  expect(describeFor('bob')).toEqual(expected({}));
});
