/**
 * Renders help: summary, examples, usage, then flags. It uses only the manifest, help-groups.ts and help-topics.ts, so it
 * loads no command.
 */

import type { HelpExtras } from './base-command.js';
import { BASIC_COMMANDS, COMMAND_GROUPS, groupFlags } from './help-groups.js';
import { findManualText } from './help-manual.js';
import { HELP_TOPICS, type HelpBlock, type HelpTopic, ROOT_EXAMPLES, ROOT_SUMMARY } from './help-topics.js';
import { type Command, Help, type Interfaces } from './oclif.js';
import { shortenSummary, shortenTopicDescription } from './shared/output/brief.js';
import { unknownCommandError } from './unknown-command.js';

type Flag = Command.Flag.Cached;
type Row = readonly [left: string, right: string];

const WIDTH = 80;
/** A longer name or flag does not widen the left column. */
const MAX_LEFT_WIDTH = 28;
const NAME_WIDTH = 8;
/** Verbs in order of importance. The others follow alphabetically. */
const VERBS = ['launch', 'run', 'deploy', 'list', 'show', 'logs', 'scale', 'watch', 'kill', 'start', 'join', 'pull'];
const MAX_TOPIC_EXAMPLES = 6;

export class MesoctlHelp extends Help {
  override formatRoot(): string {
    const nameWidth = Math.max(...BASIC_COMMANDS.map(([name]) => name.length));
    return [
      `mesoctl ${this.config.pjson.version}: ${ROOT_SUMMARY}.`,
      '',
      'BASIC COMMANDS',
      ...columns(BASIC_COMMANDS),
      ...COMMAND_GROUPS.flatMap(([title, names]) => [
        '',
        title.toUpperCase(),
        ...columns(names.map((name) => [name.padEnd(nameWidth), this.#describe(name)])),
      ]),
      '',
      'EXAMPLES',
      ...exampleLines(ROOT_EXAMPLES),
      '',
      ...named('GLOBAL', ['-c CONTEXT', '--master HOST:PORT[,...]', '--json', '--color WHEN', '--debug'], '  '),
      ...named('TOPICS', [...HELP_TOPICS.map(({ name }) => name), 'and the pages of the manual'], ', '),
      '',
      '"mesoctl COMMAND --help" shows the subcommands, flags and examples of a command.',
      `"mesoctl help manual" lists the manual's pages; "mesoctl help TOPIC" shows one.`,
    ].join('\n');
  }

  /**
   * Shows help for a topic, a command or a page of the manual, in that order of precedence. An unknown name is an error
   * that suggests the closest command.
   */
  override async showHelp(argv: string[]): Promise<void> {
    const words = argv.filter((word) => !word.startsWith('-'));
    const topic = HELP_TOPICS.find(({ name }) => words.length === 1 && name === words[0]);
    if (topic !== undefined) return this.log(this.#formatHelpTopic(topic));
    if (words.length === 0 || this.#isKnown(words)) return super.showHelp(argv);
    // `mesoctl logs --help` and `mesoctl help task lanch` ask about a command, so they get a suggestion rather than a page.
    const isAboutCommand = argv.length > words.length || this.#isKnown(words.slice(0, 1));
    const page = isAboutCommand ? undefined : findManualText(words.join(' '));
    if (page === undefined) throw unknownCommandError(words, this.config);
    this.log(page);
  }

  protected override showRootHelp(): Promise<void> {
    this.log(this.formatRoot());
    return Promise.resolve();
  }

  protected override showTopicHelp(topic: Interfaces.Topic): Promise<void> {
    const commands = this.#commands().filter(({ id }) => id.startsWith(`${topic.name}:`));
    const examples = commands.flatMap(({ examples = [] }) => examples.slice(0, 1)).slice(0, MAX_TOPIC_EXAMPLES);
    const lines = [
      ...wrap(topic.description ?? '', WIDTH),
      '',
      'EXAMPLES',
      ...exampleLines(examples.map(splitExample)),
      '',
      'COMMANDS',
      ...columns(commands.map((command) => [spaced(command.id), firstLine(command)])),
      '',
      `MORE    mesoctl ${spaced(topic.name)} COMMAND --help · man mesoctl-${topic.name}`,
    ];
    this.log(lines.join('\n'));
    return Promise.resolve();
  }

  override showCommandHelp(command: Command.Loadable): Promise<void> {
    this.log(this.formatCommand(command));
    return Promise.resolve();
  }

  protected override formatCommand(command: Command.Loadable): string {
    const extras = (command as { helpExtras?: HelpExtras }).helpExtras;
    const lines = wrap(firstLine(command), WIDTH);
    const rest = (command.description ?? '').trim();
    if (rest !== '' && rest !== firstLine(command)) lines.push(...paragraphs(rest));
    const examples = (command.examples ?? []).map(splitExample);
    if (examples.length > 0) lines.push('', 'EXAMPLES', ...exampleLines(examples));
    const usage = wrap(`USAGE  mesoctl ${spaced(command.id)}${usageOf(command)}`, WIDTH);
    lines.push('', usage.join(`\n${' '.repeat(NAME_WIDTH + 1)}`), ...flagLines(command, extras?.commonFlags));
    lines.push(...named('COLUMNS', extras?.columns), ...named('FIELDS', extras?.fields));
    lines.push(
      ...named('NEXT', extras?.next?.split(' · '), ' · '),
      ...named('EXIT', extras?.exits?.split(' · '), ' · '),
    );
    return lines.join('\n');
  }

  /** Returns whether the words name a known noun or begin with a command. Words after a command are its arguments. */
  #isKnown([noun = '', verb]: readonly string[]): boolean {
    const ids = this.config.commandIDs;
    if (ids.includes(noun)) return true;
    const id = verb === undefined ? noun : `${noun}:${verb}`;
    return ids.some((known) => known === id || known.startsWith(`${id}:`));
  }

  /** Returns the commands to list, excluding hidden commands, aliases and `help`. */
  #commands(): Command.Loadable[] {
    const shown = this.sortedCommands.filter(({ id, aliases }) => id !== 'help' && !aliases.includes(id));
    return shown.sort((left, right) => rankOf(left) - rankOf(right));
  }

  /** Describes a top-level command or topic in a few words. */
  #describe(name: string): string {
    const command = this.config.findCommand(name);
    if (command !== undefined) return shortenSummary(firstLine(command));
    return shortenTopicDescription(this.config.findTopic(name)?.description ?? '');
  }

  #formatHelpTopic({ name, summary, blocks }: HelpTopic): string {
    const globals = name === 'flags' ? globalFlagsOf(this.#commands()) : [];
    const lines = [`${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`];
    if (globals.length > 0) lines.push('', ...flagColumns(globals));
    for (const block of blocks) lines.push('', ...blockLines(block));
    return lines.join('\n');
  }
}

/** Rewraps a description, ignoring the line breaks within its paragraphs. */
function paragraphs(text: string): string[] {
  return text.split(/\n\s*\n/).flatMap((paragraph) => wrap(paragraph.replaceAll(/\s*\n\s*/g, ' '), WIDTH));
}

/** Formats a labelled, wrapped list: `NAME    one two three`. */
function named(name: string, parts: readonly string[] = [], gap = ' '): string[] {
  const width = WIDTH - NAME_WIDTH;
  const lines = wrap(parts, width, gap).flatMap((line) => wrap(line, width));
  return lines.map((line, index) => `${(index === 0 ? name : '').padEnd(NAME_WIDTH)}${line}`);
}

function blockLines(block: HelpBlock): string[] {
  if ('text' in block) return wrap(block.text, WIDTH);
  return 'terms' in block ? columns(block.terms) : block.commands.map((command) => `  $ ${command}`);
}

function rankOf({ id }: Command.Loadable): number {
  const at = VERBS.indexOf(id.split(':')[1] ?? '');
  return at < 0 ? VERBS.length : at;
}

/** Splits an example into its command and the note that follows two or more spaces. */
function splitExample(example: Command.Example): Row {
  const [command = '', ...note] = (typeof example === 'string' ? example : example.command).split(/ {2,}/);
  return [command, note.join(' ')];
}

/**
 * Formats examples with their notes as shell comments, so that they can be pasted. The notes go beside the commands if
 * they all fit there, and otherwise above them. A command is never wrapped.
 */
function exampleLines(examples: readonly Row[]): string[] {
  const widest = Math.max(...examples.map(([command, note]) => (note === '' ? 0 : command.length)));
  const beside = ([command, note]: Row) => `  $ ${note === '' ? command : `${command.padEnd(widest)}  # ${note}`}`;
  if (examples.every((example) => example[1] === '' || beside(example).length <= WIDTH)) return examples.map(beside);
  return examples.flatMap(([command, note], index) => [
    ...(index === 0 ? [] : ['']),
    ...wrap(note, WIDTH - 4).map((line) => `  # ${line}`),
    `  $ ${command}`,
  ]);
}

function usageOf(command: Command.Loadable): string {
  if (typeof command.usage === 'string') return ` ${command.usage}`;
  const args = Object.values(command.args)
    .filter(({ hidden }) => hidden !== true)
    .map((arg) => {
      const name = `${arg.name.toUpperCase()}${arg.multiple === true || command.strict === false ? '...' : ''}`;
      return arg.required === true ? name : `[${name}]`;
    });
  return [...args.map((arg) => ` ${arg}`), ' [flags]'].join('');
}

function flagLines(command: Command.Loadable, common: readonly string[] | undefined): string[] {
  const flags = shownFlags(command);
  const own = flags.filter((flag) => !isGlobal(flag));
  const argLines = Object.values(command.args).map((arg): Row => [arg.name.toUpperCase(), arg.description ?? '']);
  const lines = argLines.length === 0 ? [] : ['', 'ARGUMENTS', ...columns(argLines)];
  for (const [title, section] of groupFlags(own, common)) lines.push('', title.toUpperCase(), ...flagColumns(section));
  lines.push('', ...named('GLOBAL', [...flags.filter(isGlobal).map(labelOf), 'see "mesoctl help flags"'], '  '));
  return lines;
}

function isGlobal({ helpGroup }: Flag): boolean {
  return helpGroup === 'GLOBAL';
}

function flagColumns(flags: readonly Flag[]): string[] {
  const isIndented = flags.some(({ char }) => char !== undefined);
  return columns(
    flags.map((flag) => [`${isIndented && flag.char === undefined ? '    ' : ''}${labelOf(flag)}`, flag.summary ?? '']),
  );
}

function shownFlags(command: Command.Loadable): readonly Flag[] {
  return Object.values(command.flags).filter(({ hidden }) => hidden !== true);
}

/** Returns the global flags of all commands, deduplicated and sorted by name. */
function globalFlagsOf(commands: readonly Command.Loadable[]): readonly Flag[] {
  const globals = commands.flatMap(shownFlags).filter(isGlobal);
  return [...new Map(globals.map((flag) => [flag.name, flag])).values()].sort((left, right) =>
    left.name < right.name ? -1 : 1,
  );
}

function labelOf(flag: Flag): string {
  const short = flag.char === undefined ? '' : `-${flag.char}, `;
  if (flag.type === 'boolean') return `${short}--${flag.allowNo === true ? '[no-]' : ''}${flag.name}`;
  const value = flag.helpValue ?? flag.options?.join('|') ?? 'VALUE';
  return `${short}--${flag.name} ${typeof value === 'string' ? value : value.join(' ')}`;
}

function firstLine(command: Command.Loadable): string {
  return (command.summary ?? command.description ?? '').split('\n')[0] ?? '';
}

function spaced(id: string): string {
  return id.replaceAll(':', ' ');
}

/** Formats two columns. An oversized left cell gets its own line. */
function columns(rows: readonly Row[]): string[] {
  const widths = rows.map(([left]) => left.length).filter((width) => width <= MAX_LEFT_WIDTH);
  const widest = widths.length === 0 ? MAX_LEFT_WIDTH : Math.max(...widths);
  return rows.flatMap(([left, right]) => {
    const lines = wrap(right, WIDTH - widest - 4).map((line) => `${' '.repeat(widest + 4)}${line}`);
    if (left.length > widest || lines.length === 0) return [`  ${left}`, ...lines];
    return lines.map((line, index) => (index === 0 ? `  ${left}${line.slice(left.length + 2)}` : line));
  });
}

/** Wraps a string at spaces, or an array between its elements. */
function wrap(text: string | readonly string[], width: number, gap = ' '): string[] {
  const lines: string[] = [];
  let line = '';
  for (const part of typeof text === 'string' ? text.split(' ') : text) {
    if (line !== '' && line.length + gap.length + part.length > width) {
      lines.push(line);
      line = part;
    } else line = line === '' ? part : `${line}${gap}${part}`;
  }
  return line === '' ? lines : [...lines, line];
}
