/** Reads the steps of a guide from its Markdown. test/README.md describes the format. */

export interface Options {
  /** The exit status that the command must have. */
  readonly status: number | 'any';
  /** The command is repeated until its output matches. */
  readonly until?: RegExp;
  /** Matches text that may differ between runs. */
  readonly varies: readonly RegExp[];
  readonly isUnordered: boolean;
  /** The values that a reader copies from the output, by the name of their placeholder. */
  readonly copies: readonly { readonly name: string; readonly pattern: RegExp }[];
}

/** The output that a page shows for a command. `start` is the index of its first line in the page. */
export interface ShownOutput {
  readonly start: number;
  readonly indent: string;
  readonly lines: string[];
}

export interface Command extends Options {
  readonly kind: 'command';
  readonly machine: string;
  readonly text: string;
  /** Undefined for a hidden command, whose output is not compared. */
  readonly shown?: ShownOutput;
}

export type Step =
  | Command
  | { readonly kind: 'file'; readonly name: string; readonly content: string }
  | { readonly kind: 'power-off' | 'power-on'; readonly machine: string };

const DEFAULT_MACHINE = 'm1';
const NO_OPTIONS: Options = { status: 0, varies: [], isUnordered: false, copies: [] };
const FENCE = /^( *)```(\w*)$/;
const COMMENT = /^ *<!-- ([a-z-]+)(?:: (.*))? -->$/;
const PROMPT = /^(?:([a-z][a-z0-9]*)[#$]|\$) (.*)/;
const FILE_NAME = /^(?:#|\/\/|--) ((?:[\w.-]+\/)*(?:[\w-]*\.[\w.-]+|Dockerfile))$/;

export function parsePage(markdown: string): Step[] {
  const lines = markdown.split('\n');
  const steps: Step[] = [];
  let options = NO_OPTIONS;
  for (let index = 0; index < lines.length; index++) {
    const [, directive, argument = ''] = COMMENT.exec(lines[index] ?? '') ?? [];
    const [, indent, language] = FENCE.exec(lines[index] ?? '') ?? [];
    if (directive === 'run') {
      steps.push(...parseScript(argument, options));
      options = NO_OPTIONS;
    } else if (directive === 'power-off' || directive === 'power-on')
      steps.push({ kind: directive, machine: argument });
    else if (directive !== undefined) options = withDirective(options, directive, argument);
    else if (indent !== undefined) {
      const start = index + 1;
      index = lines.indexOf(`${indent}\`\`\``, start);
      if (index < 0) throw new Error(`The code block at line ${start} is not closed.`);
      const body = lines.slice(start, index).map((line) => line.slice(indent.length));
      const name = FILE_NAME.exec(body[0] ?? '')?.[1];
      if (language === 'console') steps.push(...parseCommands(body, options, start, indent));
      else if (name !== undefined) steps.push({ kind: 'file', name, content: `${body.join('\n')}\n` });
      options = NO_OPTIONS;
    }
  }
  return steps;
}

/** Reads commands with prompts but without output, such as the setup of a guide. */
export function parseScript(script: string, options = NO_OPTIONS): Command[] {
  const lines = script.split('\n').flatMap((line) => line.trim() || []);
  return parseCommands(lines, options, 0, '').map(({ shown, ...command }) => {
    if (shown.lines.length > 0) throw new Error(`The line "${shown.lines[0]}" of a script has no prompt.`);
    return command;
  });
}

function parseCommands(body: readonly string[], options: Options, offset: number, indent: string) {
  const commands: (Command & { shown: ShownOutput })[] = [];
  for (let index = 0; index < body.length; index++) {
    const line = body[index] ?? '';
    let [, machine = DEFAULT_MACHINE, text] = PROMPT.exec(line) ?? [];
    const previous = commands.at(-1);
    if (text === undefined) {
      if (previous === undefined) throw new Error(`The console block at line ${offset} does not begin with a prompt.`);
      previous.shown.lines.push(line);
      continue;
    }
    while (text.endsWith('\\') && index + 1 < body.length) text += `\n${body[++index]}`;
    const until = previous === undefined ? options.until : undefined;
    const shown = { start: offset + index + 1, indent, lines: [] };
    commands.push({ ...options, until, kind: 'command', machine, text, shown });
  }
  return commands;
}

function withDirective(options: Options, directive: string, argument: string): Options {
  switch (directive) {
    case 'status':
      return { ...options, status: argument === 'any' ? 'any' : Number(argument) };
    case 'until':
      return { ...options, until: new RegExp(argument, 'ms') };
    case 'varies':
      return { ...options, varies: [...options.varies, new RegExp(argument)] };
    case 'unordered':
      return { ...options, isUnordered: true };
    case 'copy': {
      const [name = '', ...pattern] = argument.split(' ');
      return { ...options, copies: [...options.copies, { name, pattern: new RegExp(pattern.join(' '), 'm') }] };
    }
    default:
      throw new Error(`The comment "${directive}" is no instruction for the test. See test/README.md.`);
  }
}

/** Returns the page with other output below its commands. */
export function withOutputs(markdown: string, outputs: ReadonlyMap<ShownOutput, readonly string[]>): string {
  const lines = markdown.split('\n');
  for (const [shown, output] of [...outputs].sort(([a], [b]) => b.start - a.start))
    lines.splice(shown.start, shown.lines.length, ...output.map((line) => (line === '' ? '' : shown.indent + line)));
  return lines.join('\n');
}
