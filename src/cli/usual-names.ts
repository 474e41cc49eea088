/**
 * Commands as people know them from other tools (`logs web`, `get tasks`, `ps -q`), brought into ours before the parser sees
 * them: as aliases of oclif they would be in help, manual and completion. What we have no command for is answered with the one
 * that comes nearest in meaning, not in letters. Pure.
 */

/** Nouns in the plural, and those of others. */
const NOUNS: Readonly<Record<string, string>> = {
  apps: 'app',
  jobs: 'job',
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
  app: { ps: 'list', get: 'show', info: 'show', log: 'logs' },
  job: { ps: 'list', get: 'show', info: 'show', log: 'logs', history: 'show' },
  task: { run: 'launch', ps: 'list', stop: 'kill' },
  agent: { start: 'join', cordon: 'deactivate', uncordon: 'reactivate' },
};

/** What `get` and `describe` may be about besides nouns that have a list. */
const OTHER_SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  quota: ['quota', 'list'],
  maintenance: ['maintenance', 'show'],
  events: ['events'],
};

const DEPLOY = ['mesoctl app deploy FILE'];

/** Words that stand for nothing we run, and what does that work. */
const MEANT: Readonly<Record<string, readonly string[]>> = {
  get: ['mesoctl task list', 'mesoctl agent list'],
  describe: ['mesoctl task show TASK'],
  start: ['mesoctl master start', 'mesoctl agent join', 'mesoctl task launch -- COMMAND'],
  rm: ['mesoctl task kill TASK'],
  delete: ['mesoctl task kill TASK'],
  update: ['mesoctl app set APP', 'mesoctl task resize TASK --mem 2G'],
  restart: ['mesoctl app restart APP'],
  apply: DEPLOY,
  create: [...DEPLOY, 'mesoctl app run NAME -- COMMAND'],
  deploy: DEPLOY,
  up: DEPLOY,
  scale: ['mesoctl app scale APP N'],
  rollback: ['mesoctl app history APP', 'mesoctl app rollback APP'],
  rollout: ['mesoctl app show APP', 'mesoctl app history APP'],
  cron: ['mesoctl job schedule NAME --cron PATTERN -- COMMAND'],
};

/** The same for the verbs of a noun. Only a verb that itself asks for a deletion leads to a command that deletes. */
const MEANT_VERBS: Readonly<Record<string, typeof MEANT>> = {
  task: {
    ...MEANT,
    update: ['mesoctl task resize TASK --mem 2G'],
    restart: ['mesoctl app restart APP', 'mesoctl task launch -- COMMAND'],
  },
  app: {
    ...each(['update', 'edit', 'patch', 'upgrade', 'change'], ['mesoctl app set APP', ...DEPLOY]),
    ...each(['create', 'add', 'new', 'launch'], ['mesoctl app run NAME -- COMMAND', ...DEPLOY]),
    ...each(['apply', 'up', 'push', 'install'], DEPLOY),
    ...each(['stop', 'suspend'], ['mesoctl app scale APP 0']),
    ...each(['rm', 'remove', 'destroy'], ['mesoctl app delete APP']),
    ...each(['versions', 'rollout'], ['mesoctl app history APP']),
    start: ['mesoctl app scale APP 1', 'mesoctl app run NAME -- COMMAND'],
    undo: ['mesoctl app rollback APP'],
    why: ['mesoctl why app APP'],
  },
  job: {
    ...each(['update', 'edit', 'set'], ['mesoctl job schedule JOB --cron PATTERN', ...DEPLOY]),
    ...each(['create', 'add', 'new'], ['mesoctl job schedule NAME --cron PATTERN -- COMMAND', ...DEPLOY]),
    ...each(['apply', 'deploy'], DEPLOY),
    ...each(['start', 'submit', 'trigger', 'launch'], ['mesoctl job run JOB']),
    ...each(['pause', 'disable'], ['mesoctl job suspend JOB']),
    ...each(['kill', 'cancel'], ['mesoctl job stop JOB']),
    ...each(['rm', 'remove', 'destroy'], ['mesoctl job delete JOB']),
    enable: ['mesoctl job resume JOB'],
    restart: ['mesoctl job retry JOB'],
    why: ['mesoctl why job JOB'],
  },
};

function each(words: readonly string[], commands: readonly string[]): typeof MEANT {
  return Object.fromEntries(words.map((word) => [word, commands]));
}

/** Commands that do what `start` or `task rm` does elsewhere; undefined: nobody knows it. */
export function commandsMeantBy([noun = '', verb]: readonly string[]): readonly string[] | undefined {
  const verbs = verb !== undefined && Object.hasOwn(MEANT_VERBS, noun) ? MEANT_VERBS[noun] : undefined;
  const [table, word] = verbs === undefined ? [MEANT, noun] : [verbs, verb ?? ''];
  return Object.hasOwn(table, word) ? table[word] : undefined;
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
  // `app status` without a name asks about all apps.
  const isOfAll =
    (noun === 'app' || noun === 'job') && second === 'status' && rest.every((word) => word.startsWith('-'));
  if (verb !== undefined) return [noun, isOfAll ? 'list' : verb, ...rest];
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
