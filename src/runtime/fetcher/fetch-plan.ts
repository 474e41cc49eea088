/**
 * What a task's URIs ask for: where each file comes from, what it is called in the sandbox and what is done with it there. The rules are
 * those of Mesos (docs/protocol.md#fetching-files); beyond them, `#sha256=...` at the end of a URI is the sum that the file must have. Pure.
 */
import { posix } from 'node:path';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type * as mesos from '../../wire/gen/mesos.js';

export type FetchSource =
  | { readonly kind: 'http'; readonly url: string }
  /** A path of this machine. */
  | { readonly kind: 'file'; readonly path: string }
  /** A line for the shell that writes the file to its output. */
  | { readonly kind: 'command'; readonly command: string };

/** `unpack`: an archive, into the sandbox itself. `gunzip`: one file, to its name without `.gz`. */
export type FetchTreatment = 'keep' | 'executable' | 'unpack' | 'gunzip';

export interface FetchItem {
  /** Without its checksum. */
  readonly uri: string;
  readonly source: FetchSource;
  /** In the sandbox. */
  readonly path: string;
  readonly treatment: FetchTreatment;
  /** Of an archive that Mesos leaves alone for its name: the task may want to unpack it itself. */
  readonly isArchiveWanted?: boolean | undefined;
  readonly sha256?: string | undefined;
  readonly isCached: boolean;
}

export interface FetchRules {
  /** What relative paths begin at. */
  readonly frameworksHome?: string | undefined;
  /** By scheme, in small letters. */
  readonly commands: Readonly<Record<string, string>>;
}

const ARCHIVE = /\.(tar|tgz|tar\.gz|tbz2|tar\.bz2|txz|tar\.xz|tzst|tar\.zst|zip)$/i;
const ARCHIVE_IN_MESOS = /\.(tar|tgz|tar\.gz|tbz2|tar\.bz2|txz|tar\.xz|zip)$/;
const CHECKSUM = /#sha256=([^#]*)$/i;
const SCHEME = /^([a-z][a-z0-9+.-]*):\/\//i;
const SCHEME_AND_HOST = /^[a-z][a-z0-9+.-]*:\/\/[^/]*/i;
/** curl reads the URL from its input, so that a password does not appear in the process list. */
const FTP_COMMAND = `printf 'url = %s\\n' "$URI" | curl --disable --silent --show-error --fail --globoff --config -`;

/** In their order; the same wish twice is one. */
export function planFetch(uris: readonly mesos.CommandInfo_URI[], rules: FetchRules): readonly FetchItem[] | Rejection {
  const items = new Map<string, FetchItem>();
  for (const uri of uris) {
    const item = planItem(uri, rules);
    if (isRejection(item)) return reject('invalid', `Failed to fetch ${describeUri(uri.value)}: ${item.message}`);
    items.set(JSON.stringify(item), item);
  }
  return [...items.values()];
}

function planItem(info: mesos.CommandInfo_URI, rules: FetchRules): FetchItem | Rejection {
  const uri = info.value.trimStart().replace(CHECKSUM, '');
  const sha256 = CHECKSUM.exec(info.value)?.[1]?.toLowerCase();
  if (sha256 !== undefined && !/^[0-9a-f]{64}$/.test(sha256)) return reject('invalid', 'its sha256 has no 64 digits');
  if (uri.includes('\0')) return reject('invalid', 'it has a character that is none');
  const source = sourceOf(uri, rules);
  if (isRejection(source)) return source;
  const path = pathOf(uri, info.output_file);
  if (isRejection(path)) return path;
  const treatment = treatmentOf(info, path);
  const isArchiveWanted = treatment === 'unpack' && !ARCHIVE_IN_MESOS.test(path);
  return { uri, source, path, treatment, isArchiveWanted, sha256, isCached: info.cache === true };
}

/** For people: without the name and the password that may stand before the host. */
export function describeUri(uri: string): string {
  return uri.replace(/^(\s*[a-z][a-z0-9+.-]*:\/\/)[^/?#]*@/i, '$1');
}

/** A command of the operator comes first: it may know a proxy or credentials that we do not. */
function sourceOf(uri: string, { commands, frameworksHome }: FetchRules): FetchSource | Rejection {
  const scheme = SCHEME.exec(uri)?.[1]?.toLowerCase();
  if (scheme === undefined) return fileOf(uri, frameworksHome);
  const command = Object.hasOwn(commands, scheme) ? commands[scheme] : undefined;
  if (command !== undefined) return { kind: 'command', command };
  if (scheme === 'file') {
    const path = uri.replace(/^file:\/\/(?:localhost(?=\/))?/i, '');
    return path.startsWith('/')
      ? fileOf(path, undefined)
      : reject('invalid', 'a path after file:// begins with a slash');
  }
  if (scheme === 'ftp' || scheme === 'ftps')
    return /\s/.test(uri)
      ? reject('invalid', 'it contains whitespace: write a space as %20')
      : { kind: 'command', command: FTP_COMMAND };
  if (scheme !== 'http' && scheme !== 'https')
    return reject('invalid', `the agent has no command for ${scheme}:// (--fetcher-commands)`);
  // `http:///x` would be a server named x.
  const hasHost = !/^https?:\/\/[/\\]/i.test(uri);
  return hasHost && URL.canParse(uri) ? { kind: 'http', url: uri } : reject('invalid', 'it is no URL');
}

function fileOf(path: string, home: string | undefined): FetchSource | Rejection {
  if (path.startsWith('/')) return { kind: 'file', path };
  if (home === undefined) return reject('invalid', 'a relative path needs --frameworks-home of the agent');
  return { kind: 'file', path: `${home}/${path}` };
}

/** What follows the last slash, a query included. */
function pathOf(uri: string, outputFile: string | undefined): string | Rejection {
  const path = posix.normalize(outputFile ?? uri.replace(SCHEME_AND_HOST, '').split('/').at(-1) ?? '');
  const isPlain = !path.startsWith('/') && !path.includes('\0') && !path.split('/').includes('..');
  if (!path.endsWith('/') && path !== '.' && isPlain) return path;
  return reject(
    'invalid',
    outputFile === undefined
      ? 'it does not end with the name of a file: set output_file'
      : `output_file ${JSON.stringify(outputFile)} is not the name of a file in the sandbox`,
  );
}

function treatmentOf({ executable, extract }: mesos.CommandInfo_URI, path: string): FetchTreatment {
  if (executable === true) return 'executable';
  if (extract === false) return 'keep';
  if (ARCHIVE.test(path)) return 'unpack';
  return /[^/]\.gz$/i.test(path) ? 'gunzip' : 'keep';
}
