/**
 * Network namespaces that are bind-mounted on files. They exist before the container's first process and outlive both
 * it and the agent, so interfaces can always be detached. Requires root.
 */
import { lstatSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { isContainerId } from '../cgroups/root.js';
import { SystemHelper } from '../process/system-helper.js';

const VERBS = { create: '+', remove: '-', 'list sockets': '?', 'reset sockets': '!' } as const;

/** The TCP sockets of a namespace whose data or FIN the peer has not acknowledged. */
export interface UnacknowledgedData {
  readonly sockets: number;
  /** Zero if only FINs are outstanding. */
  readonly bytes: number;
}

export class NetworkNamespaces {
  readonly #helper: SystemHelper;
  #isMounted: boolean;

  /** `directory` is created with the first namespace. */
  constructor(readonly directory: string) {
    this.#helper = new SystemHelper(['--networks', directory]);
    this.#isMounted = this.list().length > 0;
  }

  /**
   * Mounts for every container's `LaunchContribution.unmounts`. Inherited copies would keep other containers'
   * namespaces alive.
   */
  get mounts(): readonly string[] {
    return this.#isMounted ? [this.directory] : [];
  }

  /**
   * Creates a namespace with only `lo` up, and returns its path. On failure, leaves nothing behind and throws
   * LAUNCH_FAILED.
   */
  async make(containerId: string): Promise<string> {
    mkdirSync(this.directory, { recursive: true, mode: 0o700 });
    this.#isMounted = true;
    try {
      await this.#request('create', containerId);
    } catch (error) {
      throw new MesoError('LAUNCH_FAILED', `cannot create a network namespace: ${getErrorMessage(error)}`, {
        cause: error,
        details: { containerId },
      });
    }
    return this.#fileOf(containerId);
  }

  /** Unmounts a namespace, which the kernel destroys after its last process. Idempotent. */
  async remove(containerId: string): Promise<void> {
    if (this.#stat(this.#fileOf(containerId)) !== undefined) await this.#request('remove', containerId);
  }

  /** Queries the kernel's socket list. A namespace that is not mounted has no sockets. */
  async countUnacknowledged(containerId: string): Promise<UnacknowledgedData> {
    const [sockets = 0, bytes = 0] =
      this.find(containerId) === undefined ? [] : (await this.#request('list sockets', containerId)).map(Number);
    return { sockets, bytes };
  }

  /** Resets the connections that `countUnacknowledged` counts, if the kernel supports that. */
  async resetUnacknowledged(containerId: string): Promise<void> {
    await this.#request('reset sockets', containerId);
  }

  /** Returns the namespace's path, or undefined if it is not mounted. */
  find(containerId: string): string | undefined {
    const path = this.#fileOf(containerId);
    const device = this.#stat(path)?.dev;
    return device === undefined || device === this.#stat(this.directory)?.dev ? undefined : path;
  }

  /** Returns the ids of all containers with a namespace, including those from before an agent restart. */
  list(): readonly string[] {
    if (this.#stat(this.directory) === undefined) return [];
    return readdirSync(this.directory).filter((name) => isContainerId(name) && this.find(name) !== undefined);
  }

  /** Stops the helper process. The namespaces remain. */
  close(): Promise<void> {
    return this.#helper.close();
  }

  #fileOf(containerId: string): string {
    return join(this.directory, containerId);
  }

  #stat(path: string): { readonly dev: number } | undefined {
    return lstatSync(path, { throwIfNoEntry: false });
  }

  async #request(what: keyof typeof VERBS, containerId: string): Promise<readonly string[]> {
    if (!isContainerId(containerId)) throw new MesoError('INTERNAL', `invalid container ID "${containerId}"`);
    return this.#helper.find(what, Buffer.from(`${VERBS[what]}${containerId}\n`));
  }
}
