/** Indexes tasks by DNS name. Records are built on demand, so an update takes constant time. Pure. */
import { addToCount } from '../../base/group-by.js';
import { MAX_DNS_LABEL_LENGTH, toDnsLabel } from '../spec/dns-label.js';
import type { DnsTask, DnsTaskChange } from './dns-task.js';
import { uniqueTaskLabelSuffix } from './labels.js';
import { RandomSet } from './random-set.js';

export interface IndexedTask extends Omit<DnsTask, 'id'> {
  /** The task's unique name suffix, such as "4dfjd-s9". */
  readonly mark: string;
}

const NONE = [] as const;

export class TaskIndex {
  readonly #byKey = new Map<string, IndexedTask>();
  /** Tasks by name, in both the "web.shop" and "web-shop" forms. */
  readonly #byName = new Map<string, RandomSet<IndexedTask>>();
  /** Tasks by unique suffix. Hash collisions are rare. */
  readonly #byMark = new Map<string, readonly IndexedTask[]>();
  /** Number of names below each parent domain, such as "shop". */
  readonly #parentDomains = new Map<string, number>();

  keys(): Iterable<string> {
    return this.#byKey.keys();
  }

  change({ isGuess, key, task }: DnsTaskChange): void {
    const before = this.#byKey.get(key);
    if (before !== undefined && isGuess === true) return;
    if (before !== undefined) this.#remove(key, before);
    if (task === undefined) return;
    const { addresses, agentId, id, name, ports } = task;
    // Millions of tasks may be indexed, so an entry omits the id and shares empty lists.
    const mark = uniqueTaskLabelSuffix(id, agentId);
    this.#add(key, {
      name,
      agentId,
      mark,
      addresses: addresses?.length === 0 ? NONE : addresses,
      ports: ports.length === 0 ? NONE : ports.slice(),
    });
  }

  named(name: string): RandomSet<IndexedTask> | undefined {
    return this.#byName.get(name);
  }

  /** Looks up an instance name, such as "web-shop-4dfjd-s9" or "web.shop-4dfjd-s9". */
  single(name: string): readonly IndexedTask[] {
    return this.#marked(name).filter(
      (task) => name === formatTaskDnsLabel(task) || name === `${task.name}-${task.mark}`,
    );
  }

  /** Whether `name` is a parent domain of any task name. */
  isParentDomain(name: string): boolean {
    return (
      this.#parentDomains.has(name) ||
      this.#marked(name).some((task) => `${task.name}-${task.mark}`.endsWith(`.${name}`))
    );
  }

  #marked(name: string): readonly IndexedTask[] {
    return this.#byMark.get(name.split('-').slice(-2).join('-')) ?? [];
  }

  #add(key: string, task: IndexedTask): void {
    this.#byKey.set(key, task);
    this.#byMark.set(task.mark, (this.#byMark.get(task.mark) ?? []).concat(task));
    for (const name of namesOf(task)) {
      const tasks = this.#byName.get(name) ?? new RandomSet();
      if (tasks.size === 0) this.#countParentDomains(name, 1);
      tasks.add(task);
      this.#byName.set(name, tasks);
    }
  }

  #remove(key: string, task: IndexedTask): void {
    this.#byKey.delete(key);
    const others = this.#byMark.get(task.mark)?.filter((other) => other !== task) ?? [];
    if (others.length === 0) this.#byMark.delete(task.mark);
    else this.#byMark.set(task.mark, others);
    for (const name of namesOf(task)) {
      const tasks = this.#byName.get(name);
      tasks?.delete(task);
      if (tasks?.size !== 0) continue;
      this.#byName.delete(name);
      this.#countParentDomains(name, -1);
    }
  }

  #countParentDomains(name: string, change: 1 | -1): void {
    for (let dot = name.indexOf('.'); dot !== -1; dot = name.indexOf('.', dot + 1)) {
      const end = name.slice(dot + 1);
      addToCount(this.#parentDomains, end, change);
    }
  }
}

/** Returns the DNS label of one task. A long name is truncated to fit the unique suffix. */
export function formatTaskDnsLabel({ mark, name }: IndexedTask): string {
  return `${toDnsLabel(name, MAX_DNS_LABEL_LENGTH - mark.length - 1)}-${mark}`;
}

function namesOf({ name }: IndexedTask): ReadonlySet<string> {
  return new Set([name, toDnsLabel(name)]);
}
