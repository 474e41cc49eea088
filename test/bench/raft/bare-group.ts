/**
 * Baseline for a durable three-member commit. This process sends a record to two followers, and all three write it and
 * call fdatasync. It is committed once one follower responds. There are no threads, log, checksums or state machine.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectRoot } from '../../harness/process.mjs';
import { BareDisk } from './bare-disk.js';

/** Maximum number of records by which the slower follower may lag. */
const MAX_LAG = 16;

/** Commits `count` records of `bytes` bytes sequentially, and returns each latency in ms. */
export async function bareCommits(bytes: number, count: number): Promise<readonly number[]> {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-bench-'));
  const program = join(projectRoot, 'test/bench/raft/bare-follower.ts');
  const children = ['b', 'c'].map((name) =>
    fork(program, [join(directory, name), String(bytes)], { execArgv: ['--import', 'tsx'] }),
  );
  const exits = children.map((child) => once(child, 'exit'));
  try {
    const ports = await Promise.all(children.map(async (child) => Number((await once(child, 'message'))[0])));
    return await lead(ports, new BareDisk(join(directory, 'a')), Buffer.alloc(bytes, 1), count);
  } finally {
    for (const child of children) child.kill('SIGKILL');
    await Promise.all(exits);
    rmSync(directory, { recursive: true, force: true });
  }
}

async function lead(ports: readonly number[], disk: BareDisk, record: Buffer, count: number): Promise<number[]> {
  const followers = ports.map((port) => ({ socket: connect({ host: '127.0.0.1', port, noDelay: true }), match: 0 }));
  let wake: () => void = () => undefined;
  for (const follower of followers)
    follower.socket.on('data', ({ length }) => {
      follower.match += length;
      wake();
    });
  await Promise.all(followers.map(({ socket }) => once(socket, 'connect')));
  const latenciesMs: number[] = [];
  for (let index = 1; index <= count; index++) {
    const begunMs = performance.now();
    for (const { socket } of followers) socket.write(record);
    disk.write(record);
    disk.sync();
    while (followers.every(({ match }) => match < index) || followers.some(({ match }) => match < index - MAX_LAG))
      await new Promise<void>((resolve) => {
        wake = resolve;
      });
    latenciesMs.push(performance.now() - begunMs);
  }
  for (const { socket } of followers) socket.destroy();
  disk.close();
  return latenciesMs;
}
