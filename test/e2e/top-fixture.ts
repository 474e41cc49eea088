/** Helpers for the tests of `mesoctl top`. */
import { onTestFinished } from 'vitest';
import { freePorts } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { PtyProgram } from '../harness/pty.js';
import { StreamMaster } from '../harness/stream-master.js';

/** Starts a fake master with a generated cluster, until the test finishes. Its port stays reserved for a restart. */
export async function startStream(
  options: Parameters<typeof StreamMaster.start>[0] = {},
  port?: number,
): Promise<StreamMaster> {
  const master = await StreamMaster.start(options, port ?? (await freePorts(1))[0]);
  onTestFinished(async () => void (await master.die()));
  return master;
}

export function startTop(
  address: string,
  options: { args?: string[]; columns?: number; rows?: number; env?: Record<string, string> } = {},
) {
  const { args = [], ...rest } = options;
  return new PtyProgram({
    command: process.execPath,
    args: [mesoctlPath, 'top', '--master', address, ...args],
    ...rest,
  });
}

/** Returns the first word of the selected row. */
export function selectedOf(screen: string): string | undefined {
  return /^.>(\S+)/m.exec(screen)?.[1];
}
