/**
 * FIND of the extension API: resolves a user-typed reference to matching entities. It makes one read-only pass over the
 * entities of the requested kind, without a full sort, and uses O(1) memory beyond the result. Source:
 * mesoctl/api.proto, `Find`.
 */

import { assertPresent } from '../../../../base/assert.js';
import { isBuiltInFrameworkId } from '../../../../wire/app-reservations.js';
import type * as api from '../../../../wire/gen/mesoctl-api.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { qualifiedMachineName } from '../../../../wire/machine-name.js';
import type {
  AgentAllocationView,
  FrameworkView,
  MasterView,
  TaskView,
  UnreachableAgentDetails,
} from '../model/view.js';
import { listCustomExecutors } from './custom-executors.js';
import {
  isNewestCompleted,
  toApiAgent,
  toApiAmounts,
  toApiFramework,
  toApiOffer,
  toApiRole,
  toApiTask,
} from './extension.js';
import { describeAgent, describeFramework } from './v1.js';

const DEFAULT_LIMIT = 10;
const MAX_EXECUTORS = 20;

/** Match qualities, best first. Only the matches of the best quality found are returned. */
const MATCH_QUALITY = { id: 0, name: 1, lastPart: 2, machineName: 3, beginning: 4, end: 5, none: 6 } as const;
type MatchQuality = (typeof MATCH_QUALITY)[keyof typeof MATCH_QUALITY];

/** `-`, `.` and `/` have consecutive character codes. */
const DASH = 0x2d;
const SLASH = 0x2f;

/** Builds the result for a match. If it is the only match, the full Mesos API message is included. */
type Describe = (isOnly: boolean) => api.Response_Match;

/** The sort key of a match. */
interface Rank {
  /** The completed text in completion mode, otherwise ''. */
  readonly text: string;
  /** 0 for a live entity, and higher for disconnected, unreachable or completed ones. */
  readonly stateRank: number;
  readonly sinceUnixMs: number;
  readonly id: string;
}

interface Candidate extends Rank {
  readonly describe: Describe;
}

/**
 * Returns the entities that match `find`, which has passed validation (wire/validation/extension-call). `deleted` has
 * the recently removed entities of the requested kind.
 */
export function findEntities(
  view: MasterView,
  find: api.Call_Find,
  deleted: readonly api.Response_Deleted[] = [],
): api.Response_Find {
  const search = new Search(find, deleted);
  switch (find.kind) {
    case 'AGENTS':
      searchAgents(view, search);
      break;
    case 'FRAMEWORKS':
      searchFrameworks(view, search);
      break;
    case 'TASKS': {
      searchTasks(view, search, find.framework_id?.value);
      const answer = withAwaited(view, search.answer());
      const refused_launch = answer.total > 0 || find.complete === true ? undefined : findRefusedLaunch(view, find);
      return refused_launch === undefined ? answer : { ...answer, refused_launch };
    }
    case 'OFFERS':
      searchOffers(view, search, find.framework_id?.value);
      break;
    case 'ROLES':
      for (const role of view.roles())
        if (search.matches(role.name, undefined, 0, 0)) search.add(() => ({ role: toApiRole(role) }));
      break;
    case 'SECRETS':
    case 'TEAMS':
    case 'UNKNOWN_KIND':
      break;
  }
  return search.answer();
}

/** Adds the number of agents that have not re-registered, so that the client knows that tasks may be missing. */
function withAwaited({ recoveredAgents }: MasterView, answer: api.Response_Find): api.Response_Find {
  return recoveredAgents.size === 0 ? answer : { ...answer, awaited_agents: recoveredAgents.size };
}

/** Collects the best `limit` matches in order. Results are built only for those. */
class Search {
  readonly #reference: string;
  readonly #lowerCase: string;
  readonly #limit: number;
  readonly #completes: boolean;
  readonly #deleted: readonly api.Response_Deleted[];
  readonly #ignoresCase: boolean;
  #best: MatchQuality = MATCH_QUALITY.none;
  #total = 0;
  #first: Candidate[] = [];
  #wanted: Rank | undefined;

