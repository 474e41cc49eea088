import { randomUUID } from 'node:crypto';
import { chmodSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { systemClock } from '../../../src/base/system/clock.js';
import type { Logger } from '../../../src/base/system/logger.js';
import type {
  ContainerCheckpoint,
  ContainerProcess,
  ContainerSpec,
  ContainerTermination,
} from '../../../src/runtime/containerizer.js';
import { createLinuxContainerizer } from '../../../src/runtime/linux/linux-containerizer.js';
import type {
  LinuxContainerizer,
  LinuxContainerizerOptions,
} from '../../../src/runtime/linux/linux-containerizer-options.js';

export const NAMESPACES = ['namespaces/pid', 'namespaces/mnt', 'namespaces/ipc', 'namespaces/uts'] as const;
export const ACCOUNTING = ['posix/cpu', 'posix/mem'] as const;
const DEADLINE_MS = 60_000;
const MAX_POLL_MS = 50;

/** Waits for a condition; fails with `what` when it does not come true in time. */
export async function until<T>(
  what: string,
  condition: () => T | undefined | false | Promise<T | undefined | false>,
): Promise<T> {
  const startedMs = performance.now();
  for (let waitedMs = 0; waitedMs < DEADLINE_MS; waitedMs = performance.now() - startedMs) {
    const value = await condition();
    if (value !== undefined && value !== false) return value;
    // Many conditions scan /proc, so a long wait polls less often.
    await delay(Math.min(5 + waitedMs / 5, MAX_POLL_MS));
  }
  throw new Error(`Timed out after ${DEADLINE_MS} ms waiting for: ${what}`);
}

/** Returns the pids of live processes whose command line contains `mark`. */
export function findProcesses(mark: string): readonly number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => {
      try {
        const isZombie = readFileSync(`/proc/${name}/stat`, 'utf8').split(') ').at(-1)?.startsWith('Z');
        return !isZombie && readFileSync(`/proc/${name}/cmdline`, 'utf8').includes(mark);
      } catch {
        return false;
      }
    })
    .map(Number);
}

export function isAlive(pid: number): boolean {
  try {
    return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.startsWith('Z') === false;
  } catch {
    return false;
  }
}

export function openDescriptors(pid: number | 'self'): number {
  return readdirSync(`/proc/${pid}/fd`).length;
}

export interface LogLine {
  readonly level: string;
  readonly message: string;
  readonly fields: object;
}

export class Agent {
  readonly ends = new Map<string, ContainerTermination>();
  readonly logged: LogLine[] = [];
  readonly dir = mkdtempSync(join(tmpdir(), 'mesoctl-containerizer-'));
  readonly cgroupsRoot = `mesoctl-test-${randomUUID().slice(0, 8)}`;
  /** The container id of every reported termination, in order, so that tests can detect duplicates. */
  readonly reported: string[] = [];
  containerizer: LinuxContainerizer;
  readonly #launched = new Set<string>();
  #mount: string | undefined;

  private constructor(containerizer: LinuxContainerizer | undefined) {
    this.containerizer = containerizer as LinuxContainerizer;
  }

  static async open(options: Partial<LinuxContainerizerOptions> = {}): Promise<Agent> {
    const agent = new Agent(undefined);
    // As in a real work directory, task users must be able to reach their sandboxes.
    chmodSync(agent.dir, 0o755);
    try {
      await agent.reopen(options);
    } catch (error) {
      rmSync(agent.dir, { recursive: true, force: true });
      throw error;
    }
    return agent;
  }

  async reopen(options: Partial<LinuxContainerizerOptions> = {}): Promise<void> {
    this.containerizer = await createLinuxContainerizer(this.options(options));
  }

