/** Finds, checks, starts and restarts the Traefik program. */
import { existsSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { assertPresent } from '../../base/assert.js';
import { backoffMs } from '../../base/backoff.js';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { LogRateLimiter } from '../../base/log-rate-limiter.js';
import { type Rejection, reject } from '../../base/rejection.js';
import { compareVersions } from '../../base/release.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import { findBindError } from '../../net/port-use.js';
import { runCommand } from '../../runtime/process/run-command.js';
import type { ChildProcess } from '../../runtime/process/start-process.js';
import { startProcessTiedToParent } from '../../runtime/process/tied-process.js';
import { acmeStoragePath } from './acme-storage.js';
import type { IngressOptions } from './ingress-options.js';
import { ACME_RESOLVER, ENTRY_POINTS } from './traefik-config.js';

/**
 * The oldest supported Traefik. 3.6 introduced nested routers, but releases before 3.6.7 drop them or reject `%25` on
 * every host.
 */
const MIN_VERSION = '3.6.7';
const INSTALL = `install Traefik ${MIN_VERSION} or later from https://github.com/traefik/traefik/releases, or pass --traefik FILE`;
const NO_TELEMETRY = ['--global.checkNewVersion=false', '--global.sendAnonymousUsage=false'];
const CHECK_TIMEOUT_MS = 30_000;
/** A Traefik that has run this long has started successfully. */
const STABLE_MS = 20_000;
const FIRST_RESTART_MS = 100;
const MAX_RESTART_MS = 5_000;
const ADDRESS_POLL_MS = 500;
/** Traefik itself waits 10 s for open requests by default. */
const STOP_TIMEOUT_MS = 50_000;

/** Returns the absolute path of a usable Traefik, or throws BAD_INPUT. */
export async function findTraefik(name = 'traefik'): Promise<string> {
  const directories = name.includes('/') ? ['.'] : (process.env.PATH ?? '').split(delimiter).filter(Boolean);
  const program = directories.map((directory) => resolve(directory, name)).find(existsSync);
  if (program === undefined) throw new MesoError('BAD_INPUT', `cannot find ${name}: ${INSTALL}`);
  const options = { timeoutMs: CHECK_TIMEOUT_MS, environment: traefikEnvironment() };
  const { stdout } = await runCommand(program, ['version'], options).catch((error) => {
    throw error.code === 'NOT_FOUND' ? new MesoError('BAD_INPUT', `cannot execute ${program}: ${INSTALL}`) : error;
  });
  const version = /^Version:\s+v?(\d+\.\d+\.\d+)/m.exec(stdout)?.[1];
  if (version === undefined) throw new MesoError('BAD_INPUT', `${program} reports no Traefik version: ${INSTALL}`);
  if (compareVersions(version, MIN_VERSION) < 0)
    throw new MesoError('BAD_INPUT', `${program} is Traefik ${version}, which is too old: ${INSTALL}`);
  requireNoStaticFile();
  return program;
}

/** Traefik silently ignores all its flags if it finds a static configuration file in one of these directories. */
function requireNoStaticFile(): void {
  const { HOME = '', XDG_CONFIG_HOME = '' } = process.env;
  const file = ['/etc/traefik', XDG_CONFIG_HOME, `${HOME}/.config`, '']
    .flatMap((directory) => ['toml', 'yaml', 'yml'].map((extension) => `${directory}/traefik.${extension}`))
    .find(existsSync);
  if (file === undefined) return;
  const remedy = 'move it away, or run Traefik yourself and use --config-only';
  throw new MesoError('BAD_INPUT', `${file} would override the settings of the ingress: ${remedy}`);
}

function entryPointsOf({ httpPort, httpsPort, listenPorts }: IngressOptions) {
  return [
    { name: ENTRY_POINTS.http, port: httpPort, flag: '--http-port' },
    { name: ENTRY_POINTS.https, port: httpsPort, flag: '--https-port' },
    ...[...listenPorts].map((port) => ({ name: ENTRY_POINTS.tcp(port), port, flag: '--listen' })),
  ];
}

/** Throws PORT_IN_USE or NOT_ALLOWED unless Traefik can open its ports. */
export async function requireFreePorts(options: IngressOptions): Promise<void> {
  for (const { flag, name, port } of entryPointsOf(options)) {
    // The operator may bind an entry point to one address, while another program uses the port on a different one.
    if (options.traefikArgs.some((arg) => arg.toLowerCase().startsWith(`--entrypoints.${name}.address`))) continue;
    const code = await findBindError('tcp', port);
    const alternative = `or choose another port with ${flag}`;
    // Compose files often publish 8080, and the usual advice would have the user stop the master.
    if (code === 'EADDRINUSE' && port === 8080 && flag === '--listen')
      throw new MesoError(
        'PORT_IN_USE',
        'port 8080 is in use, and is the default services port of a master: use another port in both the route and --listen, or run the ingress on another machine',
      );
    if (code === 'EADDRINUSE')
      throw new MesoError('PORT_IN_USE', `port ${port} is in use: stop the program that listens on it, ${alternative}`);
    if (code === 'EACCES')
      throw new MesoError(
        'NOT_ALLOWED',
        `port ${port} is privileged: run as root or as the unit mesoctl-ingress, ${alternative}`,
      );
  }
}

/** Returns Traefik's static configuration. The operator's flags come last, so that they override these. */
export function traefikArgsOf(options: IngressOptions, configDir: string): readonly string[] {
  return [
    ...NO_TELEMETRY,
    ...entryPointsOf(options).map(({ name, port }) => `--entryPoints.${name}.address=:${port}`),
    // Otherwise an extra router without entry points would also attach to the TCP ports.
    ...[ENTRY_POINTS.http, ENTRY_POINTS.https].map((name) => `--entryPoints.${name}.asDefault=true`),
    `--providers.file.directory=${configDir}`,
    '--providers.providersThrottleDuration=100ms',
    // This allows one SYN retransmission before another backend is tried.
    '--serversTransport.forwardingTimeouts.dialTimeout=2s',
    '--tcpServersTransport.dialTimeout=5s',
    `--log.format=${process.stdout.isTTY ? 'common' : 'json'}`,
    ...acmeSettingsOf(options).map((setting) => `--certificatesResolvers.${ACME_RESOLVER}.acme.${setting}`),
    ...options.traefikArgs,
  ];
}

function acmeSettingsOf({ acme, workDir }: IngressOptions): readonly string[] {
  if (acme === undefined) return [];
  return [
    `email=${acme.email}`,
    `caServer=${acme.directory}`,
    `storage=${acmeStoragePath(workDir, acme.directory)}`,
    `httpChallenge.entryPoint=${ENTRY_POINTS.http}`,
    // Traefik renews at startup while it still answers 404, and repeats a failed renewal only a day later.
    'httpChallenge.delay=3s',
  ];
}

interface TraefikHooks {
  /** Resolves with further flags for this one process. */
  beforeTraefikStarts(): Promise<readonly string[]>;
  afterTraefikExits(): void;
}

/** Keeps Traefik running until `signal` aborts. Throws BAD_INPUT if its very first start fails. */
export async function superviseTraefik(
  program: string,
  args: readonly string[],
  hooks: TraefikHooks,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 0; !signal.aborted; failures++) {
    await waitForListenAddresses(args, logger, signal);
    const ownArgs = await hooks.beforeTraefikStarts();
    if (signal.aborted) return;
    const startedMs = systemClock.now().monotonicMs;
    const child = startTraefik(program, [...ownArgs, ...args], 'inherit');
    logger.info({ traefikPid: child.pid }, 'started Traefik');
    const exit = await waitForExit(child, signal);
    hooks.afterTraefikExits();
    if (signal.aborted) return;
    if (systemClock.now().monotonicMs - startedMs >= STABLE_MS) failures = 0;
    else if (failures === 0 && exit === 1)
      throw new MesoError('BAD_INPUT', 'Traefik failed to start: see its error above, and check the flags after --');
    const delayMs = backoffMs(FIRST_RESTART_MS, MAX_RESTART_MS, failures);
    logger.error({ exit, delayMs }, 'Traefik exited; restarting it');
    await pause(delayMs, signal);
  }
}

