/** Reads the files by which somebody is let into a cluster: certificates of its authorities, and a token. */
import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { MesoError, messageOf } from '../../base/error.js';
import { readTextFileSync } from '../../base/system/read-text.js';
import { sh, shellWord } from '../../base/text/shell-word.js';
import { type Access, bearer } from '../../client/access.js';
import { certificatesIn } from '../../security/certificates/pem.js';
import { pastedToken } from '../../security/tokens/pasted.js';
import type { Context } from './contexts.js';

export interface AccessFiles {
  /** Of the environment, which wins; '' where unset. */
  readonly caFile: string;
  readonly tokenFile: string;
  readonly context: Context | undefined;
  /** What names in a context are relative to. */
  readonly configFile: string;
  /** Certificates of the authorities, where no file has any. */
  readonly known?: Access['authorities'] | undefined;
}

const ACCESS_TOKEN = /^mct_[\w-]+\.[\w-]+$/;
/** Of the environment, which is said to be wrong by these names. */
const CA = 'MESOCTL_CA_FILE';
const TOKEN = 'MESOCTL_TOKEN_FILE';

/** Throws BAD_INPUT with what to do. */
export function accessByFiles(files: AccessFiles): Access {
  const { caFile, configFile, context, known, tokenFile } = files;
  const ca = caFile === '' ? context?.ca && resolve(dirname(configFile), context.ca) : caFile;
  const token = tokenPathOf(files);
  if (ca === undefined && known === undefined)
    throw new MesoError('BAD_INPUT', `${TOKEN} is set, and nothing says by which authority its masters are known`, {
      suggestions: [`${CA}=ca.pem`, 'mesoctl login HOST:PORT'],
    });
  const login = [context === undefined ? 'mesoctl login HOST:PORT' : sh`mesoctl login -c ${context.name}`];
  const origin = caFile === '' ? `context ${context?.name}, ca` : CA;
  const authorities = ca === undefined ? known : readAuthorities(ca, origin, login);
  if (token === undefined) return { authorities };
  const named = tokenFile === '' ? `context ${context?.name}, token_file` : TOKEN;
  return { authorities, authorization: rereading(token, () => bearer(readToken(token, named, login))) };
}

function tokenPathOf({ configFile, context, tokenFile }: AccessFiles): string | undefined {
  return tokenFile === '' ? context?.tokenFile && resolve(dirname(configFile), context.tokenFile) : tokenFile;
}

/** Every user of this machine may read the token. It counts all the same: scripts write such files. */
export function warningOfToken(files: AccessFiles): string | undefined {
  // Who may read a file there is not in its mode, which always says: all.
  if (process.platform === 'win32') return undefined;
  const path = tokenPathOf(files);
  const found = path === undefined ? undefined : statSync(path, { throwIfNoEntry: false });
  if (found === undefined || !found.isFile() || (found.mode & 0o004) === 0) return undefined;
  return `Everybody on this machine may read the token in ${path}. To end that: chmod 600 ${shellWord(path ?? '')}`;
}

/** Throws BAD_INPUT. `origin`: what named the file. */
export function readAuthorities(path: string, origin: string, suggestions: readonly string[] = []): readonly string[] {
  const authorities = certificatesIn(readNamed(path, origin, suggestions));
  if (authorities.length > 0) return authorities;
  throw new MesoError('BAD_INPUT', `${origin}: ${path} holds no certificate (PEM)`, { suggestions });
}

function readToken(path: string, origin: string, suggestions: readonly string[]): string {
  const token = pastedToken(readNamed(path, origin, suggestions));
  const problem = problemOfToken(token);
  if (problem !== undefined) throw new MesoError('BAD_INPUT', `${origin}: ${path} ${problem}`, { suggestions });
  return token;
}

/** undefined: it may be one. Never says what it is instead, which may be another secret. */
export function problemOfToken(text: string): string | undefined {
  if (text.startsWith('mcj_')) return 'holds a token that lets machines join, not people';
  return ACCESS_TOKEN.test(text) ? undefined : 'holds no access token (mct_...)';
}

function readNamed(path: string, origin: string, suggestions: readonly string[]): string {
  try {
    return readTextFileSync(path);
  } catch (error) {
    throw new MesoError('BAD_INPUT', `${origin}: ${messageOf(error)}`, {
      cause: error,
      details: { file: path },
      suggestions,
    });
  }
}

/** The value as the file has it now: who logs in again need not start a long command anew. */
function rereading(path: string, read: () => string): () => string {
  let value = read();
  let version = versionOf(path);
  return () => {
    const now = versionOf(path);
    if (now !== undefined && now !== version) [value, version] = [read(), now];
    return value;
  };
}

function versionOf(path: string): number | undefined {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs;
}
