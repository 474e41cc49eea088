/** What each framework of another cluster uses, counted while its tasks come by, and what of it works here. Pure. */
import * as mesos from '../../wire/gen/mesos.js';
import { findTaskRefusal } from './judge-task.js';
import { findRefusedUse, keyOf, type OldTask, read, TaskUses, type Use, type Verdict } from './task-uses.js';

type Json = Readonly<Record<string, unknown>>;

export interface CountedUse extends Use {
  /** How many tasks ask for it; undefined: it is no matter of tasks. */
  readonly tasks: number | undefined;
}

export interface FrameworkReport {
  readonly id: string;
  readonly name: string;
  readonly roles: readonly string[];
  readonly principal: string | undefined;
  /** libmesos, the driver of old, or the v1 HTTP API. */
  readonly driver: 'libmesos' | 'http';
  readonly capabilities: readonly string[];
  readonly isConnected: boolean;
  readonly tasks: number;
  readonly agents: number;
  readonly uses: readonly CountedUse[];
}

/** How schedulers speak with masters: test/commands/migrate.test.ts asks a master whether it is still so. */
export const DRIVERS: Readonly<Record<FrameworkReport['driver'], Use>> = {
  libmesos: { what: 'the old driver (libmesos)', verdict: 'works', hint: undefined, needs: [] },
  http: { what: 'the v1 HTTP API', verdict: 'works', hint: undefined, needs: [] },
};

/** What tasks need of their agents. */
export interface AgentNeeds {
  readonly isolators: ReadonlySet<string>;
  /** Ids of agents that have containers of a Docker engine. */
  readonly withEngine: ReadonlySet<string>;
}

type Counts = Map<string, { readonly use: Use; tasks: number }>;

interface Tally {
  tasks: number;
  readonly agents: Set<string>;
  readonly uses: Counts;
  /** Of tasks that an executor runs. One that a framework brings does with them what it likes. */
  readonly usesWithin: Counts;
  /** Refusals of tasks that a custom executor or a group runs, by executor. Which of the two counts is known only after the executors are read. */
  readonly refusals: Map<string, { readonly custom: Counts; readonly group: Counts }>;
}

export class FrameworkUses {
  readonly #ofTasks = new TaskUses();
  readonly #tallies = new Map<string, Tally>();
  readonly #executors = new Map<string, Set<string>>();
  /** `FRAMEWORK_ID EXECUTOR_ID` of each executor of type DEFAULT. */
  readonly #defaultExecutors = new Set<string>();
  readonly needs = { isolators: new Set<string>(), withEngine: new Set<string>() } satisfies AgentNeeds;

  /** An item of `frameworks.tasks`. */
  addTask(task: OldTask): void {
    const tally = this.#tallyOf(text(task.framework_id));
    const agentId = text(task.slave_id);
    const isCommand = text(task.executor_id) === '';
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

  /** An item of `frameworks.executors`. */
  addExecutor(executor: Json): void {
    const id = text(executor.framework_id);
    if (executor.type === 'DEFAULT') this.#defaultExecutors.add(`${id} ${text(executor.executor_id)}`);
    const known = this.#executors.get(id) ?? new Set();
    this.#executors.set(
      id,
      known.add(executor.type === 'DEFAULT' ? DEFAULT_EXECUTOR : JSON.stringify(executor.command ?? {})),
    );
  }

