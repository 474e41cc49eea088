// Containers of the guest that are made without a daemon: by a containerizer whose settings are those of its cases.
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createLinuxContainerizer, createLogger, systemClock } from '../../dist/test/vm/product.js';
import { sweep } from '../harness/process.mjs';
import * as checks from './guest-checks.mjs';

/** A containerizer in a directory, with what terminated so far. `settings`: what is not as usual. */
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

/** What to launch for a shell command. */
export function specOf(dir, command, options = {}) {
  const containerId = randomUUID();
  return {
    containerId,
    argv: ['sh', '-c', command],
    environment: { PATH: process.env.PATH, CONTAINER: containerId },
    sandboxDir: join(dir, 'sandboxes', containerId),
    requests: { cpus: options.cpus ?? 0.1, memMb: options.mem ?? 32, diskMb: options.disk ?? 0 },
    limits: { cpus: options.limits?.cpus, memMb: options.limits?.mem },
    user: options.user,
    within: options.within,
    root: options.root,
    volumes: options.volumes,
    containerInfo: options.linux && { type: 'MESOS', linux_info: options.linux },
  };
}

/** A container without a process, for others to be within. */
export function groupOf(memMb, containerId = randomUUID()) {
  return { containerId, size: { requests: { cpus: 1, memMb, diskMb: 0 }, limits: {} } };
}

/** Those of some cases, in a directory of their own. The first one opens their containerizer. */
export class GuestContainers {
  dir;
  containerizer;
  #terminations;
  #settings;

  /** `settings`: of the containerizer, made from the directory. */
  constructor(settings = () => ({})) {
    this.#settings = settings;
  }

  /** The directory, when all is there. */
  async ready() {
    if (this.containerizer === undefined) await this.open();
    return this.dir;
  }

  /** Returns what became of the containers that are known. */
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
    return checks.until('the container ends', () => this.#terminations.get(containerId), {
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

  /** What it printed, when it has ended and nothing of it is left. */
  async outputOf(container) {
    await this.endOf(container);
    await checks.checkGone(container);
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
    checks.check(!mounts.includes(container.containerId), 'a mount is left');
    return checks.read(container.checkpoint.sandboxDir, 'stdout');
  }

  /** They run on. */
  async leave() {
    await this.containerizer?.close();
    this.containerizer = undefined;
  }

  async close() {
    await this.leave();
    if (this.dir !== undefined) await sweep(this.dir);
  }
}
