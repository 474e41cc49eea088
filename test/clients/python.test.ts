/**
 * Lints, type-checks and tests the Python library, and runs its README's examples as a new user would.
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa, type Options } from 'execa';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { projectRoot } from '../harness/process.mjs';
import { withDevCluster } from './dev-cluster.js';
import { BUILD_TIMEOUT_MS } from './libraries.js';
import { createEnvironment, install, installTools } from './python-library.js';

const TIMEOUT_MS = 600_000;
vi.setConfig({ testTimeout: TIMEOUT_MS });

const README = readFileSync(join(projectRoot, 'clients/python/README.md'), 'utf8');
const EXAMPLES = [...README.matchAll(/^```python\n(.*?)^```/gms)].map(([, code = '']) => code);
/** The later examples continue the first one. */
const PREAMBLE = 'import mesoctl\nclient = mesoctl.connect()\n';

const scratch = mkdtempSync(join(tmpdir(), 'mesoctl-python-'));
let tools: string;
let python: string;
let source: string;

beforeAll(async () => {
  tools = await installTools();
  ({ python, source } = await install());
}, BUILD_TIMEOUT_MS);

afterAll(() => rmSync(scratch, { recursive: true }));

/** Rejects with the tool's output unless it succeeds. */
function runTool(name: string, args: readonly string[], options: Options = {}) {
  return execa(join(tools, name), args, { cwd: join(source, 'clients/python'), timeout: TIMEOUT_MS, ...options });
}

function write(name: string, code: string): string {
  writeFileSync(join(scratch, name), code);
  return join(scratch, name);
}

test('all Python code in the repository passes the linter and is formatted', async () => {
  await runTool('ruff', ['check', '--no-cache'], { cwd: projectRoot });
  await runTool('ruff', ['format', '--diff', '--no-cache'], { cwd: projectRoot });
});

test('the library and its examples pass mypy --strict, which rejects a misspelled key', async () => {
  const programs = [
    ...EXAMPLES.map((code, i) => write(`readme_${i}.py`, PREAMBLE + code)),
    // In strict mode, an unnecessary suppression is an error.
    write('typo.py', `${PREAMBLE}client.run({"cmd": "true", "memory": "1G"})  # type: ignore\n`),
    join(source, 'examples/python'),
    join(projectRoot, 'examples/counter/app'),
  ];
  await runTool('mypy', ['--cache-dir', join(source, '../mypy-cache'), 'src', 'tests/conformance.py', ...programs]);
});

test('the shell executor has at most 25 lines that are not blank', () => {
  const code = readFileSync(join(source, 'examples/python/shell_executor.py'), 'utf8');
  expect(code.match(/.+/g)?.length).toBeLessThanOrEqual(25);
});

test('the installed wheel passes the unit tests', async () => {
  const { stdout } = await execa(python, ['-c', 'import sysconfig; print(sysconfig.get_path("purelib"))']);
  await runTool('pytest', ['-q', '--basetemp', join(scratch, 'pytest')], { env: { PYTHONPATH: stdout } });
});

test('the wheel is typed, and has the version of the product', async () => {
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  const code = `import mesoctl, importlib.metadata as m
print(mesoctl.__version__, m.version("mesoctl"), "mesoctl/py.typed" in map(str, m.files("mesoctl")))`;
  expect((await execa(python, ['-c', code])).stdout).toBe(`${version} ${version} True`);
  expect(README).toContain(`mesoctl-${version}-py3-none-any.whl`);
});

test("the README's examples run against mesoctl dev, from the wheel and from a git URL", async () => {
  const repository = join(scratch, 'repository');
  cpSync(source, repository, { recursive: true });
  const commit = 'git init -q; git add .; git -c user.name=test -c user.email=test@example.com commit -qm test';
  await execa('sh', ['-ec', commit], { cwd: repository });
  const url = `git+file://${repository}#subdirectory=clients/python`;
  const fromGit = await createEnvironment(join(scratch, 'venv'), url);
  const first = write('first.py', EXAMPLES[0] ?? '');
  const framework = write('framework.py', PREAMBLE + EXAMPLES.find((code) => code.includes('client.scheduler(')));
  const pool = write('functions.py', PREAMBLE + EXAMPLES.find((code) => code.includes('client.pool(')));
  await withDevCluster(async (run) => {
    expect(await run([python, first])).toBe('hello from the cluster');
    expect(await run([fromGit, first])).toBe('hello from the cluster');
    expect(await run([python, framework])).toBe('hello-1 TASK_FINISHED');
    expect(await run([python, pool])).toBe(`[0, 1, 4, 9]\n${python}`);
  });
});
