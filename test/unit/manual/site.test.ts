/** The built manual: its HTML, its search, and the text that `mesoctl help` prints. */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { globSync } from 'tinyglobby';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXIT_STATUS_OF_ERROR } from '../../../src/base/error.js';
import { findManualText } from '../../../src/cli/help-manual.js';
import { formatFailure } from '../../../src/cli/shared/errors/failure.js';
import { createSearch } from '../../../src/views/web/manual/section-search.js';
import { buildManual } from '../../../tools/manual/build.mjs';
import { writeFiles } from '../../harness/builders.js';

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-manual-'));
const site = join(scratch, 'site');
const read = (path: string, dir = site) => readFileSync(join(dir, path), 'utf8');
const help = (word: string) => findManualText(word, site);

beforeAll(() => buildManual(site));
afterAll(() => rmSync(scratch, { recursive: true }));

test('every link of the site leads to one of its files and headings, and no page loads from another host', () => {
  const pages = new Map(globSync('**/*.html', { cwd: site }).map((path) => [path, read(path)]));
  const broken = [...pages].flatMap(([path, html]) =>
    [...html.matchAll(/<(a|img|link|script) [^>]*?(?:href|src)="([^"#]*)(?:#([^"]*))?"/g)].flatMap(
      ([, tag, url = '', anchor]) => {
        if (/^\w+:/.test(url)) return tag === 'a' ? [] : `${path}: ${url}`;
        const target = url === '' ? path : join(dirname(path), url);
        const isFound = anchor
          ? pages.get(target)?.includes(` id="${anchor}"`)
          : pages.has(target) || existsSync(join(site, target));
        return isFound ? [] : `${path}: ${url}#${anchor}`;
      },
    ),
  );
  expect(pages.size).toBeGreaterThan(100);
  expect(broken).toEqual([]);
});

test('the search finds a task, a topic and an error code', () => {
  const search = createSearch(runInNewContext(read('search-index.js')));
  const pagesFor = (query: string, limit: number) =>
    search(query, limit).map(({ section }) => section.url.split('#')[0]);
  expect(pagesFor('rollback', 3)).toContain('apps/update.html');
  expect(pagesFor('GPU', 5)).toContain('batch/gpus-and-gangs.html');
  for (const code of ['TLS_UNKNOWN_CA', 'NO_LEADER']) expect(pagesFor(code, 1)).toEqual(['reference/errors.html']);
  expect(search('gang', 1)[0]?.excerpt[1]).toMatch(/^gang/i);
  expect([search('', 5), search('xyzzy (', 5)]).toEqual([[], []]);
});

test('markup in a page stays text, and the instructions for its test are not shown', async () => {
  const page = '# A <b>\n\n<script>x</script>\n\n<!-- until: x -->\n```console\n$ echo "<i>"\n<i>\n```\n';
  const name = 'a.md';
  writeFiles(join(scratch, 'source/docs'), { 'index.md': `# M\n## Part\n- [A](${name})\n`, [name]: page });
  const small = join(scratch, 'small');
  await buildManual(small, join(scratch, 'source'));
  expect(read('a.html', small)).not.toMatch(/<script|<i>|A <b>|until/);
  expect(read('a.html', small)).toContain('<b>echo &quot;&lt;i&gt;&quot;</b>\n<samp>&lt;i&gt;</samp>');
  expect(read('a.txt', small)).toContain('    $ echo "<i>"\n    <i>\n');
});

test('help prints a page by its topic, by the end of its topic, or by its file name in earlier releases', () => {
  const page = help('operate/firewalls');
  expect(page).toMatch(/^.+\n=+\n[\s\S]*\/ui\/manual\/operate\/firewalls\.html/);
  expect(help('firewalls')).toBe(page);
  expect(help('secrets')).toBe(help('apps/secrets'));
  expect(help('reference/secrets')).not.toBe(help('apps/secrets'));
  expect(help(`docs/${'high-availability'}.md#backup-and-restore`)).toBe(help('operate/masters'));
  expect(help('manual')).toContain('[start/ten-minutes]');
});

test('help lists the pages whose titles or headings have some words, and finds nothing for other words or paths', () => {
  expect(help('GPU')).toMatch(/^ {2}mesoctl help batch\/gpus-and-gangs /m);
  for (const words of ['rollback', 'roll back']) expect(help(words)).toMatch(/^ {2}mesoctl help apps\/update /m);
  expect(help('uninstall')).toMatch(/^ {2}mesoctl help start\/install /m);
  expect(help('no_leader')).toBe(help('NO_LEADER'));
  for (const word of ['tsk', 'constructor', '../topics', '', '.md']) expect(help(word), word).toBeUndefined();
});

test('an error in a terminal names the help for its code, which explains that code alone', () => {
  const failure = { code: 'NO_LEADER', message: 'no leader', details: {}, suggestions: [], exitStatus: 5 };
  expect(formatFailure(failure, { debug: false, isTerminal: true })).toMatch(
    /NO_LEADER 5\nHelp: mesoctl help NO_LEADER\n$/,
  );
  expect(formatFailure(failure, { debug: false, isTerminal: false })).toMatch(/NO_LEADER 5\n$/);
  for (const code of [...Object.keys(EXIT_STATUS_OF_ERROR), 'USAGE'])
    expect(help(code)?.match(/^`[A-Z_]+`\n +Exit status: /gm), code).toEqual([`\`${code}\`\n    Exit status: `]);
});
