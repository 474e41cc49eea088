/**
 * Copies the host's name resolution files for containers that use the host network and have their own root file system.
 * Copying keeps containers from modifying the originals.
 */
import { readFile } from 'node:fs/promises';
import { hostname as machineName } from 'node:os';
import type { DockerSemanticsSpec } from '../containerizer.js';
import { formatExtraHosts, withDnsSettings } from './name-settings.js';

export type HostNetworkFiles = readonly (readonly [path: string, text: string])[];

/** Returns the files' contents for a container with an optional `hostname`. Omits resolv.conf if the host has none. */
export async function readHostNetworkFiles(
  hostname: string | undefined,
  docker?: DockerSemanticsSpec,
): Promise<HostNetworkFiles> {
  const [hosts, resolver] = await Promise.all(['/etc/hosts', '/etc/resolv.conf'].map(readText));
  // Resolve the container's own name locally, or lookups of it would wait for a DNS timeout.
  const own = hostname === undefined ? '' : `127.0.1.1\t${hostname}\n`;
  const files: readonly (readonly [string, string | undefined])[] = [
    ['/etc/hostname', `${hostname ?? machineName()}\n`],
    ['/etc/hosts', `${hosts ?? '127.0.0.1\tlocalhost\n'}${own}${formatExtraHosts(docker, '127.0.0.1')}`],
    ['/etc/resolv.conf', withDnsSettings(resolver, docker)],
  ];
  return files.flatMap(([path, text]) => (text === undefined ? [] : [[path, text] as const]));
}

function readText(path: string): Promise<string | undefined> {
  return readFile(path, 'utf8').catch(() => undefined);
}
