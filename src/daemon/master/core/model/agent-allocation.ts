/**
 * The tasks and executors of one framework on one agent, referenced by both records. `used` sums the resources of the
 * executors and of the tasks that hold resources. The record is deleted when it becomes empty.
 */
import { Resources } from '../../../../offers/resources/resources.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { LazyMap } from './lazy-map.js';
import { PagedItem } from './paged.js';
import type { TaskRecord } from './task.js';
import type { ExecutorView } from './view.js';

export class ExecutorRecord implements ExecutorView {
  readonly id: string;

  constructor(
    readonly frameworkId: string,
    readonly agentId: string,
    readonly info: mesos.ExecutorInfo,
    /** The executor's resources, tagged with allocation_info. */
    readonly resources: Resources,
  ) {
    this.id = info.executor_id.value;
  }
}

export class AgentAllocation extends PagedItem {
  readonly tasks = new LazyMap<string, TaskRecord>();
  readonly executors = new LazyMap<string, ExecutorRecord>();
  #used: Resources = Resources.empty;

  constructor(
    readonly frameworkId: string,
    readonly agentId: string,
  ) {
    super();
  }

  get used(): Resources {
    return this.#used;
  }

  setUsed(used: Resources): void {
    this.#used = used;
    this.touch();
  }

  get isEmpty(): boolean {
    return this.tasks.size === 0 && this.executors.size === 0;
  }
}
