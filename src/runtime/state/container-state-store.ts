/**
 * Persists the external resources of containers, such as addresses and mounts, so that they can be released after a
 * restart or reboot. There is one file per container and section, created on demand.
 *
 * Invariant: once `save` resolves, this agent and later ones find the value until `drop`.
 */
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { getOrInsert } from '../../base/get-or-insert.js';
import { writeDurably } from '../../base/system/durable-file.js';
import { isContainerId } from '../cgroups/root.js';

/** One section of the persisted container state, such as an isolator's. */
export interface ContainerStateSection<T> {
  /** Persists the value. Call it before acquiring the resource, so that a crash cannot leak it. */
  save(containerId: string, prepared: T): Promise<void>;
  find(containerId: string): T | undefined;
  /** Returns all values by container id. */
  all(): ReadonlyMap<string, T>;
  /** Deletes the value, if any. Call it after releasing the resource. */
  drop(containerId: string): Promise<void>;
}

const FILE_PATTERN = /^([0-9a-f-]{36})\.([a-z-]+)\.json$/;

export class ContainerStateStore {
  readonly #sections = new Map<string, Map<string, unknown>>();

  /** Creates the directory if needed. Corrupt files are treated as empty, so their containers still get a `cleanup`. */
  constructor(private readonly directory: string) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    for (const name of readdirSync(directory)) {
      const [, containerId, section] = FILE_PATTERN.exec(name) ?? [];
      if (containerId !== undefined && section !== undefined && isContainerId(containerId))
        this.#section(section).set(containerId, readJson(join(directory, name)));
      // A crash interrupted this write, before the resource was acquired.
      else if (name.endsWith('.new')) rmSync(join(directory, name), { force: true });
    }
  }

  /** Opens a section. `name` has lowercase letters and dashes. `parse` returns undefined for invalid data. */
  section<T>(name: string, parse: (stored: unknown) => T | undefined): ContainerStateSection<T> {
    const stored = this.#section(name);
    const fileOf = (containerId: string) => join(this.directory, `${containerId}.${name}.json`);
    return {
      save: async (containerId, prepared) => {
        stored.set(containerId, prepared);
        await writeDurably(fileOf(containerId), JSON.stringify(prepared));
      },
      find: (containerId) => parse(stored.get(containerId)),
      all: () =>
        new Map(
          [...stored].flatMap(([containerId, data]): [string, T][] => {
            const parsed = parse(data);
            return parsed === undefined ? [] : [[containerId, parsed]];
          }),
        ),
      drop: async (containerId) => {
        if (stored.delete(containerId)) await rm(fileOf(containerId), { force: true });
      },
    };
  }

  /** Returns the ids of all containers with persisted state. */
  containers(): readonly string[] {
    return [...new Set([...this.#sections.values()].flatMap((section) => [...section.keys()]))];
  }

  #section(name: string): Map<string, unknown> {
    return getOrInsert(this.#sections, name, () => new Map<string, unknown>());
  }
}

function readJson(path: string): unknown {
  try {
    return JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
}
