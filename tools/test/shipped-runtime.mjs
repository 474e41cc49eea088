// Runs a test command on the version of Node that the packages carry (packaging/pinned.json).
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { constants, homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { fetchPinned, PINNED } from '../release/pinned.mjs';

const NODE = `node-linux-${process.arch}`;
const CACHE = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'mesoctl-test');

/** The Node with which the test command was started. Unlike the shipped one, it has npm and its headers. */
export const MACHINE_NODE = process.env.MESOCTL_TEST_MACHINE_NODE ?? process.execPath;

/** Returns whether `rerunOnShippedRuntime` has started this process, or one of its ancestors. */
export function isShippedRuntime() {
  return process.env.MESOCTL_TEST_MACHINE_NODE !== undefined && process.versions.node === PINNED[NODE]?.version;
}

/** Resolves with the path of the shipped Node in the cache. */
async function cachedNode() {
  const cached = join(CACHE, `${NODE}-${PINNED[NODE].version}`);
  if (!existsSync(cached)) {
    mkdirSync(CACHE, { recursive: true });
    const scratch = mkdtempSync(`${cached}.`);
    try {
      const fetched = await fetchPinned(NODE, ['bin/node'], scratch);
      // Another test run may have filled the cache in the meantime.
      if (!existsSync(cached)) renameSync(fetched, cached);
    } finally {
      rmSync(scratch, { recursive: true, force: true });
    }
  }
  return join(cached, 'bin/node');
}

/** Runs the script of this process again, with the same arguments, on the shipped Node. Resolves with its exit status. */
export async function rerunOnShippedRuntime() {
  if (process.platform !== 'linux' || PINNED[NODE] === undefined)
    throw new Error('Cannot run the system tests: the packages carry Node only for Linux on x64 and arm64.');
  const node = await cachedNode();
  // Tasks run Node as other users, who may not enter the home directory, and some of them have a private /tmp.
  const bin = mkdtempSync('/var/tmp/mesoctl-test-node-');
  try {
    chmodSync(bin, 0o755);
    cpSync(node, join(bin, 'node'));
    const PATH = `${bin}${delimiter}${process.env.PATH}`;
    const env = { ...process.env, PATH, MESOCTL_TEST_MACHINE_NODE: process.execPath };
    const child = spawn(join(bin, 'node'), process.argv.slice(1), { env, stdio: 'inherit' });
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => child.kill(signal));
    const [status, signal] = await once(child, 'exit');
    return status ?? 128 + constants.signals[signal];
  } finally {
    rmSync(bin, { recursive: true, force: true });
  }
}
