/**
 * Finds a volume driver's endpoint in Docker's plugin directories, as NAME.sock or as an address in NAME.spec or
 * NAME.json. Results are not cached, because drivers can be added and removed at any time.
 */
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { entriesOf } from '../../../base/system/optional-files.js';
import { parseSocketEndpoint, type SocketEndpoint } from '../../../net/socket-endpoint.js';
import { isPathComponent } from '../../sandbox/paths.js';
import { DriverFailure } from './driver-failure.js';

const FILE_PATTERN = /^(.+)\.(sock|spec|json)$/;
const MAX_SPEC_BYTES = 64 << 10;

/** Finds a volume driver's endpoint in `directories`. Throws DriverFailure. */
export async function findDriver(name: string, directories: readonly string[]): Promise<SocketEndpoint> {
  // The name comes from a task and must not resolve to any other socket on the host.
  if (!isPathComponent(name))
    throw new DriverFailure(
      `invalid driver name '${name}': to use a Docker managed plugin, give it a simple name with a .spec file`,
    );
  for (const directory of directories)
    for (const stem of [join(directory, name), join(directory, name, name)]) {
      if ((await kindOf(`${stem}.sock`)) === 'socket') return { socket: `${stem}.sock` };
      for (const file of [`${stem}.spec`, `${stem}.json`])
        if ((await kindOf(file)) === 'file') return readEndpoint(file);
    }
  const known = await driverNames(directories);
  throw new DriverFailure(
    `driver not found in ${directories.join(', ') || 'any directory'}${known.length === 0 ? '' : `; available drivers: ${known.join(', ')}`}`,
    { isUnreachable: true },
  );
}

/** Lists the drivers that have a socket or spec file, without contacting them. */
export async function driverNames(directories: readonly string[]): Promise<readonly string[]> {
  const names = new Set<string>();
  for (const directory of directories)
    for (const entry of await entriesOf(directory)) {
      const inside = FILE_PATTERN.test(entry) ? [entry] : await entriesOf(join(directory, entry));
      for (const file of inside) {
        const name = FILE_PATTERN.exec(file)?.[1];
        if (name !== undefined && (file === entry || name === entry)) names.add(name);
      }
    }
  return [...names].sort();
}

async function kindOf(path: string): Promise<'file' | 'socket' | undefined> {
  const found = await stat(path).catch(() => undefined);
  if (found?.isSocket() === true) return 'socket';
  return found?.isFile() === true && found.size <= MAX_SPEC_BYTES ? 'file' : undefined;
}

async function readEndpoint(file: string): Promise<SocketEndpoint> {
  const text = await readFile(file, 'utf8').catch((error: unknown) => {
    throw new DriverFailure(`cannot read ${file}`, { cause: error });
  });
  const endpoint = parseSocketEndpoint(file.endsWith('.json') ? addressIn(text, file) : text.trim());
  if (endpoint === undefined)
    throw new DriverFailure(`${file} has no valid address: use unix:///PATH or tcp://HOST:PORT`);
  return endpoint;
}

function addressIn(text: string, file: string): string {
  try {
    const { Addr: address, TLSConfig: tls } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    if (tls !== undefined && tls !== null) throw new DriverFailure(`${file} requires TLS, which is not supported`);
    return typeof address === 'string' ? address : '';
  } catch (error) {
    if (error instanceof DriverFailure) throw error;
    throw new DriverFailure(`${file} is not JSON`, { cause: error });
  }
}
