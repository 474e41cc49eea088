// What a proposal takes along to the Raft thread, which keeps up to 100,000 of them.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import { expect, test } from 'vitest';
import type { HostRequest } from '../../../src/raft/node/protocol.js';
import { SoloRegistry } from './solo-registry.js';

test('a small entry travels without the pool of buffers that it was made in', async () => {
  const surplusBytes: number[] = [];
  const watch = (worker: Worker) => {
    const post = worker.postMessage.bind(worker);
    worker.postMessage = (request: HostRequest, transfer) => {
      if (request.kind === 'propose') surplusBytes.push(request.data.buffer.byteLength - request.data.length);
      post(request, transfer);
    };
  };
  process.on('worker', watch);
  const workDir = mkdtempSync(join(tmpdir(), 'mesoctl-registry-'));
  const solo = new SoloRegistry(workDir, { id: 'm', ip: 16_777_343, port: 5050 });
  try {
    // Its address is the first entry of a leader.
    await solo.lead();
    expect(surplusBytes).toEqual([0]);
  } finally {
    process.off('worker', watch);
    await solo.close();
    rmSync(workDir, { recursive: true, force: true });
  }
});
