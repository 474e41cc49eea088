/**
 * A directory for secrets that only the agent's user can enter. It is in the runtime directory if that is in memory,
 * and otherwise in /dev/shm. It exists only while it has entries.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { MesoError } from '../../base/error.js';
import { ensureOwnedDirectory, tmpfsFreeBytes } from './runtime-dir.js';

const PRIVATE_MODE = 0o700;
const SHARED_MEMORY = '/dev/shm';

export class SecretDirectory {
  readonly path: string;
  /** False if the host has no usable tmpfs, so that `path` is on a disk. */
  readonly isInMemory: boolean;
  /**
   * The parent in /dev/shm, if one is used. All agents of a user share it. It is never removed, because that would
   * detach the mounts that hide it from running tasks.
   */
  readonly sharedParent: string | undefined;

  /** `runtimeDir` must be unique to this agent. */
  constructor(runtimeDir: string, name: string) {
    const isRuntimeInMemory = tmpfsFreeBytes(runtimeDir) !== undefined;
    this.sharedParent = isRuntimeInMemory ? undefined : openSharedParent();
    this.isInMemory = isRuntimeInMemory || this.sharedParent !== undefined;
    this.path =
      this.sharedParent === undefined
        ? join(runtimeDir, name)
        : join(this.sharedParent, `${name}-${createHash('sha256').update(runtimeDir).digest('hex').slice(0, 16)}`);
  }

  /** Creates the directory, or a subdirectory, and returns its path. Throws system errors or NOT_ALLOWED. */
  create(subdirectory = ''): string {
    // systemd deletes a user's entries in /dev/shm at logout, after which any user can take the name.
    if (this.sharedParent !== undefined && !ensureOwnedDirectory(this.sharedParent, PRIVATE_MODE))
      throw new MesoError(
        'NOT_ALLOWED',
        `cannot store secrets in ${this.sharedParent}: other users can write to it. Remove it`,
      );
    const path = join(this.path, subdirectory);
    mkdirSync(path, { recursive: true, mode: PRIVATE_MODE });
    return path;
  }

  /** Deletes an entry if it exists. */
  remove(name: string): void {
    rmSync(join(this.path, name), { recursive: true, force: true });
    try {
      rmdirSync(this.path);
    } catch {
      // Other entries remain.
    }
  }

  clear(): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

function openSharedParent(): string | undefined {
  const path = join(SHARED_MEMORY, `mesoctl-private-${process.geteuid?.()}`);
  return tmpfsFreeBytes(SHARED_MEMORY) !== undefined && ensureOwnedDirectory(path, PRIVATE_MODE) ? path : undefined;
}
