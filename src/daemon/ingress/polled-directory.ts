/** Detects changes in a directory by polling, which unlike inotify follows replaced symlinks and network mounts. */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { getErrorMessage } from '../../base/error.js';
import type { Logger } from '../../base/system/logger.js';
import { readTextFile } from '../../base/system/read-text.js';

/** The limit also ends symlink loops. */
const MAX_DEPTH = 4;

export class PolledDirectory {
  #version: string | undefined;

  constructor(
    readonly path: string,
    private readonly fileNames: RegExp,
    private readonly logger: Logger,
  ) {}

  /**
   * Calls `load` with the text of each file by relative path, if any file has changed since `load` last succeeded, and
   * returns whether it did. The text of an unreadable file is undefined. Throws if the directory itself is unreadable.
   */
  async loadIfChanged(load: (files: ReadonlyMap<string, string | undefined>) => unknown): Promise<boolean> {
    const versions = await this.#list('', 1);
    const version = JSON.stringify(versions);
    if (version === this.#version) return false;
    const files = new Map<string, string | undefined>();
    for (const [name] of versions) files.set(name, await this.#read(join(this.path, name)));
    await load(files);
    this.#version = version;
    return true;
  }

  async #list(directory: string, depth: number): Promise<[name: string, version: string][]> {
    const found: [string, string][] = [];
    for (const entry of (await readdir(join(this.path, directory))).sort()) {
      if (entry.startsWith('.')) continue;
      const name = join(directory, entry);
      try {
        const stats = await stat(join(this.path, name));
        if (stats.isDirectory() && depth < MAX_DEPTH) found.push(...(await this.#list(name, depth + 1)));
        if (stats.isFile() && this.fileNames.test(entry))
          found.push([name, `${stats.ino} ${stats.size} ${stats.ctimeMs}`]);
      } catch {
        found.push([name, 'unreadable']);
      }
    }
    return found;
  }

  async #read(file: string): Promise<string | undefined> {
    try {
      return await readTextFile(file);
    } catch (error) {
      this.logger.warn({ file, error: getErrorMessage(error) }, 'cannot read a file; make it readable for the ingress');
      return undefined;
    }
  }
}
