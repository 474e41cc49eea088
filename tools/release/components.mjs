// Lists the third-party components of a release. Packages are those that were actually bundled, regardless of
// package.json: the web UI's React and xterm.js are included, and unused dependencies are not.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ARCHITECTURES } from './architectures.mjs';
import { PINNED } from './pinned.mjs';
import { ReleaseError, readJson, root, run, write } from './shell.mjs';

const LICENCE_FILE = /^(licen[cs]e|copying|notice)\b/i;
/** Licences that require only attribution. Review any other licence before adding it. */
const PERMISSIVE = /^(MIT|ISC|BSD-[23]-Clause|0BSD|Apache-2\.0|BlueOak-1\.0\.0|\(MIT OR [^)]+\))$/;

function describePackage(directory) {
  const { name, version, license, author } = readJson(join(directory, 'package.json'));
  if (!PERMISSIVE.test(license ?? ''))
    throw new ReleaseError(
      `${name} has the licence ${license}: if it may be shipped, add it to tools/release/components.mjs`,
    );
  const texts = readdirSync(directory)
    .filter((file) => LICENCE_FILE.test(file))
    .sort()
    .map((file) => readFileSync(join(directory, file), 'utf8').trim());
  const text =
    texts.join('\n\n') ||
    `By ${author?.name ?? author ?? 'its authors'}. The package declares its licence but does not include the text.`;
  return { name, version, licence: license, purl: `pkg:npm/${name.replace('@', '%40')}@${version}`, text };
}

/** Describes the packages that the build has bundled into `directory`. */
export function describeBundled(directory) {
  return readJson(join(directory, '.bundled.json')).map((folder) => describePackage(join(root, folder)));
}

function describeSqlite(sqlite) {
  const [, version] = /#define SQLITE_VERSION +"(.+)"/.exec(
    readFileSync(join(sqlite, 'deps/sqlite3/sqlite3.h'), 'utf8'),
  );
  const text = 'In the public domain.';
  return { name: 'sqlite', version, licence: 'blessing', purl: `pkg:generic/sqlite@${version}`, text };
}

function describeNode(architecture, { sha256, licence }) {
  const { version } = PINNED[`node-linux-${architecture}`];
  const purl = `pkg:generic/node@${version}?arch=${architecture}`;
  return { name: 'node', version, licence: 'MIT', purl, sha256, text: readFileSync(licence, 'utf8').trim() };
}

async function describeLibc(architecture) {
  const input = '#include <features.h>\n__GLIBC__ __GLIBC_MINOR__\n';
  const printed = await run(ARCHITECTURES[architecture].compiler, ['-E', '-P', '-'], { input });
  const version = printed.trim().split('\n').at(-1).replace(' ', '.');
  const text = [
    'Linked statically into mesoctl-supervisor. To relink with another version, compile src/runtime/supervisor from the mesoctl sources.',
    readFileSync('/usr/share/common-licenses/LGPL-2.1', 'utf8').trim(),
  ].join('\n\n');
  return { name: 'glibc', version, licence: 'LGPL-2.1-or-later', purl: `pkg:generic/glibc@${version}`, text };
}

/** Returns the sorted, unique components as `{ name, version, licence, purl, text, sha256? }`. */
export async function listComponents({ architectures }, { sqlite, nodes }) {
  const all = [
    ...describeBundled(join(root, 'dist')),
    describePackage(sqlite),
    describeSqlite(sqlite),
    ...architectures.flatMap((name) => (nodes[name] === undefined ? [] : describeNode(name, nodes[name]))),
    ...(await Promise.all(architectures.map(describeLibc))),
  ];
  const byPurl = new Map(all.map((component) => [component.purl, component]));
  return [...byPurl.keys()].sort().map((purl) => byPurl.get(purl));
}

export function writeLicences(path, heading, components) {
  const sections = components.map(
    ({ name, version, licence, text }) => `== ${name} ${version} (${licence})\n\n${text}\n`,
  );
  write(path, [`${heading}\n`, ...new Set(sections)].join('\n'));
}
