import { join } from 'node:path';
import { installFromConda } from '../harness/conda.js';
import type { Lab } from './harness/lab.js';

/** Puts Traefik, which an ingress needs, on the PATH of every machine. */
export async function installTraefik(lab: Lab): Promise<void> {
  lab.install(join(await installFromConda('traefik', 3), 'traefik'));
}
