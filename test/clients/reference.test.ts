/** Builds the API references. Their command fails at any warning, broken link or undocumented public name. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test, vi } from 'vitest';
import { findBrokenLinks } from '../../tools/library-reference/links.mjs';
import { projectRoot } from '../harness/process.mjs';
import { installPython } from '../harness/python.js';
import { BUILD_TIMEOUT_MS, LIBRARIES } from './libraries.js';

vi.setConfig({ testTimeout: BUILD_TIMEOUT_MS });

/** The landing page of each library, and the texts of its links to the calls that a framework's author looks for. */
const LANDING_PAGES: Record<string, readonly [string, ...string[]]> = {
  python: ['mesoctl.html', 'Executor', 'scheduler.kill(task_id)', 'scheduler.message(agent_id, executor_id, data)'],
  java: ['index.html', 'ExecutorDriver', 'scheduler.kill(taskId)', 'scheduler.message(agentId, executorId, data)'],
  cpp: ['index.html', 'Executor', 'scheduler.kill(task_id)', 'scheduler.message(message)'],
  typescript: ['index.html', 'Executor', 'scheduler.kill(taskId)', 'scheduler.message(agentId, executorId, data)'],
};

function createDirectory(): string {
  const directory = mkdtempSync(join(tmpdir(), 'mesoctl-pages-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  return directory;
}

async function build(out: string, language: string) {
  const env = {
    PATH: `${dirname(await installPython())}${delimiter}${process.env.PATH}`,
    // The test runner removes this variable, so npm uses the system's CA store to verify a registry mirror.
    NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt',
  };
  return execa(process.execPath, [join(projectRoot, 'tools/library-reference.mjs'), '--out', out, language], { env });
}

test.each(LIBRARIES)('the reference for %s builds, and leads to the client and the drivers', async (language) => {
  const out = createDirectory();
  await build(out, language);
  expect(readFileSync(join(out, 'index.html'), 'utf8')).toContain(`href="${language}/index.html"`);
  const [page, ...texts] = LANDING_PAGES[language];
  const links = readFileSync(join(out, language, page), 'utf8').match(/<a [^>]*href.*?<\/a>/gs) ?? [];
  expect(links.map((link) => link.replace(/<[^>]*>/g, '').trim())).toEqual(
    expect.arrayContaining(['Client', 'Scheduler', ...texts]),
  );
});

test('the command refuses a folder with other files, and leaves them', async () => {
  const out = createDirectory();
  writeFileSync(join(out, 'index.html'), 'another site');
  await expect(build(out, 'cpp')).rejects.toThrow('Choose another --out');
  expect([readdirSync(out), readFileSync(join(out, 'index.html'), 'utf8')]).toEqual([['index.html'], 'another site']);
});

test('the link check finds a missing page and a missing anchor', () => {
  const pages = createDirectory();
  const links = ['b.html#%3Cinit%3E', 'https://example.com/a', '#', 'b.html#absent', 'c.html'];
  writeFileSync(join(pages, 'a.html'), links.map((link) => `<a href="${link}">text</a>`).join(''));
  writeFileSync(join(pages, 'b.html'), '<p id="&lt;init&gt;">');
  expect(findBrokenLinks(pages)).toEqual(['a.html: b.html#absent', 'a.html: c.html']);
});
