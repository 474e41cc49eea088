/** The commands that mesoctl suggests: they are safe to paste, and they fit what the user meant. */
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { adminCliCommandPrefix } from '../../../src/base/system/work-dir.js';
import { sh } from '../../../src/base/text/shell-word.js';
import type { Interfaces } from '../../../src/cli/oclif.js';
import { expandAliases } from '../../../src/cli/shared/args/aliases.js';
import { unknownCommandError } from '../../../src/cli/unknown-command.js';
import { projectRoot } from '../../harness/process.mjs';
import { findUnquotedCommands } from '../../harness/suggested-commands.js';

const SOURCES = readdirSync(join(projectRoot, 'src'), { recursive: true, encoding: 'utf8' }).filter((name) =>
  /\.tsx?$/.test(name),
);
const COMMANDS = SOURCES.filter((name) => name.startsWith('commands/')).map((name) =>
  name.slice(0, -3).split('/').slice(1),
);

test('every command that a message suggests exists', () => {
  const known = new Set(COMMANDS.map((words) => words.slice(0, 2).join(' ')));
  const nouns = new Set(COMMANDS.flatMap(([noun, verb]) => (verb === undefined ? [] : noun)));
  const suggested = SOURCES.flatMap((name) =>
    [...readFileSync(join(projectRoot, 'src', name), 'utf8').matchAll(/[`'"]mesoctl (([a-z]+) [a-z]+)\b/g)]
      .filter(([, , noun]) => nouns.has(noun))
      .map(([, command = '']) => ({ name, command })),
  );
  expect(suggested.length).toBeGreaterThan(500);
  expect(suggested.filter(({ command }) => !known.has(command))).toEqual([]);
});

describe('quoting', () => {
  const firstWords = new Set(COMMANDS.map(([first = '']) => first));

  test('a shell reads every interpolated value as one unchanged word', () => {
    const values = ['x;$(echo y)', "it's `a`", '*', '', 'a\nb', '\u001b[2J\u009b\u061ca'];
    const script = sh`printf '%s|' ${values[0] ?? ''} ${values.slice(1)}`;
    expect(script).toMatch(/^[ -~]*$/);
    const output = execFileSync('bash', ['--norc', '-c', script], { encoding: 'utf8', env: { LC_ALL: 'C.UTF-8' } });
    expect(output).toBe(values.map((value) => `${value}|`).join(''));
  });

  test('the scan finds a value that is not quoted', () => {
    const text = ['`See: mesoctl task show #{a}. #{b}`', 'sh`mesoctl task show #{c}`', '<b>mesoctl agent join {d}</b>'];
    const found = findUnquotedCommands(text.join(';').replaceAll('#', '$'), 'x.tsx', firstWords);
    expect(found.map(({ value }) => value)).toEqual(['a', 'd']);
  });

  test('every suggested command in the sources uses the sh tag', () => {
    const found = SOURCES.flatMap((name) => {
      const text = readFileSync(join(projectRoot, 'src', name), 'utf8');
      if (!/mesoctl [a-z-].*\{/.test(text)) return [];
      return findUnquotedCommands(text, name, firstWords).map(({ value }) => `${name}: ${value}`);
    });
    // This one is the name of a framework, not a suggestion.
    expect(found).toEqual(['cli/workloads/launch/task-run.ts: launch.name']);
  });
});

describe('unknown commands', () => {
  const config = { commands: COMMANDS.map((words) => ({ id: words.join(':') })) } as unknown as Interfaces.Config;
  const suggestionsFor = (typed: string) => unknownCommandError(typed.split(' '), config).suggestions;

  test.each([
    ['app status web', 'app show web'],
    ['job status report', 'job show report'],
    ['app status --json', 'app list --json'],
    ['apps', 'app list'],
    ['get jobs', 'job list'],
    ['describe app web', 'app show web'],
    ['job ls', 'job list'],
  ])('%s runs %s', (typed, ours) => {
    expect(expandAliases(typed.split(' '))).toEqual(ours.split(' '));
  });

  test.each([
    ['app update web', 'mesoctl app set APP'],
    ['apply', 'mesoctl app deploy FILE'],
    ['job pause report', 'mesoctl job suspend JOB'],
    ['job exec train', 'mesoctl task exec TASK -- COMMAND'],
    ['job forward train 8888', 'mesoctl task forward TASK PORT'],
    ['sbatch train.sh', 'mesoctl job run -d -o %j.out -- ./SCRIPT'],
    ['squeue', 'mesoctl job queue'],
    ['sinfo', 'mesoctl agent list'],
    ['restart web', 'mesoctl app restart APP'],
    ['app scal web', 'mesoctl app scale --help'],
  ])('%s points to %s', (typed, ours) => {
    expect(suggestionsFor(typed)?.[0]).toBe(ours);
  });

  test.each(['app select', 'job step', 'task fill', 'agent done', 'user update', 'ap update', 'app wide'])(
    '%s does not lead to a destructive suggestion',
    (typed) => {
      expect(suggestionsFor(typed)?.join()).not.toMatch(/delete|stop|kill|gone|wipe/);
    },
  );
});

test("a master's suggested command names the admin socket only for a non-default work directory", () => {
  expect(adminCliCommandPrefix('/var/lib/mesoctl/master', false)).toBe('sudo mesoctl');
  expect(adminCliCommandPrefix('/srv/my master', true)).toBe(
    "sudo MESOCTL_ADMIN_SOCKET='/srv/my master/security/admin.sock' mesoctl",
  );
});
