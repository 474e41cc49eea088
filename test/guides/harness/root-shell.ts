/** A long-lived root shell on a simulated machine, in which mesoctl can use its default ports and directories. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { mesoctlPath, until } from '../../harness/process.mjs';

const COMMAND_DEADLINE_MS = 200_000;
/** Runs in new mount, UTS and PID namespaces. `$0` is the host name. */
const SET_UP = [
  'echo "$0" >/proc/sys/kernel/hostname',
  // The overlay adds a mount point without changing or hiding the real /var/lib.
  'mount -t overlay -o lowerdir=var-lib:/var/lib overlay /var/lib',
  'mount --bind state /var/lib/mesoctl',
  'mount -t tmpfs -o mode=755 run /run',
  'mount -t tmpfs shm /dev/shm',
];

export class RootShell {
  readonly #bash: ChildProcess;

  /** `launcher` enters the machine's network namespace. `setUp` has further commands that run before the shell starts. */
  constructor(
    name: string,
    readonly home: string,
    launcher: readonly string[],
    env: Readonly<Record<string, string>>,
    setUp: readonly string[] = [],
  ) {
    for (const dir of ['bin', 'state', 'var-lib/mesoctl']) mkdirSync(join(home, dir), { recursive: true });
    rmSync(join(home, 'bin/mesoctl'), { force: true });
    symlinkSync(mesoctlPath, join(home, 'bin/mesoctl'));
    const [command = '', ...args] = [
      ...launcher,
      'unshare',
      '--mount',
      '--uts',
      '--pid',
      '--fork',
      '--mount-proc',
      'sh',
      '-c',
      [...SET_UP, ...setUp, 'exec bash'].join(' && '),
      name,
    ];
    this.#bash = spawn(command, args, {
      cwd: home,
      env: { HOME: home, PATH: `${home}/bin:${process.env.PATH}`, ...env },
      stdio: ['pipe', 'ignore', 'ignore'],
    });
  }

  get isRunning(): boolean {
    return this.#bash.exitCode === null && this.#bash.signalCode === null;
  }

  /** Runs a command line, and returns its exit status with its stdout and stderr. */
  async run(line: string): Promise<{ readonly status: number; readonly output: string }> {
    // A background process of an earlier command may still write to the old output file.
    for (const name of ['.status', '.output']) rmSync(join(this.home, name), { force: true });
    this.#bash.stdin?.write(`{ ${line}\n} </dev/null >${this.home}/.output 2>&1; echo $? >${this.home}/.status\n`);
    const status = await until(`"${line}" exits`, () => this.read('.status') || undefined, {
      deadlineMs: COMMAND_DEADLINE_MS,
      explain: () => this.read('.output'),
    });
    return { status: Number(status), output: this.read('.output') };
  }

  /** Ends the shell. It is process 1, so the kernel then kills all daemons and tasks of the machine. */
  async stop(): Promise<void> {
    if (!this.isRunning) return;
    // The child is `unshare`, which exits when the namespace is empty.
    const exited = once(this.#bash, 'exit');
    execFileSync('pkill', ['-KILL', '--parent', String(this.#bash.pid)]);
    await exited;
  }

  /** Returns the content of a file in the home directory, or the empty string if it does not exist. */
  read(name: string): string {
    const path = join(this.home, name);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  }
}
