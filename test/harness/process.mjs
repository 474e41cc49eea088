// Manages test processes: logs their output to a file, waits with deadlines, and kills by pid only what the test
// started. It is plain JavaScript because the guest and interop tiers run it without a compiler. Types are in
// process.d.mts.
import { spawn } from 'node:child_process';
import {
  closeSync,
  existsSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { removeAgentNetwork } from './agent-network.mjs';

/** The project's root directory. */
export const projectRoot = join(dirname(fileURLToPath(import.meta.url)), '../..');

/** The command under test. The benchmarks set the variable to measure an installed package or another release. */
export const mesoctlPath = process.env.MESOCTL_TEST_BIN ?? join(projectRoot, 'bin/run.js');

/** The first interval of `until`. The QEMU guest sets a longer one, because each probe costs milliseconds there. */
const POLL_MS = Number(process.env.MESOCTL_TEST_POLL_MS ?? 20);

/** Resolves with the first value of `probe` that is neither undefined nor false; throws at the deadline. */
export async function until(what, probe, options = {}) {
  const deadlineMs = options.deadlineMs ?? 60_000;
  const started = performance.now();
  for (;;) {
    const probeStarted = performance.now();
    const value = await probe();
    if (value !== undefined && value !== false) return value;
    if (performance.now() - started > deadlineMs) {
      const explain = options.explain === undefined ? '' : `\n${await options.explain()}`;
      throw new Error(`${what}: not within ${deadlineMs} ms${explain}`);
    }
    const [waitedMs, probeMs] = [performance.now() - started, performance.now() - probeStarted];
    await new Promise((resolve) => setTimeout(resolve, options.pollMs ?? pollIntervalAfter(waitedMs, probeMs)));
  }
}

/** A long wait polls less often, especially with a slow probe, so that its probes leave the CPU to the processes that it waits for. */
function pollIntervalAfter(waitedMs, probeMs) {
  return Math.min(Math.max(waitedMs / 10, POLL_MS), Math.max(8 * POLL_MS, 4 * probeMs));
}

/** Returns true if the process exists and is not a zombie. */
export function isAlive(pid) {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const { 0: state, 17: threads } = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    // The main thread can be a zombie while other threads still hold the process's sockets and locks.
    return (state !== 'Z' && state !== 'X') || Number(threads) > 1;
  } catch {
    return false;
  }
}

/** Returns the pids of other processes whose command line or environment contains `text`. */
export function findProcesses(text) {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(Number)
    .filter(
      (pid) => pid !== process.pid && (holds(pid, 'cmdline', text) || holds(pid, 'environ', text)) && isAlive(pid),
    );
}

function holds(pid, file, text) {
  try {
    return readFileSync(`/proc/${pid}/${file}`).includes(text);
  } catch {
    return false;
  }
}

const live = new Set();
let hooked = false;

/** Kills the process when the test process exits, in case a failing test did not stop it. */
function endWithUs(started) {
  live.add(started);
  if (hooked) return;
  hooked = true;
  process.on('exit', () => {
    for (const one of live) one.signal('SIGKILL');
  });
}

/** A child process. `exited` resolves with {code, signal} and never rejects. */
export class StartedProcess {
  #child;

  constructor(options) {
    this.name = options.name;
    this.logPath = options.logPath;
    mkdirSync(dirname(options.logPath), { recursive: true });
    const log = openSync(options.logPath, 'a');
    this.#child = spawn(options.command, options.args, {
      cwd: options.cwd ?? projectRoot,
      env: options.env ?? process.env,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    this.pid = this.#child.pid;
    this.exited = new Promise((resolve) => {
      this.#child.once('error', (error) => {
        live.delete(this);
        resolve({ code: null, signal: null, error });
      });
      this.#child.once('exit', (code, signal) => {
        live.delete(this);
        resolve({ code, signal });
      });
    });
    endWithUs(this);
  }

  get running() {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Returns the process's stdout and stderr. */
  log() {
    return existsSync(this.logPath) ? readFileSync(this.logPath, 'utf8') : '';
  }

  /** Sends a signal unless the process has exited. */
  signal(signal) {
    if (this.running) this.#child.kill(signal);
  }

  /** Sends `signal` and waits for the exit. Sends SIGKILL at the deadline. */
  async end(signal = 'SIGTERM', deadlineMs = 45_000) {
    this.signal(signal);
    const timer = setTimeout(() => this.signal('SIGKILL'), deadlineMs);
    const exit = await this.exited;
    clearTimeout(timer);
    return exit;
  }
}

/** Waits for a complete ready file and parses it. Throws if the process exits first. */
export async function readReadyFile(started, path, deadlineMs) {
  const explain = () => `--- ${started.name}, last output:\n${started.log()}`;
  let ended;
  void started.exited.then((exit) => {
    ended = exit;
  });
  return until(
    `${started.name} writes ${path}`,
    () => {
      const ready = parseReady(path);
      if (ready === undefined && ended !== undefined)
        throw new Error(`${started.name} ended before it was ready: ${JSON.stringify(ended)}\n${explain()}`);
      return ready;
    },
    { deadlineMs, explain },
  );
}

function parseReady(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Sends SIGKILL to every process that has `dir` in its command line or environment, and waits until none is left. */
export async function killProcessesOf(dir) {
  await until(
    `no process of ${dir} is left`,
    () => {
      const pids = findProcesses(dir);
      for (const pid of pids) endPid(pid);
      return pids.length === 0;
    },
    { deadlineMs: 60_000, explain: () => findProcesses(dir).map(describe).join('\n') },
  );
}

/** Kills the processes of `dir`, then removes `dir`, the bridges of its agents and the cgroups that are named after it. */
export async function sweep(dir) {
  await killProcessesOf(dir);
  removeAgentState(dir);
  rmSync(dir, { recursive: true, force: true, maxRetries: 5 });
  const mount = cgroupMount();
  if (mount === undefined) return;
  for (const name of readdirSync(mount).filter((one) => one.startsWith(`${basename(dir)}-`))) {
    const path = join(mount, name);
    const isEmpty = () => readFileSync(join(path, 'cgroup.events'), 'utf8').includes('populated 0');
    // Redis and nginx overwrite their environment with a process title, so the search above misses them.
    if (!isEmpty()) writeFileSync(join(path, 'cgroup.kill'), '1');
    await until(`${path} is empty`, isEmpty);
    removeCgroup(path);
  }
}

/** Removes the networks of the agents in `dir`, and their in-memory runtime directories, to which <work dir>/runtime links. */
function removeAgentState(dir) {
  if (!existsSync(dir)) return;
  for (const entry of readdirSync(dir, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    removeAgentNetwork(join(dir, entry.name));
    const link = join(dir, entry.name, 'runtime');
    if (lstatSync(link, { throwIfNoEntry: false })?.isSymbolicLink())
      rmSync(readlinkSync(link), { recursive: true, force: true });
  }
}

/** Returns the cgroup v2 mount point, or undefined if there is none. */
export function cgroupMount() {
  const line = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .find((one) => one.includes(' - cgroup2 '));
  return line?.split(' ')[4];
}

/** Removes a cgroup tree depth-first. Throws if a cgroup still has processes, which should all have been killed. */
export function removeCgroup(path) {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeCgroup(join(path, entry.name));
  rmdirSync(path);
}

function endPid(pid) {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if (error.code !== 'ESRCH') throw error;
  }
}

function describe(pid) {
  try {
    return `${pid}: ${readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ')}`;
  } catch {
    return `${pid}: gone`;
  }
}
