/**
 * Makes containers above their memory reservations die first, whichever containerizer runs them. It raises their OOM
 * scores, because the kernel compares processes and would spare a container with many small ones. It also evicts them
 * when the host runs short, because the limit of all tasks covers neither Docker's containers nor other programs,
 * and when tasks thrash at that limit, because the kernel kills nothing while it can still reclaim a page of their code.
 */
import { writeFile } from 'node:fs/promises';
import { BYTES_PER_MB } from '../../../base/byte-units.js';
import type { Clock } from '../../../base/clock.js';
import { getErrorMessage } from '../../../base/error.js';
import type { Logger } from '../../../base/system/logger.js';
import { Cgroup } from '../../../runtime/cgroups/cgroup.js';
import { type MemoryEntitlement, oomScore } from '../../../runtime/cgroups/oom-score.js';
import type { Containerizer, ContainerTermination } from '../../../runtime/containerizer.js';
import { BACKUP_PLAN_VARIABLE } from '../../../wire/backup-task.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { Reading } from '../../../wire/monitored-limits.js';
import { isTerminal } from '../../../wire/task-state.js';
import { sumScalar } from '../../../wire/usage.js';
import type { AgentConfig } from '../../config/agent-config.js';
import type { AgentView, ContainerView, ExecutorView, TaskView } from '../core/model/view.js';
import type { ResourceUsageReader, TotalLimitReading } from '../oversubscription/gauges.js';

/** The kubelet's default threshold for evictions. A small host or limit uses a twentieth of its memory instead. */
const MIN_AVAILABLE_MB = 100;
/** The period over which thrashing is measured. It matches the kernel's shortest average of stall times. */
const THRASHING_WINDOW_MS = 10_000;
/** A stall of 100% decays to 37% within one window, so a stall that an eviction has ended causes no second eviction. */
const THRASHING_STALL_PERCENT = 40;
/** How long an evicted container may take to exit before the next one is evicted. */
const EVICTION_TIMEOUT_MS = 10_000;
/** While the host has enough memory, checks take at most one part in this many of the agent's time. */
const REST_FACTOR = 50;
const MAX_REST_MS = 10_000;

interface MemoryGuardOptions {
  readonly config: Pick<AgentConfig, 'qosController'>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly gauges: Pick<
    ResourceUsageReader,
    'readHeldMemory' | 'readHostMemory' | 'readStallPercent' | 'readTotalLimit'
  >;
  readonly view: Pick<AgentView, 'agentInfo' | 'frameworks'>;
  readonly containerizer: Pick<Containerizer, 'destroy'>;
}

/** A running container and its memory use. */
interface Candidate extends MemoryEntitlement {
  readonly containerId: string;
  readonly task: TaskView;
  readonly cgroup: string;
  /** The use above the reservation, which is negative within it. */
  readonly excessMb: number;
}

export class MemoryGuard {
  /** The OOM scores that were last applied, by container id. */
  #scores = new Map<string, number>();
  readonly #evictions = new Map<string, { readonly atMs: number; readonly cause: string }>();
  /** The latest measurements, with the highest excess first. */
  #measured: readonly Candidate[] = [];
  #restUntilMs = 0;
  /** The start of the current window. Undefined while the tasks are clear of their combined limit. */
  #window: (TotalLimitReading & { readonly atMs: number }) | undefined;
  /** The containers whose scores are being written. A newer score waits, so that the older one cannot replace it. */
  readonly #writing = new Set<string>();

  constructor(private readonly options: MemoryGuardOptions) {}

