// `npm run test:node -- FOLDER [TEST...]`: the unit tier on another version of Node, whose `bin/node` is in FOLDER. Works on a copy in a scratch
// folder, with another better-sqlite3: the one that releases carry, which is compiled already. A Node that is too old for it gets that of the
// checkout, built anew with the headers in FOLDER (`include/node`).
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { fetchPinned } from './release/pinned.mjs';
import { readJson, root } from './release/shell.mjs';

/** That of a checkout is built for the version of Node that installed it. What else is native speaks Node-API, which all versions have. */
const SQLITE = 'better-sqlite3';
/** Node has it since 22.14. Without it the SQLite of releases ends with a segmentation fault. */
const NODE_API_OF_RELEASES = 10;

function refuse(what) {
  console.error(`usage: npm run test:node -- FOLDER [TEST...]: FOLDER holds ${what} of another Node`);
  process.exit(2);
}

const [folder, ...tests] = process.argv.slice(2);
if (folder === undefined || !existsSync(join(folder, 'bin/node'))) refuse('bin/node');
const home = resolve(folder);
const versions = JSON.parse(execFileSync(join(home, 'bin/node'), ['-p', 'JSON.stringify(process.versions)']));
const isAsReleased = Number(versions.napi) >= NODE_API_OF_RELEASES;
if (!isAsReleased && !existsSync(join(home, 'include/node/node.h'))) refuse('bin/node and include/node');

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-other-node-'));
const sqlite = join(scratch, 'node_modules', SQLITE);
const env = { ...process.env, PATH: `${join(home, 'bin')}${delimiter}${process.env.PATH}` };

function copyProject() {
  // Programs that other tests have compiled may go while they are copied.
  const filter = (path) => path !== join(root, 'dist/test');
  for (const name of readdirSync(root))
    if (name !== 'node_modules')
      cpSync(join(root, name), join(scratch, name), { recursive: true, verbatimSymlinks: true, filter });
  mkdirSync(join(scratch, 'node_modules'));
  for (const name of readdirSync(join(root, 'node_modules')))
    if (name !== SQLITE) symlinkSync(join(root, 'node_modules', name), join(scratch, 'node_modules', name));
}

async function takeReleasedSqlite() {
  renameSync(await fetchPinned(SQLITE, ['package.json', 'lib', 'prebuilds'], scratch), sqlite);
}

function rebuildSqlite() {
  cpSync(join(root, 'node_modules', SQLITE), sqlite, { recursive: true });
  // -O0: built sooner, and fast enough for tests.
  const building = { ...env, npm_config_nodedir: home, CFLAGS: '-O0', CXXFLAGS: '-O0' };
  execFileSync('npm', ['rebuild', SQLITE], { cwd: scratch, env: building, stdio: 'inherit' });
}

try {
  copyProject();
  if (isAsReleased) await takeReleasedSqlite();
  else rebuildSqlite();
  console.log(`Node ${versions.node}, ${SQLITE} ${readJson(join(sqlite, 'package.json')).version}`);
  const args = ['tools/test.mjs', ...(tests.length > 0 ? tests : ['test/unit'])];
  process.exitCode = spawnSync('node', args, { cwd: scratch, env, stdio: 'inherit' }).status ?? 1;
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
