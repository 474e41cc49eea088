/**
 * Computes V8 heap flags by the rule of bin/heap-flags.sh, for the services process and for a master that starts
 * without the shell launcher.
 */
import { cpus, totalmem } from 'node:os';
import { isSea } from 'node:sea';

/** Holds the operator's NODE_OPTIONS across the restart. */
const SAVED_OPTIONS_ENV = 'MESOCTL_SAVED_NODE_OPTIONS';

/** Returns the flags that size the heap and the pool of GC threads for this machine, except those that `nodeOptions` sets. */
export function masterHeapFlags(nodeOptions = ''): string[] {
  const mib = usableMemoryBytes() / 2 ** 20;
  const flags: string[] = [];
  if (!/max.(old.space|heap).size/.test(nodeOptions)) flags.push(`--max-old-space-size=${Math.floor(mib / 2)}`);
  if (!/max.semi.space.size/.test(nodeOptions) && mib >= 4096) flags.push('--max-semi-space-size=32');
  if (!/v8.pool.size/.test(nodeOptions)) flags.push(...gcPoolFlags());
  return flags;
}

/**
 * Returns the V8 flags of the services process. The semi-space size is only a maximum: V8 grows the young generation
 * while many objects survive, and shrinks it when the process is idle.
 */
export function servicesHeapFlags(limitBytes: number): string[] {
  const mib = Math.floor(limitBytes / 2 ** 20);
  return [`--max-old-space-size=${mib}`, ...(mib >= 2048 ? ['--max-semi-space-size=64', ...gcPoolFlags()] : [])];
}

/**
 * Returns the flag that sizes V8's thread pool by the core count on small machines, where Node's default of four GC
 * threads would spin while they wait for a core.
 */
function gcPoolFlags(): string[] {
  return cpus().length <= 4 ? ['--v8-pool-size=0'] : [];
}

export function usableMemoryBytes(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

/**
 * For `master start`, replaces the process with one that has the heap flags and the same pid. The flags are passed in
 * NODE_OPTIONS, because the single executable accepts them nowhere else. Child processes do not inherit them.
 */
export function restartMasterWithHeapFlags(): void {
  const { argv, argv0, env, execArgv, execPath, execve } = process;
  // An IPC channel to the parent, such as that of a process manager, would not survive the restart.
  if (!isMasterStart() || process.platform !== 'linux' || process.send !== undefined) return;
  const { NODE_OPTIONS: options = '', [SAVED_OPTIONS_ENV]: saved } = env;
  if (saved !== undefined) {
    delete env[SAVED_OPTIONS_ENV];
    Object.assign(env, { NODE_OPTIONS: saved });
    resetHeapFlags(options.slice(saved.length).split(' '));
    return;
  }
  const flags = masterHeapFlags([options, ...execArgv].join(' '));
  if (flags.length === 0) return;
  const args = isSea() ? argv.slice(2) : [...execArgv, ...argv.slice(1)];
  const NODE_OPTIONS = [options, ...flags].join(' ');
  execve?.(execPath, [argv0, ...args], { ...env, NODE_OPTIONS, [SAVED_OPTIONS_ENV]: options });
}

export function isMasterStart(): boolean {
  return process.argv[2] === 'master' && process.argv[3] === 'start';
}

/**
 * Restores the defaults of the heap flags among `args`, because V8 accepts code caches only under the flags that wrote
 * them. The main thread keeps its limits, and worker threads get Node's.
 */
export function resetHeapFlags(args: readonly string[]): void {
  for (const flag of ['--max-old-space-size=', '--max-semi-space-size='])
    if (args.some((arg) => arg.startsWith(flag))) process.getBuiltinModule('node:v8').setFlagsFromString(`${flag}0`);
}
