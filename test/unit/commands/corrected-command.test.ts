/** The corrections of command lines with misplaced words, for the real commands. */
import { Config } from '@oclif/core';
import { beforeAll, expect, test } from 'vitest';
import { suggestCorrections } from '../../../src/cli/shared/errors/corrected-command.js';
import { projectRoot } from '../../harness/process.mjs';

let config: Config;
beforeAll(async () => {
  config = await Config.load(projectRoot);
});

function correctionsOf(command: string, typed: string): string[] {
  const syntax = config.findCommand(command.replaceAll(' ', ':'), { must: true });
  return suggestCorrections(syntax, typed.split(' ')).map((line) => line.replace(`mesoctl ${command} `, ''));
}

test.each([
  ['task launch', 'ls -la', ['-- ls -la']],
  ['task launch', 'date +%s', ['-- date +%s']],
  ['task launch', 'sleep -d 60', ['-- sleep -d 60']],
  ['task launch', '-d sleep 60', ['-d -- sleep 60']],
  ['task launch', '--mem 64 -e A=b sh -c true', ['--mem 64 -e A=b -- sh -c true']],
  ['task launch', '--mem=64 train --learning_rate 1', ['--mem=64 -- train --learning_rate 1']],
  ['task launch', 'sleep 9 --cpus 2', ['--cpus 2 -- sleep 9', '-- sleep 9 --cpus 2']],
  ['task launch', 'git log -- README', ['-- git log -- README']],
  ['task launch', '-it ubuntu bash', ['-it --image ubuntu -- bash', '-it -- ubuntu bash']],
  ['task launch', '-it ubuntu -- bash', ['-it --image ubuntu -- bash', '-it -- ubuntu bash']],
  ['task launch', '-d nginx:1.27', ['-d --image nginx:1.27', '-d -- nginx:1.27']],
  ['task launch', '-it --image ubuntu bash', ['-it --image ubuntu -- bash']],
  ['task exec', 'web -t bash', ['web -t -- bash']],
  ['app exec', '-it web ls -la', ['-it web -- ls -la']],
  ['app run', 'web --port http ./serve -v', ['web --port http -- ./serve -v']],
  ['project run', 'shop db psql -l', ['shop db -- psql -l']],
  ['job run', 'ls -la', ['-- ls -la']],
  ['job run', 'python3 fit.py', ['-- python3 fit.py', 'python3 -- fit.py']],
  ['dev', '--agents 2 ls -la', ['--agents 2 -- ls -la']],
  ['app deploy', '-f a.yaml --dry-run --file=b.yaml -f -', ['a.yaml --dry-run b.yaml -']],
  ['project deploy', 'a.yaml --project shop b.yaml', ['-f a.yaml --project shop -f b.yaml']],
])('%s %s is corrected without losing a word', (command, words, expected) => {
  expect(correctionsOf(command, `${command} ${words}`)).toEqual(expected);
});

test('flags from before an alias stay with mesoctl', () => {
  expect(correctionsOf('task launch', '-c prod run sh -c true')).toEqual(['-c prod -- sh -c true']);
});

test.each([
  ['task launch', '--cpu 2 ls'],
  ['task launch', '--cpus x -- ls'],
  ['job run', 'report --cpu 2'],
  ['job run', 'report'],
  ['app deploy', 'a.yaml -f'],
  ['master snapshot restore', 'a -f b'],
  ['secret set', 'db hunter2'],
])('%s %s has no correction', (command, words) => {
  expect(correctionsOf(command, `${command} ${words}`)).toEqual([]);
});

test('every command whose only argument is a file explains -f', () => {
  const commands = config.commands.filter(({ args }) => Object.keys(args).join() === 'file');
  expect(commands.length).toBeGreaterThan(4);
  for (const command of commands.map(({ id }) => id.replaceAll(':', ' ')))
    expect(correctionsOf(command, `${command} -f x.yaml`), command).toEqual(['x.yaml']);
});
