/** The simulated machines on which a guide is followed. It needs a tier with `hasPrivateNetwork`. */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { CLIENTS, Network } from '../../failover/network.js';
import { projectRoot, sweep, until } from '../../harness/process.mjs';
import { type ExtraImages, HUB_HOST, startMirror } from './mirror.js';
import { type Command, parseScript } from './page.js';
import { RootShell } from './root-shell.js';

const HOME = '/home/admin';
const READY_FILE = 'ready.json';
const DEADLINE_MS = 120_000;
/** Machines share these directories, and their changes disappear with the lab. */
const SHARED_DIRS = ['srv', 'mnt', 'home'];

export interface Machine {
  readonly shell: RootShell;
  /** The path of the machine's home directory, as the test sees it. */
  readonly home: string;
}

export interface Result {
  readonly status: number;
  readonly output: string;
}

function addressOf(name: string, index: number): string {
  const [, kind, number] = /^([ma])(\d)$/.exec(name) ?? [];
  if (name === CLIENTS) return '10.0.0.250';
  return `10.0.0.${kind === undefined ? 100 + index : Number(number) + (kind === 'a' ? 10 : 0)}`;
}

export class Lab {
  readonly network = Network.createAroundTest([], addressOf);
  readonly scratchDir = mkdtempSync(join(tmpdir(), 'mesoctl-test-'));
  /** The text that replaces each placeholder in commands and files. */
  readonly values = new Map<string, string>();
  readonly #machines = new Map<string, Machine>();
  readonly #cleanups: (() => unknown)[] = [];

  /** The mounts are private to this process and its children. */
  async start(extraImages: ExtraImages = new Map()): Promise<void> {
    chmodSync(this.scratchDir, 0o755);
    mkdirSync(this.#path('bin'));
    const files = {
      hosts: `127.0.0.1 localhost\n${this.network.ipOf(CLIENTS)} ${HUB_HOST}\n`,
      'resolv.conf': 'nameserver 127.0.0.53\n',
    };
    for (const [name, content] of Object.entries(files)) {
      writeFileSync(this.#path(name), content);
      execFileSync('mount', ['--bind', this.#path(name), `/etc/${name}`]);
    }
    // Overlays keep the checkout visible if it is in one of these directories.
    for (const name of SHARED_DIRS) {
      const [merged = '', upper, work] = ['merged', 'upper', 'work'].map((part) => this.#path('shared', name, part));
      for (const dir of [merged, upper, work]) mkdirSync(String(dir), { recursive: true });
      execFileSync('mount', [
        '-t',
        'overlay',
        '-o',
        `lowerdir=/${name},upperdir=${upper},workdir=${work}`,
        'overlay',
        merged,
      ]);
      this.defer(() => execFileSync('umount', ['--lazy', merged]));
    }
    this.defer((await startMirror(this.network.ipOf(CLIENTS), this.#path('certs'), extraImages)).stop);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#machines.values()].map(({ shell }) => shell.stop()));
    for (const cleanup of this.#cleanups.reverse()) await cleanup();
    await sweep(this.scratchDir);
  }

  /** Registers a function that runs when the lab stops, after its machines have. */
  defer(cleanup: () => unknown): void {
    this.#cleanups.push(cleanup);
  }

  /** Puts a program on the PATH of every machine. */
  install(path: string, name = basename(path)): void {
    symlinkSync(path, this.#path('bin', name));
  }

  /** Returns a machine, and creates it at its first use. */
  machine(name: string): Machine {
    const known = this.#machines.get(name);
    if (known !== undefined) return known;
    this.network.add(name);
    appendFileSync(this.#path('hosts'), `${this.network.ipOf(name)} ${name}\n`);
    cpSync(join(projectRoot, 'examples'), this.#path(name, 'home/examples'), { recursive: true });
    return this.powerOn(name);
  }

  powerOn(name: string): Machine {
    const dir = this.#path(name);
    const env = {
      HOME,
      PATH: `${dir}/bin:${this.#path('bin')}:${process.env.PATH}`,
      USER: 'root',
      LANG: 'C.UTF-8',
      TZ: 'UTC',
      MESOS_RESOURCES: 'cpus:4;mem:8192;disk:51200',
      MESOS_DOCKER_CERTS_DIR: this.#path('certs'),
      MESOS_CGROUPS_ROOT: `${basename(this.scratchDir)}-${name}`,
      MESOS_READY_FILE: join(dir, READY_FILE),
    };
    const setUp = [
      ...SHARED_DIRS.map((shared) => `mount --bind ${this.#path('shared', shared, 'merged')} /${shared}`),
      `mkdir -p ${HOME} && mount --bind home ${HOME} && cd ${HOME}`,
    ];
    // At a higher priority, other tests cannot delay the masters enough to cause an election.
    const shell = new RootShell(name, dir, ['nice', '-n', '-15', ...this.network.launcherOf(name)], env, setUp);
    const machine = { shell, home: join(dir, 'home') };
    this.#machines.set(name, machine);
    return machine;
  }

  /** Saves a file in the current directory of every machine that is running. */
  async saveFile(name: string, content: string): Promise<void> {
    writeFileSync(this.#path('file'), this.#substitute(content));
    for (const { shell } of this.#machines.values())
      if (shell.isRunning) await shell.run(`install -D -m 644 ${this.#path('file')} ${name}`);
  }

  /** Runs commands with prompts, each of which must succeed. Returns the output of the last. */
  async run(script: string): Promise<string> {
    let last = '';
    for (const command of parseScript(script)) {
      const { output, status } = await this.execute(command);
      if (status !== 0) throw new Error(`"${command.text}" exited with ${status}:\n${output}\n${this.logs()}`);
      last = output;
    }
    return last;
  }

  /** Runs a command once. If it starts a daemon that should work, this also waits until the daemon is ready. */
  async execute({ copies, machine, status, text }: Command): Promise<Result> {
    const { shell } = this.machine(machine);
    rmSync(join(shell.home, READY_FILE), { force: true });
    const [, daemon, log] = /mesoctl (master start|agent join|ingress start).*> ?(\S+) 2>&1 &$/s.exec(text) ?? [];
    const result = await shell.run(this.#substitute(text));
    if (daemon !== undefined && status === 0) {
      const isReady = async () =>
        daemon === 'ingress start'
          ? (await shell.run(`grep -q 'received the route table' ${log}`)).status === 0
          : shell.read(READY_FILE) !== '';
      await until(`"${text}" is ready`, isReady, { deadlineMs: DEADLINE_MS, explain: () => this.logs() });
    }
    for (const { name, pattern } of copies) {
      const [whole, group] = pattern.exec(result.output) ?? [];
      if (whole !== undefined) this.values.set(name, group ?? whole);
    }
    return result;
  }

  /** Returns the end of each log in the home directories. */
  logs(): string {
    return [...this.#machines]
      .flatMap(([name, { home, shell }]) =>
        readdirSync(home)
          .filter((file) => file.endsWith('.log'))
          .map((file) => `--- ${name}: ${file}\n${shell.read(`home/${file}`).slice(-1500)}`),
      )
      .join('\n');
  }

  #substitute(text: string): string {
    return text.replace(/\b[A-Z][A-Z0-9_]+\b/g, (word) => this.values.get(word) ?? word);
  }

  #path(...parts: readonly string[]): string {
    return join(this.scratchDir, ...parts);
  }
}
