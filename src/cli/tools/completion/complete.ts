/**
 * Computes completions from the preceding words and the command metadata: a subcommand, a flag, a flag value, or a
 * query for cluster objects that the caller runs. A value's placeholder in help (TASK, AGENT, FILE) determines its
 * type. This module is pure.
 */

import { HELP_TOPICS } from '../../help-topics.js';
import { expandCommandAlias } from '../../shared/args/aliases.js';
import { LEADING_FLAGS, splitAssignment } from '../../shared/args/arguments.js';
import { shortenSummary, shortenTopicDescription } from '../../shared/output/brief.js';

export interface CompletionCandidate {
  readonly value: string;
  /** Short description of the candidate. May be empty. */
  readonly description: string;
}

export type DynamicCompletionKind =
  | 'TASKS'
  | 'AGENTS'
  | 'FRAMEWORKS'
  | 'OFFERS'
  | 'ROLES'
  | 'MASTERS'
  | 'MACHINES'
  | 'CONTEXTS'
  | 'USERS'
  | 'TEAMS'
  | 'TOKENS'
  | 'NODES'
  | 'PROJECTS'
  | 'APPS'
  | 'JOBS'
  | 'SECRETS'
  | 'STORAGE_CLASSES'
  | 'SANDBOX_PATHS';

export interface Completion {
  /** Candidates that start with the typed text, most useful first. */
  readonly candidates: readonly CompletionCandidate[];
  /** A query to the cluster for names that start with `reference`. `head` is prepended to each result. */
  readonly live?: DynamicCompletionRequest | undefined;
  /** Whether the shell should complete file names. */
  readonly files: boolean;
  /** The values of `--master` and `--context` on the line. */
  readonly master?: string | undefined;
  readonly context?: string | undefined;
}

export interface DynamicCompletionRequest {
  readonly kind: DynamicCompletionKind;
  readonly reference: string;
  readonly head: string;
  /** The task whose sandbox paths are completed. */
  readonly task?: string | undefined;
}

interface FlagMetadata {
  readonly name: string;
  readonly type: 'boolean' | 'option';
  readonly char?: string | undefined;
  readonly aliases?: readonly string[] | undefined;
  readonly summary?: string | undefined;
  readonly hidden?: boolean | undefined;
  readonly allowNo?: boolean | undefined;
  readonly multiple?: boolean | undefined;
  readonly options?: readonly string[] | undefined;
  readonly helpValue?: string | readonly string[] | undefined;
}

interface ArgMetadata {
  readonly name: string;
  readonly hidden?: boolean | undefined;
  readonly multiple?: boolean | undefined;
  readonly options?: readonly string[] | undefined;
}

/** The fields of a command in oclif's manifest that completion uses. */
export interface CommandMetadata {
  readonly id: string;
  readonly summary?: string | undefined;
  readonly hidden?: boolean | undefined;
  readonly strict?: boolean | undefined;
  readonly aliases?: readonly string[] | undefined;
  readonly hiddenAliases?: readonly string[] | undefined;
  readonly flags: Readonly<Record<string, FlagMetadata>>;
  readonly args: Readonly<Record<string, ArgMetadata>>;
  readonly helpExtras?: { readonly columns?: readonly string[]; readonly fields?: readonly string[] } | undefined;
}

export interface CommandTree {
  readonly commands: readonly CommandMetadata[];
  /** Descriptions of the command groups, by name. */
  readonly topics: Readonly<Record<string, { readonly description?: string | undefined }>>;
}

const NOTHING: Completion = { candidates: [], files: false };

const LIVE_KINDS: Readonly<Record<string, DynamicCompletionKind>> = {
  TASK: 'TASKS',
  AGENT: 'AGENTS',
  FRAMEWORK: 'FRAMEWORKS',
  OFFER: 'OFFERS',
  ROLE: 'ROLES',
  MASTER: 'MASTERS',
  MACHINE: 'MACHINES',
  CONTEXT: 'CONTEXTS',
  ACCOUNT: 'USERS',
  TEAM: 'TEAMS',
  TOKEN: 'TOKENS',
  NODE: 'NODES',
  PROJECT: 'PROJECTS',
  APP: 'APPS',
  JOB: 'JOBS',
  SECRET: 'SECRETS',
  CLASS: 'STORAGE_CLASSES',
};
const FILE_KINDS = new Set(['FILE', 'PATH', 'DIR']);

/** Completes `current`, the word up to the cursor. `words` are the words between the program name and `current`. */
export function complete(tree: CommandTree, words: readonly string[], current: string): Completion {
  // Arguments after `--` belong to the task.
  if (words.includes('--')) return { ...NOTHING, files: true };
  const line = readLine(tree, expandCommandAlias(words));
  const answer = completeWord(tree, line, current);
  return { ...answer, ...line.cluster };
}

