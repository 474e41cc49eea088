/** Validates the flags of `mesoctl ingress start`. */

import { readdirSync } from 'node:fs';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { getErrorMessage } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { defaultWorkDir } from '../../../base/system/work-dir.js';
import { splitList } from '../../../base/text/split-list.js';
import type { IngressOptions } from '../../../daemon/ingress/ingress-options.js';
import type { IngressInfo } from '../../../services/records/routes.js';

export interface IngressFlags {
  readonly 'http-port': number;
  readonly 'https-port': number;
  readonly listen?: readonly string[] | undefined;
  readonly 'cert-dir'?: string | undefined;
  readonly 'acme-email'?: string | undefined;
  readonly 'acme-directory'?: string | undefined;
  readonly 'extra-config'?: string | undefined;
  readonly 'config-only'?: string | undefined;
  readonly 'judge-releases'?: boolean | undefined;
  readonly name?: string | undefined;
  readonly 'work-dir'?: string | undefined;
}

const LETS_ENCRYPT = 'https://acme-v02.api.letsencrypt.org/directory';
const MAX_LISTEN_RANGES = 100;
/** Each port is an entry point, which Traefik rebuilds on every reload. */
const MAX_LISTEN_PORTS = 1000;

/** Throws BAD_INPUT for an invalid flag. */
export function parseIngressFlags(flags: IngressFlags, traefikArgs: readonly string[]): IngressOptions {
  const { 'http-port': httpPort, 'https-port': httpsPort, name = hostname() } = flags;
  if (!/^[\w.:-]{1,253}$/.test(name)) throw invalidFlagError('--name', 'use up to 253 letters, digits and . : _ -');
  if (httpPort === httpsPort) throw invalidFlagError('--https-port', 'must differ from --http-port');
  const listen = splitList(flags.listen?.join() ?? '').map(parsePortRange);
  const listenPorts = new Set(
    listen.flatMap(({ begin, end }) => Array.from({ length: end - begin + 1 }, (_, i) => begin + i)),
  );
  if (listen.length > MAX_LISTEN_RANGES || listenPorts.size > MAX_LISTEN_PORTS)
    throw invalidFlagError('--listen', `give at most ${MAX_LISTEN_PORTS} ports in ${MAX_LISTEN_RANGES} ranges`);
  if (listenPorts.has(httpPort) || listenPorts.has(httpsPort))
    throw invalidFlagError('--listen', `ports ${httpPort} and ${httpsPort} serve HTTP and HTTPS: leave them out`);
  if (flags['config-only'] !== undefined && traefikArgs.length > 0)
    throw invalidFlagError('--config-only', 'no Traefik is started: remove the flags after --');
  const reserved = traefikArgs.find((arg) => /^--?(configfile|providers\.file)\b/i.test(arg));
  if (reserved !== undefined)
    throw invalidFlagError(reserved, 'Traefik would ignore the routes: use --extra-config or --config-only instead');
  const judgesReleases = flags['judge-releases'] === true;
  const metricsOff = traefikArgs.find((arg) =>
    /^--?metrics(\.prometheus(\.addServicesLabels)?)?=(false|f|0)$/i.test(arg),
  );
  const countBlocker = flags['config-only'] === undefined ? metricsOff : '--config-only';
  if (judgesReleases && countBlocker !== undefined)
    throw invalidFlagError('--judge-releases', `no requests are counted with ${countBlocker}: remove one of the two`);
  const isRoot = process.geteuid?.() === 0;
  return {
    name,
    workDir: resolve(flags['work-dir'] || defaultWorkDir('ingress', { isRoot, env: process.env })),
    httpPort,
    httpsPort,
    listen,
    listenPorts,
    certDir: readableDirectory('--cert-dir', flags['cert-dir']),
    acme: parseAcme(flags),
    extraConfigDir: readableDirectory('--extra-config', flags['extra-config']),
    configOnlyDir: readableDirectory('--config-only', flags['config-only']),
    traefikArgs,
    countsRequests: countBlocker === undefined,
    keepsServiceNames: !judgesReleases && traefikArgs.some((arg) => /^--?(metrics|accesslog|tracing)\b/i.test(arg)),
    judgesReleases,
  };
}

function parsePortRange(text: string): IngressInfo['listen'][number] {
  const [, first, last = first] = /^(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  const [begin, end] = [Number(first), Number(last)];
  if (begin >= 1 && begin <= end && end <= 65535) return { begin, end };
  throw invalidFlagError('--listen', `"${text}" is not a port or a range of ports, such as 5432 or 9000-9010`);
}

function parseAcme(flags: IngressFlags): IngressOptions['acme'] {
  const { 'acme-email': email, 'acme-directory': directory = LETS_ENCRYPT } = flags;
  if (email === undefined) return undefined;
  if (!/^[^\s@]+@[^\s@]+$/.test(email)) throw invalidFlagError('--acme-email', `"${email}" is not an email address`);
  if (!directory.startsWith('https://') || !URL.canParse(directory))
    throw invalidFlagError('--acme-directory', `"${directory}" is not an https:// URL`);
  return { email, directory };
}

function readableDirectory(flag: string, path: string | undefined): string | undefined {
  if (path === undefined) return undefined;
  try {
    readdirSync(path);
    return resolve(path);
  } catch (error) {
    throw invalidFlagError(flag, `give a directory that this user can read (${getErrorMessage(error)})`);
  }
}
