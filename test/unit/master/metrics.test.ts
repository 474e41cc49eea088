/** Tests the master's Prometheus metrics: bounded cardinality and detection of starved frameworks. */
import { readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { describe, expect, it } from 'vitest';
import { exposeCluster } from '../../../src/daemon/master/metrics/expose-cluster.js';
import { exposeFrameworks } from '../../../src/daemon/master/metrics/expose-frameworks.js';
import { MasterMetrics } from '../../../src/daemon/master/metrics/master-metrics.js';
import { Exposition } from '../../../src/daemon/metrics/exposition.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { CLI_LAUNCH_LABEL_KEY } from '../../../src/wire/launch-label.js';
import { Harness } from './support/harness.js';
import { realAllocator } from './support/real-allocator.js';

function exposed(harness: Harness): string {
  const into = new Exposition(false);
  exposeCluster(into, harness.core.view);
  exposeFrameworks(into, harness.core.view);
  return into.finish();
}

function subscribed(harness: Harness, info: Partial<mesos.FrameworkInfo>) {
  const scheduler = harness.scheduler(info);
  scheduler.subscribe();
  harness.settle();
  return scheduler;
}

describe('the Prometheus exposition of a master', () => {
  it('is limited to 1,000 frameworks and roles, and omits task launch frameworks', () => {
    const harness = new Harness({ allocator: realAllocator() });
    const labels = { labels: [{ key: CLI_LAUNCH_LABEL_KEY, value: 'attached' }] };
    harness.scheduler({ name: 'launched', role: 'r0', labels }).subscribe();
    for (let i = 0; i <= 1_000; i++) harness.scheduler({ name: `f${i}`, role: `r${i}` }).subscribe();
    harness.settle();
    const text = exposed(harness);
    expect(text.match(/^mesoctl_master_framework_connected/gm)).toHaveLength(1_000);
    expect(text.match(/^mesoctl_master_role_dominant_share_ratio/gm)).toHaveLength(1_000);
    expect(text).toContain('mesoctl_master_frameworks{state="active"} 1002\n');
    expect(text).toContain('mesoctl_master_roles 1001\n');
    expect(text).not.toContain('"launched"');
  });

  it("counts an idle reservation in the dashboard's quota panel", () => {
    const harness = new Harness({ allocator: realAllocator() });
    const reservations = [{ type: 'STATIC' as const, role: 'shop' }];
    harness.agent({ resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 2 }, reservations }] }).register();
    harness.settle();
    const dashboard = readFileSync(new URL('../../../monitoring/dashboard.json', import.meta.url), 'utf8');
    const metric = /(\w+){[^}]*} \/ mesoctl_master_role_limit/.exec(dashboard)?.[1];
    expect(exposed(harness)).toContain(`${metric}{role="shop",resource="cpus"} 2\n`);
  });

  it('marks a framework as waiting only if it has no offers and no filters', () => {
    const harness = new Harness({ allocator: realAllocator() });
    const waits = subscribed(harness, { name: 'waits' });
    const isWaiting = () => /^mesoctl_master_framework_waiting{.*} (.)$/m.exec(exposed(harness))?.[1];
    expect(isWaiting()).toBe('1');
    harness.agent().register();
    harness.settle();
    expect(isWaiting()).toBe('0');
    waits.decline([waits.takeOffer()], 3_600);
    harness.advance(10_000);
    expect(isWaiting()).toBe('0');
  });

  it.each([true, false])('follows --publish-per-framework-metrics=%s', async (publishes) => {
    const harness = new Harness();
    subscribed(harness, { name: 'shop' });
    const metrics = new MasterMetrics(
      { now: () => harness.now() },
      { workDir: tmpdir(), publishPerFrameworkMetrics: publishes, storeLimitBytes: 1024 },
    );
    // The other metrics are still exposed when the log thread does not respond.
    const members = () => Promise.reject(new Error('no answer'));
    const namespaces = () => Promise.resolve([{ name: 'chronos', bytes: 700, keys: 2, leases: 1 }]);
    const sources = {
      view: harness.core.view,
      queueLength: 0,
      pendingRequests: 0,
      ensembleSize: 1,
      members,
      namespaces,
      secrets: () => ({ secrets: 3, lost: 1, bytes: 40 }),
    };
    const names = Array.from(metrics.collect(sources), ([name]) => name);
    expect(names.includes('master/elected')).toBe(true);
    expect(names.some((name) => name.startsWith('master/frameworks/shop/'))).toBe(publishes);
    const into = new Exposition(false);
    await metrics.expose(sources, into);
    const text = into.finish();
    expect(text).toContain('mesoctl_master_is_leader 1\n');
    expect(text).not.toContain('mesoctl_master_voters_connected');
    expect(text).toContain('mesoctl_master_store_bytes{namespace="chronos"} 700\n');
    expect(text).toContain('mesoctl_master_store_limit_bytes 1024\n');
    expect(text).toContain('mesoctl_master_secrets_lost 1\n');
    expect(text.includes('framework="shop"')).toBe(publishes);
  });

  it('handles a framework name that ends in a lone surrogate', () => {
    const harness = new Harness();
    subscribed(harness, { name: 'x\ud800' });
    expect([...harness.core.view.gaugesOfFrameworks()][0]?.[0]).toMatch(
      /^master\/frameworks\/x%EF%BF%BD\/.*\/subscribed$/,
    );
  });
});
