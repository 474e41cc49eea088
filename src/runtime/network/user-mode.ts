/** Starts slirp4netns or pasta, which connect a network namespace to the host without privileges and forward its published ports. */
import { constants } from 'node:fs';
import { mkdtemp, open, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { getErrorMessage, MesoError } from '../../base/error.js';
import { canAccess } from '../../base/system/optional-files.js';
import { dialUnixSocket } from '../../net/dial.js';
import { SEARCH_PATH } from '../process/search-path.js';
import { type ChildProcess, killGroup, startProcess } from '../process/start-process.js';
import type { PortMapping } from './network.js';

/** Default addresses of slirp4netns. All containers use the same ones, because each has a private network. */
export const USER_MODE_ADDRESSES = { container: '10.0.2.100', gateway: '10.0.2.2', dns: '10.0.2.3' } as const;

/** Supported programs in order of preference. Older versions of pasta fail on a host without a default route. */
const PROGRAMS = ['slirp4netns', 'pasta'];
const START_TIMEOUT_MS = 20_000;
const POLL_MS = 10;

export interface UserModeRequest {
  /** Path of the program, as returned by `findUserModeProgram`. */
  readonly program: string;
  /** A process in the network namespace. */
  readonly pid: number;
  readonly portMappings: readonly PortMapping[];
  /** Persists the pid of the program, which runs until it is killed. */
  onSpawned(pid: number): Promise<void>;
}

/** Returns the path of slirp4netns or pasta, or undefined if neither is installed. */
export async function findUserModeProgram(): Promise<string | undefined> {
  const directories = `${process.env.PATH}:${SEARCH_PATH}`.split(':').filter((path) => path.startsWith('/'));
  for (const path of PROGRAMS.flatMap((name) => directories.map((directory) => join(directory, name))))
    if (await canAccess(path, constants.X_OK)) return path;
  return undefined;
}

export function canOpenTun(): Promise<boolean> {
  return canAccess('/dev/net/tun', constants.R_OK | constants.W_OK);
}

/** Starts the network process and waits until the interface is up and all ports are forwarded. Throws LAUNCH_FAILED. */
export async function startUserModeNetwork({ onSpawned, pid, portMappings, program }: UserModeRequest): Promise<void> {
  const name = basename(program);
  // The program outlives the agent, so it writes to files instead of pipes.
  const directory = await mkdtemp(join(tmpdir(), 'mesoctl-net-'));
  const paths = { api: join(directory, 'api'), log: join(directory, 'log'), ready: join(directory, 'ready') };
  const [log, ready] = await Promise.all([open(paths.log, 'w'), open(paths.ready, 'w')]);
  const signal = AbortSignal.timeout(START_TIMEOUT_MS);
  let child: ChildProcess | undefined;
  try {
    const args = name === 'pasta' ? pastaArgs(pid, portMappings, paths.ready) : slirpArgs(pid, paths.api);
    child = startProcess(program, args, {
      detached: true,
      environment: {},
      stdio: ['ignore', 'ignore', log.fd, ready.fd],
    });
    child.on('error', () => undefined).unref();
    if (child.pid === undefined) throw new Error('the program cannot be executed');
    await onSpawned(child.pid);
    for (; (await ready.stat()).size === 0; await delay(POLL_MS, undefined, { signal }))
      if (hasExited(child))
        throw new Error((await readFile(paths.log, 'utf8')).trim().split('\n').slice(-3).join('; '));
    if (name !== 'pasta') for (const mapping of portMappings) await addSlirpPort(paths.api, mapping, signal);
  } catch (error) {
    if (child !== undefined && !hasExited(child)) killGroup(child);
    const reason = signal.aborted ? `not ready within ${START_TIMEOUT_MS / 1000} s` : getErrorMessage(error);
    throw new MesoError('LAUNCH_FAILED', `${name} failed to connect the container: ${reason}`, { cause: error });
  } finally {
    await Promise.all([log.close(), ready.close(), rm(directory, { recursive: true, force: true })]);
  }
}

function hasExited({ exitCode, signalCode }: ChildProcess): boolean {
  return exitCode !== null || signalCode !== null;
}

function slirpArgs(pid: number, apiPath: string): readonly string[] {
  return [
    '--configure',
    '--mtu=65520',
    '--disable-host-loopback',
    '--ready-fd=3',
    `--api-socket=${apiPath}`,
    String(pid),
    'eth0',
  ];
}

/**
 * Builds pasta's arguments. The pid file signals readiness. Ports are listed explicitly, because by default pasta
 * forwards all of them in both directions.
 */
function pastaArgs(pid: number, mappings: readonly PortMapping[], pidPath: string): readonly string[] {
  const { container, dns, gateway } = USER_MODE_ADDRESSES;
  const ports = (['tcp', 'udp'] as const).flatMap((protocol) => {
    const specs = mappings
      .filter((one) => one.protocol === protocol)
      .map((one) => `${one.hostPort}:${one.containerPort}`);
    // Each port has its own option, because pasta fails only if it can bind none of an option's ports.
    const published = (specs.length === 0 ? ['none'] : specs).flatMap((spec) => [`--${protocol}-ports`, spec]);
    return [...published, `--${protocol}-ns`, 'none'];
  });
  return [
    ...['--foreground', '--quiet', '--pid', pidPath, '--config-net', '--ipv4-only', '--no-map-gw'],
    ...['--ns-ifname', 'eth0', '--address', container, '--netmask', '24', '--gateway', gateway, '--dns-forward', dns],
    ...ports,
    String(pid),
  ];
}

async function addSlirpPort(path: string, mapping: PortMapping, signal: AbortSignal): Promise<void> {
  const { containerPort, hostPort, protocol } = mapping;
  const forward = { proto: protocol, host_addr: '0.0.0.0', host_port: hostPort, guest_port: containerPort };
  const request = JSON.stringify({ execute: 'add_hostfwd', arguments: forward });
  const socket = addAbortSignal(signal, dialUnixSocket(path));
  const { error } = (await json(socket.end(request))) as { error?: { desc?: string } };
  if (error !== undefined)
    throw new Error(`cannot publish ${protocol} port ${hostPort}, which may be in use or need root: ${error.desc}`);
}
