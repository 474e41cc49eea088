/** Tests tab completion in real shells on a pseudo-terminal, including that completed names are never executed. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { SHELLS, type Shell } from '../../src/cli/tools/completion/format-candidates.js';
import { encodeProtobuf } from '../../src/wire/codec.js';
import * as extension from '../../src/wire/gen/mesoctl-api.js';
import { mesoctl } from '../e2e/cli-process.js';
import { type Cluster, cleanEnvironment, startCluster } from '../harness/cluster.mjs';
import { mesoctlPath } from '../harness/process.mjs';
import { endAllPrograms, PtyProgram } from '../harness/pty.js';
import { FakeMaster } from '../unit/client/fake-master.js';

const FRESH: Readonly<Record<Shell, readonly string[]>> = {
  bash: ['--norc', '--noprofile', '-i'],
  zsh: ['-f', '-i'],
  fish: ['--no-config', '-i'],
};
/** Shell commands that set a uniform prompt and load the completion script as the help describes. */
const SOURCE: Readonly<Record<Shell, string>> = {
  bash: "PS1='ready> '; source <(mesoctl completion bash)",
  zsh: "PS1='ready> '; source <(mesoctl completion zsh)",
  fish: "function fish_prompt; printf 'ready> '; end; mesoctl completion fish | source",
};
/** Names that create a file if a shell evaluates them. `%` stands for the file's path. */
const HOSTILE = [
  'alpha $(touch %)',
  'bravo `touch %`',
  'charlie; touch %;',
  "delta ' ; touch % ; '",
  'echo " ; touch % ; "',
  'foxtrot && touch % || (touch %)',
  'golf > % <(touch %) {a,b} * ~ # !! \\ $HOME',
];

/** A long completion timeout, so that results do not depend on the machine's speed. */
const LONG_TIMEOUT_ENV = { MESOCTL_COMPLETION_TIMEOUT: '20secs' };

let scratch: string;
let master: FakeMaster;
let taskIds: readonly string[] = [];

beforeAll(async () => {
  scratch = mkdtempSync(join(tmpdir(), 'mesoctl-shells-'));
  mkdirSync(join(scratch, 'bin'));
  // Every test starts a new shell, so the script of each shell is generated only once.
  for (const shell of SHELLS) {
    const { status, stdout } = await mesoctl(['completion', shell]);
    expect(status).toBe(0);
    writeFileSync(join(scratch, `completion.${shell}`), stdout);
  }
  // This stand-in answers completion requests like the real command. For any other command it records the arguments.
  const script = [
    '#!/bin/sh',
    `case "$1" in __complete) exec "${process.execPath}" "${mesoctlPath}" "$@" ;; esac`,
    `case "$1" in completion) exec cat "${scratch}/completion.$2" ;; esac`,
    `printf '<%s>' "$@" > "${scratch}/words"`,
  ];
  writeFileSync(join(scratch, 'bin/mesoctl'), `${script.join('\n')}\n`, { mode: 0o755 });
  master = await FakeMaster.start((_, response) => {
    response.writeHead(200, { 'Content-Type': 'application/x-protobuf' });
    const matches = taskIds.map((value) => ({
      task: { framework_id: { value: 'f' }, task_id: { value }, state: 'TASK_RUNNING' as const },
    }));
    response.end(encodeProtobuf(extension.Response, { type: 'FIND', find: { total: matches.length, matches } }));
  });
});
afterEach(endAllPrograms);
afterAll(async () => {
  await master.close();
  rmSync(scratch, { recursive: true, force: true });
});

