// `npm run release [-- FLAGS]`: builds all release artifacts from the current commit. The output is reproducible with
// the same Debian and Node versions. See packaging/README.md.
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { requireGenerators } from './library-reference/build.mjs';
import { ARCHITECTURES, requireTools } from './release/architectures.mjs';
import { makeArchive, makeReferenceArchive } from './release/archive.mjs';
import { makeDeb } from './release/deb.mjs';
import { identify } from './release/identity.mjs';
import { makeLibraries } from './release/libraries.mjs';
import { makeNpmPackage } from './release/npm-package.mjs';
import { gatherParts } from './release/parts.mjs';
import { writeSbom } from './release/sbom.mjs';
import { ReleaseError, root } from './release/shell.mjs';
import { makeSingleExecutable } from './release/single-executable.mjs';

const USAGE = `npm run release -- [--out DIR] [--only npm,libraries,reference,deb,file,archive] [--arch x64,arm64] [--quick]
  --quick  test build: uses minimal compression and allows uncommitted changes`;
const FOR_EACH_ARCHITECTURE = { deb: makeDeb, file: makeSingleExecutable, archive: makeArchive };
const KINDS = ['npm', 'libraries', 'reference', ...Object.keys(FOR_EACH_ARCHITECTURE)];
/** Matches artifacts of an earlier release, which may be deleted. */
const OURS = /^((dask_)?mesoctl(-client|-spark|_openmpi)?[-_]\d.*|SHA256SUMS.*)$/;

function readOptions() {
  const options = { out: { type: 'string' }, only: { type: 'string' }, arch: { type: 'string' } };
  let values;
  try {
    ({ values } = parseArgs({ options: { ...options, quick: { type: 'boolean', default: false } } }));
  } catch (error) {
    throw new ReleaseError(`${error.message}\n${USAGE}`);
  }
  return {
    out: resolve(values.out ?? join(root, 'release')),
    kinds: choose(values.only, KINDS),
    architectures: choose(values.arch, Object.keys(ARCHITECTURES)),
    isQuick: values.quick,
  };
}

function choose(list, all) {
  const chosen = list?.split(',') ?? all;
  const unknown = chosen.find((name) => !all.includes(name));
  if (unknown !== undefined)
    throw new ReleaseError(`unknown value "${unknown}"; expected one of ${all.join(', ')}\n${USAGE}`);
  return all.filter((name) => chosen.includes(name));
}

function empty(out) {
  mkdirSync(out, { recursive: true });
  const names = readdirSync(out);
  const foreign = names.find((name) => !OURS.test(name));
  if (foreign !== undefined)
    throw new ReleaseError(
      `cannot clear the output directory: ${join(out, foreign)} is not a release artifact. Choose another --out`,
    );
  for (const name of names) rmSync(join(out, name));
}

function writeSums(out) {
  const names = readdirSync(out).sort();
  const hashOf = (name) =>
    createHash('sha256')
      .update(readFileSync(join(out, name)))
      .digest('hex');
  writeFileSync(join(out, 'SHA256SUMS'), names.map((name) => `${hashOf(name)}  ${name}\n`).join(''));
  for (const name of [...names, 'SHA256SUMS'])
    console.log(`${(statSync(join(out, name)).size / 1e6).toFixed(1).padStart(6)} MB  ${join(out, name)}`);
}

async function release(scratch) {
  const { out, kinds, architectures, isQuick } = readOptions();
  const identity = identify({ mayBeDirty: isQuick });
  requireTools(architectures, kinds);
  if (kinds.includes('reference')) requireGenerators();
  empty(out);
  process.umask(0o022);
  const job = { ...identity, out, scratch, architectures, isQuick };
  const parts = await gatherParts(job, kinds);
  if (kinds.includes('npm')) await makeNpmPackage(job, parts);
  if (kinds.includes('libraries')) await makeLibraries(job);
  if (kinds.includes('reference')) await makeReferenceArchive(job);
  for (const [kind, make] of Object.entries(FOR_EACH_ARCHITECTURE))
    if (kinds.includes(kind)) for (const architecture of architectures) await make(job, parts, architecture);
  writeSbom(job, parts);
  writeSums(out);
}

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-release-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
for (const [signal, status] of [
  ['SIGINT', 130],
  ['SIGTERM', 143],
])
  process.on(signal, () => process.exit(status));
try {
  await release(scratch);
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(`release: ${error.message}`);
  process.exitCode = 1;
}
