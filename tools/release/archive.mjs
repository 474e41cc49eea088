// Builds the .tar.gz files of a release.
import { join } from 'node:path';
import { buildReferences } from '../library-reference/build.mjs';
import { copyWithNode } from './parts.mjs';
import { copy, normalizeTree, root, run } from './shell.mjs';

/** Builds the relocatable directory with the program, Node, the manual and the systemd files. */
export async function makeArchive(job, parts, architecture) {
  const name = `mesoctl-${job.version}-linux-${architecture}`;
  const tree = join(job.scratch, name);
  copyWithNode(parts, architecture, tree);
  copy(parts.documents, tree);
  for (const folder of ['man', 'packaging/systemd', 'packaging/default']) copy(join(root, folder), join(tree, folder));
  await pack(job, name);
}

/** Builds the API references of the client libraries. */
export async function makeReferenceArchive(job) {
  const name = `mesoctl-${job.version}-library-reference`;
  await buildReferences({ ...job, out: join(job.scratch, name) });
  await pack(job, name);
}

/** Packs the folder `name` of the scratch directory. */
async function pack({ out, scratch, unixSeconds, isQuick }, name) {
  normalizeTree(join(scratch, name), unixSeconds);
  const anywhere = ['--format=gnu', '--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  const gzip = `--use-compress-program=gzip -n -${isQuick ? 1 : 6}`;
  await run('tar', [...anywhere, gzip, '-cf', join(out, `${name}.tar.gz`), name], { cwd: scratch });
}
