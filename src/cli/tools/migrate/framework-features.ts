/**
 * Counts the features that each framework of a Mesos cluster uses as its tasks are streamed, and reports which ones
 * mesoctl supports.
 */

import { getOrInsert } from '../../../base/get-or-insert.js';
import * as mesos from '../../../wire/gen/mesos.js';
import {
  type FeatureUse,
  featureKey,
  findUnsupportedFeatureUse,
  type MesosStateTask,
  read,
  type SupportLevel,
  TaskFeatureAnalyzer,
} from './task-features.js';
import { findTaskRefusal } from './task-support.js';

type Json = Readonly<Record<string, unknown>>;

export interface CountedFeatureUse extends FeatureUse {
  /** Number of tasks that use the feature. Undefined for a feature of the framework itself. */
  readonly tasks: number | undefined;
}

export interface FrameworkReport {
  readonly id: string;
  readonly name: string;
  readonly roles: readonly string[];
  readonly principal: string | undefined;
  /** The scheduler's transport: the legacy libmesos driver or the v1 HTTP API. */
  readonly driver: 'libmesos' | 'http';
  readonly capabilities: readonly string[];
  readonly isConnected: boolean;
  readonly tasks: number;
  readonly agents: number;
  readonly uses: readonly CountedFeatureUse[];
}

/** Support status of each scheduler transport. test/commands/migrate.test.ts verifies it against a real master. */
export const SCHEDULER_DRIVER_SUPPORT: Readonly<Record<FrameworkReport['driver'], FeatureUse>> = {
  libmesos: { what: 'the legacy driver (libmesos)', verdict: 'works', hint: undefined, needs: [] },
  http: { what: 'the v1 HTTP API', verdict: 'works', hint: undefined, needs: [] },
};

/** Agent features that the tasks require. */
export interface AgentRequirements {
  readonly isolators: ReadonlySet<string>;
  /** IDs of the agents that run Docker containers. */
  readonly withEngine: ReadonlySet<string>;
}

type Counts = Map<string, { readonly use: FeatureUse; tasks: number }>;

interface Tally {
  tasks: number;
  readonly agents: Set<string>;
  readonly uses: Counts;
  /** Features of tasks that run under an executor. A custom executor is free to interpret them differently. */
  readonly usesWithin: Counts;
  /**
   * Task rejection counts, keyed by executor. Both the custom executor case and the task group case are counted,
   * because the type is known only after the executors are read.
   */
  readonly refusals: Map<string, { readonly custom: Counts; readonly group: Counts }>;
}

export class FrameworkFeatureCollector {
  readonly #ofTasks = new TaskFeatureAnalyzer();
  readonly #tallies = new Map<string, Tally>();
  readonly #executors = new Map<string, Set<string>>();
  /** `FRAMEWORK_ID EXECUTOR_ID` of each executor of type DEFAULT. */
  readonly #defaultExecutors = new Set<string>();
  readonly needs = { isolators: new Set<string>(), withEngine: new Set<string>() } satisfies AgentRequirements;

  /** Records one element of `frameworks.tasks`. */
  addTask(task: MesosStateTask): void {
    const tally = this.#tallyOf(scalarToString(task.framework_id));
    const agentId = scalarToString(task.slave_id);
    const isCommand = scalarToString(task.executor_id) === '';
    tally.tasks += 1;
    tally.agents.add(agentId);
    if (isCommand) count(tally.uses, COMMAND_TASK);
    const uses = this.#ofTasks.of(task);
    countRefusals(tally, task, uses);
    for (const use of uses) {
      count(isCommand ? tally.uses : tally.usesWithin, use);
      for (const need of use.needs) if (need !== 'docker') this.needs.isolators.add(need);
      if (use.needs.includes('docker')) this.needs.withEngine.add(agentId);
    }
  }

  /** Records one element of `frameworks.executors`. */
  addExecutor(executor: Json): void {
    const id = scalarToString(executor.framework_id);
    if (executor.type === 'DEFAULT') this.#defaultExecutors.add(`${id} ${scalarToString(executor.executor_id)}`);
    const known = this.#executors.get(id) ?? new Set();
    this.#executors.set(
      id,
      known.add(executor.type === 'DEFAULT' ? DEFAULT_EXECUTOR : JSON.stringify(executor.command ?? {})),
    );
  }

  /**
   * Builds the report for an element of `frameworks`, given without its tasks. `more` returns the features that a role
   * uses.
   */
  reportOf(framework: Json, more: (role: string) => readonly FeatureUse[]): FrameworkReport {
    const id = scalarToString(framework.id);
    const { agents, refusals, tasks, uses, usesWithin } = this.#tallyOf(id);
    const executors = [...(this.#executors.get(id) ?? [])];
    const hasOnlyCustomExecutors = executors.length > 0 && !executors.includes(DEFAULT_EXECUTOR);
    const counted: Counts = new Map();
    for (const one of [...uses.values(), ...(hasOnlyCustomExecutors ? [] : usesWithin.values())])
      count(counted, one.use, one.tasks);
    for (const [executorId, { custom, group }] of refusals)
      for (const one of (this.#defaultExecutors.has(`${id} ${executorId}`) ? group : custom).values())
        count(counted, one.use, one.tasks);
    const roles = Array.isArray(framework.roles)
      ? framework.roles.map(scalarToString)
      : [scalarToString(framework.role ?? '*')];
    const driver = scalarToString(framework.pid) === '' ? 'http' : 'libmesos';
    const uncounted = [
      SCHEDULER_DRIVER_SUPPORT[driver],
      // The built-in scheduler is also named marathon, but it uses the HTTP API.
      ...(driver === 'libmesos' && framework.name === 'marathon' ? [MARATHON] : []),
      ...usesOfExecutors(executors),
      ...revocableResourceUses(framework),
      ...roles.flatMap(more),
    ];
    const all = [
      ...uncounted.map((use) => ({ ...use, tasks: undefined })),
      ...[...counted.values()].sort((a, b) => b.tasks - a.tasks).map((one) => ({ ...one.use, tasks: one.tasks })),
    ];
    return {
      id,
      name: scalarToString(framework.name),
      roles,
      principal: framework.principal === undefined ? undefined : scalarToString(framework.principal),
      driver,
      capabilities: Array.isArray(framework.capabilities) ? framework.capabilities.map(scalarToString) : [],
      isConnected: framework.connected === undefined ? framework.active !== false : framework.connected === true,
      tasks,
      agents: agents.size,
      uses: all.sort((a, b) => SUPPORT_LEVELS.indexOf(a.verdict) - SUPPORT_LEVELS.indexOf(b.verdict)),
    };
  }

  #tallyOf(frameworkId: string): Tally {
    return getOrInsert(this.#tallies, frameworkId, () => ({
      tasks: 0,
      agents: new Set(),
      uses: new Map(),
      usesWithin: new Map(),
      refusals: new Map(),
    }));
  }
}

