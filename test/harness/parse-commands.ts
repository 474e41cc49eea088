/** Passes the commands that the product shows to the parser of the real command line, without running them. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { type Command, Parser } from '@oclif/core';
import { getErrorMessage } from '../../src/base/error.js';
import { splitAtDoubleDash } from '../../src/cli/shared/args/arguments.js';
import { projectRoot } from './process.mjs';

/** Returns a message for each mesoctl command in `script` that does not exist, or whose flags or arguments are invalid. */
export async function findInvalidCommands(script: string): Promise<readonly string[]> {
  const messages: string[] = [];
  for (const [program, ...words] of splitScript(script)) {
    if (program === '$EDITOR') continue;
    try {
      if (program !== 'mesoctl') throw new Error('not a mesoctl command');
      await parse(words);
    } catch (error) {
      messages.push(`${[program, ...words].join(' ')}: ${getErrorMessage(error)}`);
    }
  }
  return messages;
}

/** Returns the words of each command in a chain with `&&`, without quotes and redirections. */
function splitScript(script: string): string[][] {
  const commands: string[][] = [[]];
  for (const word of script.match(/(?:'[^']*'|\\.|[^\s'])+/g) ?? []) {
    if (word === '&&') commands.push([]);
    else if (!word.startsWith('>')) commands.at(-1)?.push(word.replaceAll(/'([^']*)'|\\(.)/g, '$1$2'));
  }
  return commands;
}

async function parse(words: readonly string[]): Promise<void> {
  const fileOf = (length: number) => `${join(projectRoot, 'src/commands', ...words.slice(0, length))}.ts`;
  const length = [3, 2, 1].find((count) => existsSync(fileOf(count)));
  if (length === undefined) throw new Error('unknown command');
  const command: typeof Command = (await import(fileOf(length))).default;
  const { baseFlags, flags, strict, usage } = command;
  const argv = words.slice(length);
  // Such a command removes the program to run before it parses its own words.
  const own = String(usage).includes('-- COMMAND') ? splitAtDoubleDash(argv).before : argv;
  // Otherwise the parser would wait for a missing argument on stdin.
  const args = Object.entries(command.args).map(([name, arg]) => [name, { ...arg, ignoreStdin: true }]);
  await Parser.parse([...own], { args: Object.fromEntries(args), flags: { ...baseFlags, ...flags }, strict });
}
