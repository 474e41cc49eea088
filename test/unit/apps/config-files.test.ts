/** `from:` in definition files, and the plan and diff of an app's files. */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { diffLines } from '../../../src/base/text/line-diff.js';
import { definitionsOf, readDefinitionSources } from '../../../src/cli/shared/files/definition-files.js';
import { formatJsonOrYaml } from '../../../src/cli/shared/output/output-format.js';
import { fileEncodingWarnings, formatFileDiff } from '../../../src/services/api/messages/describe-files.js';
import type { PlannedApp } from '../../../src/services/plan/plan-state.js';
import type { AppSpec } from '../../../src/services/spec/app-spec.js';
import { fileSection } from '../../../src/views/fields/details/files.js';
import { reportOf } from './fixtures.js';
import { planOf } from './plan-fixture.js';

const APP = 'id: web\ncmd: ./serve\n';
let root: string;

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'mesoctl-config-files-'));
});
afterEach(() => rmSync(root, { recursive: true }));

function write(name: string, content: string | Uint8Array): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

function read(text: string) {
  return readDefinitionSources([write('web.yaml', text)]).then((sources) => definitionsOf(sources, () => undefined));
}

async function plan(text: string, spec?: AppSpec) {
  const [found] = await read(text);
  return planOf(JSON.parse(JSON.stringify(found?.source.value)), {
    app: spec && { ...reportOf({}), spec },
  }) as PlannedApp;
}

describe('from', () => {
  test('reads a directory recursively, follows links, and lets a more specific entry win', async () => {
    write('conf/.hidden', '');
    write('conf/key', 'placeholder');
    write('conf/sub/logo', Uint8Array.of(0, 255));
    symlinkSync(write('elsewhere', 'a\r\n'), join(root, 'conf/link'));
    const { spec } = await plan(`${APP}files:\n  etc/key: {secret: key}\n  etc/: {from: ./conf, mode: 0440}`);
    expect(spec.files).toEqual({
      'etc/.hidden': { content: '', mode: '0440' },
      'etc/key': { secret: 'key' },
      'etc/link': { content: 'a\r\n', mode: '0440' },
      'etc/sub/logo': { content: 'AP8=', encoding: 'base64', mode: '0440' },
    });
  });

  test('applies to groups, pods and jobs', async () => {
    write('a', 'INLINED');
    const files = { a: { from: 'a' } };
    const container = { name: 'c', resources: { cpus: 1, mem: 32 }, exec: { command: { shell: 'true' } }, files };
    const group = {
      id: 'shop',
      apps: [{ id: 'web', cmd: 'true', files }],
      pods: [{ id: 'pod', containers: [container] }],
    };
    const found = await read(JSON.stringify([group, { id: 'job', run: { cmd: 'true', files } }]));
    expect(found.map(({ json }) => JSON.stringify(json).includes('INLINED'))).toEqual([true, true, true]);
  });

  test.each<[string, string, () => unknown]>([
    ['x: {from: missing}', 'cannot read missing: ENOENT', () => undefined],
    ['x: {from: /dev/zero}', 'not a regular file', () => undefined],
    ['x: {from: }', 'must be the path', () => undefined],
    ['x: {from: a, secret: b}', 'cannot be combined with "secret"', () => undefined],
    ['x: {from: empty}', 'contains no files', () => mkdirSync(join(root, 'empty'))],
    ['x: {from: .}', 'forms a loop', () => symlinkSync('.', join(root, 'loop'))],
    ['x: {from: big}', 'limit of 256 KiB', () => write('big', 'x'.repeat(256 * 1024 + 1))],
    ['x: {from: many}', 'more than 100 files', () => Array.from({ length: 101 }, (_, i) => write(`many/${i}`, ''))],
    ['/etc: {from: conf}', 'an absolute path needs an image', () => [write('conf/a', ''), write('conf/b', '')]],
  ])('rejects "%s" once, with its line: %s', async (entry, reason, prepare) => {
    prepare();
    await expect(read(`${APP}files:\n  ${entry}`)).rejects.toThrow(new RegExp(`^\\S+web.yaml line 4, .*${reason}.*$`));
  });
});

