/** Loading zod and the schemas would slow down commands that only read the cluster. */
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { getOrInsert } from '../../../src/base/get-or-insert.js';
import { projectRoot } from '../../harness/process.mjs';

const COMMANDS = join(projectRoot, 'src/commands');
const READ_ONLY = /\b(backups|claims|events|files|history|list|logs|print|queue|show|usage|watch|whoami|why)\.ts$/;
const STATIC_IMPORT = /^(?:import|export) (?!type )[^;=(]* from '(\.[^']+|zod)'/gm;
const DYNAMIC_IMPORT = /await import\(\s*'(\.[^']+)'/g;
const staticImports = new Map<string, readonly string[]>([['zod', []]]);

function readImports(file: string, pattern: RegExp): readonly string[] {
  return Array.from(readFileSync(file, 'utf8').matchAll(pattern), ([, path = '']) =>
    path === 'zod' ? path : join(dirname(file), path.replace(/js$/, 'ts')),
  );
}

/** Follows the static imports of a command, and of the modules that its `run` loads. */
function loadsZod(command: string): boolean {
  const entry = join(COMMANDS, command);
  const loaded = new Set([entry, ...readImports(entry, DYNAMIC_IMPORT)]);
  for (const file of loaded)
    for (const imported of getOrInsert(staticImports, file, () => readImports(file, STATIC_IMPORT)))
      loaded.add(imported);
  return loaded.has('zod');
}

it('commands that only read do not load zod', () => {
  const commands = readdirSync(COMMANDS, { recursive: true, encoding: 'utf8' }).filter((name) => READ_ONLY.test(name));
  expect(commands).toContain('app/list.ts');
  expect(commands.filter(loadsZod)).toEqual([]);
  expect(loadsZod('app/deploy.ts')).toBe(true);
});
