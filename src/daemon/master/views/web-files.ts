/**
 * Serves the built web UI and manual: files by name, and the UI's HTML page for any other path under /ui/. Hashed assets
 * are cached forever, and pages are always revalidated. The Content-Security-Policy lets pages load only from this master.
 */

import { fileURLToPath } from 'node:url';
import { reject } from '../../../base/rejection.js';
import { PUBLIC_ACCESS } from '../../../http/auth/access.js';
import type { Exchange } from '../../../http/exchange.js';
import { FORWARDED_PREFIX_HEADER, parseForwardedPrefix } from '../../../http/forwarded-prefix.js';
import type { Router } from '../../../http/router.js';
import { COMPRESSIONS, etagOf, type StaticFile, StaticFiles } from './static-files.js';

export const UI_PATH = '/ui';
const MANUAL_PATH = `${UI_PATH}/manual`;
/** The build outputs. The relative paths work from both src/ and dist/. */
const BUILT = fileURLToPath(new URL('../../../../dist/web/', import.meta.url));
const BUILT_MANUAL = fileURLToPath(new URL('../../../../dist/manual/', import.meta.url));
const PAGE = 'index.html';
const TERMINAL = 'terminal.html';

const COMMON_POLICY =
  "default-src 'none'; script-src 'self'; img-src 'self' data:; font-src 'self'; connect-src 'self'; form-action 'self'; base-uri 'none'";
const PAGE_POLICY = `${COMMON_POLICY}; style-src 'self'; frame-src 'self'; frame-ancestors 'none'; require-trusted-types-for 'script'`;
/**
 * Content security policy for the terminal. It needs inline styles, so it runs in a separate document that only
 * same-origin pages may frame.
 */
const TERMINAL_POLICY = `${COMMON_POLICY}; style-src 'self' 'unsafe-inline'; frame-ancestors 'self'`;

const INVALID_PREFIX = reject(
  'invalid',
  'X-Forwarded-Prefix must be a path such as /mesos, made of letters, digits and "-._~"',
);

export interface WebFilesOptions {
  /** The directory of the files. Defaults to the build output. */
  readonly directory?: string | undefined;
  /** The directory of the manual's site. Defaults to the build output. */
  readonly manualDirectory?: string | undefined;
  /** Called when a browser loads a page, shortly before it opens its WebSocket. */
  readonly onPage: () => void;
}

export class WebFiles {
  readonly #files: StaticFiles;
  readonly #manual: StaticFiles;
  readonly #onPage: () => void;

  constructor({ directory = BUILT, manualDirectory = BUILT_MANUAL, onPage }: WebFilesOptions) {
    this.#files = new StaticFiles(directory);
    this.#manual = new StaticFiles(manualDirectory);
    this.#onPage = onPage;
  }

  addRoutes(router: Router): void {
    // The static files are public because they contain no cluster data. The page signs in when it requests that.
    router.add('/', {
      methods: ['GET'],
      access: PUBLIC_ACCESS,
      handle: (exchange) => exchange.redirect(`${prefixOf(exchange) ?? ''}${UI_PATH}/`),
    });
    router.add(UI_PATH, { methods: ['GET'], access: PUBLIC_ACCESS, handle: (exchange) => this.#serve(exchange) });
    router.add(MANUAL_PATH, {
      methods: ['GET'],
      access: PUBLIC_ACCESS,
      handle: (exchange) => this.#serveManual(exchange),
    });
  }

  #serve(exchange: Exchange): void {
    const files = this.#files;
    const requested = exchange.path.slice(exchange.path.indexOf(UI_PATH) + UI_PATH.length + 1);
    const isFile = requested.startsWith('assets/') || files.get(requested) !== undefined;
    const name = isFile ? requested : pageOf(requested);
    const file = files.get(name);
    const prefix = name.endsWith('.html') ? prefixOf(exchange) : '';
    // Check Accept, so that health checks do not start the worker.
    if (name.endsWith('.html') && exchange.header('accept')?.includes('text/html') === true) this.#onPage();
    if (prefix === undefined) exchange.reject(INVALID_PREFIX);
    else if (file !== undefined) send(exchange, withPrefix(file, prefix), headersOf(name));
    else if (isFile) exchange.reject(reject('not-found', `File ${name} not found`));
    else exchange.reject(reject('not-found', 'This mesoctl was built without its web UI: npm run build'));
  }

  /** The manual's links are relative, so its pages need no prefix, but its first page needs the trailing slash. */
  #serveManual(exchange: Exchange): void {
    const requested = exchange.path.slice(exchange.path.indexOf(MANUAL_PATH) + MANUAL_PATH.length);
    const name = requested.slice(1) || PAGE;
    const file = this.#manual.get(name);
    if (requested === '') exchange.redirect(`${prefixOf(exchange) ?? ''}${MANUAL_PATH}/`);
    else if (file !== undefined) send(exchange, file, headersOf(name));
    else exchange.reject(reject('not-found', `The manual has no page ${name}. Its contents are at ${MANUAL_PATH}/`));
  }
}

function prefixOf(exchange: Exchange): string | undefined {
  return parseForwardedPrefix(exchange.header(FORWARDED_PREFIX_HEADER));
}

/** Prefixes the URLs in a page, including the `data-base` attribute from which its scripts build theirs. */
function withPrefix(page: StaticFile, prefix: string): StaticFile {
  if (prefix === '') return page;
  const body = Buffer.from(String(page.bodies.get('')).replaceAll(`="${UI_PATH}/`, `="${prefix}${UI_PATH}/`));
  return { type: page.type, tag: etagOf(body), bodies: new Map([['', body]]) };
}

/** Returns the HTML page for a path that names no file. */
function pageOf(path: string): string {
  return path === 'terminal' ? TERMINAL : PAGE;
}

function headersOf(name: string): Readonly<Record<string, string>> {
  const headers = {
    'Cache-Control': name.startsWith('assets/') ? 'public, max-age=31536000, immutable' : 'no-cache',
    'X-Content-Type-Options': 'nosniff',
    Vary: 'Accept-Encoding',
  };
  if (!name.endsWith('.html')) return headers;
  return {
    ...headers,
    'Content-Security-Policy': name === TERMINAL ? TERMINAL_POLICY : PAGE_POLICY,
    Vary: 'Accept-Encoding, X-Forwarded-Prefix',
    'Referrer-Policy': 'no-referrer',
    'Cross-Origin-Opener-Policy': 'same-origin',
  };
}

function send(
  exchange: Exchange,
  { type, tag, bodies }: StaticFile,
  fileHeaders: Readonly<Record<string, string>>,
): void {
  const headers = { ...fileHeaders, ETag: tag };
  if (exchange.header('if-none-match')?.includes(tag) === true) {
    exchange.send({ status: 304, headers });
    return;
  }
  const accepted = exchange.header('accept-encoding') ?? '';
  const compression = COMPRESSIONS.find(
    ([encoding]) => new RegExp(`\\b${encoding}\\b(?!;q=0(,|$))`).test(accepted) && bodies.has(encoding),
  );
  const encoding = compression?.[0] ?? '';
  exchange.send({
    status: 200,
    contentType: type,
    body: bodies.get(encoding),
    headers: { ...headers, ...(encoding === '' ? {} : { 'Content-Encoding': encoding }) },
  });
}
