/**
 * Commands as people know them from other tools (`logs web`, `get tasks`, `ps -q`), brought into ours before the parser sees
 * them: as aliases of oclif they would be in help, manual and completion. What we have no command for is answered with the one
 * that comes nearest in meaning, not in letters. Pure.
 */

/** Nouns in the plural, and those of others. */
const NOUNS: Readonly<Record<string, string>> = {
  tasks: 'task',
  agents: 'agent',
  frameworks: 'framework',
  offers: 'offer',
  roles: 'role',
  masters: 'master',
  node: 'agent',
  nodes: 'agent',
  pod: 'task',
  pods: 'task',
};
const OWN_NOUNS: ReadonlySet<string> = new Set(Object.values(NOUNS));

/** Whole commands under another name; what follows is theirs. */
const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  ls: ['task', 'list'],
  ps: ['task', 'list'],
  run: ['task', 'launch'],
  launch: ['task', 'launch'],
  logs: ['task', 'logs'],
  exec: ['task', 'exec'],
  attach: ['task', 'attach'],
  kill: ['task', 'kill'],
  stop: ['task', 'kill'],
  inspect: ['task', 'show'],
  drain: ['agent', 'drain'],
  join: ['agent', 'join'],
  status: ['master', 'show'],
  version: ['--version'],
  '-v': ['--version'],
  '-V': ['--version'],
  cordon: ['agent', 'deactivate'],
  uncordon: ['agent', 'reactivate'],
  info: ['master', 'show'],
  'cluster-info': ['master', 'show'],
};

/** What follows a noun, under another name; '' stands for any noun. */
const VERBS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  '': { ls: 'list', inspect: 'show', describe: 'show', status: 'show' },
  task: { run: 'launch', ps: 'list', stop: 'kill' },
  agent: { start: 'join', cordon: 'deactivate', uncordon: 'reactivate' },
};

/** What `get` and `describe` may be about besides nouns that have a list. */
const OTHER_SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  quota: ['quota', 'list'],
  maintenance: ['maintenance', 'show'],
  events: ['events'],
};

/** Words that stand for nothing we run, and what does that work. */
const MEANT: Readonly<Record<string, readonly string[]>> = {
  get: ['mesoctl task list', 'mesoctl agent list'],
  describe: ['mesoctl task show TASK'],
  start: ['mesoctl master start', 'mesoctl agent join', 'mesoctl task launch -- COMMAND'],
  rm: ['mesoctl task kill TASK'],
  delete: ['mesoctl task kill TASK'],
  update: ['mesoctl task resize TASK --mem 2G'],
  restart: ['mesoctl task kill TASK', 'mesoctl task launch -- COMMAND'],
};

/** Commands that do what `start` or `task rm` does elsewhere; undefined: nobody knows it. */
export function commandsMeantBy([noun = '', verb]: readonly string[]): readonly string[] | undefined {
  const word = noun === 'task' && verb !== undefined ? verb : noun;
  return Object.hasOwn(MEANT, word) ? MEANT[word] : undefined;
}

/** `ps`, `tasks`, `agents show x`, `offer ls`, `get agents`: as our own words. */
export function translateUsualNames(argv: readonly string[]): readonly string[] {
  const [first = '', second, ...rest] = argv;
  if (first === 'help' && second !== undefined) return ['help', ...(commandCalled(second) ?? [second]), ...rest];
  if (first === 'ps') return ['task', 'list', ...idsOnly(argv.slice(1))];
  const command = commandCalled(first);
  if (command !== undefined) return [...command, ...argv.slice(1)];
  if (first === 'get' || first === 'describe') return translateGet(argv);
  const noun = nounCalled(first);
  if (noun === undefined) return argv;
  const verb = verbCalled(noun, second);
  if (verb !== undefined) return [noun, verb, ...rest];
  const isBarePlural = noun !== first && noun !== 'master' && (second === undefined || second.startsWith('-'));
  return isBarePlural && !isHelp(second) ? [noun, 'list', ...argv.slice(1)] : [noun, ...argv.slice(1)];
}

/** For completion, where the words after these are still to come. */
export function translateCommand(words: readonly string[]): readonly string[] {
  const command = commandCalled(words[0] ?? '');
  return command === undefined ? words : [...command, ...words.slice(1)];
}

/** `get tasks`, `get agent node-17`, `describe task web`, `describe web`. */
function translateGet([verb = '', subject, ...rest]: readonly string[]): readonly string[] {
  if (subject === undefined || subject.startsWith('-')) return [verb, ...(subject === undefined ? [] : [subject])];
  if (Object.hasOwn(OTHER_SUBJECTS, subject)) return [...(OTHER_SUBJECTS[subject] ?? []), ...rest];
  const noun = nounCalled(subject);
  if (noun === undefined) return verb === 'describe' ? ['task', 'show', subject, ...rest] : [verb, subject, ...rest];
  const isOne = rest[0] !== undefined && !rest[0].startsWith('-');
  return [noun, isOne || verb === 'describe' ? 'show' : 'list', ...rest];
}

/** `-q` of other `ps` prints ids only, `-a` those that have ended too, which are in our list anyway. */
function idsOnly(flags: readonly string[]): readonly string[] {
  return flags.flatMap((flag) => {
    if (!/^-[aq]+$/.test(flag)) return flag === '--all' ? [] : [flag];
    return flag.includes('q') ? ['--output=name'] : [];
  });
}

function commandCalled(word: string): readonly string[] | undefined {
  return Object.hasOwn(COMMANDS, word) ? COMMANDS[word] : undefined;
}

function nounCalled(word: string): string | undefined {
  if (Object.hasOwn(NOUNS, word)) return NOUNS[word];
  return OWN_NOUNS.has(word) ? word : undefined;
}

function verbCalled(noun: string, word = ''): string | undefined {
  return [VERBS[noun], VERBS['']].find((verbs) => verbs !== undefined && Object.hasOwn(verbs, word))?.[word];
}

export function isHelp(word: string | undefined): boolean {
  return word === '--help' || word === '-h';
}
