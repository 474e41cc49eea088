/**
 * Finds the advice that a view can offer as a button. It reads suggested commands and problem codes, never sentences.
 * Commands that lose data, force a change or have placeholders yield no action. Pure.
 */

type AdviceTable = 'apps' | 'projects' | 'jobs' | 'agents' | 'volumes';

/** An action that changes the object, after the confirmation that the object's own page asks for. */
type AdviceChange =
  | 'rollback'
  | 'restart'
  | 'promote'
  | 'resume'
  | 'abort'
  | 'start'
  | 'run'
  | 'retry'
  | 'backup'
  | 'dismiss'
  | 'drain'
  | 'deactivate'
  | 'reactivate';

/** An action that only opens a page. */
type AdviceView = 'logs' | 'history' | 'edit';

export interface AdviceAction {
  readonly table: AdviceTable;
  /** The name of an app, project, job or volume, such as `shop/web`, or the hostname of an agent. */
  readonly name: string;
  readonly action: AdviceChange | AdviceView;
}

interface Noun {
  readonly table: AdviceTable;
  /** Matches only words that need no quotes, and neither flags nor placeholders. */
  readonly name: RegExp;
  /** The verbs that take nothing but the name. Any further word could change their meaning. */
  readonly changes: readonly AdviceChange[];
  /** The verbs that lead to a page, whatever follows the name. */
  readonly views: Readonly<Record<string, AdviceView>>;
}

/** The ID of a run has capital letters, so it is not mistaken for the name of a job. */
const WORKLOAD_NAME = /^[a-z0-9][a-z0-9._-]*(?:\/[a-z0-9][a-z0-9._-]*)*$/;
/** A word of capital letters only is a placeholder. */
const HOSTNAME = /^(?![A-Z_]+$)\w[\w.:@-]*$/;

const NOUNS: ReadonlyMap<string, Noun> = new Map<string, Noun>([
  [
    'app',
    {
      table: 'apps',
      name: WORKLOAD_NAME,
      changes: ['rollback', 'restart', 'promote', 'resume', 'abort'],
      views: { logs: 'logs', history: 'history', set: 'edit' },
    },
  ],
  [
    'project',
    {
      table: 'projects',
      name: WORKLOAD_NAME,
      changes: ['rollback', 'restart', 'promote', 'abort', 'start'],
      views: { logs: 'logs', history: 'history' },
    },
  ],
  ['job', { table: 'jobs', name: WORKLOAD_NAME, changes: ['run', 'retry'], views: {} }],
  ['agent', { table: 'agents', name: HOSTNAME, changes: ['drain', 'deactivate', 'reactivate'], views: {} }],
]);

function parseCommand(command: string): AdviceAction | undefined {
  const [program, nounWord = '', verb = '', name = '', ...rest] = command.split(' ');
  const noun = NOUNS.get(nounWord);
  if (program !== 'mesoctl' || noun === undefined || !noun.name.test(name)) return undefined;
  const view = Object.hasOwn(noun.views, verb) ? noun.views[verb] : undefined;
  const action = view ?? (rest.length === 0 ? noun.changes.find((change) => change === verb) : undefined);
  // Commands accept a job's stored ID, which has dots in place of slashes.
  return action && { table: noun.table, name: noun.table === 'jobs' ? name.replaceAll('.', '/') : name, action };
}

export function isAdviceView(action: AdviceAction['action']): action is AdviceView {
  return action === 'logs' || action === 'history' || action === 'edit';
}

/** Returns the actions of the suggested `commands`, followed by `more`, without duplicates. */
export function findAdviceActions(commands: readonly string[], more: readonly AdviceAction[] = []): AdviceAction[] {
  // The commands around an import or a restore are steps of one procedure, and none of them is safe on its own.
  const isProcedure = commands.some((command) => /(?:^|\| )mesoctl volume (?:import|restore) /.test(command));
  const actions = [...commands.flatMap((command) => parseCommand(command) ?? []), ...more];
  const offered = actions.filter(({ action }) => !isProcedure || isAdviceView(action));
  return [...new Map(offered.map((one) => [`${one.table} ${one.action} ${one.name}`, one])).values()];
}
