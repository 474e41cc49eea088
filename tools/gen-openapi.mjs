// Generates docs/schemas/openapi.json from the route table of the native API. `--check` only compares.
// Run by: npm run openapi
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { buildOpenApi } from '../src/services/http/native/openapi.ts';
import { NATIVE_ROUTES } from '../src/services/http/native/routes.ts';

const file = new URL('../docs/schemas/openapi.json', import.meta.url);
const text = `${JSON.stringify(buildOpenApi(NATIVE_ROUTES), undefined, 2)}\n`;

if (!process.argv.includes('--check')) writeFileSync(file, text);
else if (!existsSync(file) || readFileSync(file, 'utf8') !== text) {
  console.error('docs/schemas/openapi.json is out of date. Run: npm run openapi');
  process.exitCode = 1;
}
