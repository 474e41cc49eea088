// What all files of a release are put together from, each part made once in the scratch directory.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ARCHITECTURES } from './architectures.mjs';
import { listComponents, writeLicences } from './components.mjs';
import { copyDocuments } from './documents.mjs';
import { fetchPinned } from './pinned.mjs';
import { copy, listFiles, readJson, root, run, write, writeJson } from './shell.mjs';

/** Of what a build leaves in dist/. The code that V8 keeps (`.code`) is for one Node and processor, and never twice the same. */
const NOT_RELEASED = /^(test|supervisor)\/|(^|\/)\.|\.code$|\.d\.ts$/;
const SQLITE_FILES = ['package.json', 'LICENSE', 'lib', 'prebuilds', 'deps/sqlite3/sqlite3.h'];

/**
 * Resolves with
 * - `program`: a directory with what runs on any machine; `documents`: one with what is read, the licences too;
 * - `supervisors`, `nodes`: for each architecture; `sqlite`: that package; `components`: what others wrote.
 */
export async function gatherParts(job, kinds) {
  const { scratch, architectures } = job;
  const hasNode = kinds.some((kind) => kind !== 'npm');
  // That of this machine writes the one file for all.
  const wantedNodes = hasNode ? new Set([...architectures, ...(kinds.includes('file') ? [process.arch] : [])]) : [];
  await run(process.execPath, [join(root, 'tools/build.mjs')], { cwd: root });
  const parts = {
    program: copyProgram(job),
    documents: copyDocuments(join(scratch, 'documents')),
    sqlite: await fetchPinned('better-sqlite3', SQLITE_FILES, scratch),
    supervisors: {},
    nodes: {},
  };
  for (const name of architectures) parts.supervisors[name] = await compileSupervisor(name, scratch);
  for (const name of wantedNodes) parts.nodes[name] = await fetchNode(name, scratch);
  parts.components = await listComponents(job, parts);
  writeLicences(join(parts.documents, 'THIRD-PARTY-LICENSES'), parts.components);
  return parts;
}

function copyProgram({ scratch, version, commit }) {
  const program = join(scratch, 'program');
  for (const name of listFiles(join(root, 'dist')))
    if (!NOT_RELEASED.test(name)) copy(join(root, 'dist', name), join(program, 'dist', name));
  // Git shortens a hash by how many objects a clone has.
  write(join(program, 'dist/commit'), commit.slice(0, 7));
  copy(join(root, 'bin/run.js'), join(program, 'bin/run.js'));
  const { name, description, license, type, oclif } = readJson(join(root, 'package.json'));
  writeJson(join(program, 'package.json'), { name, version, description, license, type, oclif });
  // oclif lists commands in the order in which it happened to find them.
  const commands = Object.entries(readJson(join(root, 'oclif.manifest.json')).commands);
  commands.sort(([one], [other]) => (one < other ? -1 : 1));
  write(join(program, 'oclif.manifest.json'), JSON.stringify({ commands: Object.fromEntries(commands), version }));
  return program;
}

async function compileSupervisor(architecture, scratch) {
  const directory = join(scratch, `supervisor-${architecture}`);
  const env = { CC: ARCHITECTURES[architecture].compiler };
  await run(process.execPath, [join(root, 'src/runtime/supervisor/build.mjs'), directory], { env });
  return directory;
}

/** `sha256`: of the program as nodejs.org has it, before its symbols were taken off. */
async function fetchNode(architecture, scratch) {
  const directory = await fetchPinned(`node-linux-${architecture}`, ['bin/node', 'LICENSE'], scratch);
  const path = join(directory, 'bin/node');
  const sha256 = createHash('sha256').update(readFileSync(path)).digest('hex');
  await run(ARCHITECTURES[architecture].strip, [path]);
  return { path, sha256, licence: join(directory, 'LICENSE') };
}

/** The program with all that it needs on one kind of machine, but for Node. */
export function copyForMachine({ program, supervisors, sqlite }, architecture, to) {
  copy(program, to);
  copy(supervisors[architecture], join(to, 'dist/supervisor', architecture));
  const isForOthers = (path) => /^(darwin|linux|linuxmusl|win32)-/.test(basename(path));
  const module = join(to, 'node_modules/better-sqlite3');
  copy(join(sqlite, 'lib'), join(module, 'lib'), (path) => !isForOthers(path));
  for (const name of ['package.json', `prebuilds/linux-${architecture}.node`])
    copy(join(sqlite, name), join(module, name));
}

/** The same with Node, and bin/mesoctl, which starts it. */
export function copyWithNode(parts, architecture, to) {
  copyForMachine(parts, architecture, to);
  copy(parts.nodes[architecture].path, join(to, 'bin/node'));
  copy(join(root, 'packaging/mesoctl'), join(to, 'bin/mesoctl'));
}
