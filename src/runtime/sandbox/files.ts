/**
 * Read-only operator access to attached directories, for LIST_FILES and READ_FILE in the v1 API and the /files
 * endpoints (docs/reference/protocol.md#agent-calls). Resolves virtual paths to host files.
 *
 * Never exposes anything outside an attached directory, even through a link. Opens only regular files, because a FIFO
 * would block and a device could have side effects. Buffers at most 1 MiB of a file at a time.
 */
import { constants } from 'node:fs';
import { type FileHandle, open, readlink, realpath } from 'node:fs/promises';
import { basename } from 'node:path';
import { Readable } from 'node:stream';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import { pageBytes } from '../../base/system/page-size.js';
import { FORBIDDEN } from '../../security/rules/approver.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { type ByteRange, LOG_NAMES, type RetainedRead, readContinuousLog, readRetainedLog } from './continuous-log.js';
import { listDirectory, type SandboxLocation } from './listing.js';
import { findLogOffset } from './log-marks.js';
import { type FileReadResult, openBelow, procFdPath, readFully, rejectionOfSystemError } from './opened-node.js';
import { advanceCursor, readCursor, removeCursor } from './output-cursor.js';

/** Maximum size of one read, as in Mesos: sixteen pages. */
export const MAX_READ_BYTES = 16 * pageBytes();
/** Maximum size of one read by mesoctl's own clients, which would otherwise spend their time on round trips. */
const MAX_LARGE_READ_BYTES = 1024 * 1024;
const MAX_PATH_CHARS = 4096;

/** An open file for download. The caller must consume or destroy `stream`, which closes the file. */
export interface FileDownload {
  /** Name of the file on disk, after links are followed. */
  readonly name: string;
  /** Exact length of the stream, unless the file shrinks during the download. */
  readonly sizeBytes: number;
  readonly stream: Readable;
}

/** Decides whether the client may read a host path. The path contains no symbolic links. */
export type FileAuthorizer = (hostPath: string) => boolean;

export interface FileAccessOptions {
  /** Authorizes access to each file. If undefined, all files are allowed. */
  readonly allows?: FileAuthorizer | undefined;
  /**
   * Shows files as they are on disk: a link as a link, and `stdout` as the live file only. Listing anything but a directory is then
   * an error. mesoctl's own clients depend on this view.
   */
  readonly physical?: boolean | undefined;
}

export interface OutputReadRequest {
  /** Offset to read from, which also acknowledges all earlier output. */
  readonly offset: number;
  readonly length?: number | undefined;
  /** Whether to detach the client, so that the task no longer waits for it. */
  readonly detach?: boolean | undefined;
  /** Whether to read without moving the attached client's cursor. Set when the caller is not that client. */
  readonly peek?: boolean | undefined;
}

interface Attachment {
  /** Real path on the host. */
  readonly rootPath: string;
  /** The number of directory levels from the root down to each sandbox. */
  readonly sandboxDepth: number;
}

interface Target extends Attachment {
  readonly virtualPath: string;
  readonly components: readonly string[];
}

export class SandboxFiles {
  /** Attachments, keyed by virtual path. */
  readonly #attached = new Map<string, Attachment>();

  /**
   * Exposes the directory or file `hostPath` as `virtualPath`, replacing any existing attachment. If it contains
   * multiple sandboxes, `sandboxDepth` is their depth below it, which confines `..` and the link targets in listings to
   * one sandbox.
   */
  async attach(virtualPath: string, hostPath: string, sandboxDepth = 0): Promise<Rejection | undefined> {
    const key = normalize(virtualPath);
    if (isRejection(key)) return key;
    try {
      this.#attached.set(key, { rootPath: await realpath(hostPath), sandboxDepth });
      return undefined;
    } catch (error) {
      return rejectionOfSystemError(error);
    }
  }

  /** Detaches a virtual path and returns whether it was attached. Responses in progress continue. */
  detach(virtualPath: string): boolean {
    const key = normalize(virtualPath);
    return !isRejection(key) && this.#attached.delete(key);
  }