  options(options: Partial<LinuxContainerizerOptions> = {}): LinuxContainerizerOptions {
    this.#mount = options.cgroupMount ?? findMount();
    return {
      runtimeDir: join(this.dir, 'runtime'),
      isolation: [...ACCOUNTING, ...NAMESPACES],
      cgroupsRoot: this.cgroupsRoot,
      enableCfs: false,
      pidsLimit: 256,
      switchUser: true,
      maxLogSizeBytes: 1 << 20,
      maxLogFiles: 2,
      events: {
        onTerminated: (termination) => {
          this.reported.push(termination.containerId);
          this.ends.set(termination.containerId, termination);
        },
      },
      clock: systemClock,
      logger: this.#logger(),
      ...options,
    };
  }

  spec(argv: readonly string[], more: Partial<ContainerSpec> = {}): ContainerSpec {
    const containerId = more.containerId ?? randomUUID();
    return {
      containerId,
      argv,
      environment: { PATH: '/usr/local/bin:/usr/bin:/bin' },
      sandboxDir: join(this.dir, 'sandboxes', containerId),
      requests: { cpus: 0.1, memMb: 32, diskMb: 0 },
      limits: {},
      ...more,
    };
  }

  async launch(
    argv: readonly string[],
    more: Partial<ContainerSpec> = {},
    starting: (checkpoint: ContainerCheckpoint) => Promise<void> = () => Promise.resolve(),
  ): Promise<ContainerProcess> {
    const launched = await this.containerizer.launch(this.spec(argv, more), starting);
    this.#launched.add(launched.containerId);
    return launched;
  }

  shell(script: string, more: Partial<ContainerSpec> = {}): Promise<ContainerProcess> {
    return this.launch(['sh', '-c', script], more);
  }

  ended(containerId: string): Promise<ContainerTermination> {
    return until(`container ${containerId} terminates`, () => this.ends.get(containerId));
  }

  /** Runs a shell script in a container and waits for it to terminate. */
  async run(
    script: string,
    more: Partial<ContainerSpec> = {},
  ): Promise<{ termination: ContainerTermination; stdout: string; stderr: string; process: ContainerProcess }> {
    const launched = await this.shell(script, more);
    const termination = await this.ended(launched.containerId);
    return {
      termination,
      process: launched,
      stdout: this.log(launched, 'stdout'),
      stderr: this.log(launched, 'stderr'),
    };
  }

  log(launched: ContainerProcess, name: string): string {
    return readFileSync(join(launched.checkpoint.sandboxDir, name), 'utf8');
  }

  /** Waits until a container has printed `text`. */
  async printed(launched: ContainerProcess, text: string): Promise<void> {
    await until(`"${text}" in the output`, () => this.log(launched, 'stdout').includes(text));
  }

  get cgroupDir(): string | undefined {
    const path = this.#mount === undefined ? undefined : join(this.#mount, this.cgroupsRoot);
    return path !== undefined && existsSync(path) ? path : undefined;
  }

  /** Names of container cgroups that exist. */
  cgroups(): readonly string[] {
    const dir = this.cgroupDir;
    if (dir === undefined) return [];
    return readdirSync(dir).filter((name) => statSync(join(dir, name)).isDirectory() && name !== 'supervisors');
  }

  /** Kills the remaining containers and removes all state, also after a failed test. Call it in `afterEach`. */
  async dispose(): Promise<void> {
    try {
      for (const containerId of this.#launched) await this.containerizer.destroy(containerId);
      for (const containerId of this.#launched) await this.ended(containerId);
      await this.containerizer.recover([]);
    } finally {
      await this.containerizer.close();
      rmSync(this.dir, { recursive: true, force: true });
    }
    if (this.cgroupDir !== undefined)
      throw new Error(`The cgroup ${this.cgroupDir} was not removed: ${this.cgroups().join(' ')}`);
  }

  #logger(): Logger {
    const at = (level: string) => (fields: object, message: string) => {
      this.logged.push({ level, message, fields });
    };
    const logger: Logger = {
      debug: at('debug'),
      info: at('info'),
      warn: at('warn'),
      error: at('error'),
      child: () => logger,
    };
    return logger;
  }
}

function findMount(): string | undefined {
  const line = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .find((each) => each.includes(' - cgroup2 '));
  return line?.split(' ')[4];
}