async function open(shell: Shell, masters: string): Promise<PtyProgram> {
  const home = mkdtempSync(join(scratch, 'home-'));
  writeFileSync(join(home, 'settings.json'), '{}');
  const program = new PtyProgram({
    command: shell,
    args: FRESH[shell],
    columns: 300,
    rows: 60,
    cwd: home,
    env: {
      PATH: `${join(scratch, 'bin')}:${process.env.PATH}`,
      HOME: home,
      // zsh reuses its index of completion functions from this folder.
      ZDOTDIR: scratch,
      MESOCTL_MASTER: masters,
      ...LONG_TIMEOUT_ENV,
      PS1: 'fresh> ',
    },
  });
  await program.waitFor('a prompt', (screen) => screen.trim() !== '');
  program.type(`${SOURCE[shell]}\r`);
  await program.waitFor('the prompt', (screen) => screen.trimEnd().endsWith('\nready>'));
  return program;
}

/** Waits until the text between the prompt and the cursor equals `line`, including trailing spaces. */
function lineIs(program: PtyProgram, line: string): Promise<string> {
  return program.waitFor(`the line "${line}"`, () => cursorLine(program) === line);
}

function cursorLine({ emulator: { terminal } }: PtyProgram): string {
  const { active } = terminal.buffer;
  const row = active.getLine(active.baseY + active.cursorY)?.translateToString(false, 0, active.cursorX);
  return (row ?? '').replace(/^.*?ready> /, '');
}

