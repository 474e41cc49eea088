/**
 * The masters that an agent can connect to: the configured ones, and those that a leader has reported. The reported
 * ones are stored in the work directory, so a restarted agent finds its cluster although the configured masters are gone.
 */

import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { getErrorMessage } from '../../base/error.js';
import { shuffle } from '../../base/random.js';
import { writeDurably } from '../../base/system/durable-file.js';
import type { Logger } from '../../base/system/logger.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { hostAndPort } from '../../net/address.js';
import { type MasterList, readLearnedMasters, updateLearnedMasters } from '../../net/learned-masters.js';
import type { MasterInfo } from '../../wire/gen/mesos.js';
import type { AgentConfig } from '../config/agent-config.js';
import type { LearnedMasterStore } from '../link/link-client.js';

export class KnownMasters implements LearnedMasterStore {
  readonly #configured: readonly string[];
  readonly #path: string;
  readonly #logger: Logger;
  #learned: readonly string[];
  /** The learned addresses that are persisted in the file. */
  #stored: readonly string[];
  #writing: Promise<void> = Promise.resolve();

  constructor({ masters, workDir }: Pick<AgentConfig, 'masters' | 'workDir'>, logger: Logger) {
    this.#configured = masters;
    this.#path = join(workDir, 'masters.json');
    this.#logger = logger;
    this.#learned = readLearnedMasters(this.#readFile(), masters);
    this.#stored = this.#learned;
  }

  get learned(): readonly string[] {
    return this.#learned;
  }

  /** All master addresses, configured ones first. */
  get all(): readonly string[] {
    return [...new Set([...this.#configured, ...this.#learned])];
  }

  /**
   * Returns the masters' addresses with the leader last. The followers are shuffled to spread the agents' image pulls.
   */
  followersFirst(leader: MasterInfo | undefined): readonly string[] {
    const { hostname = '', ip = '', port = 0 } = leader?.address ?? {};
    const isLeader = (address: string) => [hostname, ip].some((host) => hostAndPort(host, port) === address);
    return shuffle([...this.all], { next: Math.random }).toSorted((a, b) => Number(isLeader(a)) - Number(isLeader(b)));
  }

  update(list: MasterList): void {
    this.#learned = updateLearnedMasters(this.#learned, list);
    this.#writing = this.#writing.then(() => this.#store());
  }

  /** Resolves when no write is pending. Never rejects. */
  flush(): Promise<void> {
    return this.#writing;
  }

  /** Persists the learned addresses. A failed write is retried on the next update, which follows each reconnection. */
  async #store(): Promise<void> {
    const learned = this.#learned;
    if (isDeepStrictEqual(learned, this.#stored)) return;
    try {
      await writeDurably(this.#path, `${JSON.stringify({ configured: this.#configured, learned })}\n`);
      this.#stored = learned;
      this.#logger.info({ masters: learned }, 'saved the discovered master addresses');
    } catch (error) {
      this.#logger.warn(
        { path: this.#path, reason: getErrorMessage(error) },
        'failed to save the discovered master addresses; after a restart the agent may use only the configured masters',
      );
    }
  }

  #readFile(): unknown {
    try {
      return JSON.parse(readTextFileSync(this.#path));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#logger.warn(
          { path: this.#path, reason: getErrorMessage(error) },
          'ignoring the unreadable list of masters',
        );
      return undefined;
    }
  }
}
