// Generates the types and route methods of the libraries in clients/. `--check` only compares.
// Run by: npm run clients
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { generate as cpp } from './clients/cpp.mjs';
import { generate as java } from './clients/java.mjs';
import { buildModel } from './clients/model.mjs';
import { generate as python } from './clients/python.mjs';

/** Each one takes the model, and returns the text of its files by path. */
const GENERATORS = [python, java, cpp];

const model = buildModel();
for (const [path, text] of GENERATORS.flatMap((generate) => Object.entries(generate(model)))) {
  const file = new URL(`../${path}`, import.meta.url);
  if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
  if (process.argv.includes('--check')) {
    console.error(`${path} is out of date. Run: npm run clients`);
    process.exitCode = 1;
  } else {
    mkdirSync(new URL('.', file), { recursive: true });
    writeFileSync(file, text);
  }
}
