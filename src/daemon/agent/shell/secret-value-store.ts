/**
 * Stores the secret values of live containers on a tmpfs, one file per container, for the next agent process. The
 * running process uses the core's copy, so a failure here is only logged. Calls are synchronous, which keeps their order
 * and never waits for a disk.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import type { SecretDirectory } from '../../../runtime/state/secret-directory.js';
import type * as link from '../../../wire/gen/mesoctl-link.js';
import type { SecretsByContainer } from '../core/protocol.js';

interface StoredSecret extends Pick<link.ResolvedSecret, 'reference'> {
  readonly base64: string;
}

export class SecretValueStore {
  readonly #directory: SecretDirectory;
  readonly #logger: Logger;

  constructor(directory: SecretDirectory, logger: Logger) {
    this.#directory = directory;
    this.#logger = logger;
  }

  /** Reads what the previous agent process stored. Returns undefined if there is nothing. */
  load(): SecretsByContainer | undefined {
    const { path } = this.#directory;
    return existsSync(path) ? new Map(readdirSync(path).map((id) => [id, this.#read(id)])) : undefined;
  }

  store(containerId: string, secrets: readonly link.ResolvedSecret[]): void {
    const stored = secrets.map(
      ({ reference, value }): StoredSecret => ({ reference, base64: Buffer.from(value).toString('base64') }),
    );
    this.#attempt(
      'cannot store secret values; checks and exec sessions will lack them after an agent restart',
      containerId,
      () => {
        if (!this.#directory.isInMemory)
          throw new Error('neither the runtime directory nor /dev/shm is a usable tmpfs');
        writeFileSync(join(this.#directory.create(), containerId), JSON.stringify(stored), { mode: 0o600 });
      },
    );
  }

  remove(containerId: string): void {
    this.#attempt('failed to delete secret values', containerId, () => this.#directory.remove(containerId));
  }

  clear(): void {
    this.#attempt('failed to delete secret values', undefined, () => this.#directory.clear());
  }

  #read(containerId: string): readonly link.ResolvedSecret[] {
    try {
      const stored = JSON.parse(readFileSync(join(this.#directory.path, containerId), 'utf8')) as StoredSecret[];
      return stored.map(({ base64, reference: { key, name } }) => ({
        reference: { key, name },
        value: Buffer.from(base64, 'base64'),
      }));
    } catch {
      // A crash can truncate the file. The parser's message is not logged, because it quotes the content.
      this.#logger.warn({ containerId }, 'ignoring an unreadable file of secret values');
      return [];
    }
  }

  #attempt(failure: string, containerId: string | undefined, action: () => void): void {
    try {
      action();
    } catch (error) {
      this.#logger.warn({ containerId, reason: getErrorMessage(error) }, failure);
    }
  }
}
