// Builds the single executable application: Node with an embedded launcher and the compressed program. The launcher,
// src/cli/tools/single-executable, reads the assets written here.
import { createHash } from 'node:crypto';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { copyForMachine } from './parts.mjs';
import { copy, listFiles, normalizeTree, root, run, write, writeJson } from './shell.mjs';

function pack(tree, { version, unixSeconds }) {
  const paths = listFiles(tree);
  const bytes = Buffer.concat(paths.map((path) => readFileSync(join(tree, path))));
  const files = paths.map((path) => {
    const { size, mode } = statSync(join(tree, path));
    return { path, size, mode: mode & 0o777 };
  });
  const hash = createHash('sha256').update(JSON.stringify(files)).update(bytes).digest('hex');
  return { contents: { name: `mesoctl-${version}-${hash.slice(0, 16)}`, unixSeconds, files }, bytes };
}

export async function makeSingleExecutable(job, parts, architecture) {
  const directory = join(job.scratch, `one-file-${architecture}`);
  const tree = join(directory, 'tree');
  copyForMachine(parts, architecture, tree);
  copy(join(root, 'packaging/import.cjs'), join(tree, 'bin/import.cjs'));
  for (const name of ['LICENSE', 'THIRD-PARTY-LICENSES']) copy(join(parts.documents, name), join(tree, name));
  normalizeTree(tree, job.unixSeconds);
  const { contents, bytes } = pack(tree, job);
  write(join(directory, 'contents'), JSON.stringify(contents));
  write(join(directory, 'files'), gzipSync(bytes, { level: job.isQuick ? 1 : 9 }));
  await build({
    entryPoints: [join(root, 'src/cli/tools/single-executable/main.ts')],
    outfile: join(directory, 'mesoctl.cjs'),
    absWorkingDir: root,
    bundle: true,
    platform: 'node',
    format: 'cjs',
    logLevel: 'error',
  });
  // Use a relative script path, because Node embeds it in the executable.
  writeJson(join(directory, 'sea.json'), {
    main: 'mesoctl.cjs',
    executable: parts.nodes[architecture].path,
    output: join(job.out, `mesoctl-${job.version}-linux-${architecture}`),
    assets: { contents: 'contents', files: 'files' },
    // Without "--", Node would consume --env-file at any position.
    execArgv: ['--'],
    execArgvExtension: 'env',
    disableExperimentalSEAWarning: true,
  });
  await run(parts.nodes[process.arch].path, ['--build-sea', 'sea.json'], { cwd: directory });
}
