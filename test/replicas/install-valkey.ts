/** A stand-in for the base image of examples/valkey-ha, with conda-forge's build of Valkey. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { installFromConda } from '../harness/conda.js';
import { busyboxLayer, directory, installedLayer } from '../images/layers.js';
import { tar } from '../unit/fetcher/archives.js';

const UID = 999;

export function install(): Promise<string> {
  return installFromConda('valkey-server', '9.1');
}

/** Resolves with the layers of the image. As in the official image, the user `valkey` owns /data. */
export async function valkeyLayers(): Promise<readonly Buffer[]> {
  const prefix = dirname(await install());
  const programs = ['valkey-server', 'valkey-cli'].map((name) => join(prefix, 'bin', name));
  const libraries = (await execa('ldd', programs)).stdout.match(/\/\S+(?= \(0x)/g) ?? [];
  const own = new Set([...programs, ...libraries.filter((path) => path.startsWith(prefix)).map((path) => join(path))]);
  return [
    busyboxLayer(),
    installedLayer({ binaries: programs, exclude: [prefix.slice(1)] }),
    tar([
      ...[...own].map((path) => ({ path: path.replace(prefix, 'usr/local'), data: readFileSync(path), mode: 0o755 })),
      { path: 'etc/passwd', data: `root:x:0:0::/root:/bin/sh\nvalkey:x:${UID}:${UID}::/data:/bin/sh\n` },
      { path: 'etc/group', data: `root:x:0:\nvalkey:x:${UID}:\n` },
      directory('data', 0o755, UID),
    ]),
  ];
}
