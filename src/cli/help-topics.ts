/**
 * Content of `mesoctl help TOPIC`, from which tools/gen-man.mjs also generates man pages. It does not repeat the
 * metadata of flags and commands.
 */

/** A section of a topic: a paragraph, a definition list or example commands. */
export type HelpBlock =
  | { readonly text: string }
  | { readonly terms: readonly (readonly [term: string, meaning: string])[] }
  | { readonly commands: readonly string[] };

export interface HelpTopic {
  readonly name: string;
  /** One-line summary without a trailing period. */
  readonly summary: string;
  readonly blocks: readonly HelpBlock[];
}

export const ROOT_SUMMARY = 'run apps, jobs and Mesos frameworks on a cluster of machines';

export const ROOT_EXAMPLES: readonly (readonly [command: string, note: string])[] = [
  ['mesoctl dev -- echo hello', 'run one task in a temporary cluster'],
  ['mesoctl master start', 'start a master on port 5050'],
  ['mesoctl agent join 127.0.0.1:5050', 'join it, from a second terminal'],
  ['mesoctl task launch -- echo hello', 'run a task and exit with its status'],
  ['mesoctl top', 'watch the cluster'],
];

/** Exit statuses and their meanings. src/base/error.ts maps error codes to them. */
export const EXIT_STATUSES: readonly (readonly [status: string, meaning: string])[] = [
  ['0', 'success'],
  ['1', 'failure'],
  ['2', 'usage error; nothing was changed'],
  ['3', 'object not found, or the name is ambiguous'],
  ['4', 'permission denied'],
  ['5', 'no leader is reachable; safe to retry'],
  ['6', 'rejected in the current state'],
  ['7', '--timeout expired; the operation may continue'],
  ['8', 'outcome unknown: the leader was lost after the request was sent'],
  ['9', 'team diff found a difference'],
  ['78', 'master start, agent join: restarting will not help; see the message for the fix'],
  ['125', 'the command of task launch, task exec or dev could not be run'],
  ['126, 127', 'the command is not executable, or was not found'],
  ['128+n', 'terminated by signal n'],
  ['130', 'interrupted by Ctrl-C'],
  ['141', 'stdout was closed (broken pipe)'],
];

export interface EnvironmentVariableHelp {
  readonly name: string;
  readonly meaning: string;
  /** The variable is documented for the commands that have one of these flags or arguments. */
  readonly flags: readonly string[];
}

export const ENVIRONMENT: readonly EnvironmentVariableHelp[] = [
  {
    name: 'MESOCTL_MASTER',
    meaning: 'comma-separated HOST:PORT of the masters, unless --master is given; default 127.0.0.1:5050',
    flags: ['master'],
  },
  {
    name: 'MESOCTL_CONTEXT',
    meaning: 'context to use, unless --context or --master is given',
    flags: ['context'],
  },
  { name: 'MESOCTL_COMPOSE_RULES', meaning: '0.2.0 gives app deploy the rules of that version', flags: ['prune'] },
  { name: 'MESOCTL_ID_TOKEN', meaning: 'identity token of a CI job, for login --ci', flags: ['ci'] },
  {
    name: 'MESOCTL_TOKEN_FILE',
    meaning: 'access token file; overrides the token saved at login',
    flags: ['master'],
  },
  {
    name: 'MESOCTL_CA_FILE',
    meaning: 'CA certificate file (PEM) for verifying masters; overrides the CAs saved at login',
    flags: ['master'],
  },
  {
    name: 'MESOCTL_ADMIN_SOCKET',
    meaning: 'socket of a local master that uses a non-default work directory',
    flags: ['master'],
  },
  {
    name: 'MESOCTL_COMPLETION_TIMEOUT',
    meaning: 'time that tab completion waits for task and agent names; default 200ms',
    flags: ['shell'],
  },
  {
    name: 'MESOCTL_ACCESSIBLE',
    meaning: 'if 1, top reports changes in sentences, as with --plain; INK_SCREEN_READER=true does the same',
    flags: ['plain'],
  },
  { name: 'NO_COLOR', meaning: 'if not empty, disables colour unless --color overrides it', flags: ['color'] },
  { name: 'FORCE_COLOR', meaning: 'if not 0, enables colour even when stdout is not a terminal', flags: ['color'] },
];

