// Builds docs/ into dist/manual: the site that masters serve under /ui/manual/, and the text that `mesoctl help TOPIC` prints.
import { copyFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { assignAnchors, renderPage, renderSearchPage } from './html.mjs';
import { readManual, sitePathOf, topicOf } from './pages.mjs';
import { renderText, sectionsOf } from './text.mjs';

const root = join(import.meta.dirname, '../..');
/** Smaller files are not worth a compressed copy in the packages. */
const MIN_COMPRESSED_BYTES = 50_000;

/** Resolves with the input files of the site's script, whose licences a release must ship. */
export async function buildManual(outDir = join(root, 'dist/manual'), sourceDir = root) {
  const pathOf = (name) => {
    mkdirSync(dirname(join(outDir, name)), { recursive: true });
    return join(outDir, name);
  };
  const write = (name, text) => {
    writeFileSync(pathOf(name), text);
    if (text.length >= MIN_COMPRESSED_BYTES && !name.endsWith('.txt'))
      writeFileSync(pathOf(`${name}.gz`), gzipSync(text));
  };
  rmSync(outDir, { recursive: true, force: true });
  const { files, pages, parts } = readManual(sourceDir);
  for (const page of pages.values()) {
    assignAnchors(page);
    write(sitePathOf(page.source), renderPage(page, parts));
    const topic = topicOf(page.source);
    if (topic !== undefined) write(`${topic}.txt`, renderText(page));
  }
  for (const file of files) copyFileSync(join(sourceDir, file), pathOf(sitePathOf(file)));

  const listed = parts.flatMap(({ entries, title }) =>
    entries.map(({ source }) => ({ part: title, page: pages.get(source) })),
  );
  const sections = listed.flatMap(({ page, part }) => sectionsOf(page, part));
  write('search.html', renderSearchPage(parts));
  write('search-index.js', `globalThis.manualSections = JSON.parse(${JSON.stringify(JSON.stringify(sections))});\n`);
  const topics = listed
    .map(({ page }) => ({
      name: topicOf(page.source),
      title: page.title,
      headings: page.tokens.filter(({ type }) => type === 'heading').map(({ text }) => text),
    }))
    .filter(({ name }) => name);
  const moved = JSON.parse(readFileSync(join(import.meta.dirname, 'moved-pages.json'), 'utf8'));
  write('topics.json', JSON.stringify({ topics, moved }));

  copyFileSync(join(root, 'src/views/web/public/icon.svg'), pathOf('icon.svg'));
  const entryPoints = ['search.ts', 'manual.css'].map((name) => join(root, 'src/views/web/manual', name));
  const { metafile } = await build({
    entryPoints,
    outdir: outDir,
    bundle: true,
    minify: true,
    metafile: true,
    target: 'es2022',
  });
  return Object.keys(metafile.inputs);
}
