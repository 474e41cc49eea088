/** Runs the example of two frameworks in the guide to top, in a terminal and in a pipe. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { test } from 'vitest';
import { mesoctlPath, projectRoot } from '../harness/process.mjs';
import { PtyProgram } from '../harness/pty.js';

const DEADLINE_MS = 240_000;
const guide = readFileSync(join(projectRoot, 'docs/operate/top.md'), 'utf8');
const [, words = ''] = /^npx mesoctl (dev .*fair-sharing\.mjs)$/m.exec(guide) ?? [];
const args = [mesoctlPath, ...words.split(' ')];
const options = { concurrent: true, timeout: 2 * DEADLINE_MS };

test('top shows the outcomes of offers, and both shares reach the fair share', options, async ({ expect }) => {
  const top = new PtyProgram({ command: process.execPath, args, cwd: projectRoot });
  try {
    await top.waitForText('declined', DEADLINE_MS);
    const converged = /early +(45|50)\.0% +50\.0% .*\n +late +50\.0% +50\.0% [\s\S]* late .* launched \d/;
    await top.waitFor('equal shares', (screen) => converged.test(screen), DEADLINE_MS);
  } finally {
    top.type('q');
  }
  expect((await top.exited).code).toBe(0);
});

test('without a terminal, it prints the shares until the second framework has half', options, async ({ expect }) => {
  const { stdout } = await execa(process.execPath, args, { cwd: projectRoot, timeout: DEADLINE_MS });
  expect(stdout).toMatch(/^early 100%[\s\S]*late [5-9]\d%$/);
});