const FLAGS_TOPIC: HelpTopic = {
  name: 'flags',
  summary: 'global flags and flag syntax',
  blocks: [
    {
      text: 'Flags may appear anywhere after the command, and global flags also before it. Everything after -- is passed to the task.',
    },
    {
      terms: [
        ['--timeout 30s, --timeout=30s', 'separate the value with a space or ='],
        ['--agent_ping_timeout 5secs', 'master start and agent join accept Mesos-style underscores'],
        ['--insecure=true, --insecure=false', 'the same as --insecure and --no-insecure'],
      ],
    },
    {
      text: '--timeout only stops the command from waiting: it never kills a task or undoes a change. To kill a task or run that takes too long, use --kill-after, or the key "timeout" in the file of a job.',
    },
    {
      text: 'Durations are written 500ms, 15secs or 15s, 10mins or 10m, 2hrs or 2h, 1days or 1d, 2weeks. Task sizes are written 512 (MB), 512M or 2G. Daemon flags take sizes such as 64MB or 2GB.',
    },
  ],
};

const FILTERS_TOPIC: HelpTopic = {
  name: 'filters',
  summary: 'filter syntax for --filter in lists and / in top',
  blocks: [
    { text: 'Terms are separated by spaces, and all of them must match. Matching is case-insensitive.' },
    {
      terms: [
        ['web', 'the word appears anywhere, such as in an id, name, host or message'],
        ['"out of memory"', 'a phrase, including its spaces'],
        ['state=run  state:run', 'the field contains this text; framework=shop also matches shop-1'],
        ['state=failed,lost', 'one of these states; other fields treat the comma literally'],
        ['host==node-17', 'exact match; use this for destructive commands'],
        ['state!=running', 'the field does not contain this text'],
        ['cpu>2  mem>=512M  share<10%', 'numbers, sizes (MB by default), percentages: = != < <= > >='],
        ['since<5m  timeout<1h20m', 'times: less than five minutes ago, in less than 80 minutes'],
        ['!web  !role=batch', 'negation'],
      ],
    },
    { text: 'See the --help of each list for its fields. Use single quotes to protect a filter from the shell:' },
    {
      commands: [
        "mesoctl task list --filter 'state=failed since<1h !role=batch'",
        "mesoctl agent list --filter 'cpu>2 host=rack-b'",
      ],
    },
  ],
};

const EXIT_CODES_TOPIC: HelpTopic = {
  name: 'exit-codes',
  summary: 'exit statuses and their meanings',
  blocks: [
    { terms: EXIT_STATUSES },
    {
      text: 'An empty list is not a failure. An error message ends with its code and exit status, for example NO_MASTER 5. With --json it is one object on stderr: {"error": {"code", "message", "details", "try", "exit"}}; stdout stays empty.',
    },
  ],
};

const ENVIRONMENT_TOPIC: HelpTopic = {
  name: 'environment',
  summary: 'environment variables for commands and daemons',
  blocks: [
    { terms: ENVIRONMENT.map(({ name, meaning }) => [name, meaning] as const) },
    {
      text: 'Every daemon flag can also be set with a MESOS_ variable: --work-dir is MESOS_WORK_DIR. The order of precedence is command line, environment, configuration file, default. An empty variable is treated as unset.',
    },
  ],
};

const SECRETS_TOPIC: HelpTopic = {
  name: 'secrets',
  summary: 'secrets and configuration files for apps, jobs and tasks',
  blocks: [
    {
      text: "The masters store secrets encrypted, and definitions hold only their names. Any account that may run a task in one of a secret's roles can read it. Configuration files are part of a definition, and are not encrypted.",
    },
    {
      commands: [
        'mesoctl secret set shop/db',
        'mesoctl app run web --secret DB_PASSWORD=shop/db --config-file site.conf=./site.conf -- /opt/serve',
      ],
    },
    {
      text: 'These flags of app run, app set, job run, job schedule and task launch correspond to keys of definition files:',
    },
    {
      terms: [
        ['--secret NAME=SECRET', 'env: {NAME: {secret: SECRET}}'],
        ['--secret-file PATH=SECRET', 'files: {PATH: {secret: SECRET}}'],
        ['--config-file PATH=FILE', 'files: {PATH: {from: FILE}}'],
        ['--pull-secret SECRET', 'pull_secret: SECRET'],
      ],
    },
    {
      text: 'A relative PATH is in the sandbox, and an absolute one needs an image. SECRET@3 selects version 3. Otherwise a new value restarts the apps that use it, in a rolling update. For the commands, see mesoctl secret --help.',
    },
  ],
};

export const HELP_TOPICS: readonly HelpTopic[] = [
  FLAGS_TOPIC,
  FILTERS_TOPIC,
  SECRETS_TOPIC,
  EXIT_CODES_TOPIC,
  ENVIRONMENT_TOPIC,
];
