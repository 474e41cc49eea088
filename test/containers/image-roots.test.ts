/** A real agent that collects images all the time keeps the last copy of a service's pinned image. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { agentOf } from '../e2e/agent-fixture.js';
import { CommandHost } from '../e2e/cli-process.js';
import { waitForScheduler } from '../e2e/services-fixture.js';
import { startCluster } from '../harness/cluster.mjs';
import { tar } from '../unit/fetcher/archives.js';
import { FakeRegistry } from '../unit/images/fake-registry.js';

test('a service with a volume starts again after its registry has deleted the digest', {
  timeout: 300_000,
}, async () => {
  const [registry, commands] = [await FakeRegistry.start(), new CommandHost()];
  onTestFinished(() => registry.close());
  onTestFinished(commands.stop);
  const collection = JSON.stringify({ image_disk_headroom: 1, image_disk_watch_interval: '1secs' });
  const cluster = await startCluster({
    master: { args: ['--services'] },
    agent: { args: ['--image-gc-config', collection] },
  });
  onTestFinished(() => cluster.stop());
  await waitForScheduler(cluster.master);
  const run = async (...args: string[]) => {
    const { status, stderr, stdout } = await commands.run([...args, '--master', cluster.master.address]);
    expect(status, stdout + stderr).toBe(0);
    return stdout + stderr;
  };
  const base = tar([{ path: 'bin/sleep', data: readFileSync('/bin/busybox'), mode: 0o755 }]);
  const { digest } = registry.putImage('db', '16', [base]);
  const file = join(cluster.scratchDir, 'shop.yaml');
  writeFileSync(
    file,
    `name: shop
services:
  db: {image: "${registry.name}/db:16", command: [/bin/sleep, "999"], init: true, network_mode: host, volumes: ["data:/data"]}
volumes: {data: {x-mesoctl: {size: 2M}}}`,
  );
  await run('project', 'deploy', '-f', file);

  registry.putImage('db', '16', [base, tar([{ path: 'newer' }])]);
  registry.answer(`/v2/db/manifests/${digest}`, (_, response) => response.writeHead(404).end());
  expect(await run('project', 'deploy', '-f', file, '--dry-run')).toContain('no longer has the pinned digest');
  await run('project', 'stop', 'shop');
  await agentOf(cluster).restart();
  await run('project', 'start', 'shop');
  await run('project', 'stop', 'shop');
  expect(await run('image', 'prune')).toContain('Nothing to remove');
});