describe('the plan', () => {
  test.each(['json', 'yaml'] as const)('finds no change in a definition that was printed as %s', async (format) => {
    const contents = ['a\u00A0b\n\u00A0c\n', '\uFEFFa\n\uFEFFb', ' a\r\n\t\n\n', '\u001b[0m\u0085', '0440', '\0', ''];
    for (const [i, content] of contents.entries()) write(`conf/${i}`, content);
    const { spec } = await plan(`${APP}env: {A: {secret: a}}\nfiles: {conf: {from: conf, mode: 0440}}`);
    expect((await plan(await formatJsonOrYaml(format, spec), spec)).summary).toBe('no changes.');
  });

  test('accepts content that a web page has indented with non-breaking spaces', async () => {
    const text = 'files:\n  a:\n    content: |\n      one\n      two\n'.replaceAll(' ', '\u00A0');
    expect((await plan(`${APP}${text}`)).spec.files).toEqual({ a: { content: 'one\ntwo\n' } });
  });

  test('removes the files that the definition no longer has', async () => {
    const { spec } = await plan(`${APP}files: {a: {content: x}}`);
    expect(await plan(APP, spec)).toMatchObject({
      summary: expect.stringMatching(/^files -a\. /),
      spec: expect.not.objectContaining({ files: expect.anything() }),
    });
  });
});

describe('the diff', () => {
  test('prints no lines of a binary file, or of a file that becomes a secret', () => {
    const same = { content: 'x' };
    const before = reportOf({ files: { key: { content: 'old' }, same, logo: { content: '\0' } } }).spec;
    const after = reportOf({ files: { key: { secret: 'tls' }, same, new: same } }).spec;
    expect(formatFileDiff(before, after)).toEqual([
      '--- key (3 bytes, mode 0444)',
      '+++ key (secret tls, mode 0400)',
      '--- logo (binary, 1 byte, mode 0444)',
      '+++ /dev/null',
      '--- /dev/null',
      '+++ new (1 byte, mode 0444)',
      '@@ -0,0 +1,1 @@',
      '+x',
      '\\ No newline at end of file',
    ]);
  });

  test('has a hunk with three lines of context for each distant change', () => {
    const middle = Array.from({ length: 5000 }, (_, i) => `${i}\n`).join('');
    expect(diffLines(`a\n${middle}`, `b\n${middle}c\n`).join('|')).toBe(
      '@@ -1,4 +1,4 @@|-a|+b| 0| 1| 2|@@ -4999,3 +4999,4 @@| 4997| 4998| 4999|+c',
    );
  });

  test('keeps the changes found before the search limit, and shows the rest as replaced', () => {
    expect(diffLines('a\n1\nb\n2\n', 'A\n1\nB\n2\n', 2).join('|')).toBe('@@ -1,4 +1,4 @@|-a|+A| 1|-b|-2|+B|+2');
  });

  test('turns the old text into the new one when it is applied', async () => {
    const lines = fc.array(fc.constantFrom('a\n', 'b\n', '\n'), { maxLength: 30, size: 'max' });
    await fc.assert(
      fc.property(lines, lines, fc.nat(60), (before, after, maxEdits) => {
        const patched = [...before];
        let at = 0;
        for (const line of diffLines(before.join(''), after.join(''), maxEdits)) {
          const text = `${line.slice(1)}\n`;
          if (line.startsWith('@')) at = Math.max(0, Number(/\+(\d+)/.exec(line)?.[1]) - 1);
          else if (line.startsWith('+')) patched.splice(at++, 0, text);
          else expect(line.startsWith('-') ? patched.splice(at, 1)[0] : patched[at++]).toBe(text);
        }
        expect(patched).toEqual(after);
      }),
    );
  });
});

test.each([
  [{ content: '\uFEFFdir /data\n' }, ['byte-order mark']],
  [{ content: Buffer.from('\uFEFFdir', 'utf16le').toString('base64'), encoding: 'base64' }, ['byte-order mark']],
  [{ content: '#!/bin/sh\r\ntrue\r\n' }, ['CRLF']],
  [{ content: '#!/bin/sh\nprintf "\r\n"\n' }, []],
  [{ content: 'dir /data\r\n' }, []],
])('the file %j gets the warnings %j, unless it is unchanged', (file, causes) => {
  const { spec } = reportOf({ files: { conf: file } });
  expect(fileEncodingWarnings(undefined, spec)).toEqual(causes.map((cause) => expect.stringContaining(cause)));
  expect(fileEncodingWarnings(spec, spec)).toEqual([]);
});

test('the table of files distinguishes an empty file from one whose content the API omitted', () => {
  const section = fileSection({ env: {}, secrets: {}, files: { empty: { content: '' }, omitted: {} } });
  expect(JSON.stringify(section)).toMatch(/"empty".*"0 bytes".*"omitted".*"inline"/);
});
