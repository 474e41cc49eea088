/** The base image of examples/postgres-ha. */
import { join } from 'node:path';
import { projectRoot } from '../harness/process.mjs';
import { installDebianRoot, packagesOf } from './debian-image.js';

export const EXAMPLE = 'examples/postgres-ha';

export function install(): Promise<string> {
  return installDebianRoot(
    packagesOf(['etcd', 'patroni'].map((name) => join(projectRoot, EXAMPLE, name, 'Containerfile'))),
    'trixie',
  );
}
