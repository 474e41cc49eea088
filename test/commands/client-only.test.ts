/**
 * An installation without node_modules and without the supervisor. It works as a client of any cluster, and commands
 * that need more fail with a clear error.
 */
import { execFile, spawnSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { CommandHost } from '../e2e/cli-process.js';
import { cleanEnvironment } from '../harness/cluster.mjs';
import { projectRoot, until } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { SecuredCluster } from '../harness/secured-cluster.js';

type Words = readonly string[];
interface Result {
  readonly status: number;
  readonly stdout: string;
  readonly stderr: string;
}

const DEADLINE_MS = 100_000;
const home = mkdtempSync(join(tmpdir(), 'mesoctl-client-only-'));
const root = join(home, 'a copy');
const program = join(root, 'bin/run.js');
const env = { HOME: home, XDG_CONFIG_HOME: home, XDG_CACHE_HOME: home, XDG_STATE_HOME: home, TMPDIR: home };

/** Returns a command prefix that runs `script`, then the rest of the command, in a private mount namespace. */
const mounting = (script: string): Words => ['unshare', '-m', 'sh', '-c', `${script} && exec "$@"`, root];
const canMount = spawnSync('unshare', ['-m', 'mount', '-t', 'tmpfs', 'none', '/proc']).status === 0;

const LINUX: Words = [process.execPath];
/**
 * A Node command that approximates macOS: `process.platform` is `darwin`, and /proc is hidden if the test may mount.
 */
const LAPTOP: Words = [
  ...(canMount ? mounting('mount -t tmpfs none /proc') : []),
  process.execPath,
  '--import',
  `data:text/javascript,Object.defineProperty(process,'platform',{value:'darwin'})`,
];

function run([command = '', ...args]: Words): Promise<Result> {
  const options = { cwd: home, env: cleanEnvironment(env), timeout: DEADLINE_MS, killSignal: 'SIGKILL' } as const;
  return new Promise((resolve) => {
    execFile(command, args, options, (error, stdout, stderr) =>
      resolve({ status: error === null ? 0 : Number(error.code ?? -1), stdout, stderr }),
    ).stdin?.end('from stdin');
  });
}

const laptop = new CommandHost({ root, node: LAPTOP, cwd: home, env });
const onLaptop = (...args: Words) => laptop.run(args);

/** Runs a command that must succeed in a process of its own, with text on its stdin. */
async function mustInOwnProcess(...args: Words): Promise<string> {
  return expectSuccess(args, await run([...LAPTOP, program, ...args]));
}

async function must(...args: Words): Promise<string> {
  return expectSuccess(args, await onLaptop(...args));
}

function expectSuccess(args: Words, { status, stderr, stdout }: Result): string {
  expect({ args, status, stderr }).toEqual({ args, status: 0, stderr: expect.not.stringContaining('Warning: ') });
  return stdout;
}

beforeAll(() => {
  const leftOut = ['dist/supervisor', 'dist/test', 'dist/.code-cache'].map((name) => join(projectRoot, name));
  for (const name of ['bin', 'dist', 'package.json', 'oclif.manifest.json'])
    cpSync(join(projectRoot, name), join(root, name), { recursive: true, filter: (path) => !leftOut.includes(path) });
});
afterEach(endAllPrograms);
afterAll(async () => {
  await laptop.stop();
  rmSync(home, { recursive: true, force: true });
});

it('every command loads completely, except those that need SQLite or the supervisor', async () => {
  const { stdout, stderr } = await run([...LAPTOP, join(projectRoot, 'test/commands/load-commands.mjs'), root]);
  expect(stderr).toBe('');
  const lacks = Object.entries(JSON.parse(stdout) as Record<string, Words>);
  expect(lacks.length).toBeGreaterThan(100);
  const both = ['better-sqlite3', 'supervisor'];
  expect(Object.fromEntries(lacks.filter(([, what]) => what.length > 0))).toEqual({
    'agent:join': both,
    dev: both,
    doctor: ['supervisor'],
    emulate: both,
    'ingress:start': both,
    'master:snapshot:restore': ['better-sqlite3'],
    'master:start': both,
  });
});

it('help, completion, simulate and security init work without a cluster', async () => {
  expect(await must('--help')).toContain('task');
  expect(await mustInOwnProcess('completion', 'zsh')).toContain('__complete');
  expect(JSON.parse(await must('simulate', '--agents', '5', '--duration', '1m', '--json'))).toHaveProperty(
    'waiting_seconds',
  );
  await must('security', 'init', '--out', 'cluster.pem');
});

describe('a client-only installation with a secured cluster', () => {
  let cluster: SecuredCluster;

  beforeAll(async () => {
    cluster = await SecuredCluster.start({ masterArgs: ['--services', '--allocation-interval', '100ms'] });
    await cluster.administer({ type: 'SET_USER', set_user: { create: true, name: 'ann', level: 'ADMIN' } });
    const { created_token } = await cluster.administer({ type: 'CREATE_TOKEN', create_token: { user: 'ann' } });
    writeFileSync(join(home, 'token'), created_token?.secret ?? '', { mode: 0o600 });
    const login = ['login', cluster.addresses, '--context', 'lab', '--token-file', 'token'];
    const [, ca = ''] = /--ca ([0-9A-F]{64})/.exec((await onLaptop(...login)).stderr) ?? [];
    await Promise.all([mustInOwnProcess(...login, '--ca', ca), mustInOwnProcess(...login, '--ca', ca)]);
  });
  afterAll(() => cluster?.stop());

  it('adds, selects and removes contexts', async () => {
    await must('context', 'add', 'other', '--master', cluster.addresses, '--use');
    await must('context', 'use', 'lab');
    await must('context', 'remove', 'other');
    expect(await must('context', 'list', '-o', 'name')).toBe('lab\n');
    expect(await must('whoami')).toMatch(/^ann\b/m);
  });

  it('runs a task', async () => {
    expect(await must('task', 'launch', '--', 'echo', 'hello')).toBe('hello\n');
  });

  it('launches a detached task, and runs logs, exec, get and kill on it', async () => {
    await must('task', 'launch', '--detach', '--name', 'stays', '--', 'sh', '-c', 'echo up; exec sleep 1000');
    const [id = ''] = /^stays\S*/m.exec(await must('task', 'list', '-o', 'name')) ?? [];
    await until('its output', async () => (await must('task', 'logs', id)) === 'up\n', { pollMs: 100 });
    expect(await mustInOwnProcess('task', 'exec', id, '--', 'echo', 'inside')).toBe('inside\n');
    await must('task', 'get', id, 'stdout', '-o', 'copied');
    expect(readFileSync(join(home, 'copied'), 'utf8')).toBe('up\n');
    await must('task', 'kill', id);
  });

  it('runs an app and a job', async () => {
    await until('the services respond', async () => (await onLaptop('app', 'list')).status === 0, { pollMs: 100 });
    await must('app', 'run', 'web', '--', 'sleep', '1000');
    expect(await must('app', 'list')).toContain('web');
    await must('app', 'delete', 'web', '--yes');
    expect(await must('job', 'run', 'once', '--', 'echo', 'done')).toContain('done');
  });

  it('runs list commands, and writes and reads the store', async () => {
    await Promise.all(['agent', 'master', 'quota', 'user'].map((noun) => must(noun, 'list')));
    await mustInOwnProcess('store', 'set', 'mine', 'key');
    expect(await must('store', 'show', 'mine', 'key')).toContain('from stdin');
  });

  it('saves a registry snapshot', async () => {
    expect(await must('master', 'snapshot', 'save', 'registry.snapshot')).toMatch(/^Saved the cluster state/);
  });

  it('shows top on a terminal', async () => {
    const [command = '', ...args] = [...LAPTOP, program, 'top'];
    const top = new PtyProgram({ command, args, env });
    expect(await top.waitForText('* live')).toMatch(/AGENTS\s+1/);
    top.type('q');
    expect((await top.exited).code).toBe(0);
  });
});

describe('commands that a client-only installation cannot run', () => {
  const workDir = join(home, 'work');
  const MASTER = ['master', 'start', '--port', '0', '--work-dir', workDir];
  const DAEMONS: readonly (readonly [string, Words, number])[] = [
    ['master start', MASTER, 78],
    ['agent join', ['agent', 'join', '127.0.0.1:1', '--port', '0', '--work-dir', workDir], 78],
    ['dev', ['dev', '--', 'true'], 1],
    ['emulate', ['emulate', '--agents', '1'], 1],
  ];
  const RESTORE = ['master', 'snapshot', 'restore', 'registry.snapshot', '--work-dir', workDir];

  function expectRefusal({ status, stderr, stdout }: Result, wanted: number, text: RegExp): void {
    expect({ status, stdout, stderr }).toEqual({ status: wanted, stdout: '', stderr: expect.stringMatching(text) });
    expect(stderr).toMatch(/^Error: .*\nTry: .*\n$/);
    expect(existsSync(workDir)).toBe(false);
  }

  it.each(DAEMONS.filter(([name]) => name !== 'master start'))(
    '%s says that it needs Linux',
    async (name, args, status) => {
      const text = new RegExp(`"mesoctl ${name}" needs Linux, and this is macOS\n.*NOT_LINUX`);
      expectRefusal(await onLaptop(...args), status, text);
    },
  );

  it('master start requires SQLite but not Linux', async () => {
    expectRefusal(await onLaptop(...MASTER), 78, /needs SQLite/);
  });

  it('doctor reports that agents need Linux', async () => {
    const { status, stdout } = await onLaptop('doctor', '--json');
    expect([status, stdout]).toEqual([1, expect.stringContaining('run agents on Linux')]);
  });

  it.each([...DAEMONS, ['master snapshot restore', RESTORE, 1] as const])(
    '%s says that it needs SQLite',
    async (name, args, status) => {
      const text = new RegExp(`"mesoctl ${name}" needs SQLite.*better-sqlite3 is not installed\n.*SQLITE_MISSING`);
      expectRefusal(await run([...LINUX, program, ...args]), status, text);
    },
  );

  describe('with a SQLite that cannot be loaded', () => {
    const modules = join(root, 'node_modules');
    afterEach(() => rmSync(modules, { recursive: true, force: true }));

    it('reports that the addon is not built, and suggests npm rebuild', async () => {
      cpSync(join(projectRoot, 'node_modules/better-sqlite3'), join(modules, 'better-sqlite3'), {
        recursive: true,
        dereference: true,
        filter: (path) => !/\/better-sqlite3\/deps|\.node$/.test(path),
      });
      expectRefusal(await run([...LINUX, program, ...MASTER]), 78, /is not built for linux.*\nTry: npm rebuild/);
    });
  });
});
