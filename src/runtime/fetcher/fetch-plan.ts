/**
 * Plans the source, sandbox path and post-processing of each URI by the rules of Mesos
 * (docs/reference/protocol.md#fetching-files). As an extension, a `#sha256=...` suffix gives the expected checksum. Pure.
 */
import { posix } from 'node:path';
import { isRejection, type Rejection, reject } from '../../base/rejection.js';
import type { TeamPolicy } from '../../wire/gen/mesoctl-teams.js';
import type * as mesos from '../../wire/gen/mesos.js';

export type FetchSource =
  | { readonly kind: 'http'; readonly url: string }
  /** A file on the agent's host. */
  | { readonly kind: 'file'; readonly path: string }
  /** A shell command that writes the file to stdout. */
  | { readonly kind: 'command'; readonly command: string };

/**
 * How a fetched file is processed. `unpack` extracts an archive into the sandbox root; `gunzip` decompresses a file to
 * its name without `.gz`.
 */
export type PostFetchAction = 'keep' | 'executable' | 'unpack' | 'gunzip';

export interface FetchItem {
  /** The URI without its checksum suffix. */
  readonly uri: string;
  readonly source: FetchSource;
  /** The destination, relative to the sandbox. */
  readonly path: string;
  readonly treatment: PostFetchAction;
  /**
   * Whether the archive must stay in the sandbox. Mesos does not extract this file extension, so the task may do so
   * itself.
   */
  readonly isArchiveWanted?: boolean | undefined;
  readonly sha256?: string | undefined;
  readonly isCached: boolean;
  /** The policy that limits the local files and addresses that the URI may lead to. */
  readonly teamPolicy?: TeamPolicy | undefined;
}

export interface UriResolutionSettings {
  /** The base directory of relative paths. */
  readonly frameworksHome?: string | undefined;
  /** Fetch commands by lowercase URI scheme. */
  readonly commands: Readonly<Record<string, string>>;
}

const ARCHIVE = /\.(tar|tgz|tar\.gz|tbz2|tar\.bz2|txz|tar\.xz|tzst|tar\.zst|zip)$/i;
const ARCHIVE_IN_MESOS = /\.(tar|tgz|tar\.gz|tbz2|tar\.bz2|txz|tar\.xz|zip)$/;
const CHECKSUM = /#sha256=([^#]*)$/i;
const SCHEME = /^([a-z][a-z0-9+.-]*):\/\//i;
const SCHEME_AND_HOST = /^[a-z][a-z0-9+.-]*:\/\/[^/]*/i;
/** Shell command for FTP downloads. curl reads the URL from stdin to keep passwords out of the process list. */
const FTP_COMMAND = `printf 'url = %s\\n' "$URI" | curl --disable --silent --show-error --fail --globoff --config -`;

/** Returns the items to fetch, in order and without duplicates. */
export function planFetch(
  uris: readonly mesos.CommandInfo_URI[],
  rules: UriResolutionSettings,
): readonly FetchItem[] | Rejection {
  const items = new Map<string, FetchItem>();
  for (const uri of uris) {
    const item = planItem(uri, rules);
    if (isRejection(item))
      return reject('invalid', `Failed to fetch ${stripUriCredentials(uri.value)}: ${item.message}`);
    items.set(JSON.stringify(item), item);
  }
  return [...items.values()];
}

function planItem(info: mesos.CommandInfo_URI, rules: UriResolutionSettings): FetchItem | Rejection {
  const uri = info.value.trimStart().replace(CHECKSUM, '');
  const sha256 = CHECKSUM.exec(info.value)?.[1]?.toLowerCase();
  if (sha256 !== undefined && !/^[0-9a-f]{64}$/.test(sha256))
    return reject('invalid', 'the sha256 checksum must have 64 hexadecimal digits');
  if (uri.includes('\0')) return reject('invalid', 'the URI contains a NUL character');
  const source = sourceOf(uri, rules);
  if (isRejection(source)) return source;
  const path = pathOf(uri, info.output_file);
  if (isRejection(path)) return path;
  const treatment = treatmentOf(info, path);
  const isArchiveWanted = treatment === 'unpack' && !ARCHIVE_IN_MESOS.test(path);
  return { uri, source, path, treatment, isArchiveWanted, sha256, isCached: info.cache === true };
}

/** Removes the user name and password from a URI, for display. */
export function stripUriCredentials(uri: string): string {
  return uri.replace(/^(\s*[a-z][a-z0-9+.-]*:\/\/)[^/?#]*@/i, '$1');
}

/** Selects the source. A configured command takes precedence, because it may use its own proxy or credentials. */
function sourceOf(uri: string, { commands, frameworksHome }: UriResolutionSettings): FetchSource | Rejection {
  const scheme = SCHEME.exec(uri)?.[1]?.toLowerCase();
  if (scheme === undefined) return fileOf(uri, frameworksHome);
  const command = Object.hasOwn(commands, scheme) ? commands[scheme] : undefined;
  if (command !== undefined) return { kind: 'command', command };
  if (scheme === 'file') {
    const path = uri.replace(/^file:\/\/(?:localhost(?=\/))?/i, '');
    return path.startsWith('/')
      ? fileOf(path, undefined)
      : reject('invalid', 'the path after file:// must be absolute');
  }
  if (scheme === 'ftp' || scheme === 'ftps')
    return /\s/.test(uri)
      ? reject('invalid', 'the URI contains whitespace: write a space as %20')
      : { kind: 'command', command: FTP_COMMAND };
  if (scheme !== 'http' && scheme !== 'https')
    return reject('invalid', `the agent has no command for ${scheme}:// (--fetcher-commands)`);
  // The URL parser would treat the x in `http:///x` as the host.
  const hasHost = !/^https?:\/\/[/\\]/i.test(uri);
  return hasHost && URL.canParse(uri) ? { kind: 'http', url: uri } : reject('invalid', 'invalid URL');
}

function fileOf(path: string, home: string | undefined): FetchSource | Rejection {
  if (path.startsWith('/')) return { kind: 'file', path };
  if (home === undefined) return reject('invalid', 'a relative path requires --frameworks-home on the agent');
  return { kind: 'file', path: `${home}/${path}` };
}

/** Returns the destination: `outputFile`, or everything after the URI's last slash, including the query. */
function pathOf(uri: string, outputFile: string | undefined): string | Rejection {
  const path = posix.normalize(outputFile ?? uri.replace(SCHEME_AND_HOST, '').split('/').at(-1) ?? '');
  const isPlain = !path.startsWith('/') && !path.includes('\0') && !path.split('/').includes('..');
  if (!path.endsWith('/') && path !== '.' && isPlain) return path;
  return reject(
    'invalid',
    outputFile === undefined
      ? 'the URI does not end with a file name: set output_file'
      : `output_file ${JSON.stringify(outputFile)} is not the name of a file in the sandbox`,
  );
}

function treatmentOf({ executable, extract }: mesos.CommandInfo_URI, path: string): PostFetchAction {
  if (executable === true) return 'executable';
  if (extract === false) return 'keep';
  if (ARCHIVE.test(path)) return 'unpack';
  return /[^/]\.gz$/i.test(path) ? 'gunzip' : 'keep';
}
