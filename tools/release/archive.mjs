// Builds the relocatable .tar.gz with the program, Node, the manual and the systemd files.
import { join } from 'node:path';
import { copyWithNode } from './parts.mjs';
import { copy, normalizeTree, root, run } from './shell.mjs';

export async function makeArchive({ out, scratch, version, unixSeconds, isQuick }, parts, architecture) {
  const name = `mesoctl-${version}-linux-${architecture}`;
  const tree = join(scratch, name);
  copyWithNode(parts, architecture, tree);
  copy(parts.documents, tree);
  for (const folder of ['man', 'packaging/systemd', 'packaging/default']) copy(join(root, folder), join(tree, folder));
  normalizeTree(tree, unixSeconds);
  const anywhere = ['--format=gnu', '--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  const gzip = `--use-compress-program=gzip -n -${isQuick ? 1 : 6}`;
  await run('tar', [...anywhere, gzip, '-cf', join(out, `${name}.tar.gz`), name], { cwd: scratch });
}
