/** The image builder of the guides that deploy from source. */
import { join } from 'node:path';
import { builderEnvironment, writeFiles } from '../harness/builders.js';
import type { Lab } from './harness/lab.js';

/** Makes podman the builder, with its own storage, and lets it pull from the lab's mirror. */
export async function installBuilder(lab: Lab): Promise<void> {
  const directory = join(lab.scratchDir, 'builder');
  writeFiles(directory, { 'registries.conf': '[[registry]]\nlocation = "docker.io"\ninsecure = true' });
  const env = { ...builderEnvironment(directory), CONTAINERS_REGISTRIES_CONF: join(directory, 'registries.conf') };
  for (const [name, value] of Object.entries(env)) await lab.run(`$ export ${name}=${value}`);
  // As with Debian's podman-docker, the first builder on PATH is podman under Docker's name.
  await lab.run('$ mkdir bin && ln -s /usr/bin/podman bin/docker && PATH=$HOME/bin:$PATH');
}
