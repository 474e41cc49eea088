// The storage provider, which all nodes share. A disk is an image file, and an attachment is an nbdkit that serves it.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { StatusError } from './grpc.mjs';

const DEADLINE_MS = 30_000;

/** Returns the content of a JSON file, or undefined if there is no such file. */
export function readJson(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch (error) {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Replaces a JSON file atomically, because other processes read it. */
export function writeJson(path, value) {
  writeFileSync(`${path}.new`, JSON.stringify(value));
  renameSync(`${path}.new`, path);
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

async function findFreePort(address) {
  const server = createServer().listen(0, address);
  await once(server, 'listening');
  const { port } = server.address();
  await once(server.close(), 'close');
  return port;
}

/** Returns true if a client is connected to the nbdkit of an attachment. The caller must be in its network namespace. */
function hasClient({ pid, url }) {
  const port = Number(new URL(url).port).toString(16).toUpperCase().padStart(4, '0');
  const established = new RegExp(`^ *\\d+: \\w+:${port} \\S+ 01 `, 'm');
  return isRunning(pid) && established.test(readFileSync('/proc/net/tcp', 'utf8'));
}

async function killServer({ pid }) {
  if (isRunning(pid)) process.kill(pid, 'SIGKILL');
  await waitUntil('nbdkit has exited', () => !isRunning(pid));
}

export class Disks {
  #root;
  #address;

  /** @param {string} address The IP address on which disks are served. */
  constructor(root, address = '127.0.0.1') {
    this.#root = root;
    this.#address = address;
    for (const folder of ['disks', 'nodes']) mkdirSync(join(root, folder), { recursive: true });
  }

  #path(id, file = '') {
    return join(this.#root, 'disks', `disk-${encodeURIComponent(id)}`, file);
  }

  /** Returns the directory for a node's own state. */
  nodeDirectory(nodeId) {
    return join(this.#root, 'nodes', `node-${encodeURIComponent(nodeId)}`);
  }

  /** @param {{ zone: string, maxVolumes: number }} info A `maxVolumes` of 0 means no limit. */
  registerNode(nodeId, info) {
    mkdirSync(this.nodeDirectory(nodeId), { recursive: true });
    writeJson(`${this.nodeDirectory(nodeId)}.json`, info);
  }

  /** Returns what the node has registered, or undefined if the provider does not know it. */
  nodeInfoOf(nodeId) {
    return readJson(`${this.nodeDirectory(nodeId)}.json`);
  }

  /** Returns the IDs of all disks. */
  list() {
    return readdirSync(join(this.#root, 'disks')).map((name) => decodeURIComponent(name.slice('disk-'.length)));
  }

  imageOf(id) {
    return this.#path(id, 'image');
  }

  /** Returns the size in bytes, or undefined if there is no such disk. */
  sizeOf(id) {
    return statSync(this.imageOf(id), { throwIfNoEntry: false })?.size;
  }

  /** Returns `{ zone, fences }`, as given to `create`. */
  settingsOf(id) {
    return readJson(this.#path(id, 'settings.json'));
  }

  requireDisk(id) {
    if (this.sizeOf(id) === undefined) throw new StatusError('NOT_FOUND', `the provider has no disk ${id}`);
  }

  /** Limits the total size of all disks. Undefined removes the limit. */
  setQuota(bytes) {
    writeJson(join(this.#root, 'quota.json'), { bytes });
  }

  #requireQuota(additionalBytes) {
    const quota = readJson(join(this.#root, 'quota.json'))?.bytes ?? Number.POSITIVE_INFINITY;
    if (this.list().reduce((sum, id) => sum + (this.sizeOf(id) ?? 0), additionalBytes) > quota)
      throw new StatusError('RESOURCE_EXHAUSTED', `the account's quota of ${quota / 2 ** 20} MiB is exhausted`);
  }

  create(id, bytes, settings) {
    this.#requireQuota(bytes);
    mkdirSync(this.#path(id), { recursive: true });
    writeJson(this.#path(id, 'settings.json'), settings);
    writeFileSync(this.imageOf(id), '');
    truncateSync(this.imageOf(id), bytes);
  }

  grow(id, bytes) {
    this.#requireQuota(bytes - this.sizeOf(id));
    truncateSync(this.imageOf(id), bytes);
  }

  async delete(id) {
    for (const attachment of this.#unfencedOf(id)) await killServer(attachment);
    rmSync(this.#path(id), { recursive: true, force: true });
  }

  /** Returns `{ nodeId, capability, url, pid }`, or undefined if the disk is not attached. */
  attachmentOf(id) {
    return readJson(this.#path(id, 'attachment.json'));
  }

  /** Returns the former attachments whose nbdkit a detach has left running. */
  #unfencedOf(id) {
    return readJson(this.#path(id, 'unfenced.json')) ?? [];
  }

  /** Returns the nodes that can write to the disk. A node is connected from just before its mount until its unmount. */
  writersOf(id) {
    return [...this.#unfencedOf(id), this.attachmentOf(id)]
      .filter((attachment) => attachment !== undefined && hasClient(attachment))
      .map(({ nodeId }) => nodeId);
  }

  /** Returns each attach and detach as `{ action, volumeId, nodeId, writers }`, with the writers just before it. */
  history() {
    const lines = readFileSync(join(this.#root, 'history'), { encoding: 'utf8', flag: 'a+' }).split('\n');
    return lines.slice(0, -1).map((line) => JSON.parse(line));
  }

  #record(action, volumeId, nodeId) {
    const entry = { action, volumeId, nodeId, writers: this.writersOf(volumeId) };
    appendFileSync(join(this.#root, 'history'), `${JSON.stringify(entry)}\n`);
  }

  async attach(id, nodeId, capability) {
    this.#record('attach', id, nodeId);
    const port = await findFreePort(this.#address);
    // In the foreground, Debian 12's nbdkit can exit together with the plugin.
    const args = ['-i', this.#address, '-p', String(port), 'file', this.imageOf(id)];
    const pid = await startServer('nbdkit', args, this.#path(id, 'nbdkit.pid'));
    writeJson(this.#path(id, 'attachment.json'), { nodeId, capability, url: `nbd://${this.#address}:${port}`, pid });
  }

  /** Cuts off a node that still has the disk mounted, unless the disk does not fence. */
  async detach(id) {
    const attachment = this.attachmentOf(id);
    this.#record('detach', id, attachment.nodeId);
    if (this.settingsOf(id).fences || !hasClient(attachment)) await killServer(attachment);
    else writeJson(this.#path(id, 'unfenced.json'), [...this.#unfencedOf(id), attachment]);
    rmSync(this.#path(id, 'attachment.json'));
  }
}
