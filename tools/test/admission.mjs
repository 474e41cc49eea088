// Admission control for the files of the system tiers. A cluster uses CPU time for as long as it runs, so each further file on
// a saturated machine lengthens the whole run, and makes the daemons' timeouts expire. A fixed, small number of workers would
// instead leave a fast machine idle.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { availableParallelism, cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { recordedSeconds } from './sequencer.mjs';

const POLL_MS = 100;
/** A further file starts once the cores have been idle for this share of its duration, which bounds the unused CPU time. */
const IDLE_SHARE = 0.04;
const DEFAULT_FILE_SECONDS = 5;

/** Starts files in their order of arrival. `minRunning` of them run whatever the load is. */
export class AdmissionQueue {
  #waiting = new Set();
  #running = new Set();
  #idleSeconds = 0;

  constructor(minRunning) {
    this.minRunning = minRunning;
  }

  /** Returns a function to call when the file has ended, or has stopped waiting. */
  add(seconds, start) {
    const file = { seconds, start };
    this.#waiting.add(file);
    return () => this.#waiting.delete(file) || this.#running.delete(file);
  }

  /** `idleSeconds` is the unused CPU time since the last call. */
  advance(idleSeconds) {
    this.#idleSeconds = this.#waiting.size === 0 ? 0 : this.#idleSeconds + idleSeconds;
    for (const file of this.#waiting) {
      if (this.#running.size >= this.minRunning && this.#idleSeconds < IDLE_SHARE * file.seconds) return;
      this.#idleSeconds = 0;
      this.#waiting.delete(file);
      this.#running.add(file);
      file.start();
    }
  }
}

function totalIdleSeconds() {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0) / 1000;
}

/** A worker sends the path of its file, waits for a byte, and stays connected while the file runs (test/harness/setup.ts). */
export async function startAdmissionServer() {
  const queue = new AdmissionQueue(availableParallelism() + 1);
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-admission-'));
  const socketPath = join(directory, 'socket');
  const server = createServer((socket) => {
    socket.on('error', () => socket.destroy());
    socket.once('data', (path) => {
      const seconds = recordedSeconds(String(path)) || DEFAULT_FILE_SECONDS;
      const remove = queue.add(seconds, () => socket.write('\n'));
      socket.once('close', remove);
    });
  });
  await once(server.listen(socketPath), 'listening');
  let before = totalIdleSeconds();
  const timer = setInterval(() => {
    const now = totalIdleSeconds();
    queue.advance(now - before);
    before = now;
  }, POLL_MS);
  const close = () => {
    clearInterval(timer);
    server.close();
    rmSync(directory, { recursive: true, force: true });
  };
  return { socketPath, close };
}
