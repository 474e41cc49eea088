/**
 * Worker thread that computes a digest and posts it to its parent. If `workerData` is a path, it hashes that file.
 * Otherwise it hashes and acknowledges each block that it receives, until the message 'end'.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { parentPort, workerData } from 'node:worker_threads';
import { DigestHasher } from '../digest.js';

const hasher = new DigestHasher();
if (typeof workerData === 'string') {
  const file = openSync(workerData, 'r');
  const buffer = Buffer.allocUnsafe(1 << 20);
  for (let length = readSync(file, buffer); length > 0; length = readSync(file, buffer))
    hasher.add(buffer.subarray(0, length));
  closeSync(file);
  parentPort?.postMessage(hasher.take());
} else
  parentPort?.on('message', (block: Uint8Array | 'end') => {
    parentPort?.postMessage(block === 'end' ? hasher.take() : hasher.add(block));
  });
