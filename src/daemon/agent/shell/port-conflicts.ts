/**
 * Detects a process that already listens on a task's host port before the task starts. Its responses would pass the
 * task's health checks, whether the agent or a scheduler runs them.
 *
 * Invariant: a conflict blocks TASK_RUNNING only while every socket on an awaited port is older than the task. Any other
 * port may be shared on purpose, so it only causes a warning. No launch is refused, because a port may be handed over.
 */
import type { Logger } from '../../../base/system/logger.js';
import { findListeningSockets } from '../../../http/listener-owner.js';
import { isPortInUse } from '../../../net/port-use.js';
import { usesHostNetwork } from '../../../runtime/validation/own-networks.js';
import { parseAwaitedPorts } from '../../../wire/awaited-ports.js';
import type * as mesos from '../../../wire/gen/mesos.js';
import type { AgentEvent, LaunchRequest } from '../core/protocol.js';

const POLL_INTERVAL_MS = 1_000;
/** Limits the cost of a launch with a large range of ports. */
const MAX_CHECKED_PORTS = 64;

interface OccupiedPort {
  readonly port: number;
  readonly isAwaited: boolean;
  /** The inodes of the sockets that listened before the task started. */
  readonly olderSockets: ReadonlySet<string>;
}

export class PortConflictMonitor {
  readonly #timers = new Map<string, NodeJS.Timeout>();

  constructor(
    private readonly logger: Logger,
    private readonly post: (event: AgentEvent) => void,
  ) {}

  /** Must be called before the task's command runs. A trial bind is safe, because the ports are allocated to this task. */
  async inspect({ containerId, executor, task, within }: LaunchRequest): Promise<void> {
    if (executor !== undefined || !usesHostNetwork(task.container) || (within?.networks.length ?? 0) > 0) return;
    const awaited = within === undefined ? parseAwaitedPorts(task.labels) : [];
    const occupied: OccupiedPort[] = [];
    for (const port of allocatedPorts(task).take(MAX_CHECKED_PORTS))
      if (await isPortInUse('tcp', port))
        occupied.push({ port, isAwaited: awaited.includes(port), olderSockets: findListeningSockets(port) });
    if (occupied.length === 0) return;
    this.logger.warn(
      { taskId: task.task_id.value, ports: occupied.map(({ port }) => port) },
      "a task's host ports are already in use by another process; find it with ss -ltnp",
    );
    if (!this.#report(containerId, occupied)) return;
    const poll = () => this.#report(containerId, occupied) || this.forget(containerId);
    this.#timers.set(containerId, setInterval(poll, POLL_INTERVAL_MS).unref());
  }

  forget(containerId: string): void {
    clearInterval(this.#timers.get(containerId));
    this.#timers.delete(containerId);
  }

  close(): void {
    for (const containerId of [...this.#timers.keys()]) this.forget(containerId);
  }

  /** Posts the current conflict, and returns whether it blocks the task. */
  #report(containerId: string, occupied: readonly OccupiedPort[]): boolean {
    const remaining = occupied
      .map((one) => ({ ...one, sockets: findListeningSockets(one.port) }))
      .filter(({ olderSockets, sockets }) => !sockets.isDisjointFrom(olderSockets));
    const blocked = remaining.find((one) => one.isAwaited && one.sockets.isSubsetOf(one.olderSockets));
    const port = (blocked ?? remaining[0])?.port;
    const isBlocking = blocked !== undefined;
    const advice = isBlocking
      ? "Stop that process, or remove the port from the agent's --resources"
      : 'That process may answer requests and health checks instead of the task';
    const message = `Host port ${port}/tcp is already in use by another process. ${advice}`;
    this.post({
      kind: 'port-conflict',
      containerId,
      conflict: port === undefined ? undefined : { isBlocking, message },
    });
    return isBlocking;
  }
}

function* allocatedPorts({ resources = [] }: mesos.TaskInfo): Generator<number> {
  for (const { name, ranges } of resources)
    for (const { begin, end } of name === 'ports' ? (ranges?.range ?? []) : [])
      for (let port = Math.max(1, Number(begin)); port <= Math.min(65_535, Number(end)); port++) yield port;
}
