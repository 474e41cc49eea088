/** Runs a third-party client against a cluster of the test. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Cluster } from '../harness/cluster.mjs';
import { StartedProcess } from '../harness/process.mjs';

const CLIENT_DEADLINE_MS = 240_000;
/** The timeout of a test that runs clients. It leaves time to compile a Go client, and to report a client that hangs. */
export const TEST_TIMEOUT_MS = 600_000;

/** Resolves with the client's output. If the client fails, the error contains its output and the daemons' logs. */
export async function runClient(cluster: Cluster, command: string, args: readonly string[]): Promise<string> {
  // The environment names the scratch directory, so that stopping the cluster also kills a client that is left over.
  const logPath = join(cluster.scratchDir, `client-${randomUUID()}.log`);
  const env = { ...process.env, CLIENT_LOG: logPath };
  const client = new StartedProcess({ name: command, logPath, command, args, env, cwd: import.meta.dirname });
  const timer = setTimeout(() => client.signal('SIGKILL'), CLIENT_DEADLINE_MS);
  const exit = await client.exited;
  clearTimeout(timer);
  if (exit.code !== 0) throw new Error(`${JSON.stringify(exit)}\n--- client\n${client.log()}\n${cluster.logs()}`);
  return client.log();
}
