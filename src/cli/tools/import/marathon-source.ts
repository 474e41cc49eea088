/** Reads definitions from a running Marathon, Metronome or Chronos, using only GET requests, or from a saved response. */
import { getErrorMessage, MesoError } from '../../../base/error.js';
import { readFlagInput, STDIN } from '../../shared/input/flag-file.js';

export interface MarathonSource {
  /** Display name of the source, without any password. */
  readonly name: string;
  /** Unmodified API responses with groups, apps or jobs. */
  readonly documents: readonly unknown[];
  /** Non-fatal warnings about data that could not be read. */
  readonly warnings: readonly string[];
}

export interface SourceOptions {
  readonly passwordFile?: string | undefined;
  readonly signal: AbortSignal;
}

const MAX_BYTES = 256 * 2 ** 20;
/** Endpoints for the whole group tree and for jobs with their schedules. */
const PATHS = ['/v2/groups', '/v1/jobs?embed=schedules'] as const;
/** The job lists of Chronos 3 and Chronos 2. */
const CHRONOS_PATHS: readonly string[] = ['/v1/scheduler/jobs', '/scheduler/jobs'];
/** Message that Marathon returns, with status 500, for an unknown path. */
const UNKNOWN_PATH = 'URI not found';

/** Reads `source`, which is an http:// or https:// URL, a file, or `-` for stdin. */
export async function readMarathonSource(source: string, options: SourceOptions): Promise<MarathonSource> {
  if (/^https?:\/\//i.test(source)) return readFromServer(source, options);
  if (options.passwordFile !== undefined)
    throw new MesoError('BAD_INPUT', '--password-file requires a URL as the source: http://USER@HOST:PORT');
  if (/^[^/\s]+:\d+$/.test(source))
    throw new MesoError('BAD_INPUT', `invalid source "${source}": a URL must start with http:// or https://`);
  const name = source === STDIN ? 'stdin' : source;
  return { name, documents: [parsed(await readFlagInput('SOURCE', source), name)], warnings: [] };
}

async function readFromServer(source: string, { passwordFile, signal }: SourceOptions): Promise<MarathonSource> {
  if (!URL.canParse(source)) throw new MesoError('BAD_INPUT', 'SOURCE is not a valid URL: expected http://HOST:PORT');
  const url = new URL(source);
  const authorization = await authorizationOf(url, passwordFile);
  const base = `${url.origin}${url.pathname.replace(/\/+$/, '')}`;
  const documents: unknown[] = [];
  const warnings: string[] = [];
  for (const path of [...PATHS, ...CHRONOS_PATHS]) {
    if (documents.length > 0 && CHRONOS_PATHS.includes(path)) break;
    const target = `${base}${path}`;
    const { ok, status, text } = await get(target, authorization, signal);
    if (status === 404 || (status === 500 && text.includes(UNKNOWN_PATH))) continue;
    if (ok) documents.push(parsed(text, target));
    // The server has groups, so it is a Marathon. A proxy may have replaced the body of its error.
    else if (status === 500 && documents.length > 0)
      warnings.push(`No jobs are imported: ${target} returned HTTP 500.`);
    else throw errorOf(target, status);
  }
  if (documents.length === 0)
    throw new MesoError(
      'NOT_FOUND',
      `${base} is not a Marathon, Metronome or Chronos server: it serves neither apps nor jobs`,
    );
  return { name: base, documents, warnings };
}

async function authorizationOf(url: URL, passwordFile: string | undefined): Promise<string | undefined> {
  const user = decodeURIComponent(url.username);
  if (user === '') {
    if (passwordFile === undefined) return undefined;
    throw new MesoError('BAD_INPUT', '--password-file requires a user in the URL: http://USER@HOST:PORT');
  }
  const password =
    passwordFile === undefined
      ? decodeURIComponent(url.password)
      : (await readFlagInput('--password-file', passwordFile)).trim();
  return `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
}

async function get(url: string, authorization: string | undefined, signal: AbortSignal) {
  const headers = {
    Accept: 'application/json',
    ...(authorization === undefined ? {} : { Authorization: authorization }),
  };
  try {
    const response = await fetch(url, { headers, signal });
    return { ok: response.ok, status: response.status, text: await textOf(response, url) };
  } catch (error) {
    if (signal.aborted || error instanceof MesoError) throw error;
    const cause = (error as Error).cause ?? error;
    throw new MesoError('CONNECTION_LOST', `cannot reach ${url}: ${getErrorMessage(cause)}`, {
      cause: error,
      suggestions: isCertificateError(cause) ? ['NODE_EXTRA_CA_CERTS=ca.pem mesoctl app import ...'] : [],
    });
  }
}

function errorOf(url: string, status: number): MesoError {
  if (status !== 401 && status !== 403) return new MesoError('PROTOCOL', `${url} returned HTTP ${status}`);
  return new MesoError(
    'NOT_ALLOWED',
    `${url} denied access (HTTP ${status}): specify a user with http://USER@HOST:PORT`,
    {
      suggestions: ['mesoctl app import http://USER@HOST:PORT --password-file FILE'],
    },
  );
}

async function textOf({ body }: Response, url: string): Promise<string> {
  const parts: Uint8Array[] = [];
  let size = 0;
  for await (const part of body ?? []) {
    size += part.length;
    if (size > MAX_BYTES) throw new MesoError('PROTOCOL', `the response from ${url} exceeds ${MAX_BYTES} bytes`);
    parts.push(part);
  }
  return Buffer.concat(parts).toString('utf8');
}

function isCertificateError(cause: unknown): boolean {
  return /CERT|SELF_SIGNED|ISSUER/.test(String((cause as NodeJS.ErrnoException).code));
}

function parsed(text: string, name: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new MesoError('BAD_INPUT', `${name} is not valid JSON: ${getErrorMessage(cause)}`, { cause });
  }
}