  /** Must be called about once a second. */
  check(): void {
    const { clock, gauges } = this.options;
    const { availableMb, totalMb } = gauges.readHostMemory();
    const isShort = isShortOfMemory(availableMb, totalMb);
    const startMs = clock.now().monotonicMs;
    const exhausted = this.#findExhaustedLimit(startMs);
    if (!isShort && exhausted === undefined && startMs < this.#restUntilMs) return;
    this.#measured = this.#measureAll().sort((a, b) => b.excessMb - a.excessMb);
    this.#restUntilMs = startMs + Math.min(MAX_REST_MS, REST_FACTOR * (clock.now().monotonicMs - startMs));
    if (isShort) this.#evictOne(this.#measured, 'the host ran out of memory');
    else if (exhausted !== undefined) this.#evictIfThrashing(exhausted);
    const before = this.#scores;
    this.#scores = new Map();
    for (const candidate of this.#measured) {
      const { cgroup, containerId, excessMb, task } = candidate;
      if (task.info.container?.docker?.parameters?.some(({ key }) => key === 'oom-score-adj')) continue;
      const applied = before.get(containerId) ?? 0;
      const score = this.#writing.has(containerId) ? applied : oomScore(candidate, excessMb > 0);
      this.#scores.set(containerId, score);
      if (score === applied) continue;
      this.#writing.add(containerId);
      void writeScores(cgroup, score)
        .catch(() => this.#scores.set(containerId, applied))
        .finally(() => this.#writing.delete(containerId));
    }
  }

  /** Compares the use of all tasks with the offered memory. Tasks that only fill their reservations give no reading. */
  readLevel(): readonly Reading[] {
    const worst = this.#measured.find((one) => one.isBurstable && one.excessMb > 0);
    if (worst === undefined) return [];
    const { agentInfo, frameworks } = this.options.view;
    const { frameworkId, info, taskId } = worst.task;
    const largest = {
      subject: { kind: 'task', id: taskId },
      used: worst.excessMb * BYTES_PER_MB,
      role: info.resources?.[0]?.allocation_info?.role,
      framework_id: frameworkId,
      user: info.command?.user ?? frameworks.get(frameworkId)?.info.user,
    };
    const used = this.#measured.reduce((sum, one) => sum + one.reservedMb + one.excessMb, 0) * BYTES_PER_MB;
    return [{ kind: 'agent-memory', used, limit: sumScalar(agentInfo.resources, 'mem') * BYTES_PER_MB, largest }];
  }

  /** Adds the cause to the termination of an evicted container. */
  explain(termination: ContainerTermination): ContainerTermination {
    const cause = this.#evictions.get(termination.containerId)?.cause;
    this.#evictions.delete(termination.containerId);
    return cause === undefined ? termination : { ...termination, cause, failureCause: 'host-memory' };
  }

  /** Returns the limit of all tasks at the end of each window in which they filled it, and read reclaimed pages again. */
  #findExhaustedLimit(atMs: number): TotalLimitReading | undefined {
    const limit = this.options.gauges.readTotalLimit();
    const start = this.#window;
    const isFull = limit !== undefined && isShortOfMemory(limit.availableMb, limit.limitMb);
    if (isFull && start !== undefined && atMs - start.atMs < THRASHING_WINDOW_MS) return undefined;
    this.#window = isFull ? { ...limit, atMs } : undefined;
    return isFull && start !== undefined && limit.hits > start.hits && limit.refaults > start.refaults
      ? limit
      : undefined;
  }

  /** Reads each container's stalls, because busy tasks on other cores dilute the figure of the common cgroup. */
  #evictIfThrashing({ cgroup, limitMb }: TotalLimitReading): void {
    const { gauges } = this.options;
    const limited = this.#measured.filter((one) => one.cgroup.startsWith(`${cgroup}/`));
    if (limited.some((one) => gauges.readStallPercent(one.cgroup) >= THRASHING_STALL_PERCENT))
      this.#evictOne(limited, `the agent's tasks stalled at their combined memory limit of ${Math.floor(limitMb)} MB`);
  }

  #evictOne(candidates: readonly Candidate[], shortage: string): void {
    const { clock, config, containerizer, logger } = this.options;
    const atMs = clock.now().monotonicMs;
    if ([...this.#evictions.values()].some((eviction) => atMs - eviction.atMs < EVICTION_TIMEOUT_MS)) return;
    const [victim] = candidates
      .filter(
        (one) => (one.isExpendable || (one.isBurstable && one.excessMb > 0)) && !this.#evictions.has(one.containerId),
      )
      .sort((a, b) => Number(b.isExpendable) - Number(a.isExpendable));
    // That controller preempts revocable tasks itself, with the status that their frameworks expect.
    if (victim === undefined || (config.qosController === 'pressure' && isRevocable(victim.task.info))) return;
    const { containerId, excessMb, reservedMb, task } = victim;
    const cause = `${shortage}; the container used ${Math.ceil(reservedMb + excessMb)} MB and had reserved ${reservedMb} MB`;
    this.#evictions.set(containerId, { atMs, cause });
    logger.warn({ taskId: task.taskId, reason: cause }, 'evicting a task');
    containerizer.destroy(containerId).catch((error) => {
      this.#evictions.delete(containerId);
      logger.error({ taskId: task.taskId, reason: getErrorMessage(error) }, 'failed to evict a task');
    });
  }

  #measureAll(): Candidate[] {
    const executors = [...this.options.view.frameworks.values()].flatMap((one) => [...one.executors.values()]);
    return executors.flatMap((executor) => {
      const tasks = [...executor.tasks.values()].filter(({ state }) => !isTerminal(state));
      const containers = new Set(tasks.map((one) => one.container));
      return [...containers].flatMap((container) => this.#measure(executor, container, tasks) ?? []);
    });
  }

  #measure(executor: ExecutorView, container: ContainerView, live: readonly TaskView[]): Candidate | undefined {
    const { id, phase, pid } = container;
    const tasks = live.filter((task) => task.container === container);
    const held = phase === 'running' && pid !== undefined && this.options.gauges.readHeldMemory(pid, id);
    if (!held || tasks[0] === undefined) return undefined;
    const executorMb = container === executor.container ? sumScalar(executor.info?.resources, 'mem') : 0;
    const reservedMb = tasks.reduce((sum, { info }) => sum + sumScalar(info.resources, 'mem'), executorMb);
    return {
      containerId: id,
      task: tasks[0],
      cgroup: held.cgroup,
      reservedMb,
      excessMb: held.memMb - reservedMb,
      isBurstable: tasks.some(({ info }) => isBurstable(info)),
      isExpendable: tasks.some(({ info }) => isExpendable(info)),
      isTeam: executor.team !== undefined,
    };
  }
}

function isShortOfMemory(availableMb: number, totalMb: number): boolean {
  return availableMb < Math.min(MIN_AVAILABLE_MB, totalMb / 20);
}

function isBurstable({ limits, resources }: mesos.TaskInfo): boolean {
  return (limits?.mem?.value ?? 0) > sumScalar(resources, 'mem');
}

function isRevocable({ resources = [] }: mesos.TaskInfo): boolean {
  return resources.some(({ name, revocable }) => name === 'mem' && revocable !== undefined);
}

function isExpendable(task: mesos.TaskInfo): boolean {
  return (
    isRevocable(task) ||
    task.command?.environment?.variables?.some(({ name }) => name === BACKUP_PLAN_VARIABLE) === true
  );
}

/** The second pass reaches processes that were forked during the first. A write fails if its process has exited. */
async function writeScores(cgroup: string, score: number): Promise<void> {
  for (let pass = 0; pass < 2; pass++)
    for (const pid of await new Cgroup(cgroup).pids())
      await writeFile(`/proc/${pid}/oom_score_adj`, String(score)).catch(() => undefined);
}
