/**
 * Sandboxes of containers that clients launch: `containers/ID` in the work directory, or in the sandbox of the container around, ID as the client
 * chose it. See docs/protocol.md#sandboxes.
 *
 * A sandbox belongs to the program in it, which may put a link in the place of any directory there. So what lies in one is never reached by
 * its path (runtime/sandbox/opened-node.ts).
 */
import { constants, mkdirSync, utimesSync } from 'node:fs';
import { open, readdir, rename } from 'node:fs/promises';
import { basename } from 'node:path';
import { MesoError, messageOf } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { randomUuid } from '../../../base/system/random.js';
import type { SandboxCollector } from '../../../runtime/sandbox/collector.js';
import { makeSandbox } from '../../../runtime/sandbox/create.js';
import type { SandboxFiles } from '../../../runtime/sandbox/files.js';
import { makeBelow, type Owner } from '../../../runtime/sandbox/make-below.js';
import { openBelow, openRoot, pathIn, pathOfHandle } from '../../../runtime/sandbox/opened-node.js';
import { isPathComponent } from '../../../runtime/sandbox/paths.js';
import { removeEntry, removeTree } from '../../../runtime/sandbox/remove-tree.js';

const PARENT_MODE = 0o755;
const CONTAINERS = 'containers';
/** Beside the path on the host. */
const VIRTUAL_PATH = `/${CONTAINERS}`;

export interface SandboxPlace {
  readonly path: string;
  /** The sandbox that it lies in, whose own place is the agent's; `path` where it lies in none. */
  readonly top: string;
}

export interface ClientSandboxesOptions {
  readonly workDir: string;
  readonly collector: Pick<SandboxCollector, 'schedule' | 'unschedule'>;
  readonly files: Pick<SandboxFiles, 'attach'>;
}

export class ClientSandboxes {
  readonly #options: ClientSandboxesOptions;
  readonly #dir: string;

  constructor(options: ClientSandboxesOptions) {
    this.#options = options;
    this.#dir = `${options.workDir}/${CONTAINERS}`;
  }

  /** `outer`: that of the container around; undefined: there is none. */
  place(id: string, outer: SandboxPlace | undefined): SandboxPlace {
    if (!isPathComponent(id))
      throw new MesoError('BAD_INPUT', `the id ${JSON.stringify(id)} cannot be used as a directory name`);
    const path = `${outer === undefined ? this.#dir : `${outer.path}/${CONTAINERS}`}/${id}`;
    return { path, top: outer?.top ?? path };
  }

  /**
   * Makes it with what `fill` puts into it, or changes nothing. Without a container around it is what the last one of that id has left, with the
   * new files; in another one it begins empty, and is complete before that one's program can reach it. Throws MesoError DISK.
   */
  async create(place: SandboxPlace, owner: Owner | undefined, fill: (path: string) => Promise<void>): Promise<void> {
    const made = `${this.#dir}/.${randomUuid()}`;
    await this.#onDisk(place, async () => {
      mkdirSync(this.#dir, { recursive: true, mode: PARENT_MODE });
      makeSandbox(made, owner);
      await this.#show();
    });
    try {
      await fill(made);
      await this.#onDisk(place, () => (isInside(place) ? this.#enter(place, made) : this.#renew(place, made, owner)));
    } finally {
      await removeTree(made);
    }
  }

  /** Its time runs from now on. One that lies in another goes with that. */
  retire(place: SandboxPlace): void {
    if (isInside(place)) return;
    try {
      const now = new Date();
      utimesSync(place.path, now, now);
      this.#options.collector.schedule(place.path);
    } catch {
      // One that is gone need not be collected.
    }
  }

  /** Deletes one that lies in another. Throws what the system says. */
  async remove(place: SandboxPlace): Promise<void> {
    const components = componentsOf(place);
    const name = components.pop();
    if (name === undefined) return;
    const parent = await openBelow(place.top, components);
    if (isRejection(parent)) return;
    try {
      const removal = await removeTree(`${pathOfHandle(parent)}/${name}`);
      if (removal.state === 'failed') throw removal.error;
    } finally {
      await parent.close();
    }
  }

  /** After a start of the agent: those that no container has. */
  async takeOver(isLive: (id: string) => boolean): Promise<void> {
    const ids = await readdir(this.#dir).catch(() => undefined);
    if (ids === undefined) return;
    await this.#show();
    for (const id of ids) if (!isLive(id)) this.retire(this.place(id, undefined));
  }

  async #enter(place: SandboxPlace, made: string): Promise<void> {
    await this.remove(place);
    const parent = await makeBelow(await openRoot(place.top), componentsOf(place).slice(0, -1));
    try {
      await rename(made, `${pathOfHandle(parent)}/${basename(place.path)}`);
    } finally {
      await parent.close();
    }
  }

  /** A new file takes the place of one of its name. */
  async #renew({ path }: SandboxPlace, made: string, owner: Owner | undefined): Promise<void> {
    await this.#options.collector.unschedule(path);
    makeSandbox(path, owner);
    const sandbox = await open(path, constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW);
    try {
      for (const name of await readdir(made, { encoding: 'buffer' })) {
        await removeEntry(pathOfHandle(sandbox), name);
        await rename(pathIn(made, name), pathIn(pathOfHandle(sandbox), name));
      }
    } finally {
      await sandbox.close();
    }
  }

  async #onDisk(place: SandboxPlace, change: () => Promise<void>): Promise<void> {
    try {
      await change();
    } catch (error) {
      throw new MesoError('DISK', `cannot make the sandbox ${place.path}: ${messageOf(error)}`, { cause: error });
    }
  }

  /** All at once, by what is above them. */
  async #show(): Promise<void> {
    for (const virtualPath of [VIRTUAL_PATH, this.#dir]) {
      const rejection = await this.#options.files.attach(virtualPath, this.#dir, 1);
      if (isRejection(rejection)) throw new MesoError('DISK', `cannot read ${this.#dir}: ${rejection.message}`);
    }
  }
}

function isInside({ path, top }: SandboxPlace): boolean {
  return path !== top;
}

/** From the top down to it. */
function componentsOf({ path, top }: SandboxPlace): string[] {
  return isInside({ path, top }) ? path.slice(top.length + 1).split('/') : [];
}
