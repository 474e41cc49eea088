/** Tasks of a role are most often alike, and their resources and labels would be most of the emulator's memory: those that are equal share them. */
import type * as mesos from '../../wire/gen/mesos.js';
import { sameMessage } from '../master/core/model/equality.js';
import type { TaskShape } from './emulated-agent.js';

export class TaskShapes {
  /** By role: that of the last task. */
  readonly #last = new Map<string | undefined, TaskShape>();

  of({ labels, name, resources }: mesos.TaskInfo): TaskShape {
    const role = resources?.[0]?.allocation_info?.role;
    const last = this.#last.get(role);
    if (last?.name === name && sameMessage(last.resources, resources) && sameMessage(last.labels, labels)) return last;
    const shape = { labels, name, resources };
    this.#last.set(role, shape);
    return shape;
  }
}