/**
 * Waits until this machine has every entry point's IP address, which DHCP or a failover may assign late. Traefik would
 * exit if one were missing.
 */
async function waitForListenAddresses(args: readonly string[], logger: Logger, signal: AbortSignal): Promise<void> {
  const logLimiter = new LogRateLimiter(systemClock);
  for (const [, address = ''] of args.join(' ').matchAll(/--entrypoints\.[\w-]+\.address[= ]\[?([\da-f.:]+)\]?:\d/gi))
    while (!signal.aborted && (await findBindError('tcp', 0, address)) === 'EADDRNOTAVAIL') {
      if (logLimiter.isDue(address))
        logger.warn({ address }, 'cannot listen on an address that this machine lacks; waiting until it is assigned');
      await pause(ADDRESS_POLL_MS, signal);
    }
}

/** Resolves with the exit status, the signal or the spawn error. Aborting stops the process gracefully. */
function waitForExit(child: ChildProcess, signal: AbortSignal): Promise<unknown> {
  const stop = () => {
    child.kill('SIGTERM');
    setTimeout(() => child.kill('SIGKILL'), STOP_TIMEOUT_MS).unref();
  };
  signal.addEventListener('abort', stop);
  return new Promise((done) => {
    child.once('exit', (status, killedBy) => done(status ?? killedBy));
    child.on('error', (error) => done(getErrorMessage(error)));
  }).finally(() => signal.removeEventListener('abort', stop));
}

