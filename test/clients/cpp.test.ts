/**
 * The C++ library's static checks, unit tests and documented examples.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { execa } from 'execa';
import { expect, onTestFinished, test, vi } from 'vitest';
import { projectRoot } from '../harness/process.mjs';
import { buildLibrary, readmeBlocks, WARNINGS } from './cpp-library.js';
import { withDevCluster } from './dev-cluster.js';
import { BUILD_TIMEOUT_MS } from './libraries.js';

vi.setConfig({ testTimeout: BUILD_TIMEOUT_MS });

const LIBRARY = join(projectRoot, 'clients/cpp');
const HAND_WRITTEN = listSources('include/mesoctl', 'src', 'tests', '../../examples/cpp');

function listSources(...folders: string[]): string[] {
  const files = folders.flatMap((folder) =>
    readdirSync(join(LIBRARY, folder)).map((name) => join(LIBRARY, folder, name)),
  );
  return files.filter((file) => /\.[ch]pp$/.test(file));
}

test('the unit tests pass against the installed library', async () => {
  const { stdout } = await execa(join(await buildLibrary(), 'tests/unit-tests'), { extendEnv: false, env: {} });
  expect(stdout).toMatch(/PASSED {2}\] [1-9]\d* tests/);
});

test("the README's first example runs against mesoctl dev, with FetchContent and with find_package", async () => {
  const directory = await buildLibrary();
  await withDevCluster(async (run) => {
    for (const build of ['fetched', 'found'])
      expect(await run([join(directory, build, 'hello')])).toBe('hello from the cluster');
  });
});

test("the CMake package has the product's version", async () => {
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  const file = join(await buildLibrary(), 'prefix/lib/cmake/mesoctl/mesoctl-config-version.cmake');
  expect(readFileSync(file, 'utf8')).toContain(`set(PACKAGE_VERSION "${version}")`);
});

test('the public headers include only each other and the standard library', () => {
  for (const file of listSources('include/mesoctl', 'include/mesoctl/generated'))
    expect(readFileSync(file, 'utf8'), file).not.toMatch(/#include (?!<\w+>|"mesoctl\/)/);
});

test('clang-format changes nothing', async () => {
  await execa`clang-format-22 --dry-run --Werror --style=file:${LIBRARY}/.clang-format ${HAND_WRITTEN}`;
});

// Most of the time goes into the standard headers, so everything is checked as one translation unit.
test("clang-tidy accepts the library, its tests, the examples and the README's other examples", async () => {
  const folder = mkdtempSync(join(tmpdir(), 'mesoctl-tidy-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const sources = HAND_WRITTEN.filter((file) => file.endsWith('.cpp')).map(
    (file, i) => `#define main main${i}\n#include "${file}" // NOLINT(bugprone-suspicious-include)\n#undef main`,
  );
  const examples = readmeBlocks('cpp')
    .slice(1)
    .map(
      (code, i) =>
        `void example${i}([[maybe_unused]] const mesoctl::Client& client, [[maybe_unused]] const mesoctl::Offer& offer) {\n${code}}`,
    );
  const unit = join(folder, 'all.cpp');
  writeFileSync(unit, [...sources, 'using namespace std::chrono_literals;', ...examples, ''].join('\n'));
  // Clang must read the standard library of the compiler that builds the library, which need not be the system's.
  const { stdout: libgcc } = await execa`c++ -print-libgcc-file-name`;
  const language = ['-std=c++23', `--gcc-install-dir=${dirname(libgcc)}`];
  // A renamed `main` has no implicit return. The build still reports this warning.
  const flags = [...language, `-I${LIBRARY}/include`, ...WARNINGS, '-Wno-return-type'];
  await execa`clang-tidy-22 --quiet --config-file=${LIBRARY}/.clang-tidy ${unit} -- ${flags}`;
});

test('the shell executor has at most 45 lines', () => {
  const code = readFileSync(join(projectRoot, 'examples/cpp/shell_executor.cpp'), 'utf8');
  expect(code.match(/\n/g)?.length).toBeLessThanOrEqual(45);
});
