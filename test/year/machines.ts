/** The hardware below the daemons: small disks, power and boots. */
import { execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statfsSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { mountPointsBelow } from '../../src/runtime/sandbox/mount-points.js';
import { cgroupMount, killProcessesOf, removeCgroup, until } from '../harness/process.mjs';
import type { MultihostCluster } from '../multihost/cluster.js';

const DISK_MB = { master: 256, agent: 768 };
export const BOOT_ID = '/proc/sys/kernel/random/boot_id';

export class Machines {
  #hasBooted = false;

  constructor(private readonly cluster: MultihostCluster) {}

  get names(): readonly string[] {
    return [...this.cluster.masters, ...this.cluster.agents];
  }

  /** Mounts an empty disk where the daemon's work directory will be. */
  insertDisk(name: string): void {
    const size = DISK_MB[this.#isAgent(name) ? 'agent' : 'master'];
    mkdirSync(this.#diskOf(name), { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size}m,mode=755`, 'disk', this.#diskOf(name)]);
  }

  removeDisk(name: string): void {
    unmountBelow(this.#diskOf(name));
  }

  usedDiskBytes(name: string): number {
    const { bfree, blocks, bsize } = statfsSync(this.#diskOf(name));
    return (blocks - bfree) * bsize;
  }

  /** Kills the machine's daemon and tasks, and removes what a real machine has only in memory. */
  async powerOff(name: string): Promise<void> {
    const { agents, masters, scratchDir } = this.cluster.site;
    const daemon = masters.get(name) ?? agents.get(name);
    await daemon?.kill();
    // Supervisors outlive their agent, and would record the exits of their tasks.
    await killProcessesOf(this.#isAgent(name) ? `${this.#diskOf(name)}/` : this.#diskOf(name));
    if (!this.#isAgent(name)) return;
    const cgroup = join(cgroupMount() ?? '', `${basename(scratchDir)}-${name}`);
    if (existsSync(cgroup)) {
      writeFileSync(join(cgroup, 'cgroup.kill'), '1');
      await until(`${cgroup} is empty`, () => readFileSync(join(cgroup, 'cgroup.events')).includes('populated 0'));
      removeCgroup(cgroup);
    }
    const link = join(this.#diskOf(name), 'runtime');
    if (existsSync(link)) {
      unmountBelow(readlinkSync(link));
      rmSync(readlinkSync(link), { recursive: true });
    }
    this.cluster.network.shell(name, 'nft flush ruleset; if ip link show mesoctl0; then ip link delete mesoctl0; fi');
  }

  /** A daemon reads the boot id only when it starts, so the other machines do not notice the new one. */
  async boot(name: string): Promise<void> {
    const file = this.cluster.path(`boot-${randomUUID()}`);
    writeFileSync(file, `${randomUUID()}\n`);
    // A file that another is mounted over could not be deleted.
    if (this.#hasBooted) execFileSync('umount', ['--lazy', BOOT_ID]);
    execFileSync('mount', ['--bind', file, BOOT_ID]);
    this.#hasBooted = true;
    await this.cluster.daemon(name).restart();
  }

  #isAgent(name: string): boolean {
    return this.cluster.agents.includes(name);
  }

  #diskOf(name: string): string {
    return this.cluster.path(this.#isAgent(name) ? name : `disk-${name}`);
  }
}

/** Returns the process and its children. */
export function processesOf(pid: number): readonly number[] {
  const lists = readdirSync(`/proc/${pid}/task`).map((task) =>
    readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8'),
  );
  return [pid, ...lists.join(' ').split(' ').filter(Boolean).map(Number)];
}

function unmountBelow(path: string): void {
  for (const mountPoint of mountPointsBelow(readFileSync('/proc/self/mountinfo', 'utf8'), path))
    execFileSync('umount', ['--lazy', mountPoint]);
}
