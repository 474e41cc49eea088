// Containers in the guest that are created directly by a containerizer, without a daemon. Each group of cases has its
// own settings.
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLinuxContainerizer, createLogger, systemClock } from '../../dist/test/vm/product.js';
import { sweep } from '../harness/process.mjs';
import * as checks from './guest-checks.mjs';

/**
 * Opens a containerizer in `dir`, and returns it with a map that collects terminations. `settings` overrides the
 * defaults.
 */
export async function openContainerizer(dir, settings = {}) {
  const terminations = new Map();
  const containerizer = await createLinuxContainerizer({
    runtimeDir: join(dir, 'runtime'),
    cgroupsRoot: 'mesos-containerizer',
    enableCfs: false,
    pidsLimit: checks.PIDS_LIMIT,
    switchUser: true,
    maxLogSizeBytes: 1 << 20,
    maxLogFiles: 2,
    events: { onTerminated: (termination) => void terminations.set(termination.containerId, termination) },
    clock: systemClock,
    logger: createLogger({ name: 'guest', level: 'warn' }),
    ...settings,
  });
  return { containerizer, terminations };
}

/** Returns the container spec for a shell command. */
export function specOf(dir, command, options = {}) {
  const containerId = randomUUID();
  return {
    containerId,
    argv: ['sh', '-c', command],
    environment: { PATH: process.env.PATH, CONTAINER: containerId },
    sandboxDir: join(dir, 'sandboxes', containerId),
    requests: { cpus: options.cpus ?? 0.1, memMb: options.mem ?? 32, diskMb: options.disk ?? 0 },
    limits: { cpus: options.limits?.cpus, memMb: options.limits?.mem },
    rateLimits: options.rateLimits,
    user: options.user,
    within: options.within,
    root: options.root,
    docker: options.docker,
    volumes: options.volumes,
    containerInfo: options.linux && { type: 'MESOS', linux_info: options.linux },
  };
}

/** Returns a parent container without a process, for nested containers. */
export function groupOf(memMb, containerId = randomUUID()) {
  return { containerId, size: { requests: { cpus: 1, memMb, diskMb: 0 }, limits: {} } };
}

/** The containers of a group of cases, in their own directory. The containerizer is opened on first use. */
export class GuestContainers {
  dir;
  containerizer;
  #terminations;
  #settings;

  /** `settings` takes the directory and returns the containerizer settings. */
  constructor(settings = () => ({})) {
    this.#settings = settings;
  }

  /** Opens the containerizer if necessary, and returns its directory. */
  async ready() {
    if (this.containerizer === undefined) await this.open();
    return this.dir;
  }

  /** Opens the containerizer and returns the recovered state of the `known` containers. */
  async open(known = []) {
    if (this.dir === undefined) {
      const dir = mkdtempSync(join(tmpdir(), 'mesoctl-guest-'));
      this.#settings = this.#settings(dir);
      this.dir = dir;
    }
    const { containerizer, terminations } = await openContainerizer(this.dir, this.#settings);
    this.containerizer = containerizer;
    this.#terminations = terminations;
    return containerizer.recover(known);
  }

  async launch(command, options) {
    const spec = specOf(await this.ready(), command, options);
    return this.containerizer.launch(spec, () => Promise.resolve());
  }

  endOf({ containerId }) {
    return checks.until('the container has terminated', () => this.#terminations.get(containerId), {
      deadlineMs: checks.SLOW_MS,
    });
  }

  async destroy(container) {
    await this.containerizer.destroy(container.containerId);
    const end = await this.endOf(container);
    await checks.checkGone(container);
    return end;
  }

  async run(command, options) {
    return this.outputOf(await this.launch(command, options));
  }

  /** Waits until the container has terminated and is cleaned up, then returns its stdout. */
  async outputOf(container) {
    await this.endOf(container);
    await checks.checkGone(container);
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
    checks.check(!mounts.includes(container.containerId), 'a mount is left');
    return checks.read(container.checkpoint.sandboxDir, 'stdout');
  }

  /** Closes the containerizer and leaves its containers running. */
  async leave() {
    await this.containerizer?.close();
    this.containerizer = undefined;
  }

  async close() {
    await this.leave();
    if (this.dir !== undefined) await sweep(this.dir);
  }
}