const DEFAULT_EXECUTOR = '';
const EXECUTOR_ID = { value: 'e' };

/** Validates the whole task and counts any rejection, unless one of its `uses` already reports it. */
function countRefusals(tally: Tally, task: MesosStateTask, uses: readonly FeatureUse[]): void {
  const executorId = scalarToString(task.executor_id);
  const isShown = uses.some(({ verdict }) => verdict === 'no');
  if (executorId === '') {
    const refusal = isShown ? undefined : findUnsupportedFeatureUse(task, undefined);
    if (refusal !== undefined) count(tally.uses, refusal);
    return;
  }
  const inGroup = isShown ? undefined : findUnsupportedFeatureUse(task, { executor_id: EXECUTOR_ID, type: 'DEFAULT' });
  const inCustom = findUnsupportedFeatureUse(task, { executor_id: EXECUTOR_ID, command: { value: 'true' } });
  if (inGroup === undefined && inCustom === undefined) return;
  const counts = getOrInsert(tally.refusals, executorId, () => ({ custom: new Map(), group: new Map() }));
  if (inGroup !== undefined) count(counts.group, inGroup);
  if (inCustom !== undefined) count(counts.custom, inCustom);
}

/** Derives the executor features in use from the executors' serialized commands. */
function usesOfExecutors(commands: readonly string[]): readonly FeatureUse[] {
  const own = commands.filter((command) => command !== DEFAULT_EXECUTOR);
  const refused = own.map(refusedCommand).find((field) => field !== undefined);
  return [
    ...(own.length < commands.length ? [GROUPS] : []),
    ...(own.length === 0
      ? []
      : [refused === undefined ? EXECUTORS : { ...EXECUTORS, verdict: 'no' as const, hint: refused }]),
  ];
}

/** All support levels, worst first. */
export const SUPPORT_LEVELS: readonly SupportLevel[] = ['no', 'otherwise', 'ignored', 'works'];

const works = (what: string): FeatureUse => ({ what, verdict: 'works', hint: undefined, needs: [] });
const COMMAND_TASK = works('command tasks');
const GROUPS = works('task groups (default executor)');
const EXECUTORS: FeatureUse = {
  what: 'custom executors',
  verdict: 'otherwise',
  hint: 'keep libmesos on the agents if the executors load it; for Java, set --native-java-library',
  needs: [],
};
const MARATHON: FeatureUse = {
  what: 'Marathon itself',
  verdict: 'otherwise',
  hint: 'start masters with --no-services to free its framework name and port 8080, or migrate its apps with mesoctl app import',
  needs: [],
};

function refusedCommand(written: string): string | undefined {
  const { argv, ...command } = JSON.parse(written) as Json;
  const info = read(mesos.CommandInfo, { ...command, arguments: argv });
  return findTaskRefusal({
    name: 't',
    task_id: { value: 't' },
    agent_id: { value: 'A' },
    resources: [{ name: 'cpus', type: 'SCALAR', scalar: { value: 1 } }],
    // `/state` omits the executor's container, whose image may supply the program.
    executor: { executor_id: EXECUTOR_ID, command: { ...info, value: info?.value || 'true' } },
  });
}

/** Reports whether the framework uses revocable resources. */
function revocableResourceUses({ used_resources: used }: Json): readonly FeatureUse[] {
  const isRevocable = Object.entries(used ?? {}).some(([name, amount]) => name.endsWith('_revocable') && amount !== 0);
  const hint = 'enable oversubscription on agents with --resource-estimator';
  return isRevocable ? [{ what: 'revocable resources', verdict: 'otherwise', hint, needs: [] }] : [];
}

function count(uses: Counts, use: FeatureUse, tasks = 1): void {
  const key = featureKey(use);
  const known = uses.get(key);
  if (known === undefined) uses.set(key, { use, tasks });
  else known.tasks += tasks;
}

export function scalarToString(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