/**
 * Returns the HTTP middlewares of a dynamic configuration file, or the reason why Traefik rejects it. Traefik has no
 * command for this, so a short-lived instance loads the file and logs the result.
 */
export async function checkDynamicFile(program: string, file: string): Promise<readonly string[] | Rejection> {
  // Without any entry point, Traefik would open port 80.
  const args = [...NO_TELEMETRY, '--entryPoints.check.address=127.0.0.1:0/udp', `--providers.file.filename=${file}`];
  const child = startTraefik(program, [...args, '--log.level=DEBUG', '--log.format=json'], 'pipe');
  // A failed spawn closes the output, which is reported below.
  child.on('error', () => undefined);
  const timer = setTimeout(() => child.kill('SIGKILL'), CHECK_TIMEOUT_MS);
  try {
    for await (const line of createInterface(assertPresent(child.stdout ?? undefined, 'stdout is a pipe'))) {
      if (!line.includes('"providerName":"file"')) continue;
      const { config, error, message = '' } = JSON.parse(line);
      if (message.startsWith('Error while building configuration')) return reject('invalid', error);
      if (message === 'Configuration received') return Object.keys(config?.http?.middlewares ?? {});
    }
    throw new MesoError('PROTOCOL', `cannot check --extra-config: ${program} exited or timed out without a result`);
  } finally {
    clearTimeout(timer);
    child.kill('SIGKILL');
  }
}

function startTraefik(program: string, args: readonly string[], output: 'inherit' | 'pipe'): ChildProcess {
  return startProcessTiedToParent(program, args, {
    environment: traefikEnvironment(),
    stdio: ['ignore', output, 'inherit'],
  });
}

/**
 * Returns Traefik's environment. It inherits variables such as HTTPS_PROXY and ACME settings, but not the cluster's
 * credentials, nor HTTP_PROXY, which would divert the requests for apps to that proxy.
 */
function traefikEnvironment(): Record<string, string> {
  // A reload allocates heavily. Fewer garbage collections shorten it, at the cost of memory.
  const environment: Record<string, string> = { GOGC: '400' };
  for (const [name, value = ''] of Object.entries(process.env))
    if (!/^(MESOCTL_|MESOS_|LIBPROCESS_|HTTP_PROXY$|http_proxy$)/.test(name)) environment[name] = value;
  return environment;
}
