// Prepares the parts shared by all release artifacts, once, in the scratch directory.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ARCHITECTURES } from './architectures.mjs';
import { listComponents, writeLicences } from './components.mjs';
import { copyDocuments } from './documents.mjs';
import { fetchPinned } from './pinned.mjs';
import { copy, listFiles, readJson, root, run, write, writeJson } from './shell.mjs';

/** Files in dist/ to exclude. Among the hidden ones is the V8 code cache, which is not reproducible. */
const NOT_RELEASED = /^(test|supervisor)\/|(^|\/)\.|\.d\.ts$/;

/**
 * Resolves with:
 * - `program`: the directory of architecture-independent files.
 * - `documents`: the directory of documentation and licences.
 * - `supervisors`, `nodes`: binaries by architecture.
 * - `sqlite`: the better-sqlite3 package.
 * - `components`: the third-party components.
 */
export async function gatherParts(job, kinds) {
  const { scratch, architectures } = job;
  const hasNode = kinds.some((kind) => !['npm', 'libraries', 'reference'].includes(kind));
  // The host's Node binary builds the single executable for every architecture.
  const wantedNodes = hasNode ? new Set([...architectures, ...(kinds.includes('file') ? [process.arch] : [])]) : [];
  await run(process.execPath, [join(root, 'tools/build.mjs')], { cwd: root });
  const parts = {
    program: copyProgram(job),
    documents: copyDocuments(join(scratch, 'documents')),
    sqlite: join(root, 'node_modules/better-sqlite3'),
    supervisors: {},
    nodes: {},
  };
  for (const name of architectures) parts.supervisors[name] = await compileSupervisor(name, scratch);
  for (const name of wantedNodes) parts.nodes[name] = await fetchNode(name, scratch);
  parts.components = await listComponents(job, parts);
  const heading = 'Third-party software included in mesoctl. The npm package does not include Node.';
  writeLicences(join(parts.documents, 'THIRD-PARTY-LICENSES'), heading, parts.components);
  return parts;
}

function copyProgram({ scratch, version, commit }) {
  const program = join(scratch, 'program');
  for (const name of listFiles(join(root, 'dist')))
    if (!NOT_RELEASED.test(name)) copy(join(root, 'dist', name), join(program, 'dist', name));
  // Use a fixed length, because Git's abbreviation depends on the clone's object count.
  write(join(program, 'dist/commit'), commit.slice(0, 7));
  for (const file of ['bin/package.json', 'bin/run.js', 'bin/heap-flags.sh'])
    copy(join(root, file), join(program, file));
  const { name, description, license, type, oclif } = readJson(join(root, 'package.json'));
  writeJson(join(program, 'package.json'), { name, version, description, license, type, oclif });
  // Sort for reproducibility, because oclif lists commands in discovery order.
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

/** Fetches and strips the Node binary. `sha256` is the hash before stripping, which matches nodejs.org. */
async function fetchNode(architecture, scratch) {
  const directory = await fetchPinned(`node-linux-${architecture}`, ['bin/node', 'LICENSE'], scratch);
  const path = join(directory, 'bin/node');
  const sha256 = createHash('sha256').update(readFileSync(path)).digest('hex');
  await run(ARCHITECTURES[architecture].strip, [path]);
  return { path, sha256, licence: join(directory, 'LICENSE') };
}

/** Copies the program and its native parts for one architecture, without Node. */
export function copyForMachine({ program, supervisors, sqlite }, architecture, to) {
  copy(program, to);
  copy(supervisors[architecture], join(to, 'dist/supervisor', architecture));
  const isForOthers = (path) => /^(darwin|linux|linuxmusl|win32)-/.test(basename(path));
  const module = join(to, 'node_modules/better-sqlite3');
  copy(join(sqlite, 'lib'), join(module, 'lib'), (path) => !isForOthers(path));
  for (const name of ['package.json', `prebuilds/linux-${architecture}.node`])
    copy(join(sqlite, name), join(module, name));
}

/** Like `copyForMachine`, plus Node and the bin/mesoctl launcher. */
export function copyWithNode(parts, architecture, to) {
  copyForMachine(parts, architecture, to);
  copy(parts.nodes[architecture].path, join(to, 'bin/node'));
  copy(join(root, 'packaging/mesoctl'), join(to, 'bin/mesoctl'));
}
