// Builds the API references of the client libraries into one folder of static pages.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { copy, ReleaseError, write } from '../release/shell.mjs';
import { GENERATORS } from './generators.mjs';
import { findBrokenLinks } from './links.mjs';

export const LANGUAGES = Object.keys(GENERATORS);
/** Identifies the index page of an earlier build, whose folders may be replaced. */
const MARKER = '<meta name="generator" content="mesoctl library-reference">';

/** Reports all missing programs together, before the build starts. */
export function requireGenerators(languages = LANGUAGES) {
  const missing = languages.filter((name) => {
    const [program, ...args] = GENERATORS[name].probe;
    return spawnSync(program, args).status !== 0;
  });
  if (missing.length > 0)
    throw new ReleaseError(
      missing.map((name) => `cannot build the reference for ${name}. ${GENERATORS[name].remedy}`).join('\n'),
    );
}

/** Writes a folder for each of `languages` into `out`, and an index page. Any warning or broken link rejects. */
export async function buildReferences({ out, scratch, version }, languages = LANGUAGES) {
  requireGenerators(languages);
  requireOwnDirectory(out);
  for (const name of languages) {
    const work = join(scratch, `reference-${name}`);
    mkdirSync(work);
    const { generate, ignoredLinks } = GENERATORS[name];
    const pages = await generate(work, version);
    const broken = findBrokenLinks(pages).filter((link) => !ignoredLinks?.test(link));
    if (broken.length > 0) throw new ReleaseError(`the reference for ${name} has broken links:\n${broken.join('\n')}`);
    rmSync(join(out, name), { recursive: true, force: true });
    copy(pages, join(out, name));
    writeIndex(out, version);
  }
}

function requireOwnDirectory(out) {
  if (!existsSync(out) || readdirSync(out).length === 0) return;
  const index = join(out, 'index.html');
  if (!existsSync(index) || !readFileSync(index, 'utf8').includes(MARKER))
    throw new ReleaseError(`cannot write the references: ${out} contains other files. Choose another --out`);
}

function writeIndex(out, version) {
  const built = LANGUAGES.filter((name) => existsSync(join(out, name)));
  const page = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
${MARKER}
<title>mesoctl ${version} client libraries</title>
<style>html { color-scheme: light dark; font: 18px/1.6 system-ui, sans-serif; max-width: 40em; margin: 3em auto; padding: 0 1em }</style>
<h1>mesoctl ${version} client libraries</h1>
<p>Each API reference starts with the client, the scheduler and the executor. For guides, run <code>mesoctl help frameworks/libraries</code>.</p>
<ul>
${built.map((name) => `<li><a href="${name}/index.html">${GENERATORS[name].title}</a></li>`).join('\n')}
</ul>
</html>
`;
  write(join(out, 'index.html'), page);
}
