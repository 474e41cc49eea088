// Builds the web UI from src/views/web into dist/web, with gzip and brotli copies of compressible files. `npm run
// dev:web -- http://localhost:5050` starts a live-reloading development server that proxies to that master.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { brotliCompress, constants, gzip } from 'node:zlib';
import { createElement } from 'react';
import { renderToStaticMarkup } from 'react-dom/server';
import { build, createServer, runnerImport } from 'vite';

const root = join(dirname(fileURLToPath(import.meta.url)), '..');
const outDir = join(root, 'dist/web');

const COMMON = {
  root: join(root, 'src/views/web'),
  base: '/ui/',
  configFile: false,
  envDir: false,
  logLevel: 'warn',
  // Not in node_modules, which several checkouts may share.
  cacheDir: join(root, 'dist/.vite'),
};

const PAGES = ['index.html', 'terminal.html'];

/** Builds the pages and resolves with their input files. */
export async function buildWeb() {
  rmSync(outDir, { recursive: true, force: true });
  // Build the pages separately, duplicating shared code, so that each starts with one script and one stylesheet.
  const outputs = [];
  for (const page of PAGES) outputs.push(...(await buildPage(page)).output);
  finishPages(await renderFirstFrame());
  const names = readdirSync(outDir, { recursive: true }).filter((name) => /\.(js|css|html|svg)$/.test(name));
  await Promise.all(names.map((name) => compress(join(outDir, name))));
  return outputs.flatMap(({ moduleIds = [] }) => moduleIds);
}

function buildPage(name) {
  return build({
    ...COMMON,
    // The master adds a proxy's path prefix only to HTML, so scripts and styles refer to other files by relative URLs.
    experimental: { renderBuiltUrl: (_, { hostType }) => ({ relative: hostType !== 'html' }) },
    build: {
      outDir,
      emptyOutDir: false,
      rolldownOptions: { input: join(COMMON.root, name) },
      target: ['chrome123', 'firefox120', 'safari17.5'],
      // The Content-Security-Policy forbids inline scripts and styles, but allows data: images.
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      // The code editor has about 650 kB, and is loaded on demand.
      chunkSizeWarningLimit: 700,
    },
  });
}

/** Prerenders the page shell, so that the first paint needs no script. */
async function renderFirstFrame() {
  const { module } = await runnerImport(join(COMMON.root, 'shell/first-frame.tsx'), COMMON);
  return renderToStaticMarkup(createElement(module.AppShellSkeleton));
}

/**
 * Inserts the prerendered shell, and gives first.js a content hash so that browsers can cache it like Vite's other
 * assets.
 */
function finishPages(frame) {
  const script = readFileSync(join(outDir, 'first.js'));
  const name = `assets/first-${createHash('sha256').update(script).digest('base64url').slice(0, 8)}.js`;
  writeFileSync(join(outDir, name), script);
  rmSync(join(outDir, 'first.js'));
  for (const page of PAGES.map((file) => join(outDir, file))) {
    const html = readFileSync(page, 'utf8').replace('/ui/first.js', `/ui/${name}`);
    writeFileSync(
      page,
      html.replace('<div id="app"></div>', () => `<div id="app">${frame}</div>`),
    );
  }
}

async function compress(path) {
  const text = readFileSync(path);
  const params = { [constants.BROTLI_PARAM_SIZE_HINT]: text.length };
  const copies = { gz: promisify(gzip)(text, { level: 9 }), br: promisify(brotliCompress)(text, { params }) };
  for (const [ending, copy] of Object.entries(copies)) {
    const packed = await copy;
    if (packed.length < 0.9 * text.length) writeFileSync(`${path}.${ending}`, packed);
  }
}

async function serve(master) {
  const server = await createServer({
    ...COMMON,
    logLevel: 'info',
    server: { host: 'localhost', proxy: { '^/(?!ui/(?!socket|download))': { target: master, ws: true } } },
  });
  await server.listen();
  server.printUrls();
}

if (import.meta.url === pathToFileURL(process.argv[1] ?? '').href) {
  const [master] = process.argv.slice(2);
  if (master === undefined) await buildWeb();
  else await serve(master);
}