  /** Returns the host path of each attached virtual path, for /files/debug. */
  attachments(): ReadonlyMap<string, string> {
    return new Map(Array.from(this.#attached, ([virtualPath, { rootPath }]) => [virtualPath, rootPath]));
  }

  /** Lists a directory, sorted by path. As in Mesos, a non-directory yields an empty list. */
  async list(virtualPath: string, access: FileAccessOptions = {}): Promise<readonly mesos.FileInfo[] | Rejection> {
    const target = this.#find(virtualPath);
    if (isRejection(target)) return target;
    const directory = await openTarget(target, access.allows);
    if (isRejection(directory)) return directory;
    try {
      if (!(await directory.stat()).isDirectory())
        return access.physical === true ? reject('invalid', `'${virtualPath}' is not a directory`) : [];
      const location = access.physical === true ? undefined : await locate(directory, target);
      return await listDirectory(directory, withoutScheme(virtualPath).replace(/\/+$/, ''), location);
    } catch (error) {
      return rejectionOfSystemError(error);
    } finally {
      await directory.close();
    }
  }

  /**
   * Reads up to `lengthBytes` from `offset`: at most 64 KiB, or 1 MiB in the physical view. Returns only the size if
   * the offset is undefined or beyond the end.
   */
  async read(
    virtualPath: string,
    offset: number | bigint | undefined,
    lengthBytes?: number | bigint | undefined,
    access: FileAccessOptions = {},
  ): Promise<FileReadResult | Rejection> {
    const maxBytes = access.physical === true ? MAX_LARGE_READ_BYTES : MAX_READ_BYTES;
    const range = {
      offset: Number(offset ?? 0),
      length: offset === undefined ? 0 : Math.min(maxBytes, Number(lengthBytes ?? MAX_READ_BYTES)),
    };
    if (range.offset < 0 || range.length < 0) return reject('invalid', 'Offset and length must not be negative');
    const target = this.#find(virtualPath);
    if (isRejection(target)) return target;
    try {
      const log = access.physical === true ? undefined : await readIfLog(target, range, access.allows);
      return log ?? (await readPlainFile(target, range, access.allows));
    } catch (error) {
      return rejectionOfSystemError(error);
    }
  }

  /** Reads `stdout` or `stderr` for the attached client, and moves that client's cursor. */
  async readOutput(
    virtualPath: string,
    { detach = false, length = MAX_LARGE_READ_BYTES, offset, peek = false }: OutputReadRequest,
    allows?: FileAuthorizer,
  ): Promise<(RetainedRead & { readonly hasLoss: boolean }) | Rejection> {
    if (!Number.isSafeInteger(offset)) return reject('invalid', 'The offset is too large');
    return this.#withLog(virtualPath, allows, async (sandbox, name) => {
      if (!peek) await (detach ? removeCursor(sandbox, name) : advanceCursor(sandbox, name, offset));
      const read = await readRetainedLog(sandbox, name, { offset, length: Math.min(length, MAX_LARGE_READ_BYTES) });
      const hasLoss = (await readCursor(sandbox, name))?.hasLoss === true;
      return { sizeBytes: 0, offset, data: Buffer.alloc(0), ...read, hasLoss };
    });
  }

  /**
   * Returns an offset for `readOutput` that is at or before the first output written since `sinceMs`. Returns undefined
   * if an older release rotated the log without recording offsets.
   */
  findLogOffset(
    virtualPath: string,
    sinceMs: number,
    allows?: FileAuthorizer,
  ): Promise<number | undefined | Rejection> {
    return this.#withLog(virtualPath, allows, (sandbox, name) => findLogOffset(sandbox, name, sinceMs));
  }

  async #withLog<T>(
    virtualPath: string,
    allows: FileAuthorizer | undefined,
    use: (sandbox: FileHandle, name: string) => Promise<T>,
  ): Promise<T | Rejection> {
    const target = this.#find(virtualPath);
    if (isRejection(target)) return target;
    const name = target.components.at(-1) ?? '';
    if (!LOG_NAMES.includes(name)) return reject('invalid', 'The path must end with /stdout or /stderr');
    const sandbox = await openTarget({ ...target, components: target.components.slice(0, -1) }, allows);
    if (isRejection(sandbox)) return sandbox;
    try {
      return await use(sandbox, name);
    } catch (error) {
      return rejectionOfSystemError(error);
    } finally {
      await sandbox.close();
    }
  }

  /** Streams a file up to its current size. For a rotated log, streams only the live file. */
  async download(virtualPath: string, allows?: FileAuthorizer): Promise<FileDownload | Rejection> {
    const target = this.#find(virtualPath);
    const file = isRejection(target) ? target : await openFile(target, allows);
    if (isRejection(file)) return file;
    try {
      const sizeBytes = (await file.stat()).size;
      const name = basename(await readlink(procFdPath(file)).catch(() => virtualPath));
      // `end` is inclusive, so it cannot express an empty range.
      const stream = sizeBytes === 0 ? Readable.from([]) : file.createReadStream({ start: 0, end: sizeBytes - 1 });
      if (sizeBytes === 0) await file.close();
      return { name, sizeBytes, stream };
    } catch (error) {
      await file.close();
      return rejectionOfSystemError(error);
    }
  }

  /** Resolves a virtual path to the attachment with the longest matching prefix. */
  #find(virtualPath: string): Target | Rejection {
    const path = normalize(virtualPath);
    if (isRejection(path)) return path;
    const components = path.split('/').slice(1);
    for (let taken = components.length; taken >= 0; taken--) {
      const attachment = this.#attached.get(`/${components.slice(0, taken).join('/')}`);
      if (attachment !== undefined) return { ...attachment, virtualPath, components: components.slice(taken) };
    }
    return noSuchPath(virtualPath);
  }
}

