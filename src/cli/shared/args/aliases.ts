/**
 * Translates commands familiar from other tools (`logs web`, `get tasks`, `ps -q`) before parsing. As oclif aliases
 * they would clutter help, man pages and completion. For words without an equivalent, it suggests the commands that are
 * closest in meaning.
 */

/** Noun aliases: plurals and the terms of other tools. */
const NOUNS: Readonly<Record<string, string>> = {
  projects: 'project',
  apps: 'app',
  jobs: 'job',
  secrets: 'secret',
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

/** Aliases for whole commands. The remaining arguments are passed through. */
const COMMANDS: Readonly<Record<string, readonly string[]>> = {
  ls: ['task', 'list'],
  ps: ['task', 'list'],
  run: ['task', 'launch'],
  launch: ['task', 'launch'],
  logs: ['task', 'logs'],
  exec: ['task', 'exec'],
  'port-forward': ['app', 'forward'],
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

/** Verb aliases by noun. The key '' applies to all nouns. */
const VERBS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  '': { ls: 'list', inspect: 'show', describe: 'show', status: 'show' },
  app: { ps: 'list', get: 'show', info: 'show', log: 'logs' },
  job: { ps: 'list', get: 'show', info: 'show', log: 'logs', history: 'show' },
  secret: { get: 'show', history: 'show' },
  task: { run: 'launch', ps: 'list', stop: 'kill' },
  agent: { start: 'join', cordon: 'deactivate', uncordon: 'reactivate' },
};

/** Subjects of `get` and `describe` other than the standard nouns. */
const OTHER_SUBJECTS: Readonly<Record<string, readonly string[]>> = {
  quota: ['quota', 'list'],
  maintenance: ['maintenance', 'show'],
  events: ['events'],
};

const DEPLOY = ['mesoctl app deploy FILE'];

/** Words that run no command, with the commands to suggest instead. */
const SUGGESTIONS: Readonly<Record<string, readonly string[]>> = {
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
  up: ['mesoctl project deploy', ...DEPLOY],
  compose: ['mesoctl project deploy'],
  scale: ['mesoctl app scale APP N'],
  rollback: ['mesoctl app history APP', 'mesoctl app rollback APP'],
  rollout: ['mesoctl app show APP', 'mesoctl app history APP'],
  cron: ['mesoctl job schedule NAME --cron PATTERN -- COMMAND'],
  // Slurm's commands (docs/batch/from-slurm.md#translate-your-commands).
  sbatch: ['mesoctl job run -d -o %j.out -- ./SCRIPT'],
  srun: ['mesoctl job run -- COMMAND'],
  salloc: ['mesoctl job run -it -- bash'],
  squeue: ['mesoctl job queue', 'mesoctl job list'],
  sinfo: ['mesoctl agent list'],
  scancel: ['mesoctl job stop JOB'],
  sacct: ['mesoctl job show JOB', 'mesoctl usage'],
};

/**
 * Suggestions for the unknown verbs of each noun. A command that deletes is suggested only for a verb that means
 * deletion.
 */
const VERB_SUGGESTIONS: Readonly<Record<string, typeof SUGGESTIONS>> = {
  task: {
    ...SUGGESTIONS,
    update: ['mesoctl task resize TASK --mem 2G'],
    restart: ['mesoctl app restart APP', 'mesoctl task launch -- COMMAND'],
  },
  project: {
    ...each(['up', 'apply', 'create', 'update'], ['mesoctl project deploy']),
    down: ['mesoctl project stop PROJECT', 'mesoctl project delete PROJECT'],
    ps: ['mesoctl project show PROJECT'],
    config: ['mesoctl project convert'],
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
    ...each(['update', 'edit'], ['mesoctl job schedule JOB --cron PATTERN', ...DEPLOY]),
    extend: ['mesoctl job set JOB --kill-after DURATION'],
    requeue: ['mesoctl job stop JOB --requeue'],
    ...each(['create', 'add', 'new'], ['mesoctl job schedule NAME --cron PATTERN -- COMMAND', ...DEPLOY]),
    ...each(['apply', 'deploy'], DEPLOY),
    ...each(['start', 'submit', 'trigger', 'launch'], ['mesoctl job run JOB']),
    ...each(['pause', 'disable', 'hold'], ['mesoctl job suspend JOB']),
    ...each(['kill', 'cancel'], ['mesoctl job stop JOB']),
    ...each(['rm', 'remove', 'destroy'], ['mesoctl job delete JOB']),
    ...each(['exec', 'ssh', 'shell'], ['mesoctl task exec TASK -- COMMAND']),
    ...each(['forward', 'port-forward'], ['mesoctl task forward TASK PORT']),
    attach: ['mesoctl task attach TASK'],
    enable: ['mesoctl job resume JOB'],
    restart: ['mesoctl job retry JOB'],
    why: ['mesoctl why job JOB'],
  },
  image: each(['rm', 'rmi', 'remove', 'untag'], ['mesoctl image delete IMAGE']),
  secret: {
    ...each(['create', 'add', 'new', 'put', 'update', 'edit', 'rotate'], ['mesoctl secret set SECRET']),
    ...each(['read', 'reveal', 'cat'], ['mesoctl secret show SECRET --reveal']),
    ...each(['rm', 'remove', 'destroy'], ['mesoctl secret delete SECRET']),
  },
};

function each(words: readonly string[], commands: readonly string[]): typeof SUGGESTIONS {
  return Object.fromEntries(words.map((word) => [word, commands]));
}

/**
 * Returns suggested equivalents for another tool's command, such as `start` or `task rm`, or undefined if there are
 * none.
 */
export function suggestEquivalentCommands([noun = '', verb]: readonly string[]): readonly string[] | undefined {
  const verbs = verb !== undefined && Object.hasOwn(VERB_SUGGESTIONS, noun) ? VERB_SUGGESTIONS[noun] : undefined;
  const [table, word] = verbs === undefined ? [SUGGESTIONS, noun] : [verbs, verb ?? ''];
  return Object.hasOwn(table, word) ? table[word] : undefined;
}

/** Rewrites aliases such as `ps`, `tasks`, `agents show x`, `offer ls` and `get agents` to mesoctl commands. */
export function expandAliases(argv: readonly string[]): readonly string[] {
  const [first = '', second, ...rest] = argv;
  if (first === 'help' && second !== undefined) return ['help', ...(commandCalled(second) ?? [second]), ...rest];
  if (first === 'ps') return ['task', 'list', ...idsOnly(argv.slice(1))];
  const command = commandCalled(first);
  if (command !== undefined) return [...command, ...argv.slice(1)];
  if (first === 'get' || first === 'describe') return translateGet(argv);
  const noun = nounCalled(first);
  if (noun === undefined) return argv;
  const verb = verbCalled(noun, second);
  // `app status` without a name lists all apps.
  const listsAll =
    (noun === 'app' || noun === 'job') && second === 'status' && rest.every((word) => word.startsWith('-'));
  if (verb !== undefined) return [noun, listsAll ? 'list' : verb, ...rest];
  const isBarePlural = noun !== first && noun !== 'master' && (second === undefined || second.startsWith('-'));
  return isBarePlural && !isHelpFlag(second) ? [noun, 'list', ...argv.slice(1)] : [noun, ...argv.slice(1)];
}

/** Expands only whole-command aliases. Completion uses it because its command line is unfinished. */
export function expandCommandAlias(words: readonly string[]): readonly string[] {
  const command = commandCalled(words[0] ?? '');
  return command === undefined ? words : [...command, ...words.slice(1)];
}

/** Translates kubectl-style commands: `get tasks`, `get agent node-17`, `describe task web`, `describe web`. */
function translateGet([verb = '', subject, ...rest]: readonly string[]): readonly string[] {
  if (subject === undefined || subject.startsWith('-')) return [verb, ...(subject === undefined ? [] : [subject])];
  if (Object.hasOwn(OTHER_SUBJECTS, subject)) return [...(OTHER_SUBJECTS[subject] ?? []), ...rest];
  const noun = nounCalled(subject);
  if (noun === undefined) return verb === 'describe' ? ['task', 'show', subject, ...rest] : [verb, subject, ...rest];
  const isOne = rest[0] !== undefined && !rest[0].startsWith('-');
  return [noun, isOne || verb === 'describe' ? 'show' : 'list', ...rest];
}

/**
 * Translates the flags of `ps`: `-q` prints only IDs, and `-a` is dropped because terminated tasks are always listed.
 */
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

export function isHelpFlag(word: string | undefined): boolean {
  return word === '--help' || word === '-h';
}
