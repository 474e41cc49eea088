/** Runs the linter, with the project's rules, on files that read the clock or the system's randomness. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { projectRoot } from '../../harness/process.mjs';

const CORES = ['daemon/agent/core', 'daemon/master/core', 'offers', 'raft/core', 'services/core', 'services/jobs'];
const SHELLS = ['base/system', 'services/shell'];

it.each(['Date.now()', 'Math.random()'])('rejects %s in every core, and in no shell', (call) => {
  const root = mkdtempSync(join(tmpdir(), 'mesoctl-purity-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const fileOf = (folder: string) => `src/${folder}/nested/planted.ts`;
  for (const path of [...CORES, ...SHELLS].map((folder) => join(root, fileOf(folder)))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `export const value = ${call};\n`);
  }
  // These rules need no types.
  const { options: _typeOptions, ...config } = JSON.parse(readFileSync(join(projectRoot, '.oxlintrc.json'), 'utf8'));
  writeFileSync(join(root, '.oxlintrc.json'), JSON.stringify(config));
  const linter = join(projectRoot, 'node_modules/.bin/oxlint');
  const { stdout } = spawnSync(linter, ['--format', 'json', 'src'], { cwd: root, encoding: 'utf8' });
  const { diagnostics } = JSON.parse(stdout) as { diagnostics: readonly { filename: string }[] };
  expect(diagnostics.map(({ filename }) => filename).sort()).toEqual(CORES.map(fileOf));
});
