/**
 * The sampling of GPUs. The stand-in follows nvidia-smi(1) (https://docs.nvidia.com/deploy/nvidia-smi/): CSV without a
 * header or units, N/A for unsupported values, and status 15 if a GPU has fallen off the bus. The texts for a lost GPU
 * are not in the manual. They follow public reports, such as issue 387 of NVIDIA/open-gpu-kernel-modules, and
 * issue 125 of wookayin/gpustat, where only the query of a single healthy GPU succeeds.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { GpuMeter, type GpuMeterOptions } from '../../../src/daemon/agent/usage/gpu-meter.js';
import { type GpuReading, readGpus } from '../../../src/runtime/devices/nvidia-smi.js';

const LOST = 'Unable to determine the device handle for GPU 0000:0B:00.0: Unknown Error';

/** `healthy` has the indexes of the GPUs that answer a query of their own. */
function readWithStandIn(output: string, status: number, healthy: readonly number[] = []) {
  const dir = mkdtempSync(join(tmpdir(), 'mesoctl-smi-'));
  const query = '--query-gpu=uuid,utilization.gpu,memory.used --format=csv,noheader,nounits';
  const cases = healthy.map((index) => `'${query} --id=${index}') echo 'GPU-${index}, 50, ${index}';;`).join(' ');
  const script = `#!/bin/sh\ncase "$*" in ${cases} '${query}'*) echo '${output}'; exit ${status};; *) exit 2;; esac\n`;
  writeFileSync(join(dir, 'nvidia-smi'), script, { mode: 0o755 });
  vi.stubEnv('PATH', dir);
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return readGpus([0, 1, 2], new AbortController().signal).finally(() => vi.unstubAllEnvs());
}

test('unsupported values and a lost GPU are unknown, and leave the other GPUs measured', async () => {
  const lines = [
    'GPU-a, 87, 40960',
    'GPU-b, 0, 0',
    'GPU-c, [N/A], 13',
    'GPU-d, [Not Supported], N/A',
    'GPU-e, [GPU is lost], [GPU is lost]',
    'GPU-f, , ',
    LOST,
  ];
  expect(Object.fromEntries(await readWithStandIn(lines.join('\n'), 15))).toEqual({
    'GPU-a': { utilization: 0.87, memMb: 40960 },
    'GPU-b': { utilization: 0, memMb: 0 },
    'GPU-c': { memMb: 13 },
    'GPU-d': {},
    'GPU-e': {},
    'GPU-f': {},
  });
});

test('the other GPUs in use are measured if a lost one fails the whole query', async () => {
  expect(Object.fromEntries(await readWithStandIn(LOST, 15, [0, 2, 3]))).toEqual({
    'GPU-0': { utilization: 0.5, memMb: 0 },
    'GPU-2': { utilization: 0.5, memMb: 2 },
  });
});

test('output without any GPU is an error that quotes it', async () => {
  await expect(readWithStandIn(LOST, 15)).rejects.toThrow(`(exit status 15): ${LOST}`);
});

function setUp() {
  const gpu = (index: number) => ({ index, uuid: `GPU-${index}` });
  const allocations = new Map([
    ['pair', [gpu(0), gpu(2)]],
    ['idle', [gpu(1)]],
  ]);
  const readings = new Map<string, GpuReading>([
    ['GPU-0', { utilization: 1, memMb: 100 }],
    ['GPU-1', { utilization: 0, memMb: 0 }],
    ['GPU-2', { utilization: 0.5, memMb: 20 }],
  ]);
  const time = { secs: 0 };
  const read = vi.fn<GpuMeterOptions['read']>(async () => readings);
  const warn = vi.fn();
  const charged: Record<string, number> = {};
  const clock = { now: () => ({ monotonicMs: 1000 * time.secs, unixMs: 0 }) };
  const meter = new GpuMeter({ clock, logger: { warn }, listAllocations: () => allocations, read }, (id, seconds) => {
    charged[id] = (charged[id] ?? 0) + seconds;
  });
  const runUntil = async (end: number) => {
    for (; time.secs <= end; time.secs++) await meter.poll();
  };
  return { allocations, charged, meter, read, readings, runUntil, time, warn };
}

test('a container has the mean of its own GPUs over ten minutes, and is charged their sum', async () => {
  const { charged, meter, read, readings, runUntil } = setUp();
  await runUntil(600);
  expect(read).toHaveBeenCalledTimes(121);
  expect(read).toHaveBeenLastCalledWith([0, 2, 1], expect.anything());
  expect(meter.describe('pair')).toEqual({ indexes: [0, 2], utilization: 0.75, mem_mb: 120 });
  expect(meter.describe('idle')).toEqual({ indexes: [1], utilization: 0, mem_mb: 0 });
  readings.set('GPU-0', { utilization: 0, memMb: 5 });
  await runUntil(900);
  expect(meter.describe('pair')).toEqual({ indexes: [0, 2], utilization: 0.5, mem_mb: 25 });
  expect(charged).toEqual({ pair: 1.5 * 600 + 0.5 * 300, idle: 0 });
});

test("a lost GPU makes only its own container's usage unknown", async () => {
  const { charged, meter, readings, runUntil } = setUp();
  await runUntil(10);
  readings.delete('GPU-2');
  await runUntil(20);
  expect(meter.describe('pair')).toEqual({ indexes: [0, 2] });
  expect(meter.describe('idle')?.utilization).toBe(0);
  expect(charged.pair).toBe(15);
});

test('a failing query is logged once, and a stuck one is not repeated', async () => {
  const { meter, read, runUntil, time, warn } = setUp();
  read.mockRejectedValueOnce(new Error('timed out')).mockRejectedValueOnce(new Error('timed out'));
  await runUntil(14);
  expect(warn).toHaveBeenCalledTimes(1);
  expect(meter.describe('idle')?.utilization).toBe(0);
  read.mockClear().mockReturnValue(new Promise(() => undefined));
  for (; time.secs < 100; time.secs++) void meter.poll();
  expect(read).toHaveBeenCalledTimes(1);
  expect(meter.describe('idle')).toEqual({ indexes: [1] });
});

test('nothing is queried or remembered once all GPUs are released', async () => {
  const { allocations, meter, read, runUntil } = setUp();
  await runUntil(0);
  allocations.clear();
  await runUntil(60);
  expect(read).toHaveBeenCalledTimes(1);
  expect(meter.describe('idle')).toBeUndefined();
});