interface Line {
  /** The words of the command name so far. */
  readonly path: readonly string[];
  readonly command: CommandMetadata | undefined;
  /** Positional arguments after the command name. */
  readonly args: readonly string[];
  readonly given: ReadonlySet<string>;
  /** The flag that takes the next word as its value. */
  readonly open: FlagMetadata | undefined;
  readonly cluster: Pick<Completion, 'context' | 'master'>;
}

function readLine(tree: CommandTree, words: readonly string[]): Line {
  const path: string[] = [];
  const args: string[] = [];
  const given = new Set<string>();
  let command: CommandMetadata | undefined;
  let open: FlagMetadata | undefined;
  let cluster: Line['cluster'] = {};
  const close = (flag: FlagMetadata, value: string) => {
    if (flag.name === 'master' || flag.name === 'context') cluster = { ...cluster, [flag.name]: value };
  };
  for (const word of words) {
    if (open !== undefined) {
      close(open, word);
      open = undefined;
    } else if (word.startsWith('-') && word.length > 1) {
      const [name, value] = splitAssignment(word);
      const flag = findFlag(command, tree, name);
      if (flag === undefined) continue;
      given.add(flag.name);
      if (flag.type === 'boolean') continue;
      const attached = value ?? attachedValue(word);
      if (attached === undefined) open = flag;
      else close(flag, attached);
    } else if (command !== undefined && !hasMore(tree, [...path, word])) args.push(word);
    else {
      path.push(word);
      command = findCommand(tree, path);
    }
  }
  return { path, command, args, given, open, cluster };
}

function completeWord(tree: CommandTree, line: Line, current: string): Completion {
  const { command, open } = line;
  if (open !== undefined) return completeFlagValue(open, command, { head: '', typed: current });
  if (current.startsWith('-')) {
    const [name, value] = splitAssignment(current);
    if (value === undefined) return starting(current, flagCandidates(tree, line, current));
    const flag = findFlag(command, tree, name);
    if (flag === undefined || flag.type === 'boolean') return NOTHING;
    return completeFlagValue(flag, command, { head: `${name}=`, typed: value });
  }
  if (line.path[0] === 'help') return starting(current, helpCandidates(tree, line.path.slice(1)));
  const next = nextWords(tree, line.path);
  if (command === undefined || next.length > 0) return starting(current, next);
  return completeArgument(command, line.args, current);
}

// Commands.

function findCommand(tree: CommandTree, path: readonly string[]): CommandMetadata | undefined {
  const id = path.join(':');
  return tree.commands.find(
    (command) => command.id === id || [...(command.aliases ?? []), ...(command.hiddenAliases ?? [])].includes(id),
  );
}

function hasMore(tree: CommandTree, path: readonly string[]): boolean {
  const id = path.join(':');
  return tree.commands.some((command) => command.id === id || command.id.startsWith(`${id}:`));
}

/** Returns the subcommands of `path`, or the top-level groups and commands if `path` is empty. */
function nextWords(tree: CommandTree, path: readonly string[]): readonly CompletionCandidate[] {
  const depth = path.length;
  const found = new Map<string, CompletionCandidate>();
  for (const { id, hidden, summary } of tree.commands) {
    const parts = id.split(':');
    const value = parts[depth];
    if (hidden === true || value === undefined || path.some((word, i) => word !== parts[i]) || found.has(value))
      continue;
    const topic = tree.topics[parts.slice(0, depth + 1).join(':')]?.description ?? '';
    const description = parts.length === depth + 1 ? shortenSummary(summary ?? '') : shortenTopicDescription(topic);
    found.set(value, { value, description });
  }
  const words = [...found.values()].sort((left, right) => (left.value < right.value ? -1 : 1));
  return depth > 0 ? words : [...words, { value: 'help', description: 'show help for a command or topic' }];
}

function helpCandidates(tree: CommandTree, path: readonly string[]): readonly CompletionCandidate[] {
  const commands = nextWords(tree, path).filter(({ value }) => value !== 'help');
  if (path.length > 0) return commands;
  return [...commands, ...HELP_TOPICS.map(({ name, summary }) => ({ value: name, description: summary }))];
}

// Flags.

/**
 * Finds a flag by its typed name. Before the command name only global flags apply, with the metadata of the first
 * command that declares them.
 */
function findFlag(command: CommandMetadata | undefined, tree: CommandTree, written: string): FlagMetadata | undefined {
  if (!written.startsWith('--')) {
    const flags = command === undefined ? leadingFlags(tree) : Object.values(command.flags);
    return flags.find(({ char }) => char !== undefined && char === written[1]);
  }
  const name = written.slice(2).replaceAll('_', '-');
  const flags = command === undefined ? leadingFlags(tree) : Object.values(command.flags);
  return flags.find(
    (flag) =>
      flag.name === name ||
      flag.aliases?.includes(name) === true ||
      (flag.allowNo === true && name === `no-${flag.name}`),
  );
}

