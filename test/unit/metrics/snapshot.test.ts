import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { type Metric, serializeMetricsSnapshot, sortByName } from '../../../src/daemon/metrics/snapshot.js';
import { collectSystemMetrics } from '../../../src/daemon/metrics/system-metrics.js';
import { joinParts } from '../../../src/http/body-parts.js';

const written = async (metrics: Iterable<Metric>) =>
  JSON.parse(joinParts(await serializeMetricsSnapshot(metrics)).toString()) as Record<string, number>;

describe('a snapshot of metrics', () => {
  it('is valid JSON even with special characters in names', async () => {
    const metrics = new Map([
      ['master/x', 0.5],
      ['allocator/mesos/roles/a"b\\c\u0001\ud800/shares/dominant', 1e-7],
      ['registrar/log/recovered', 1],
    ]);
    expect(await written(metrics)).toEqual(Object.fromEntries(metrics));
    expect(await written([])).toEqual({});
  });

  it('writes whole numbers as doubles', async () => {
    expect(joinParts(await serializeMetricsSnapshot([['master/elected', 1]])).toString()).toBe(
      '{"master/elected":1.0}',
    );
  });

  it('reports unused memory as free, without the caches that could be dropped', ({ onTestFinished }) => {
    const directory = mkdtempSync(join(tmpdir(), 'mesoctl-meminfo-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const path = join(directory, 'meminfo');
    writeFileSync(path, 'MemTotal:       8000 kB\nMemFree:        1000 kB\nMemAvailable:   6000 kB\n');
    const metrics = new Map<string, number>();
    collectSystemMetrics(metrics, path);
    expect(metrics.get('system/mem_free_bytes')).toBe(1_024_000);
  });

  it('yields to the event loop while it is serialized', async () => {
    const metrics = Array.from({ length: 300_000 }, (_, i): Metric => [`x/${i}`, i]);
    let turns = 0;
    const timer = setInterval(() => {
      turns += 1;
    }, 0);
    const seen = await written(metrics);
    clearInterval(timer);
    expect(Object.keys(seen)).toHaveLength(300_000);
    expect(turns).toBeGreaterThan(1);
  });

  it('can be sorted by name', () => {
    const metrics: readonly Metric[] = [
      ['b', 1],
      ['a/b', 2],
      ['a', 3],
    ];
    expect(sortByName(metrics).map(([name]) => name)).toEqual(['a', 'a/b', 'b']);
  });
});
