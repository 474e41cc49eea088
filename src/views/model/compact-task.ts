/**
 * Reduces the memory used by decoded tasks without changing their values. The model may hold 100,000 tasks with mostly
 * repeated values, so IDs, strings and amounts are interned and arrays are copied to their exact size. Pure.
 */
import type * as api from '../../wire/gen/mesoctl-api.js';
import { deepEqualIgnoringUndefined } from './same-value.js';

/**
 * Maximum size of an intern table. With more distinct values, interning no longer pays off and the table is cleared.
 */
const MAX_INTERNED = 20_000;

export class TaskCompactor {
  readonly #ids = new Map<string, { readonly value: string }>();
  readonly #texts = new Map<string, string>();
  readonly #internedAmounts = new Map<string, api.Amounts>();

  /** Returns a compact copy of `task`. Reuses unchanged values from `old`, the previous record of the same task. */
  compact(task: api.Task, old: api.Task | undefined): api.Task {
    const { task_id, executor_id, name } = task;
    const id = old?.task_id ?? task_id;
    return {
      framework_id: old?.framework_id ?? this.#id(task.framework_id),
      task_id: id,
      state: task.state,
      place: task.place,
      since: task.since,
      // A newly launched task has two equal timestamps, which can share one heap-allocated number.
      launched_at: task.launched_at === task.since ? task.since : task.launched_at,
      agent_id:
        task.agent_id?.value === old?.agent_id?.value ? old?.agent_id : task.agent_id && this.#id(task.agent_id),
      executor_id: executor_id?.value === id.value ? id : executor_id,
      name: name === id.value ? id.value : name,
      role: task.role === old?.role ? old?.role : task.role && this.#text(task.role),
      resources: this.#amounts(task.resources, old?.resources),
      limits: this.#amounts(task.limits, old?.limits),
      revocable: this.#amounts(task.revocable, old?.revocable),
      reason: task.reason,
      source: task.source,
      message: task.message && this.#text(task.message),
      missing_input: task.missing_input,
      healthy: task.healthy,
      ip: task.ip === old?.ip ? old?.ip : task.ip && this.#text(task.ip),
      ports: task.ports?.slice(),
      in_group: task.in_group,
      networks: task.networks?.map((name) => this.#text(name)),
      published: task.published?.slice(),
    };
  }

  #id({ value }: { readonly value: string }): { readonly value: string } {
    return intern(this.#ids, value, () => ({ value }));
  }

  #text(text: string): string {
    return intern(this.#texts, text, () => text);
  }

  #amounts(amounts: api.Amounts | undefined, old: api.Amounts | undefined): api.Amounts | undefined {
    if (amounts === undefined || deepEqualIgnoringUndefined(amounts, old)) return amounts && old;
    const { cpus, gpus, mem_mb, disk_mb } = amounts;
    return intern(this.#internedAmounts, `${cpus} ${gpus} ${mem_mb} ${disk_mb}`, () => ({
      cpus,
      gpus,
      mem_mb,
      disk_mb,
    }));
  }
}

function intern<T>(values: Map<string, T>, key: string, make: () => T): T {
  const known = values.get(key);
  if (known !== undefined) return known;
  if (values.size >= MAX_INTERNED) values.clear();
  const made = make();
  values.set(key, made);
  return made;
}
