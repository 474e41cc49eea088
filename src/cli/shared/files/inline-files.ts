/** Replaces each `{from: PATH}` in the `files` of a definition document with the contents of local files. */

import { isAbsolute } from 'node:path';
import { isJsonObject } from '../../../base/json-object.js';
import { isRejection, type Rejection, reject } from '../../../base/rejection.js';
import type { FileEntry } from '../../../services/spec/common-spec.js';
import { directoryPrefix } from '../../../services/spec/secrets/file-map.js';
import type { FieldError, FieldPath } from '../../../services/spec/spec-errors.js';
import { readLocalFiles } from './local-files.js';

type Json = Readonly<Record<string, unknown>>;

/** The keys below which a document can have `files`. */
const NESTING_KEYS: ReadonlySet<string> = new Set(['apps', 'containers', 'groups', 'marathon', 'pods', 'run', 'spec']);

export class FileInliner {
  readonly errors: FieldError[] = [];
  readonly #directory: string;
  /** The key in the document from which each entry originates, by the entry's field path as JSON. */
  readonly #writtenKeys = new Map<string, string>();

  /** Relative paths are resolved against `directory`. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Returns a copy of `value` with the files inlined. An entry that cannot be read is omitted and added to `errors`. */
  inline(value: unknown, at: FieldPath = []): unknown {
    if (Array.isArray(value)) return value.map((item, i) => this.inline(item, [...at, i]));
    if (!isJsonObject(value)) return value;
    return Object.fromEntries(
      Object.entries(value).map(([key, child]) => {
        if (key === 'files' && isJsonObject(child)) return [key, this.#inlineMap(child, [...at, key])];
        // The keys of these maps are names, so a container or service named `files` must not be read as that setting.
        if ((key === 'containers' || key === 'services') && isJsonObject(child))
          return [key, this.#inlineEach(child, [...at, key])];
        return [key, NESTING_KEYS.has(key) ? this.inline(child, [...at, key]) : child];
      }),
    );
  }

  /** Maps a field path in the result to the one in the document, where a single entry stands for a whole directory. */
  writtenPath(at: FieldPath): FieldPath {
    const index = at.lastIndexOf('files', -2) + 1;
    const key = index === 0 ? undefined : this.#writtenKeys.get(JSON.stringify(at.slice(0, index + 1)));
    return key === undefined ? at : at.with(index, key);
  }

  #inlineEach(owners: Json, at: FieldPath): Json {
    return Object.fromEntries(Object.entries(owners).map(([name, owner]) => [name, this.inline(owner, [...at, name])]));
  }

  #inlineMap(files: Json, at: FieldPath): Json {
    const result = new Map<string, unknown>();
    // Shorter paths come first, so that a more specific entry replaces a file of a directory.
    for (const [key, file] of Object.entries(files).sort(([left], [right]) => left.length - right.length))
      for (const [path, inlined] of this.#entriesOf(key, file, at)) {
        result.set(path, inlined);
        this.#writtenKeys.set(JSON.stringify([...at, path]), key);
      }
    return Object.fromEntries(result);
  }

  #entriesOf(key: string, file: unknown, at: FieldPath): readonly (readonly [string, unknown])[] {
    if (!isJsonObject(file) || !('from' in file)) return [[key, file]];
    const { from, ...others } = file;
    const entries = this.#read(key, from, others);
    if (!isRejection(entries)) return entries.map(([path, content]) => [path, { ...others, ...content }]);
    this.errors.push({ at: [...at, key, 'from'], why: entries.message });
    return [];
  }

  #read(key: string, from: unknown, others: Json): readonly FileEntry[] | Rejection {
    const conflict = ['content', 'encoding', 'secret'].find((name) => name in others);
    if (conflict !== undefined) return reject('invalid', `"from" cannot be combined with "${conflict}"`);
    if (key === '') return reject('invalid', 'the path of a file must not be empty');
    if (typeof from !== 'string' || from === '')
      return reject('invalid', '"from" must be the path of a local file or directory, such as ./site.conf');
    // path.join would resolve ".." textually, which is wrong in a directory that is a symbolic link.
    const source = isAbsolute(from) ? from : `${directoryPrefix(this.#directory)}${from.replace(/^\.\//, '')}`;
    const entries = readLocalFiles(key, source);
    return isRejection(entries) ? reject('invalid', `cannot read ${from}: ${entries.message}`) : entries;
  }
}