  constructor(
    { kind, reference, limit = DEFAULT_LIMIT, complete = false }: api.Call_Find,
    deleted: readonly api.Response_Deleted[] = [],
  ) {
    this.#deleted = deleted;
    this.#ignoresCase = kind === 'AGENTS';
    this.#reference = reference;
    this.#lowerCase = reference.toLowerCase();
    this.#limit = limit;
    this.#completes = complete;
  }

  /** Makes hostname matching case-insensitive: returns the reference itself if it equals `hostname` apart from case. */
  asTyped(hostname: string | undefined): string | undefined {
    return hostname?.toLowerCase() === this.#lowerCase ? this.#reference : hostname;
  }

  /** Ranks a machine name below hostnames and short IDs, so that it cannot take over a reference to another agent. */
  fitOfMachine(agent: Pick<UnreachableAgentDetails, 'info' | 'machineName'> | undefined): MatchQuality {
    if (agent?.machineName === undefined || this.#completes) return MATCH_QUALITY.none;
    const {
      info: { hostname, port },
      machineName: machine_name,
    } = agent;
    const isNamed =
      this.#lowerCase === machine_name || this.#reference === qualifiedMachineName({ hostname, machine_name, port });
    return isNamed ? MATCH_QUALITY.machineName : MATCH_QUALITY.none;
  }

  /**
   * Counts the entity if it matches. Returns true if it ranks within the limit, and the caller must then call `add`.
   */
  matches(
    id: string,
    name: string | undefined,
    stateRank: number,
    sinceUnixMs: number,
    machineFit: MatchQuality = MATCH_QUALITY.none,
  ): boolean {
    const fit = Math.min(this.#fitOf(id, name), machineFit) as MatchQuality;
    if (fit === MATCH_QUALITY.none || fit > this.#best) return false;
    if (fit < this.#best) {
      this.#best = fit;
      this.#total = 0;
      this.#first = [];
    }
    this.#total++;
    const text = this.#completes ? completionOf(this.#reference, id, name) : '';
    const last = this.#first.at(-1);
    const isFull = this.#first.length >= this.#limit;
    if (isFull && (last === undefined || compare(last, text, stateRank, sinceUnixMs, id) <= 0)) return false;
    this.#wanted = { text, stateRank, sinceUnixMs, id };
    return true;
  }

  /** Stores the entity for which `matches` last returned true. */
  add(describe: Describe): void {
    const wanted = assertPresent(this.#wanted, 'a search candidate must be ranked before it is added');
    this.#wanted = undefined;
    const { text, stateRank, sinceUnixMs, id } = wanted;
    const first = this.#first;
    const behind = first.findIndex((other) => compare(other, text, stateRank, sinceUnixMs, id) > 0);
    first.splice(behind === -1 ? first.length : behind, 0, { ...wanted, describe });
    if (first.length > this.#limit) first.pop();
  }

  answer(): api.Response_Find {
    const isOnly = this.#total === 1;
    const answer = { total: this.#total, matches: this.#first.map(({ describe }) => describe(isOnly)) };
    const deleted = this.#total === 0 ? undefined : this.#deleted.findLast((one) => this.#outranks(one));
    return deleted === undefined ? answer : { ...answer, deleted };
  }

  /**
   * Whether the deleted entity fits better than the matches. An equal fit is a successor under the same name, except
   * that the built-in scheduler is not the successor of a removed Marathon.
   */
  #outranks({ id, name }: api.Response_Deleted): boolean {
    const fit = this.#fitOf(id, this.#ignoresCase ? this.asTyped(name) : name);
    const best = this.#first[0]?.id ?? '';
    const isBuiltIn = isBuiltInFrameworkId(best) && !isBuiltInFrameworkId(id);
    return fit < this.#best || (fit === this.#best && isBuiltIn);
  }

  #fitOf(id: string, name: string | undefined): MatchQuality {
    if (this.#reference === '') return MATCH_QUALITY.beginning;
    return this.#completes ? fitToComplete(this.#reference, id, name) : fitOf(this.#reference, id, name);
  }
}

/** Orders matches by completion text, then live ones first, then newest first. */
function compare(a: Rank, text: string, stateRank: number, sinceUnixMs: number, id: string): number {
  return compareText(a.text, text) || a.stateRank - stateRank || sinceUnixMs - a.sinceUnixMs || compareText(a.id, id);
}

function fitOf(reference: string, id: string, name: string | undefined): MatchQuality {
  if (id === reference) return MATCH_QUALITY.id;
  if (name === reference) return MATCH_QUALITY.name;
  if (id.endsWith(reference))
    return lastPartAt(id) === id.length - reference.length
      ? MATCH_QUALITY.lastPart
      : id.startsWith(reference)
        ? MATCH_QUALITY.beginning
        : MATCH_QUALITY.end;
  return id.startsWith(reference) ? MATCH_QUALITY.beginning : MATCH_QUALITY.none;
}

function fitToComplete(reference: string, id: string, name: string | undefined): MatchQuality {
  const fits =
    id.startsWith(reference) || id.startsWith(reference, lastPartAt(id)) || name?.startsWith(reference) === true;
  return fits ? MATCH_QUALITY.beginning : MATCH_QUALITY.none;
}

function completionOf(reference: string, id: string, name: string | undefined): string {
  if (id.startsWith(reference)) return id;
  const at = lastPartAt(id);
  return id.startsWith(reference, at) ? id.slice(at) : (name ?? id);
}

/**
 * Returns the index of the suffix after the last `-`, `.` or `/`, such as "S9", "0003", "11d0" in "web.11d0" or "web"
 * in "eng/web".
 */
function lastPartAt(id: string): number {
  for (let i = id.length; i > 0; i--) {
    const before = id.charCodeAt(i - 1);
    if (before >= DASH && before <= SLASH) return i;
  }
  return 0;
}

function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function searchAgents(view: MasterView, search: Search): void {
  for (const agent of view.agents.values()) {
    const name = search.asTyped(agent.info.hostname);
    if (!search.matches(agent.id, name, agent.connected ? 0 : 1, agent.registeredAtUnixMs, search.fitOfMachine(agent)))
      continue;
    search.add((isOnly) => ({
      agent: toApiAgent(view, agent.id),
      agent_detail: isOnly ? describeAgent(agent) : undefined,
      ...(isOnly ? describeExecutors(view, agent.allocations.values()) : {}),
    }));
  }
  const consider = (id: string, info: mesos.AgentInfo | undefined, stateRank: number) => {
    if (search.matches(id, search.asTyped(info?.hostname), stateRank, 0, search.fitOfMachine(view.lostAgents.get(id))))
      search.add(() => ({ agent: toApiAgent(view, id) }));
  };
  for (const [id, info] of view.recoveredAgents) consider(id, info, 2);
  for (const id of view.unreachableAgents.keys()) consider(id, view.lostAgents.get(id)?.info, 3);
}

const FRAMEWORK_STATE_RANK = { ACTIVE: 0, DISCONNECTED: 1, RECOVERED: 2, REMOVING: 3, COMPLETED: 4 } as const;

function searchFrameworks(view: MasterView, search: Search): void {
  for (const framework of allFrameworks(view)) {
    const { id, info, state, registeredAtUnixMs } = framework;
    if (!search.matches(id, info.name, FRAMEWORK_STATE_RANK[state], registeredAtUnixMs)) continue;
    search.add((isOnly) => ({
      framework: toApiFramework(view, framework),
      framework_detail: isOnly ? describeFramework(framework) : undefined,
      ...(isOnly ? describeExecutors(view, framework.allocations.values()) : {}),
    }));
  }
}

function describeExecutors(view: MasterView, allocations: Iterable<AgentAllocationView>): api.Response_Match {
  const all = [...allocations].flatMap(listCustomExecutors).sort((a, b) => a.tasks - b.tasks);
  const executors = all.slice(0, MAX_EXECUTORS).map(({ executor: { agentId, frameworkId, id, resources }, tasks }) => ({
    executor_id: { value: id },
    framework_id: { value: frameworkId },
    framework_name: view.frameworks.get(frameworkId)?.info.name,
    agent_id: { value: agentId },
    hostname: view.agents.get(agentId)?.info.hostname,
    resources: toApiAmounts(resources),
    tasks,
  }));
  return all.length === 0 ? {} : { executors, executor_total: all.length };
}

const TASK_LOCATION_RANK = { live: 0, unreachable: 1, completed: 2, evicted: 3 } as const;

function searchTasks(view: MasterView, search: Search, frameworkId: string | undefined): void {
  for (const framework of selectFrameworks(view, frameworkId)) {
    const { tasks, unreachableTasks, completedTasks } = framework;
    for (const task of tasks.values()) considerTask(view, search, framework, task);
    for (const task of unreachableTasks.values()) considerTask(view, search, framework, task);
    // A reused id resolves to the newest task.
    for (const task of completedTasks)
      if (isNewestCompleted(framework, task)) considerTask(view, search, framework, task);
  }
}

function considerTask(view: MasterView, search: Search, framework: FrameworkView, task: TaskView): void {
  const sinceUnixMs = task.launchedAtUnixMs ?? task.stateSinceUnixMs ?? 0;
  if (!search.matches(task.id, task.name, TASK_LOCATION_RANK[task.location], sinceUnixMs)) return;
  search.add((isOnly) => ({
    task: toApiTask(task),
    agent: toApiAgent(view, task.agentId),
    framework: toApiFramework(view, framework),
    task_detail: isOnly ? task.message : undefined,
  }));
}

/** A refused launch creates no task. The master remembers only the latest one of each task name. */
function findRefusedLaunch(view: MasterView, find: api.Call_Find): api.Task | undefined {
  const search = new Search({ ...find, limit: 1 });
  for (const { at, frameworkId, message, name, refused, taskId } of view.taskEvidence.failures.values()) {
    if (refused !== 'launch' || (find.framework_id?.value ?? frameworkId) !== frameworkId) continue;
    if (!search.matches(taskId, name, 0, at * 1000)) continue;
    const ids = { framework_id: { value: frameworkId }, task_id: { value: taskId } };
    search.add(() => ({ task: { ...ids, message, name, since: at, state: 'TASK_ERROR' } }));
  }
  return search.answer().matches?.[0]?.task;
}

function searchOffers(view: MasterView, search: Search, frameworkId: string | undefined): void {
  for (const offer of view.offers.values()) {
    if (frameworkId !== undefined && offer.frameworkId !== frameworkId) continue;
    if (!search.matches(offer.id, undefined, 0, offer.madeAtUnixMs)) continue;
    const framework = view.frameworks.get(offer.frameworkId);
    search.add((isOnly) => ({
      offer: toApiOffer(offer),
      agent: toApiAgent(view, offer.agentId),
      framework: framework === undefined ? undefined : toApiFramework(view, framework),
      offer_detail: isOnly ? offer.message : undefined,
    }));
  }
}

export function* allFrameworks(view: MasterView): Generator<FrameworkView, void> {
  yield* view.frameworks.values();
  yield* view.completedFrameworks.values();
}

function selectFrameworks(view: MasterView, frameworkId: string | undefined): Iterable<FrameworkView> {
  if (frameworkId === undefined) return allFrameworks(view);
  const framework = view.frameworks.get(frameworkId) ?? view.completedFrameworks.get(frameworkId);
  return framework === undefined ? [] : [framework];
}
