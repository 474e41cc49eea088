/** Reads and modifies ZooKeeper through a third-party client that is independent of mesoctl's. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';

const zookeeper = createRequire(import.meta.url)('node-zookeeper-client');

const NO_NODE = -101;

export interface Child {
  readonly name: string;
  readonly data: Buffer;
  /** Id of the session that owns the ephemeral znode, in hex. */
  readonly owner: string;
}

export class ZooKeeperReader {
  readonly #client;

  /** Connects to the server. `credentials` has the form `user:password`. */
  static async connect(address: string, credentials?: string): Promise<ZooKeeperReader> {
    const reader = new ZooKeeperReader(address);
    if (credentials !== undefined) reader.#client.addAuthInfo('digest', Buffer.from(credentials));
    reader.#client.connect();
    await once(reader.#client, 'connected');
    return reader;
  }

  private constructor(address: string) {
    this.#client = zookeeper.createClient(address, { sessionTimeout: 300_000 });
  }

  /** Returns a consistent snapshot of the children, ordered by sequence number. It is empty if the path is missing. */
  async children(path: string): Promise<readonly Child[]> {
    for (;;) {
      const names = (await unlessMissing<string[]>(this.#call('getChildren', path))) ?? [];
      names.sort((a, b) => a.slice(-10).localeCompare(b.slice(-10)));
      const children = await Promise.all(names.map((name) => unlessMissing(this.#child(path, name))));
      if (children.every((child) => child !== undefined)) return children;
    }
  }

  /** Returns the ACL entries as `scheme:id:permissions`, where 1 means read and 31 means all. */
  async acl(path: string): Promise<readonly string[]> {
    const entries = await this.#call<{ permission: number; id: { scheme: string; id: string } }[]>('getACL', path);
    return entries.map(({ id, permission }) => `${id.scheme}:${id.id}:${permission}`);
  }

  async makePath(path: string): Promise<void> {
    await this.#call('mkdirp', path);
  }

  /** Creates an ephemeral sequential znode, as a Mesos master does, and resolves with its path. */
  contend(prefix: string, data: Buffer): Promise<string> {
    return this.#call('create', prefix, data, zookeeper.CreateMode.EPHEMERAL_SEQUENTIAL);
  }

  /** Deletes a znode. On failure, the error's `name` is ZooKeeper's error code. */
  async remove(path: string): Promise<void> {
    await this.#call('remove', path);
  }

  close(): void {
    this.#client.close();
  }

  #child(path: string, name: string): Promise<Child> {
    return new Promise((resolve, reject) => {
      this.#client.getData(`${path}/${name}`, (error: unknown, data: Buffer, stat: { ephemeralOwner: Buffer }) =>
        error ? reject(error) : resolve({ name, data, owner: stat.ephemeralOwner.toString('hex') }),
      );
    });
  }

  #call<T>(method: string, ...args: unknown[]): Promise<T> {
    return promisify(this.#client[method]).call(this.#client, ...args);
  }
}

async function unlessMissing<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if ((error as { code?: number }).code === NO_NODE) return undefined;
    throw error;
  }
}
