/** Samples the network and disk counters of executors. The tasks of a pod share a network and limits, so they are one unit. */
import type { Clock } from '../../../base/clock.js';
import { isRejection } from '../../../base/rejection.js';
import type { IoLimits } from '../../../runtime/cgroups/io.js';
import { parseRateLimitLabels } from '../../../wire/rate-limits.js';
import { formatUsageKey, parseUsageKey } from '../../../wire/usage.js';
import type { AgentView, ExecutorView, TaskView } from '../core/model/view.js';
import type { ResourceUsageReader } from '../oversubscription/gauges.js';
import { IoHistory, type IoOwner } from './io-history.js';

export interface IoMonitorOptions {
  readonly clock: Clock;
  readonly gauges: Pick<ResourceUsageReader, 'readHostIo' | 'readIo'>;
  readonly view: Pick<AgentView, 'frameworks'>;
  /** The value of --io-limits, if it applies. */
  readonly ioLimits?: IoLimits | undefined;
}

const INTERVAL_SECS = 5;
/** With more than 250 executors, each is sampled less often. */
const MAX_SAMPLES_PER_TICK = 50;

export class IoMonitor {
  readonly history = new IoHistory();
  /** By the id of the executor's container, least recently sampled first. */
  readonly #sampled = new Map<string, { readonly at: number; readonly owner: IoOwner }>();
  #hostSampledAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: IoMonitorOptions) {}

  /** Samples the executors that are due. Call it once a second. */
  sample(): void {
    const { clock, gauges, ioLimits, view } = this.options;
    const at = clock.now().monotonicMs / 1000;
    const running = new Map<string, TaskView>();
    for (const { executors } of view.frameworks.values())
      for (const executor of executors.values()) {
        const { id } = executor.container;
        const task = findRunningTask(executor);
        if (task === undefined) continue;
        running.set(id, task);
        if (!this.#sampled.has(id))
          this.#sampled.set(id, { at: Number.NEGATIVE_INFINITY, owner: ownerOf(id, task, ioLimits) });
      }
    // A timer that fires slightly early must not delay a sample by a whole tick.
    const isDue = (sampledAt: number) => at - sampledAt > INTERVAL_SECS - 0.5;
    if (running.size > 0 && isDue(this.#hostSampledAt)) {
      this.#hostSampledAt = at;
      this.history.recordHost(at, gauges.readHostIo());
    }
    let budget = MAX_SAMPLES_PER_TICK;
    for (const [id, { at: sampledAt, owner }] of this.#sampled) {
      const pid = running.get(id)?.container.pid;
      if (pid !== undefined && (budget === 0 || !isDue(sampledAt))) continue;
      this.#sampled.delete(id);
      if (pid === undefined) this.history.delete(id);
      else {
        budget--;
        this.#sampled.set(id, { at, owner });
        this.history.record(id, owner, at, gauges.readIo(pid, id));
      }
    }
  }
}

/** Returns a task through whose process the executor's counters can be read. */
export function findRunningTask({ tasks }: ExecutorView): TaskView | undefined {
  return tasks.values().find(({ container }) => container.phase === 'running' && container.pid !== undefined);
}

function ownerOf(containerId: string, { frameworkId, info, taskId }: TaskView, max: IoLimits | undefined): IoOwner {
  const key = formatUsageKey(frameworkId, taskId, info);
  const limits = parseRateLimitLabels(info.labels);
  return {
    workload: parseUsageKey(key).workload === '' ? containerId : key,
    limits: isRejection(limits) ? undefined : limits,
    ceilings: max && [
      { disk_read: max.readBytes, disk_iops: max.readOperations },
      { disk_write: max.writeBytes, disk_iops: max.writeOperations },
    ],
  };
}
