// `npm run library-reference [-- --out DIR] [LANGUAGE...]`: builds the API references of the client libraries.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildReferences, LANGUAGES } from './library-reference/build.mjs';
import { ReleaseError, readJson, root } from './release/shell.mjs';

const USAGE = `npm run library-reference -- [--out DIR] [${LANGUAGES.join(' ')}]`;

function readOptions() {
  let parsed;
  try {
    parsed = parseArgs({ options: { out: { type: 'string' } }, allowPositionals: true });
  } catch (error) {
    throw new ReleaseError(`${error.message}\n${USAGE}`);
  }
  const { values, positionals } = parsed;
  const unknown = positionals.find((name) => !LANGUAGES.includes(name));
  if (unknown !== undefined) throw new ReleaseError(`unknown language "${unknown}"\n${USAGE}`);
  return {
    out: resolve(values.out ?? join(root, 'library-reference')),
    languages: LANGUAGES.filter((name) => positionals.length === 0 || positionals.includes(name)),
  };
}

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-reference-'));
process.on('exit', () => rmSync(scratch, { recursive: true, force: true }));
process.on('SIGINT', () => process.exit(130));
process.on('SIGTERM', () => process.exit(143));
try {
  const { out, languages } = readOptions();
  await buildReferences({ out, scratch, version: readJson(join(root, 'package.json')).version }, languages);
  console.log(join(out, 'index.html'));
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(`library-reference: ${error.message}`);
  process.exitCode = 1;
}
