/** The files of a build output directory. Each is read at its first request, and then stays in memory. */

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';

const TYPES: Readonly<Record<string, string>> = {
  html: 'text/html; charset=utf-8',
  js: 'text/javascript; charset=utf-8',
  css: 'text/css; charset=utf-8',
  txt: 'text/plain; charset=utf-8',
  svg: 'image/svg+xml',
  png: 'image/png',
  ico: 'image/x-icon',
  woff2: 'font/woff2',
  json: 'application/json',
};
/** Precompressed encodings and their file suffixes, in order of preference. */
export const COMPRESSIONS = [
  ['br', '.br'],
  ['gzip', '.gz'],
] as const;

export interface StaticFile {
  readonly type: string;
  readonly tag: string;
  /** File contents by content encoding. '' is uncompressed. */
  readonly bodies: ReadonlyMap<string, Buffer>;
}

export class StaticFiles {
  readonly #directory: string;
  readonly #files = new Map<string, StaticFile>();
  #names: ReadonlySet<string> = new Set();

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Only the names that the directory lists are read, so no request can leave the directory. */
  get(name: string): StaticFile | undefined {
    if (this.#names.size === 0) this.#names = namesIn(this.#directory);
    const type = TYPES[name.slice(name.lastIndexOf('.') + 1)];
    if (type === undefined || !this.#names.has(name)) return undefined;
    const file = this.#files.get(name) ?? this.#read(name, type);
    this.#files.set(name, file);
    return file;
  }

  #read(name: string, type: string): StaticFile {
    const read = (suffix: string) => readFileSync(join(this.#directory, `${name}${suffix}`));
    const body = read('');
    const bodies = new Map([['', body]]);
    for (const [encoding, suffix] of COMPRESSIONS)
      if (this.#names.has(`${name}${suffix}`)) bodies.set(encoding, read(suffix));
    return { type, tag: etagOf(body), bodies };
  }
}

export function etagOf(body: Buffer): string {
  return `"${createHash('sha256').update(body).digest('hex').slice(0, 16)}"`;
}

function namesIn(directory: string): ReadonlySet<string> {
  try {
    const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
    const paths = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name));
    return new Set(paths.map((path) => relative(directory, path)));
  } catch {
    return new Set();
  }
}
