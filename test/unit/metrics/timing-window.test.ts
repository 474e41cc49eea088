import { describe, expect, it } from 'vitest';
import { TimingWindow } from '../../../src/daemon/metrics/timing-window.js';

const HOUR_MS = 3_600_000;

function timer() {
  let monotonicMs = 0;
  const clock = { now: () => ({ monotonicMs, unixMs: 0 }) };
  const window = new TimingWindow('x', { clock });
  return {
    window,
    wait: (ms: number) => {
      monotonicMs += ms;
    },
    read: () => {
      const into = new Map<string, number>();
      window.collect(into);
      return Object.fromEntries(into);
    },
  };
}

describe('TimingWindow', () => {
  it('reports only a zero count before the first sample', () => {
    expect(timer().read()).toEqual({ 'x_ms/count': 0 });
  });

  it('reports a single sample exactly for every statistic', () => {
    const { read, window } = timer();
    window.record(4.2);
    const names = ['', '/min', '/max', '/p50', '/p90', '/p95', '/p99', '/p999', '/p9999'];
    expect(read()).toEqual({ 'x_ms/count': 1, ...Object.fromEntries(names.map((name) => [`x_ms${name}`, 4.2])) });
  });

  it('reports quantiles of a million samples to within 1%', () => {
    const { read, window } = timer();
    for (let i = 1; i <= 1_000_000; i++) window.record(i / 1000);
    const seen = read();
    expect(seen).toMatchObject({ 'x_ms/count': 1_000_000, 'x_ms/min': 0.001, 'x_ms/max': 1000 });
    for (const [name, value] of [
      ['p50', 500],
      ['p99', 990],
      ['p9999', 999.9],
    ] as const)
      expect(Math.abs((seen[`x_ms/${name}`] ?? 0) / value - 1)).toBeLessThan(0.0101);
  });

  it('accepts a zero duration', () => {
    const { read, window } = timer();
    window.record(0);
    expect(read()).toMatchObject({ x_ms: 0, 'x_ms/p50': 0, 'x_ms/max': 0 });
  });

  it('evicts expired samples when a new one is recorded', () => {
    const { read, wait, window } = timer();
    window.record(100);
    wait(HOUR_MS / 2);
    window.record(10);
    expect(read()).toMatchObject({ 'x_ms/count': 2, 'x_ms/max': 100 });
    wait(HOUR_MS / 2);
    expect(read()).toMatchObject({ 'x_ms/count': 2 });
    window.record(20);
    expect(read()).toMatchObject({ 'x_ms/count': 2, 'x_ms/min': 10, 'x_ms/max': 20, x_ms: 20 });
    expect(window.histogram.count).toBe(3);
  });
});
