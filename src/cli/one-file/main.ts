/**
 * Entry script of the Node single executable application (tools/release/one-file.mjs). Worker threads, SQLite and the
 * supervisor need real files, so it unpacks the program and runs that copy.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { getAsset, getRawAsset } from 'node:sea';
import { gunzipSync } from 'node:zlib';
import { messageOf, NEEDS_MENDING_STATUS } from '../../base/error.js';
import { WORKER_OF } from '../../base/system/node-command.js';
import { type Contents, chooseHome, keepInUse, PROGRAM_DIR, removeUnused, unpack } from './program-directory.js';

function unpackProgram(): string {
  const contents: Contents = JSON.parse(getAsset('contents', 'utf8'));
  try {
    const home = chooseHome(process.env, process.geteuid?.() === 0);
    const directory = unpack(home, contents, () => gunzipSync(getRawAsset('files')));
    keepInUse(directory);
    removeUnused(home, directory, Date.now());
    return directory;
  } catch (error) {
    const remedy = `set ${PROGRAM_DIR} to a directory of yours where programs may run`;
    process.stderr.write(`mesoctl: cannot unpack itself (${messageOf(error)}): ${remedy}\n`);
    process.exit(NEEDS_MENDING_STATUS);
  }
}

/** Imports `file` through an unpacked helper, because this script can import only Node's built-in modules. */
function run(directory: string, file: string): void {
  const importer = join(directory, 'bin/import.cjs');
  (createRequire(importer)(importer) as (file: string) => void)(file);
}

const programOfParent = process.env[WORKER_OF];
delete process.env[WORKER_OF];
if (programOfParent === undefined) {
  const directory = unpackProgram();
  run(directory, join(directory, 'bin/run.js'));
} else {
  // Give `process.argv` Node's usual layout: executable, script, arguments.
  process.argv.splice(1, 1);
  run(programOfParent, process.argv[1] ?? '');
}
