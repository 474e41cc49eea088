/** An app whose image comes from a slow registry, with a real agent. */
import { readFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { mesoctl } from '../e2e/cli-process.js';
import { requestApi, running, startServicesCluster } from '../e2e/services-fixture.js';
import { until } from '../harness/process.mjs';
import { tar } from '../unit/fetcher/archives.js';
import { descriptorOf, digestOf, FakeRegistry, OCI } from '../unit/images/fake-registry.js';

/** The shortest timeout that the master accepts. */
const LAUNCH_TIMEOUT_SECONDS = 10;

test('a pull that takes longer than the launch timeout is not restarted, and why shows its progress', async () => {
  const shell = tar([
    { path: 'bin/busybox', data: readFileSync('/bin/busybox'), mode: 0o755 },
    { path: 'bin/sh', type: '2', linkPath: 'busybox' },
  ]);
  const registry = await FakeRegistry.start();
  onTestFinished(() => registry.close());
  const layer = registry.putBlob('slow', gzipSync(shell));
  const rootfs = { type: 'layers', diff_ids: [digestOf(shell)] };
  const config = registry.putBlob('slow', Buffer.from(JSON.stringify({ os: 'linux', rootfs })));
  registry.putManifest('slow', '1', {
    config: descriptorOf(config, `${OCI}.config.v1+json`),
    layers: [descriptorOf(layer, `${OCI}.layer.v1.tar+gzip`)],
  });
  // The layer trickles in until the test has seen the progress and the timeout has passed.
  let isProgressShown = false;
  let downloads = 0;
  registry.answer(`/v2/slow/blobs/${layer.digest}`, async (_request, response) => {
    downloads += 1;
    response.writeHead(200, { 'content-length': layer.bytes.length });
    let sent = 0;
    for (
      let ticks = 0;
      !response.destroyed && (!isProgressShown || ticks < (LAUNCH_TIMEOUT_SECONDS + 1) * 4);
      ticks++
    ) {
      response.write(layer.bytes.subarray(sent, sent + 1024));
      sent += 1024;
      await delay(250);
    }
    response.end(layer.bytes.subarray(sent));
  });

  const masterArgs = ['--task-launch-timeout', `${LAUNCH_TIMEOUT_SECONDS}secs`];
  const cluster = await startServicesCluster({ masterArgs });
  onTestFinished(() => cluster.stop());
  const [api = ''] = cluster.apis;
  const env = { MESOCTL_MASTER: cluster.master.address };
  const container = { docker: { image: `${registry.name}/slow:1` } };
  await requestApi(api, '/v2/apps', { id: '/slow', cmd: 'busybox sleep 1000', cpus: 0.1, mem: 32, container });
  let answer = '';
  const showsProgress = async () => {
    answer = (await mesoctl(['why', 'app', 'slow'], env)).stdout;
    return /slow:1,\s.*\sof\s.*%/s.test(answer);
  };
  await until('why shows the progress', showsProgress, { pollMs: 2_000, explain: () => answer });
  isProgressShown = true;
  await running(api, '/slow', 1);
  const { app } = (await (await requestApi(api, '/v2/apps/slow')).json()) as { readonly app: object };
  expect(app).not.toHaveProperty('lastTaskFailure');
  expect(downloads).toBe(1);
});
