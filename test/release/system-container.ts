/**
 * A system container: Debian with systemd as PID 1 in private namespaces, much cheaper than a QEMU guest. It has cgroup
 * v2 with whichever controllers the host delegates, possibly none, and cannot change the kernel or the clock. Requires
 * root.
 */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa, type ResultPromise } from 'execa';
import { cgroupMount, removeCgroup, until } from '../harness/process.mjs';

const DEADLINE_MS = 300_000;
const ENVIRONMENT = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', HOME: '/root', DEBIAN_FRONTEND: 'noninteractive' };

const CONFINED = 'setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-syslog,-audit_control';
const JOIN_CGROUP = 'echo $$ >"$0/cgroup.procs" && exec "$@"';
/** Boot script. $0 is the hostname, and $1 is the Debian root that serves as the read-only lower layer. */
const INIT = `mount -t overlay -o "lowerdir=$1,upperdir=changes,workdir=work" overlay root
cd root
echo "$0" >etc/hostname
mount -t proc proc proc
mount --bind -o ro proc/sys proc/sys
cat /proc/sys/kernel/random/uuid >../boot_id
mount --bind -o ro ../boot_id proc/sys/kernel/random/boot_id
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs dev
cp -a "$1"/dev/. dev
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
mount --bind ../console dev/console
pivot_root . .
umount -l .
exec ${CONFINED} env -i container=other /sbin/init systemd.mask=console-getty.service`;

export class SystemContainer {
  readonly #cgroup: string;
  #machine: ResultPromise<{ reject: false }> | undefined;

  /**
   * `launcher` is the command prefix that enters the container's network. `directory` stores its file system changes.
   */
  constructor(
    readonly name: string,
    readonly debian: string,
    readonly directory: string,
    readonly launcher: readonly string[],
  ) {
    const mount = cgroupMount();
    if (mount === undefined) throw new Error('cgroup v2 is not mounted');
    this.#cgroup = join(mount, `mesoctl-machine-${randomUUID()}`);
    for (const part of ['root', 'changes', 'work']) mkdirSync(join(directory, part), { recursive: true });
  }

  /** Resolves when all units that are enabled have started or failed. */
  async boot(): Promise<void> {
    await this.powerOn();
    const probe = async () => /^(running|degraded)$/.test(await this.run('systemctl is-system-running || true'));
    await this.#until(`${this.name} has booted`, probe);
  }

  /** Resolves when commands can be run. */
  async powerOn(): Promise<void> {
    mkdirSync(this.#cgroup);
    writeFileSync(join(this.directory, 'console'), '');
    const apart = ['unshare', '--mount', '--pid', '--uts', '--ipc', '--cgroup', '--fork', '--kill-child'];
    const machine = execa(
      'sh',
      ['-c', JOIN_CGROUP, this.#cgroup, ...this.launcher, ...apart, 'sh', '-ec', INIT, this.name, this.debian],
      // SIGKILL also stops the container if this process exits early. unshare ignores SIGTERM.
      { cwd: this.directory, reject: false, killSignal: 'SIGKILL' },
    );
    this.#machine = machine;
    const probe = async () => {
      if (machine.nodeChildProcess.exitCode !== null) throw new Error(`${this.name} exited: ${(await machine).stderr}`);
      return existsSync(join(this.#cgroup, 'init.scope'));
    };
    await this.#until(`systemd is running in ${this.name}`, probe);
  }

  /** Runs `script` in the container as root with `sh -e`, and resolves with its stdout. */
  async run(script: string): Promise<string> {
    const options = { env: ENVIRONMENT, extendEnv: false, all: true, reject: false, stdin: 'ignore' } as const;
    const inside = ['--all', '--target', this.#init, ...CONFINED.split(' ')];
    const { all, stdout, exitCode } = await execa('nsenter', [...inside, 'sh', '-ec', script], options);
    if (exitCode !== 0) throw new Error(`${this.name}: exit status ${exitCode} of: ${script}\n${all}`);
    return stdout.trim();
  }

  /** Returns the host path of the container's file `path`. It is valid only while the container runs. */
  pathOf(path: string): string {
    return join('/proc', this.#init, 'root', path);
  }

  /** Shuts down cleanly through `systemctl`, without booting again. */
  async shutDown(verb: 'poweroff' | 'reboot' = 'reboot'): Promise<void> {
    // The shutdown may kill systemctl before it reports success.
    await this.run(`systemctl ${verb}`).catch(() => '');
    await this.#until(`${this.name} is off`, () => this.#machine?.nodeChildProcess.exitCode !== null);
    await this.powerOff();
  }

  /** Kills all processes of the container. Their writes survive even without fsync. */
  async powerOff(): Promise<void> {
    this.#machine?.kill('SIGKILL');
    await this.#machine;
    if (!existsSync(this.#cgroup)) return;
    const events = join(this.#cgroup, 'cgroup.events');
    await until(`no process of ${this.name} is left`, () => readFileSync(events, 'utf8').includes('populated 0'));
    removeCgroup(this.#cgroup);
  }

  get #init(): string {
    const pid = this.#machine?.pid;
    return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim();
  }

  async #until(what: string, probe: () => boolean | Promise<boolean>): Promise<void> {
    const explain = () => readFileSync(join(this.directory, 'console'), 'utf8').slice(-3000);
    await until(what, probe, { deadlineMs: DEADLINE_MS, pollMs: 200, explain });
  }
}
