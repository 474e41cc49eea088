/** Runs a benchmark in its own network namespace, where servers can use their default ports and reach only loopback. */
import { spawnSync } from 'node:child_process';
import { readlinkSync } from 'node:fs';

/** Holds the namespace in which the benchmark was started. */
const OUTER_NAMESPACE = 'BENCH_OUTER_NETWORK_NAMESPACE';

export function networkNamespaceOf(pid: number): string {
  return readlinkSync(`/proc/${pid}/ns/net`);
}

export function isInOwnNetworkNamespace(): boolean {
  const outer = process.env[OUTER_NAMESPACE];
  return outer !== undefined && outer !== networkNamespaceOf(process.pid);
}

/** Runs this script again in a new namespace and exits with its status. Returns only inside that namespace. */
export function enterNetworkNamespace(): void {
  if (isInOwnNetworkNamespace()) return;
  if (process.getuid?.() !== 0) throw new Error('This benchmark creates a network namespace. Run it as root.');
  const script = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const { error, status } = spawnSync(
    'unshare',
    ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...script],
    { stdio: 'inherit', env: { ...process.env, [OUTER_NAMESPACE]: networkNamespaceOf(process.pid) } },
  );
  if (error !== undefined) throw error;
  process.exit(status ?? 1);
}
