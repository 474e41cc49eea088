/** Compiles the C++ library once: the README's project fetches it with git, and that build is installed for `find_package`. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { projectRoot } from '../harness/process.mjs';
import { buildOnce } from './build-once.js';
import type { Programs } from './libraries.js';

export const WARNINGS = ['-Wall', '-Wextra', '-Wpedantic', '-Werror'];

/** Returns the README's code blocks in one language. */
export function readmeBlocks(language: string): string[] {
  const readme = readFileSync(join(projectRoot, 'clients/cpp/README.md'), 'utf8');
  return [...readme.matchAll(/^```(\w+)\n(.*?)^```/gms)].flatMap(([, name, code]) => (name === language ? code : []));
}

/** Kept so that each test does not repeat a failed build. */
let built: Promise<string> | undefined;

/** Resolves with a directory that has the builds `fetched`, `found`, `tests` and `example`, and the installation `prefix`. */
export function buildLibrary(): Promise<string> {
  built ??= buildOnce('cpp', ['clients/cpp', 'examples/cpp', 'test/clients/cpp-library.ts'], async (directory) => {
    const run = execa({ cwd: directory, env: { CXXFLAGS: ['-O0', ...WARNINGS].join(' ') } });
    const build = async (source: string, name: string, ...options: string[]) => {
      await run`cmake -S ${source} -B ${name} ${options}`;
      await run`cmake --build ${name} --parallel 1`;
    };
    const createProject = (name: string, cmake: string) => {
      mkdirSync(join(directory, name));
      writeFileSync(join(directory, name, 'CMakeLists.txt'), cmake);
      writeFileSync(join(directory, name, 'main.cpp'), readmeBlocks('cpp')[0]);
      return name;
    };
    await run`git -C source init --initial-branch main`;
    await run`git -C source add .`;
    await run`git -C source -c user.name=test -c user.email=test@example.com commit --no-gpg-sign -m test`;

    const [fetching, findPackage] = readmeBlocks('cmake');
    const repository = `-DMESOCTL_REPOSITORY=${directory}/source`;
    await build(createProject('fetching', fetching), 'fetched', repository, '-DMESOCTL_INSTALL=ON');
    await run`cmake --install fetched --prefix prefix`;

    // Users of the installed library do not need nlohmann/json.
    const installed = [`-DCMAKE_PREFIX_PATH=${directory}/prefix`, '-DCMAKE_DISABLE_FIND_PACKAGE_nlohmann_json=ON'];
    const finding = fetching.replace(/(^.*FetchContent.*\n){3}/m, findPackage);
    await build(createProject('finding', finding), 'found', ...installed);
    await build('source/clients/cpp/tests', 'tests', ...installed);
    await build('source/examples/cpp', 'example', ...installed);
  });
  return built;
}

export async function install(): Promise<Programs> {
  const directory = await buildLibrary();
  return {
    conformance: [join(directory, 'tests/conformance')],
    example: [join(directory, 'example/run-tasks')],
    crawler: [join(directory, 'example/crawler')],
    executor: [join(directory, 'example/shell-executor')],
    ticker: [join(directory, 'example/ticker')],
  };
}