/**
 * Reads the target as a continuous log, or returns undefined if it is not one. The caller then reads it as a plain
 * file, which also reports any error.
 */
async function readIfLog(
  target: Target,
  range: ByteRange,
  allows?: FileAuthorizer,
): Promise<FileReadResult | undefined> {
  const name = target.components.at(-1) ?? '';
  if (!LOG_NAMES.includes(name)) return undefined;
  const directory = await openTarget({ ...target, components: target.components.slice(0, -1) }, allows);
  if (isRejection(directory)) return undefined;
  try {
    return await readContinuousLog(directory, name, range);
  } finally {
    await directory.close();
  }
}

async function readPlainFile(
  target: Target,
  range: ByteRange,
  allows?: FileAuthorizer,
): Promise<FileReadResult | Rejection> {
  const file = await openFile(target, allows);
  if (isRejection(file)) return file;
  try {
    const sizeBytes = (await file.stat()).size;
    const length = Math.max(0, Math.min(range.length, sizeBytes - range.offset));
    return { sizeBytes, data: await readFully(file, range.offset, length) };
  } finally {
    await file.close();
  }
}

/** Opens a regular file for reading. */
async function openFile(target: Target, allows: FileAuthorizer | undefined): Promise<FileHandle | Rejection> {
  const named = await openTarget(target, allows);
  if (isRejection(named)) return named;
  try {
    const stat = await named.stat();
    if (stat.isDirectory()) return reject('invalid', `'${target.virtualPath}' is a directory`);
    if (!stat.isFile()) return reject('invalid', `'${target.virtualPath}' is not a regular file`);
    return await open(procFdPath(named), constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    return rejectionOfSystemError(error);
  } finally {
    await named.close();
  }
}

async function openTarget(target: Target, allows: FileAuthorizer | undefined): Promise<FileHandle | Rejection> {
  const opened = await openBelow(target.rootPath, target.components, { minDepth: target.sandboxDepth });
  if (isRejection(opened)) return opened.code === 'not-found' ? noSuchPath(target.virtualPath) : opened;
  let isAllowed = false;
  try {
    // A task can make a path that is too long for readlink.
    isAllowed = allows === undefined || allows(await readlink(procFdPath(opened)));
    return isAllowed ? opened : FORBIDDEN;
  } catch (error) {
    return rejectionOfSystemError(error);
  } finally {
    if (!isAllowed) await opened.close();
  }
}

/**
 * Locates a directory within its sandbox. A directory above the sandboxes is treated as its own sandbox. Returns
 * undefined if the real path is unknown or outside the root.
 */
async function locate(
  directory: FileHandle,
  { rootPath, sandboxDepth }: Attachment,
): Promise<SandboxLocation | undefined> {
  const path = await readlink(procFdPath(directory)).catch(() => '');
  if (!`${path}/`.startsWith(`${rootPath}/`)) return undefined;
  const components = path.slice(rootPath.length).split('/').slice(1);
  return {
    sandboxPath: [rootPath, ...components.slice(0, sandboxDepth)].join('/'),
    components: components.slice(sandboxDepth),
  };
}

/**
 * Normalizes a virtual path to have a leading slash and no repeated or trailing slashes. Preserves `..`, whose meaning
 * depends on links that only the walk resolves.
 */
function normalize(virtualPath: string): string | Rejection {
  if (virtualPath.length === 0) return reject('invalid', 'Expecting a path');
  if (virtualPath.length > MAX_PATH_CHARS)
    return reject('invalid', `The path is longer than ${MAX_PATH_CHARS} characters`);
  if (virtualPath.includes('\0')) return reject('invalid', 'The path contains a NUL character');
  const components = withoutScheme(virtualPath)
    .split('/')
    .filter((name) => name !== '' && name !== '.');
  return `/${components.join('/')}`;
}

/** Strips a file:// prefix, which Mesos accepts on virtual paths. */
function withoutScheme(path: string): string {
  return path.replace(/^file:\/\//, '');
}

function noSuchPath(virtualPath: string): Rejection {
  return reject('not-found', `File not found: '${virtualPath.slice(0, 200)}'`);
}
