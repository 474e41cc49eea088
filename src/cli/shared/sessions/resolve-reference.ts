/**
 * Resolves a reference (a full ID, its last segment, a prefix, a suffix or a name) to one object. The master does the
 * matching (FIND). A name selects the live object, or the newest if none is live. Any other ambiguity is an error that
 * lists the candidates.
 */

import { distance } from 'fastest-levenshtein';
import { MesoError } from '../../../base/error.js';
import { shortId, workloadName } from '../../../base/text/format.js';
import { taskStateLabel } from '../../../views/fields/entities/task.js';
import { taskOwner } from '../../../views/fields/entities/task-owner.js';
import { deletedNameError, type NameUse } from '../../../views/operations/deleted-names.js';
import { replaceControlChars } from '../../../views/text/width.js';
import { isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import type { Kind, Response_Deleted, Response_Match } from '../../../wire/gen/mesoctl-api.js';
import { qualifiedMachineName } from '../../../wire/machine-name.js';
import { isTerminalOrCompleted } from '../../../wire/task-state.js';
import type { ClusterClient, ClusterSession } from './session.js';

type Liveness = 'alive' | 'unreachable' | 'terminated';

/** Describes a type of object that commands look up by ID or name. */
export interface ReferenceKind {
  readonly kind: Kind;
  readonly one: string;
  readonly many: string;
  /** The command that lists objects of this type. */
  readonly list: string;
  /** Returns the object's full ID, or undefined if the match is of another kind. */
  idOf(match: Response_Match): string | undefined;
  /** Returns the object's names other than its full ID. */
  namesOf(match: Response_Match): readonly (string | undefined)[];
  /**
   * Returns whether the object is `alive`, `unreachable` or `terminated`. Objects that share a
   * name are preferred in that order.
   */
  livenessOf(match: Response_Match): Liveness;
  /** Returns the timestamp that is used to pick the newest match, in Unix seconds. */
  sinceOf(match: Response_Match): number | undefined;
  /** Describes a candidate for an ambiguity error. */
  describe(match: Response_Match): string;
}

export const TASK_REFERENCE_KIND: ReferenceKind = {
  kind: 'TASKS',
  one: 'task',
  many: 'tasks',
  list: 'mesoctl task list',
  idOf: ({ task }) => task?.task_id.value,
  namesOf: ({ task }) => [task?.name],
  // A terminal task stays in the live list until its status update is acknowledged.
  livenessOf: ({ task }) => {
    if (task === undefined || isTerminalOrCompleted(task)) return 'terminated';
    return task.place === 'UNREACHABLE' ? 'unreachable' : 'alive';
  },
  sinceOf: ({ task }) => task?.launched_at ?? task?.since,
  describe: ({ task, agent, framework }) => {
    const words = [task?.task_id.value, task === undefined ? undefined : taskStateLabel(task.state), agent?.hostname];
    return words.concat(framework?.name).filter(Boolean).join(' ');
  },
};

export const AGENT_REFERENCE_KIND: ReferenceKind = {
  kind: 'AGENTS',
  one: 'agent',
  many: 'agents',
  list: 'mesoctl agent list',
  idOf: ({ agent }) => agent?.agent_id.value,
  namesOf: ({ agent }) => [agent?.hostname, agent && qualifiedMachineName(agent), shortId(agent?.agent_id.value ?? '')],
  livenessOf: ({ agent }) => (agent?.state === 'UNREACHABLE' ? 'unreachable' : 'alive'),
  sinceOf: ({ agent }) => agent?.since,
  describe: ({ agent }) => [agent?.agent_id.value, agent?.hostname, agent?.state].filter(Boolean).join(' '),
};

export const FRAMEWORK_REFERENCE_KIND: ReferenceKind = {
  kind: 'FRAMEWORKS',
  one: 'framework',
  many: 'frameworks',
  list: 'mesoctl framework list',
  idOf: ({ framework }) => framework?.framework_id.value,
  namesOf: ({ framework }) => [framework?.name, shortId(framework?.framework_id.value ?? '')],
  // A disconnected framework is still alive: the framework of a detached task has no connection.
  livenessOf: ({ framework }) =>
    framework?.state === 'COMPLETED' || framework?.state === 'REMOVING' ? 'terminated' : 'alive',
  sinceOf: ({ framework }) => framework?.since,
  describe: ({ framework }) =>
    [framework?.framework_id.value, framework?.name, framework?.state].filter(Boolean).join(' '),
};

export const ROLE_REFERENCE_KIND: ReferenceKind = {
  kind: 'ROLES',
  one: 'role',
  many: 'roles',
  list: 'mesoctl role list',
  idOf: ({ role }) => role?.name,
  namesOf: () => [],
  livenessOf: () => 'alive',
  sinceOf: () => undefined,
  describe: ({ role }) => role?.name ?? '',
};

export interface ResolveReferenceOptions extends NameUse {
  readonly signal: AbortSignal;
  /** Restricts task matches to the framework with this full ID. */
  readonly frameworkId?: string | undefined;
  /** Set by irreversible commands: unreachable objects rank equally with live ones, so a shared name is ambiguous. */
  readonly isStrict?: boolean | undefined;
  /** Returns the command to suggest if all matches are tasks of one app. */
  readonly suggestForApp?: ((app: string) => string) | undefined;
}

/** Maximum number of matches that are searched for a live one. This is the master's own limit. */
const MAX_CANDIDATES = 100;
const MAX_LISTED_CANDIDATES = 10;
/** Maximum number of names with a common prefix that are fetched for a "did you mean" suggestion. */
const NEAR_LIMIT = 100;
const MAX_DISTANCE = 2;
const LETTERS_PER_MISTAKE = 3;

/** Returns the one matching object with its details. Rejects with NOT_FOUND or AMBIGUOUS. */
export async function resolveReference(
  client: Pick<ClusterClient, 'find'>,
  of: ReferenceKind,
  reference: string,
  { signal, frameworkId, isDestructive, isStrict = false, suggestForApp }: ResolveReferenceOptions,
): Promise<Response_Match> {
  if (reference.trim() === '') throw new MesoError('BAD_INPUT', `the ${of.one} name must not be empty`);
  const scope = frameworkId === undefined ? {} : { framework_id: { value: frameworkId } };
  const {
    total,
    matches = [],
    awaited_agents: awaited = 0,
    deleted,
  } = await client.find(
    { kind: of.kind, reference, limit: MAX_CANDIDATES, ...scope, ...(isDestructive && { with_deleted: true }) },
    { signal },
  );
  const [match] = matches;
  if (isDestructive && match !== undefined) refuseDeletedName(of, reference, { deleted, isStrict, match });
  if (total === 1 && match !== undefined) return match;
  if (total === 0) throw notFound(of, reference, { near: await findNear(client, of, reference, signal), awaited });
  const isWhole = total === matches.length || matches.at(-1)?.task?.place === 'COMPLETED';
  const isNamed = matches.every((match) => of.idOf(match) === reference || of.namesOf(match).includes(reference));
  // A partial ID stays ambiguous even if only one match is alive.
  const preferred = isWhole && isNamed ? pickPreferredMatch(of, matches, isStrict) : undefined;
  const found = preferred === undefined ? undefined : await fetchDetails(client, of, preferred, signal);
  if (found !== undefined) return found;
  const app = isNamed ? commonAppOf(matches) : undefined;
  throw ambiguous(of, reference, { total, matches, suggestion: app && suggestForApp?.(workloadName(app)) });
}

/** Applies the rule of `deleted-names.ts`. The master has compared the deleted objects with the match. */
function refuseDeletedName(
  of: ReferenceKind,
  reference: string,
  { deleted, isStrict, match }: { deleted: Response_Deleted | undefined; isStrict: boolean; match: Response_Match },
): void {
  const near = of.idOf(match) ?? '';
  // As a filter, the name of a removed Marathon may select the built-in scheduler.
  if (deleted !== undefined && (isStrict || match.framework?.name !== reference || of.kind !== 'FRAMEWORKS')) {
    const at = deleted.time * 1000;
    throw deletedNameError({ noun: of.one, reference, deleted: `the ${of.one} ${deleted.id}`, at, near });
  }
  // A master numbers its agents in order, so if MASTER-S10 exists, MASTER-S1 was removed, by whatever means.
  if (of.kind === 'AGENTS' && /.-S\d+$/.test(reference) && near !== reference && near.startsWith(reference))
    throw notFound(of, reference, { near, awaited: 0 });
}

/** Returns the id of the app that all matches are tasks of, if there is one. */
function commonAppOf(matches: readonly Response_Match[]): string | undefined {
  const owners = matches.map(({ task }) => task && taskOwner({ task }));
  const key = owners[0]?.key;
  return owners.every((owner) => owner?.table === 'apps' && owner.key === key) ? key : undefined;
}

/**
 * Picks among objects with the same name: the only live one, otherwise the only unreachable one, otherwise the newest.
 * Returns undefined if the choice is ambiguous.
 */
function pickPreferredMatch(
  of: ReferenceKind,
  matches: readonly Response_Match[],
  isStrict: boolean,
): Response_Match | undefined {
  const those = (...lives: readonly Liveness[]) => matches.filter((match) => lives.includes(of.livenessOf(match)));
  const living = [isStrict ? those('alive', 'unreachable') : those('alive'), those('unreachable')].find(
    ({ length }) => length > 0,
  );
  // The name of a removed Marathon must not fall through to the built-in scheduler, which is not its successor.
  const isBuiltIn = (match: Response_Match) => of.kind === 'FRAMEWORKS' && isBuiltInFrameworkId(of.idOf(match) ?? '');
  if (isStrict && living?.some(isBuiltIn) && !matches.every(isBuiltIn)) return undefined;
  if (living !== undefined) return living.length === 1 ? living[0] : undefined;
  return [...matches].sort((a, b) => (of.sinceOf(b) ?? 0) - (of.sinceOf(a) ?? 0))[0];
}

/** Fetches a match again by its full ID, because FIND includes details only for a unique match. */
async function fetchDetails(
  client: Pick<ClusterClient, 'find'>,
  of: ReferenceKind,
  match: Response_Match,
  signal: AbortSignal,
): Promise<Response_Match | undefined> {
  const scope = match.task === undefined ? {} : { framework_id: match.task.framework_id };
  const reference = of.idOf(match) ?? '';
  const { total, matches = [] } = await client.find({ kind: of.kind, reference, limit: 1, ...scope }, { signal });
  return total === 1 ? matches[0] : undefined;
}

function ambiguous(
  of: ReferenceKind,
  reference: string,
  found: { total: number; matches: readonly Response_Match[]; suggestion: string | undefined },
): MesoError {
  const { suggestion, total } = found;
  const matches = found.matches.slice(0, MAX_LISTED_CANDIDATES);
  const more = total > matches.length ? ` · and ${total - matches.length} more` : '';
  const list = matches.map((match) => replaceControlChars(of.describe(match))).join(' · ');
  const ids = new Set(matches.map((match) => of.idOf(match)));
  const isSameId = of.kind === 'TASKS' && ids.size < matches.length;
  return new MesoError('AMBIGUOUS', `"${reference}" matches ${total} ${of.many}: ${list}${more}.`, {
    details: { total, candidates: matches.map((match) => candidateOf(of, match)) },
    suggestions: [
      ...(suggestion ? [suggestion] : []),
      isSameId ? '--framework ID with the id of its framework' : 'the full id',
    ],
  });
}

function candidateOf(of: ReferenceKind, match: Response_Match): object {
  const framework = match.task?.framework_id.value;
  return { id: of.idOf(match), ...(framework === undefined ? {} : { framework_id: framework }) };
}

interface NotFoundHints {
  /** The most similar existing name. */
  readonly near: string | undefined;
  /** Number of agents that have not reregistered with a new leader. Their tasks are still unknown. */
  readonly awaited: number;
}

function notFound(of: ReferenceKind, reference: string, { near, awaited }: NotFoundHints): MesoError {
  const guess = near === undefined ? '' : ` Did you mean ${replaceControlChars(near)}?`;
  const agents = awaited === 1 ? '1 agent has' : `${awaited} agents have`;
  const recoveryNote =
    awaited === 0 ? '' : ` ${agents} not re-registered with the new leader yet, so the result may be incomplete.`;
  return new MesoError('NOT_FOUND', `${of.one} "${reference}" not found.${guess}${recoveryNote}`, {
    details: {
      reference,
      ...(near === undefined ? {} : { did_you_mean: near }),
      ...(awaited === 0 ? {} : { awaited_agents: awaited }),
    },
    suggestions: [of.list],
  });
}

/** Returns the most similar name or ID that shares a prefix with `reference`, or undefined if none is close. */
async function findNear(
  client: Pick<ClusterClient, 'find'>,
  of: ReferenceKind,
  reference: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (let length = Math.min(reference.length - 1, 32); length >= 0; length = length > 3 ? length >> 1 : length - 1) {
    const beginning = reference.slice(0, length);
    const { matches = [] } = await client.find(
      { kind: of.kind, reference: beginning, limit: NEAR_LIMIT, complete: true },
      { signal },
    );
    const near = closestName(
      reference,
      matches.flatMap((match) => [of.idOf(match), ...of.namesOf(match)]),
    );
    if (near !== undefined) return near;
  }
  return undefined;
}

/** Returns the name with the smallest edit distance to `reference`, or undefined if none is close. */
export function closestName(reference: string, names: readonly (string | undefined)[]): string | undefined {
  const allowed = Math.min(MAX_DISTANCE, Math.ceil(reference.length / LETTERS_PER_MISTAKE));
  let best: { readonly name: string; readonly steps: number } | undefined;
  for (const name of names) {
    if (name === undefined || name === '') continue;
    const steps = distance(reference.toLowerCase(), name.toLowerCase());
    if (steps <= allowed && (best === undefined || steps < best.steps)) best = { name, steps };
  }
  return best?.name;
}

/** Resolves the `--framework` value to a full framework ID. */
export async function resolveFrameworkId(
  { client }: Pick<ClusterSession, 'client'>,
  reference: string | undefined,
  options: NameUse & { readonly signal: AbortSignal },
): Promise<string | undefined> {
  if (reference === undefined) return undefined;
  return (await resolveReference(client, FRAMEWORK_REFERENCE_KIND, reference, options)).framework?.framework_id.value;
}
