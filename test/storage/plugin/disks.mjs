// The storage provider, which all nodes share. A disk is an image file, and an attachment is an nbdkit that serves it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StatusError } from './grpc.mjs';

const DEADLINE_MS = 30_000;

/** Returns the content of a JSON file, or undefined if there is no such file. */
export function readJson(path) {
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
}

export async function waitUntil(what, isDone) {
  const deadline = Date.now() + DEADLINE_MS;
  while (!isDone()) {
    if (Date.now() > deadline) throw new StatusError('INTERNAL', `timed out waiting until ${what}`);
    await sleep(20);
  }
}

/** Starts a server that outlives the plugin, and resolves with its pid once it has written `pidFile`. */
export async function startServer(program, args, pidFile) {
  rmSync(pidFile, { force: true });
  const child = spawn(program, ['--pidfile', pidFile, ...args], {
    detached: true,
    stdio: ['ignore', 'inherit', 'inherit'],
  });
  await once(child, 'spawn');
  const readPid = () => (existsSync(pidFile) ? Number(readFileSync(pidFile, 'utf8')) : 0);
  await waitUntil(`${program} is ready`, () => readPid() > 0 || child.exitCode > 0);
  if (child.exitCode > 0) throw new StatusError('INTERNAL', `${program} exited with status ${child.exitCode}`);
  return readPid();
}

/** Returns false for a zombie too, because its command line is empty. */
export function isRunning(pid) {
  try {
    return readFileSync(`/proc/${pid}/cmdline`).length > 0;
  } catch {
    return false;
  }
}

async function findFreePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

export class Disks {
  #root;

  constructor(root) {
    this.#root = root;
    for (const folder of ['disks', 'nodes']) mkdirSync(join(root, folder), { recursive: true });
  }

  #path(id, file = '') {
    return join(this.#root, 'disks', `disk-${encodeURIComponent(id)}`, file);
  }

  /** Returns the directory for a node's own state. The provider knows a node once this directory exists. */
  nodeDirectory(nodeId) {
    return join(this.#root, 'nodes', `node-${encodeURIComponent(nodeId)}`);
  }

  /** Returns the size in bytes, or undefined if there is no such disk. */
  sizeOf(id) {
    return statSync(this.#path(id, 'image'), { throwIfNoEntry: false })?.size;
  }

  requireDisk(id) {
    if (this.sizeOf(id) === undefined) throw new StatusError('NOT_FOUND', `the provider has no disk ${id}`);
  }

  create(id, bytes) {
    mkdirSync(this.#path(id), { recursive: true });
    writeFileSync(this.#path(id, 'image'), '');
    truncateSync(this.#path(id, 'image'), bytes);
  }

  delete(id) {
    rmSync(this.#path(id), { recursive: true, force: true });
  }

  /** Returns `{ nodeId, capability, url, pid }`, or undefined if the disk is not attached. */
  attachmentOf(id) {
    return readJson(this.#path(id, 'attachment.json'));
  }

  async attach(id, nodeId, capability) {
    const port = await findFreePort();
    // In the foreground, Debian 12's nbdkit can exit together with the plugin.
    const args = ['-i', '127.0.0.1', '-p', String(port), 'file', this.#path(id, 'image')];
    const pid = await startServer('nbdkit', args, this.#path(id, 'nbdkit.pid'));
    const attachment = { nodeId, capability, url: `nbd://127.0.0.1:${port}`, pid };
    writeFileSync(this.#path(id, 'attachment.json'), JSON.stringify(attachment));
  }

  /** Cuts off the node, even if it still has the disk mounted. */
  async detach(id) {
    const { pid } = this.attachmentOf(id);
    if (isRunning(pid)) process.kill(pid, 'SIGKILL');
    await waitUntil('nbdkit has exited', () => !isRunning(pid));
    rmSync(this.#path(id, 'attachment.json'));
  }
}