describe.each(SHELLS)('tab completion in %s', (shell) => {
  it(`leaves no failure behind in a startup file`, () => {
    const flags = FRESH[shell].filter((flag) => flag !== '-i');
    const env = { PATH: `${join(scratch, 'bin')}:${process.env.PATH}`, HOME: scratch };
    expect(spawnSync(shell, [...flags, '-c', SOURCE[shell]], { env }).status).toBe(0);
  });

  it(`completes nouns, verbs, flags and values`, async () => {
    const program = await open(shell, '127.0.0.1:1');
    program.type('mesoctl ta\t');
    await lineIs(program, 'mesoctl task ');
    program.type('la\t');
    await lineIs(program, 'mesoctl task launch ');
    program.type('--col\t');
    await lineIs(program, 'mesoctl task launch --color ');
    program.type('al\t');
    await lineIs(program, 'mesoctl task launch --color always ');
    program.type('--color=ne\t');
    await lineIs(program, 'mesoctl task launch --color always --color=never ');
  });

  it(`lists what there is, with what it does`, async () => {
    const program = await open(shell, '127.0.0.1:1');
    program.type('mesoctl \t\t');
    const screen = await program.waitForText('single processes or containers');
    expect(screen).toMatch(/doctor\b.*check this machine's support for each isolator/);
  });

  it(`completes files where a flag takes one`, async () => {
    const program = await open(shell, '127.0.0.1:1');
    program.type('mesoctl master start --config sett\t');
    await lineIs(program, 'mesoctl master start --config settings.json ');
    program.type('--config=sett\t');
    await lineIs(program, 'mesoctl master start --config settings.json --config=settings.json ');
  });

  it(`completes tasks of the cluster`, async () => {
    taskIds = ['web.7f3a', 'web.90b1', 'db:main=1'];
    const program = await open(shell, master.address);
    program.type('mesoctl task kill web.9\t');
    await lineIs(program, 'mesoctl task kill web.90b1 ');
    program.type('\x15mesoctl task kill db\t');
    await lineIs(program, 'mesoctl task kill db:main=1 ');
    // Clear the line first. The expected text is already on screen, and the shell must read all input before it exits.
    program.type('\x15');
    await lineIs(program, '');
    program.type('mesoctl task kill db:m\t');
    await lineIs(program, 'mesoctl task kill db:main=1 ');
  });

  it(`puts a hostile name in as one word and never runs it`, async () => {
    const trap = join(scratch, `trap-${shell}`);
    taskIds = HOSTILE.map((pattern) => pattern.replaceAll('%', trap));
    const program = await open(shell, master.address);
    for (const id of taskIds)
      for (const quote of ['', '"', "'"]) {
        // bash gets no candidates that would be unsafe inside these quotes.
        if (quote !== '' && (id.includes(quote) || (quote === '"' && id.includes('!')))) continue;
        const typed = `mesoctl task kill ${quote}${id.slice(0, 4)}`;
        program.type(`\x15${typed}\t`);
        await program.waitFor(`more than ${typed}`, () => cursorLine(program).length > typed.length + 4);
        rmSync(join(scratch, 'words'), { force: true });
        program.type('\r');
        const words = () => (existsSync(join(scratch, 'words')) ? readFileSync(join(scratch, 'words'), 'utf8') : '');
        await program.waitFor('the words of the command', () => words() === `<task><kill><${id}>`);
        expect(existsSync(trap)).toBe(false);
        await lineIs(program, '');
      }
  }, 180_000);

  it(`is quiet when no master answers`, async () => {
    const program = await open(shell, '127.0.0.1:1');
    program.type('mesoctl task kill w\teb');
    await lineIs(program, 'mesoctl task kill web');
    expect(program.raw).not.toMatch(/Error|no master|cannot reach|at .*\.js/);
  });
});

describe('mesoctl __complete', () => {
  const ask = (env: Readonly<Record<string, string>>, ...args: readonly string[]) =>
    spawnSync(process.execPath, [mesoctlPath, '__complete', ...args], {
      encoding: 'utf8',
      env: cleanEnvironment({ XDG_CACHE_HOME: join(scratch, 'cache'), ...env }),
    });

  it('returns no candidates when the master accepts the request but never responds', async () => {
    const silent = await FakeMaster.start(() => undefined);
    const { status, stdout, stderr } = ask({ MESOCTL_MASTER: silent.address }, 'zsh', 'task', 'kill', 'x');
    await silent.close();
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toBe('words\n');
  });

  it.each([[[]], [['tcsh']], [['bash']], [['bash', '9']], [['zsh']], [['fish', '-', '--=', '']]])(
    'exits with status 0 and no error output for the malformed arguments %j',
    (args) => {
      const { status, stderr } = ask({}, ...args);
      expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    },
  );
});

describe('completion against a real cluster', () => {
  let cluster: Cluster;
  let taskId: string;

  beforeAll(async () => {
    cluster = await startCluster({ agents: 1, agent: { resources: 'cpus:1;mem:256;disk:256' } });
    const launched = await mesoctl(['task', 'launch', '--detach', '--name', 'web', '--', 'sleep', '1000'], {
      MESOCTL_MASTER: cluster.master.address,
    });
    taskId = launched.stdout.trim();
  });
  afterAll(() => cluster?.stop());

  /** Returns the completion values and descriptions. Each call uses an empty cache, so it queries the master. */
  async function tab(...words: readonly string[]): Promise<readonly (readonly string[])[]> {
    const { stdout, stderr } = await mesoctl(['__complete', 'zsh', ...words], {
      ...LONG_TIMEOUT_ENV,
      MESOCTL_MASTER: cluster.master.address,
      XDG_CACHE_HOME: mkdtempSync(join(scratch, 'cache-')),
    });
    expect(stderr).toBe('');
    const [directive, ...lines] = stdout.split('\n').filter((line) => line !== '');
    expect(directive).toBe('words');
    return lines.map((line) => line.split('\t'));
  }

  it('completes tasks, agents, frameworks and roles', async () => {
    expect(taskId).toMatch(/^web\./);
    expect(await tab('task', 'kill', 'w')).toEqual([[taskId, expect.stringMatching(/^(RUNNING|STARTING) {2}web/)]]);
    expect(await tab('task', 'show', 'x')).toEqual([]);
    expect(await tab('agent', 'show', '')).toEqual([['S0', expect.stringContaining('ACTIVE')]]);
    expect((await tab('framework', 'show', ''))[0]?.[0]).toBe('0000');
    expect(await tab('task', 'launch', '--role=')).toEqual([['--role=*', '']]);
  });
});