function leadingFlags(tree: CommandTree): readonly FlagMetadata[] {
  const found = new Map<string, FlagMetadata>();
  for (const command of tree.commands)
    for (const flag of Object.values(command.flags))
      if (`--${flag.name}` in LEADING_FLAGS && !found.has(flag.name)) found.set(flag.name, flag);
  return [...found.values()];
}

function flagCandidates(tree: CommandTree, { command, given }: Line, current: string): readonly CompletionCandidate[] {
  const flags = (command === undefined ? leadingFlags(tree) : Object.values(command.flags))
    .filter(({ name, hidden, multiple }) => hidden !== true && (multiple === true || !given.has(name)))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
  const candidates = flags.flatMap(({ name, allowNo, summary = '' }): CompletionCandidate[] => {
    const plain = { value: `--${name}`, description: summary };
    // Offer negated flags only after `--n`, because they would double the list.
    return allowNo === true && current.startsWith('--n')
      ? [plain, { value: `--no-${name}`, description: `disable: ${summary}` }]
      : [plain];
  });
  return [...candidates, { value: '--help', description: 'show help' }];
}

/** Returns the value attached to a short flag, as in `-ojson`. */
function attachedValue(word: string): string | undefined {
  return !word.startsWith('--') && word.length > 2 ? word.slice(2) : undefined;
}

// Values.

function completeArgument(command: CommandMetadata, args: readonly string[], current: string): Completion {
  const known = Object.values(command.args);
  const last = known.at(-1);
  const isOpenEnded = last !== undefined && (last.multiple === true || command.strict === false);
  const arg = known[args.length] ?? (isOpenEnded ? last : undefined);
  if (arg === undefined) return NOTHING;
  // A path argument after a task argument refers to that task's sandbox.
  if (arg.name === 'path' && known[0]?.name === 'task')
    return { ...NOTHING, live: { kind: 'SANDBOX_PATHS', reference: current, head: '', task: args[0] } };
  // The preceding word gives the type of an `id`, as in `why task ID`. A `user` argument is a cluster account, whereas
  // the flag placeholder USER is a Unix user on the agent.
  const kind = arg.name === 'id' ? (args.at(-1) ?? '') : arg.name === 'user' ? 'account' : arg.name;
  const answer = completeValue(kind.toUpperCase(), arg.options, { head: '', typed: current });
  return { ...answer, candidates: answer.candidates.filter(({ value }) => !args.includes(value)) };
}

interface Typed {
  /** The text that precedes the value in the same word. */
  readonly head: string;
  readonly typed: string;
}

/** Completes column and field names for list flags, and other values according to their placeholder. */
function completeFlagValue(
  flag: FlagMetadata,
  command: CommandMetadata | undefined,
  { head, typed }: Typed,
): Completion {
  const { columns, fields = [] } = command?.helpExtras ?? {};
  const name = valueNameOf(flag);
  if (name === '[-]FIELD') {
    const sign = typed.startsWith('-') ? '-' : '';
    return completeValue(
      name,
      fields.map((field) => `${sign}${field}`),
      { head, typed },
    );
  }
  if (name.endsWith('=SECRET')) {
    const [key, value] = splitAssignment(typed);
    return value === undefined ? NOTHING : completeValue('SECRET', undefined, { head: `${head}${key}=`, typed: value });
  }
  if (name === 'FILTER')
    return completeValue(
      name,
      fields.map((field) => `${field}=`),
      { head, typed },
    );
  return completeValue(name, name === 'COLUMN,...' ? columns : flag.options, { head, typed });
}

/** Completes a value by its placeholder in help, such as TASK, TASKS, `ROLE,...` or `a|b`. */
function completeValue(name: string, options: readonly string[] | undefined, { head, typed }: Typed): Completion {
  const isList = name.endsWith(',...');
  const listHead = isList ? typed.slice(0, typed.lastIndexOf(',') + 1) : '';
  const kind = name.replace(/[,.]*$/, '').replace(/(?<=[A-Z])S$/, '');
  const liveKind = LIVE_KINDS[kind];
  const reference = typed.slice(listHead.length);
  if (liveKind !== undefined) return { ...NOTHING, live: { kind: liveKind, reference, head: `${head}${listHead}` } };
  if (FILE_KINDS.has(kind)) return { ...NOTHING, files: true };
  const values = options ?? (/^[a-z][\w-]*([|,][a-z][\w-]*)+$/.test(kind) ? kind.split(/[|,]/) : []);
  return starting(
    `${head}${typed}`,
    values.map((value) => ({ value: `${head}${listHead}${value}`, description: '' })),
  );
}

function valueNameOf(flag: FlagMetadata): string {
  return [flag.helpValue ?? flag.options?.join('|') ?? ''].flat()[0] ?? '';
}

function starting(typed: string, candidates: readonly CompletionCandidate[]): Completion {
  return { candidates: candidates.filter(({ value }) => value.startsWith(typed)), files: false };
}