  /** `framework`: an item of `frameworks`, without its tasks; `more`: what its roles have. */
  reportOf(framework: Json, more: (role: string) => readonly Use[]): FrameworkReport {
    const id = text(framework.id);
    const { agents, refusals, tasks, uses, usesWithin } = this.#tallyOf(id);
    const executors = [...(this.#executors.get(id) ?? [])];
    const isAllItsOwn = executors.length > 0 && !executors.includes(DEFAULT_EXECUTOR);
    const counted: Counts = new Map();
    for (const one of [...uses.values(), ...(isAllItsOwn ? [] : usesWithin.values())])
      count(counted, one.use, one.tasks);
    for (const [executorId, { custom, group }] of refusals)
      for (const one of (this.#defaultExecutors.has(`${id} ${executorId}`) ? group : custom).values())
        count(counted, one.use, one.tasks);
    const roles = Array.isArray(framework.roles) ? framework.roles.map(text) : [text(framework.role ?? '*')];
    const driver = text(framework.pid) === '' ? 'http' : 'libmesos';
    const uncounted = [
      DRIVERS[driver],
      // The built-in services have that name, too, and speak HTTP.
      ...(driver === 'libmesos' && framework.name === 'marathon' ? [MARATHON] : []),
      ...usesOfExecutors(executors),
      ...usesOfLent(framework),
      ...roles.flatMap(more),
    ];
    const all = [
      ...uncounted.map((use) => ({ ...use, tasks: undefined })),
      ...[...counted.values()].sort((a, b) => b.tasks - a.tasks).map((one) => ({ ...one.use, tasks: one.tasks })),
    ];
    return {
      id,
      name: text(framework.name),
      roles,
      principal: framework.principal === undefined ? undefined : text(framework.principal),
      driver,
      capabilities: Array.isArray(framework.capabilities) ? framework.capabilities.map(text) : [],
      isConnected: framework.connected === undefined ? framework.active !== false : framework.connected === true,
      tasks,
      agents: agents.size,
      uses: all.sort((a, b) => VERDICTS.indexOf(a.verdict) - VERDICTS.indexOf(b.verdict)),
    };
  }

  #tallyOf(frameworkId: string): Tally {
    const tally = this.#tallies.get(frameworkId) ?? {
      tasks: 0,
      agents: new Set(),
      uses: new Map(),
      usesWithin: new Map(),
      refusals: new Map(),
    };
    this.#tallies.set(frameworkId, tally);
    return tally;
  }
}

const DEFAULT_EXECUTOR = '';
const EXECUTOR_ID = { value: 'e' };

/** Checks the task as a whole. A refusal that one of its `uses` shows already is not counted again. */
function countRefusals(tally: Tally, task: OldTask, uses: readonly Use[]): void {
  const executorId = text(task.executor_id);
  const isShown = uses.some(({ verdict }) => verdict === 'no');
  if (executorId === '') {
    const refusal = isShown ? undefined : findRefusedUse(task, undefined);
    if (refusal !== undefined) count(tally.uses, refusal);
    return;
  }
  const inGroup = isShown ? undefined : findRefusedUse(task, { executor_id: EXECUTOR_ID, type: 'DEFAULT' });
  const inCustom = findRefusedUse(task, { executor_id: EXECUTOR_ID, command: { value: 'true' } });
  if (inGroup === undefined && inCustom === undefined) return;
  const counts = tally.refusals.get(executorId) ?? { custom: new Map(), group: new Map() };
  tally.refusals.set(executorId, counts);
  if (inGroup !== undefined) count(counts.group, inGroup);
  if (inCustom !== undefined) count(counts.custom, inCustom);
}

/** Of their commands. */
function usesOfExecutors(commands: readonly string[]): readonly Use[] {
  const own = commands.filter((command) => command !== DEFAULT_EXECUTOR);
  const refused = own.map(refusedCommand).find((field) => field !== undefined);
  return [
    ...(own.length < commands.length ? [GROUPS] : []),
    ...(own.length === 0
      ? []
      : [refused === undefined ? EXECUTORS : { ...EXECUTORS, verdict: 'no' as const, hint: refused }]),
  ];
}

/** Worst first. */
export const VERDICTS: readonly Verdict[] = ['no', 'otherwise', 'ignored', 'works'];

const works = (what: string): Use => ({ what, verdict: 'works', hint: undefined, needs: [] });
const COMMAND_TASK = works('command tasks');
const GROUPS = works('task groups (default executor)');
const EXECUTORS: Use = {
  what: 'executors of its own',
  verdict: 'otherwise',
  hint: 'libmesos stays on the agents if they load it; for Java, --native-java-library names it',
  needs: [],
};
const MARATHON: Use = {
  what: 'Marathon itself',
  verdict: 'otherwise',
  hint: 'masters with --no-services, which leave it its name and port 8080; or its apps move without it, by mesoctl app import',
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

/** Of what others do not use. */
function usesOfLent({ used_resources: used }: Json): readonly Use[] {
  const lent = Object.entries(used ?? {}).some(([name, amount]) => name.endsWith('_revocable') && amount !== 0);
  const hint = 'agents that lend, with --resource-estimator';
  return lent ? [{ what: 'revocable resources', verdict: 'otherwise', hint, needs: [] }] : [];
}

function count(uses: Counts, use: Use, tasks = 1): void {
  const key = keyOf(use);
  const known = uses.get(key);
  if (known === undefined) uses.set(key, { use, tasks });
  else known.tasks += tasks;
}

export function text(value: unknown): string {
  return typeof value === 'string' || typeof value === 'number' ? String(value) : '';
}
