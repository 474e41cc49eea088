/**
 * Reports an unknown command and suggests the closest one, without prompting or writing to stdout. oclif calls the
 * default export (`oclif.hooks` in package.json), and help calls `unknownCommandError`.
 */

import { typoDistance } from '../base/text/nearest.js';
import { sh } from '../base/text/shell-word.js';
import { Errors, type Hook, type Interfaces } from './oclif.js';
import { suggestEquivalentCommands } from './shared/args/aliases.js';
import { suggestCorrections } from './shared/errors/corrected-command.js';

/** Commands that stop tasks or delete data. Similar spelling is never a reason to suggest one of them. */
const DESTRUCTIVE =
  / (abort|delete|drain|gone|kill|prune|remove|restart|restore|revoke|rollback|stop|teardown|wipe)$|^maintenance start$/;

const onCommandNotFound: Hook<'command_not_found'> = ({ id, config }) => {
  throw unknownCommandError(id.split(':'), config);
};
export default onCommandNotFound;

/** Builds the error for `words`, which may include the arguments of the intended command. */
export function unknownCommandError(words: readonly string[], config: Interfaces.Config): Errors.CLIError {
  const commands = config.commands.filter(({ hidden }) => hidden !== true).map(({ id }) => id.split(':'));
  const whole = commands.find((command) => command.every((word, i) => word === words[i]));
  if (whole !== undefined) {
    const syntax = config.findCommand(whole.join(':'));
    const corrections = syntax === undefined ? [] : suggestCorrections(syntax, process.argv.slice(2));
    return tooManyWords(whole, words.slice(whole.length), corrections);
  }
  const nouns = [...new Set(commands.flatMap(([noun = '', verb]) => (verb === undefined ? [] : [noun])))];
  const noun = nouns.find((one) => one === words[0]);
  const typed = words.slice(0, noun === undefined ? 1 : 2).join(' ');
  const intended = suggestEquivalentCommands(words);
  if (intended !== undefined)
    return new Errors.CLIError(`unknown command "${typed}"`, { exit: 2, suggestions: [...intended] });
  // A single word may be a misspelled noun. Multiple words are a noun, a verb and arguments.
  const nearest = findNearestCommand(
    words,
    words.length === 1 ? [...commands, ...nouns.map((one) => [one])] : commands,
  );
  const guess = nearest === undefined ? '' : `. Did you mean "${nearest.join(' ')}"?`;
  const help = nearest ?? (noun === undefined ? [] : [noun]);
  return new Errors.CLIError(`unknown command "${typed}"${guess}`, {
    exit: 2,
    suggestions: [['mesoctl', ...help, '--help'].join(' ')],
  });
}

/** Reports extra arguments. oclif treats words after a command without arguments as part of its name. */
function tooManyWords(command: readonly string[], extra: readonly string[], corrections: string[]): Errors.CLIError {
  return new Errors.CLIError(`unexpected argument${extra.length > 1 ? 's' : ''}: ${extra.join(' ')}`, {
    exit: 2,
    suggestions: corrections.length > 0 ? corrections : [sh`mesoctl ${command} --help`],
  });
}

function findNearestCommand(words: readonly string[], commands: readonly string[][]): readonly string[] | undefined {
  let nearest: readonly string[] | undefined;
  let fewest = Number.POSITIVE_INFINITY;
  for (const command of commands) {
    // A noun that is spelled correctly must not make an unrelated verb look similar.
    const from = command.length > 1 && command[0] === words[0] ? 1 : 0;
    const mistakes = typoDistance(words.slice(from, command.length).join(' '), command.slice(from).join(' '));
    if (mistakes >= fewest) continue;
    nearest = command;
    fewest = mistakes;
  }
  return nearest !== undefined && DESTRUCTIVE.test(nearest.join(' ')) ? undefined : nearest;
}
