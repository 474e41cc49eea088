// `build.mjs [DIRECTORY]` links the supervisor statically, so that it starts fast and runs in any mount namespace, and
// extracts the system call numbers from the compiler's headers. The default directory is dist/supervisor/ARCH, and CC
// selects the compiler. Does nothing if the output is up to date.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { FLAGS } from './compiler-flags.mjs';

const sourceDir = dirname(fileURLToPath(import.meta.url));
const outputDir = resolve(process.argv[2] ?? join(sourceDir, '../../../dist/supervisor', process.arch));
const output = join(outputDir, 'mesoctl-supervisor');
const systemCalls = join(outputDir, 'system-calls.json');

const PREREQUISITES = `It needs a C compiler, the kernel's headers and a static C library:
  Debian, Ubuntu:      apt-get install gcc libc6-dev linux-libc-dev
  RHEL, Amazon Linux:  dnf install gcc glibc-static (on RHEL, from CodeReady Linux Builder)
  Alpine:              apk add build-base linux-headers`;

function fail(message) {
  console.error(`supervisor: ${message}`);
  process.exit(1);
}

function findCompiler() {
  const candidates = process.env.CC ? [process.env.CC] : ['cc', 'gcc', 'clang'];
  return candidates.find((name) => spawnSync(name, ['--version'], { stdio: 'ignore' }).status === 0);
}

function isUpToDate(inputs) {
  if (!existsSync(output) || !existsSync(systemCalls)) return false;
  const builtMs = statSync(output).mtimeMs;
  return inputs.every((path) => statSync(path).mtimeMs <= builtMs);
}

/** Returns system call numbers by name, resolving the __NR3264_ aliases. */
function readSystemCalls(compiler) {
  const { stdout } = spawnSync(compiler, ['-E', '-dM', '-'], { input: '#include <sys/syscall.h>\n', encoding: 'utf8' });
  const defined = new Map([...stdout.matchAll(/^#define (__NR\w+) (\w+)$/gm)].map(([, name, value]) => [name, value]));
  const calls = [...defined]
    .filter(([name]) => name.startsWith('__NR_') && !/^__NR_(syscalls|arch_specific_syscall)$/.test(name))
    .map(([name, value]) => [name.slice('__NR_'.length), Number(defined.get(value) ?? value)])
    .filter(([, number]) => Number.isInteger(number))
    .sort(([, one], [, other]) => one - other);
  return Object.fromEntries(calls);
}

const files = readdirSync(sourceDir, { recursive: true }).map((name) => join(sourceDir, name));
const inputs = files.filter((path) => /\.(c|h|mjs)$/.test(path));
if (process.platform !== 'linux') {
  console.log('supervisor: skipped, agents run on Linux only');
} else if (!isUpToDate(inputs)) {
  const compiler = findCompiler();
  if (compiler === undefined) fail(`no C compiler found. ${PREREQUISITES}`);
  mkdirSync(outputDir, { recursive: true });
  const temporary = `${output}.${process.pid}`;
  // Sorted relative names make the build reproducible in any directory.
  const sources = inputs.filter((path) => path.endsWith('.c')).map((path) => relative(sourceDir, path));
  const args = [...FLAGS, '-iquote', '.', '-static', '-s', '-o', temporary, ...sources.sort()];
  const result = spawnSync(compiler, args, { cwd: sourceDir, stdio: 'inherit' });
  if (result.status !== 0) {
    rmSync(temporary, { force: true });
    fail(`compilation failed. ${PREREQUISITES}`);
  }
  writeFileSync(systemCalls, `${JSON.stringify(readSystemCalls(compiler))}\n`);
  renameSync(temporary, output);
}
