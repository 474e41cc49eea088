/** Tests the build's conversion of chunks to CommonJS, and its patches of oclif. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { build } from 'esbuild';
import { describe, expect, onTestFinished, test } from 'vitest';
import { lazyOclifImports, toCommonJs } from '../../../tools/common-js.mjs';

/** Converts and runs a library chunk and an entry chunk that imports it. */
async function link(library: string, entry: string): Promise<readonly object[]> {
  const chunks = await toCommonJs([
    { path: '/library.cjs', text: library },
    { path: '/entry.cjs', text: entry },
  ]);
  const loaded: object[] = [];
  for (const { text } of chunks) {
    const module = { exports: {} };
    runInNewContext(text, { module, require: () => loaded[0] });
    loaded.push(module.exports);
  }
  return loaded;
}

test('exports plain values, and keeps renamed imports and exports', async () => {
  const [library, entry] = await link(
    'var one = 1;\nexport {\n  one as first\n};',
    'import {\n  first as start\n} from "./library.cjs";\nvar two = start + 1;\nexport {\n  two as default\n};',
  );
  expect(Object.getOwnPropertyDescriptor(library, 'first')?.value).toBe(1);
  expect(entry).toMatchObject({ __esModule: true, default: 2 });
});

test('keeps the live bindings of a module that is initialized on first use', async () => {
  const [, entry] = await link(
    'var other, late;\nvar init = () => late = 7;\nexport { init, late };',
    'import { init, late } from "./library.cjs";\ninit();\nvar seen = late;\nexport { seen };',
  );
  expect(entry).toMatchObject({ seen: 7 });
});

test('fails if a variable that is exported by value is reassigned', async () => {
  await expect(link('var count = 0;\nvar add = () => count++;\nexport { add, count };', '')).rejects.toThrow(
    '"count" is a constant',
  );
});

describe('the patches of oclif', () => {
  const INDEX =
    'const node_os_1 = require("node:os");\nrequire("./util/os");\nrequire("./config/config");\ncheckNodeVersion();\n';
  const OS = `exports.isWsl = async () => (await import('wsl-utils')).isWsl;`;
  const CONFIG = 'exports.load = async function () { this.theme = await this.loadTheme(); };';

  async function bundle(changed: Readonly<Record<string, string>>): Promise<string | undefined> {
    const root = mkdtempSync(join(tmpdir(), 'mesoctl-oclif-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const lib = join(root, '@oclif/core/lib');
    for (const [name, text] of Object.entries({
      'index.js': INDEX,
      'util/os.js': OS,
      'config/config.js': CONFIG,
      ...changed,
    })) {
      mkdirSync(dirname(join(lib, name)), { recursive: true });
      writeFileSync(join(lib, name), text);
    }
    const options = { bundle: true, write: false, platform: 'node', logLevel: 'silent' } as const;
    const { outputFiles } = await build({
      ...options,
      entryPoints: [join(lib, 'index.js')],
      plugins: [lazyOclifImports],
    });
    return outputFiles[0]?.text;
  }

  test('remove the version check, the theme and the detection of WSL, and defer imports', async () => {
    const text = await bundle({});
    expect(text).not.toMatch(/checkNodeVersion|loadTheme|wsl-utils/);
    expect(text).toContain('node_os_1 = new Proxy');
  });

  test.each([
    ['the version check is renamed', { 'index.js': INDEX.replace('checkNodeVersion', 'checkVersion') }],
    ['WSL is detected in another way', { 'util/os.js': 'exports.isWsl = false;' }],
    ['a patched file has moved', { 'index.js': INDEX.replace('util/os', 'os'), 'os.js': '' }],
    ['imports have another form', { 'index.js': INDEX.replace('const node_os_1', 'const os') }],
  ])('fail the build if %s', async (_change, files) => {
    await expect(bundle(files)).rejects.toThrow('cannot patch oclif');
  });
});
