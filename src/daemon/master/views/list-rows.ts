/**
 * Presents the master's records as the rows that a client's model would hold, for the LIST call. Each generator yields
 * small batches, and the state may change between them.
 */
import { taskOwner } from '../../../views/fields/entities/task-owner.js';
import { assessAgentHealth, assessOfferHealth, assessTaskHealth } from '../../../views/fields/health/health.js';
import { type AgentRow, type OfferRow, type TaskRow, taskRowKey } from '../../../views/fields/rows.js';
import { MAX_COMPLETED_TASKS } from '../../../views/model/task-tracker.js';
import * as api from '../../../wire/gen/mesoctl-api.js';
import type { FrameworkView, MasterView, TaskView } from '../core/model/view.js';
import { isNewestCompleted, toApiAgent, toApiAmounts, toApiOffer, toApiTask } from '../core/read/extension.js';
import { FirstItems } from './first-items.js';

const BATCH_SIZE = 128;

export function* agentRows(view: MasterView): Generator<readonly AgentRow[], void> {
  for (const ids of inBatches([
    ...view.agents.keys(),
    ...view.recoveredAgents.keys(),
    ...view.unreachableAgents.keys(),
  ]))
    yield ids.flatMap((key) => {
      const agent = toApiAgent(view, key);
      if (agent === undefined) return [];
      const { severity, note } = assessAgentHealth(agent);
      return { key, severity, note, agent, usage: agent.usage ?? { agent_id: agent.agent_id } };
    });
}

/** `now` is in Unix seconds. */
export function* offerRows(view: MasterView, now: number): Generator<readonly OfferRow[], void> {
  for (const records of inBatches([...view.offers.values()]))
    yield records.map((record) => {
      const offer = toApiOffer(record);
      const { severity, note } = assessOfferHealth(offer, now);
      const frameworkName = view.frameworks.get(record.frameworkId)?.info.name || record.frameworkId;
      return { key: record.id, severity, note, offer, frameworkName, hostname: hostnameOf(view, record.agentId) };
    });
}

/** Like a client's model, it includes only the most recent completed tasks of the cluster. */
export function* taskRows(view: MasterView, now: number): Generator<readonly LazyTaskRow[], void> {
  const recent = new FirstItems<{ task: TaskView; framework: FrameworkView }>(
    MAX_COMPLETED_TASKS,
    (a, b) => (b.task.stateSinceUnixMs ?? 0) - (a.task.stateSinceUnixMs ?? 0),
  );
  for (const framework of [...view.frameworks.values(), ...view.completedFrameworks.values()]) {
    // All collections are copied at one instant, so that a task that moves between them is listed once.
    const completed = [...framework.completedTasks].filter((task) => isNewestCompleted(framework, task));
    const pages = [...framework.tasks.pages, ...framework.unreachableTasks.pages].map(({ items }) => items.slice());
    for (const task of completed) recent.add({ task, framework });
    yield [];
    for (const tasks of pages) yield tasks.map((task) => new LazyTaskRow(view, framework, task, now));
  }
  for (const batch of inBatches(recent.sorted()))
    yield batch.map(({ task, framework }) => new LazyTaskRow(view, framework, task, now));
}

function* inBatches<Item>(items: readonly Item[]): Generator<readonly Item[], void> {
  for (let from = 0; from < items.length; from += BATCH_SIZE) yield items.slice(from, from + BATCH_SIZE);
}

function hostnameOf({ agents, lostAgents, recoveredAgents }: MasterView, id: string): string {
  return (agents.get(id)?.info ?? recoveredAgents.get(id) ?? lostAgents.get(id)?.info)?.hostname ?? '';
}

/** A row that computes only the fields that the filter and the order read. */
class LazyTaskRow implements TaskRow {
  readonly task: LazyApiTask;

  constructor(
    private readonly view: MasterView,
    private readonly framework: FrameworkView,
    private readonly record: TaskView,
    private readonly now: number,
  ) {
    this.task = new LazyApiTask(record);
  }

  get key() {
    return taskRowKey(this.record.frameworkId, this.record.id);
  }
  get severity() {
    return assessTaskHealth(this.task, this.now).severity;
  }
  get note() {
    return assessTaskHealth(this.task, this.now).note;
  }
  get frameworkName() {
    return this.framework.info.name || this.framework.id;
  }
  get hostname() {
    return hostnameOf(this.view, this.record.agentId);
  }
  get owner() {
    return taskOwner(this);
  }
}

/** The result of `toApiTask`, which decodes a status, on demand. The fields of common queries come from the record. */
class LazyApiTask implements api.Task {
  declare readonly place: api.Task_Place;
  #converted: api.Task | undefined;

  constructor(private readonly record: TaskView) {}

  get converted(): api.Task {
    this.#converted ??= toApiTask(this.record);
    return this.#converted;
  }
  get framework_id() {
    return { value: this.record.frameworkId };
  }
  get task_id() {
    return { value: this.record.id };
  }
  get name() {
    return this.record.name;
  }
  get state() {
    return this.record.state;
  }
  get healthy() {
    return this.record.healthy;
  }
  get since() {
    const { stateSinceUnixMs } = this.record;
    return stateSinceUnixMs && stateSinceUnixMs / 1000;
  }
  get resources() {
    return toApiAmounts(this.record.resources);
  }

  static {
    for (const { name } of api.Task.fields.filter((field) => !(field.name in LazyApiTask.prototype)))
      Object.defineProperty(LazyApiTask.prototype, name, {
        get(this: LazyApiTask) {
          return this.converted[name as keyof api.Task];
        },
      });
  }
}
