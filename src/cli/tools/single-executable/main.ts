/**
 * Entry script of the Node single executable application (tools/release/single-executable.mjs). Worker threads, SQLite and the
 * supervisor need real files, so it unpacks the program and runs that copy.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { getAsset, getRawAsset } from 'node:sea';
import { gunzipSync } from 'node:zlib';
import { CONFIG_ERROR_EXIT_STATUS, getErrorMessage } from '../../../base/error.js';
import { restartMasterWithHeapFlags } from '../../../base/system/heap-flags.js';
import { WORKER_ROOT_ENV } from '../../../base/system/node-command.js';
import {
  chooseUnpackRoot,
  type PackedProgramManifest,
  PROGRAM_DIR_ENV_VAR,
  protectFromCleanup,
  removeUnusedBuilds,
  unpackProgramFiles,
} from './program-directory.js';

function unpackProgram(): string {
  const contents: PackedProgramManifest = JSON.parse(getAsset('contents', 'utf8'));
  try {
    const home = chooseUnpackRoot(process.env, process.geteuid?.() === 0);
    const directory = unpackProgramFiles(home, contents, () => gunzipSync(getRawAsset('files')));
    protectFromCleanup(directory);
    removeUnusedBuilds(home, directory, Date.now());
    return directory;
  } catch (error) {
    const remedy = `set ${PROGRAM_DIR_ENV_VAR} to a directory that you own, on a file system without noexec`;
    process.stderr.write(`mesoctl: cannot unpack the executable (${getErrorMessage(error)}): ${remedy}\n`);
    process.exit(CONFIG_ERROR_EXIT_STATUS);
  }
}

/** Imports `file` through an unpacked helper, because this script can import only Node's built-in modules. */
function run(directory: string, file: string): void {
  const importer = join(directory, 'bin/import.cjs');
  (createRequire(importer)(importer) as (file: string) => void)(file);
}

const programOfParent = process.env[WORKER_ROOT_ENV];
delete process.env[WORKER_ROOT_ENV];
if (programOfParent === undefined) {
  restartMasterWithHeapFlags();
  const directory = unpackProgram();
  run(directory, join(directory, 'bin/run.js'));
} else {
  // Give `process.argv` Node's usual layout: executable, script, arguments.
  process.argv.splice(1, 1);
  run(programOfParent, process.argv[1] ?? '');
}
