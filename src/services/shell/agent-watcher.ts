/**
 * Feeds the leading master's agents and run limits to the core: a snapshot after each connection, then changes. The maintenance
 * schedule and the quotas are polled, because they rarely change and have no events of their own.
 */
import { getErrorMessage } from '../../base/error.js';
import { systemClock } from '../../base/system/clock.js';
import type { Logger } from '../../base/system/logger.js';
import { pause } from '../../base/system/pause.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { isIpAddress, unmapIpv4 } from '../../net/ip.js';
import { featuresOfApiAgent } from '../../wire/agent-features.js';
import type * as maintenance from '../../wire/gen/maintenance.js';
import type * as extension from '../../wire/gen/mesoctl-api.js';
import { int64ToNumber } from '../../wire/int64.js';
import { machineKey } from '../../wire/machine-key.js';
import { readStorageReport } from '../../wire/network-volumes.js';
import { countRestores } from '../../wire/restore-count.js';
import type { ServicesEvent } from '../core/protocol/protocol.js';
import type { SchedulerAgent } from '../placement/scheduler-agent.js';

export interface AgentWatcherOptions {
  readonly operator: Pick<OperatorClient, 'call' | 'watchInBatches'>;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  post(event: ServicesEvent): void;
}

/** Agent states in which an operator wants no new tasks placed there. */
const UNSCHEDULABLE_STATES: ReadonlySet<extension.Agent_State> = new Set(['DRAINING', 'DRAINED', 'DEACTIVATED']);
const AWAY: ReadonlySet<extension.Agent_State> = new Set(['DISCONNECTED', 'UNREACHABLE', 'RECOVERED']);
/** The first version of the extension API that reports `labeled_reservations`. */
const INVENTORY_API_VERSION = 12;
const POLL_INTERVAL_MS = 15_000;

interface Known {
  readonly agent: extension.Agent;
  readonly schedulerAgent: SchedulerAgent;
}

export class AgentWatcher {
  readonly #options: AgentWatcherOptions;
  readonly #known = new Map<string, Known>();
  /** Start of the next maintenance window by machine, in Unix ms. */
  #windows: ReadonlyMap<string, number> = new Map();
  /** The agents of an incomplete snapshot by id, including the changes that the master sends between its parts. */
  #snapshot: Map<string, extension.Agent> | undefined;
  /** The hostnames that agents advertise. A constraint with such a name selects only those agents, not their machines. */
  readonly #advertisedNames = new Set<string | undefined>();
  #reportsReservations = false;
  #setRestoreCount: (count: number) => void = () => undefined;
  /** Resolves to the number of snapshot restores in the cluster's history, once the leader has responded. */
  readonly restoreCount = new Promise<number>((resolve) => {
    this.#setRestoreCount = resolve;
  });

  constructor(options: AgentWatcherOptions) {
    this.#options = options;
  }

  /** Runs until the signal aborts. Rejects if the masters deny access to the agents. */
  async run(): Promise<void> {
    await Promise.race([this.#follow(), this.#poll()]);
  }

  ipOf(agentId: string): string | undefined {
    return this.#known.get(agentId)?.agent.ip;
  }

  portOf(agentId: string): number | undefined {
    return this.#known.get(agentId)?.agent.port;
  }

  async #follow(): Promise<void> {
    const { logger, operator, signal } = this.#options;
    const subscribe: extension.Call_Subscribe = { kinds: ['AGENTS'], run_limits: true, volume_identities: true };
    for await (const events of operator.watchInBatches(subscribe, signal, { waitForMaster: true }))
      for (const event of events) {
        if (event.type === 'DISCONNECTED')
          logger.debug({ reason: getErrorMessage(event.error) }, 'agent watch disconnected; reconnecting');
        else this.#handleEvent(event);
      }
  }

  async #poll(): Promise<void> {
    const { logger, operator, signal } = this.#options;
    while (!signal.aborted) {
      try {
        const { get_maintenance_schedule: answer } = await operator.call(
          { type: 'GET_MAINTENANCE_SCHEDULE' },
          { signal },
        );
        this.#plan(windowsOf(answer?.schedule, systemClock.now().unixMs));
        const { get_quota } = await operator.call({ type: 'GET_QUOTA' }, { signal });
        if (get_quota !== undefined) this.#options.post({ kind: 'quotas', quotas: get_quota.status.configs ?? [] });
      } catch (error) {
        if (!signal.aborted)
          logger.debug({ reason: getErrorMessage(error) }, 'failed to fetch the maintenance schedule or the quotas');
      }
      await pause(POLL_INTERVAL_MS, signal);
    }
  }

  #plan(windows: ReadonlyMap<string, number>): void {
    this.#windows = windows;
    const changed = [...this.#known.values()].filter(
      ({ agent, schedulerAgent }) => this.#unavailableAt(agent) !== schedulerAgent.unavailableAt,
    );
    if (changed.length > 0) this.#postAgents(changed.map(({ agent }) => agent));
  }

  #handleEvent(event: extension.Event): void {
    // The scheduler's framework subscribes only after this stream's SUBSCRIBED event, so no run starts before the
    // limits are known.
    if (event.type === 'SUBSCRIBED' || event.type === 'RUN_LIMITS_UPDATED')
      this.#options.post({
        kind: 'run-limits',
        limits: event.run_limits ?? [],
        deletedAccounts: event.deleted_accounts ?? [],
      });
    switch (event.type) {
      case 'SUBSCRIBED': {
        const { api_version = 0, term = 0 } = event.subscribed?.info ?? {};
        this.#reportsReservations = api_version >= INVENTORY_API_VERSION;
        this.#setRestoreCount(countRestores(int64ToNumber(term)));
        this.#snapshot = new Map();
        return;
      }
      case 'SNAPSHOT':
        this.#addToSnapshot(event.snapshot?.agents);
        return;
      case 'SNAPSHOT_END':
        this.#known.clear();
        this.#postAgents([...(this.#snapshot?.values() ?? [])], true);
        this.#snapshot = undefined;
        return;
      case 'AGENTS_UPDATED':
        this.#addToSnapshot(event.agents_updated?.agents);
        this.#postAgents(event.agents_updated?.agents ?? []);
        return;
      case 'AGENT_REMOVED': {
        const id = event.agent_removed?.agent_id.value;
        if (id === undefined) return;
        this.#snapshot?.delete(id);
        this.#known.delete(id);
        this.#options.post({ kind: 'agents', changed: [], gone: [id], isWhole: false });
        return;
      }
      default:
    }
  }

  #addToSnapshot(agents: readonly extension.Agent[] = []): void {
    for (const agent of agents) this.#snapshot?.set(agent.agent_id.value, agent);
  }

  #postAgents(agents: readonly extension.Agent[], isWhole = false): void {
    for (const { hostname } of agents) this.#advertisedNames.add(hostname);
    const changed = agents.map((agent) => {
      const schedulerAgent = this.#schedulerAgentOf(agent);
      this.#known.set(schedulerAgent.id, { agent, schedulerAgent });
      return schedulerAgent;
    });
    this.#options.post({ kind: 'agents', changed, gone: [], isWhole });
  }

  #schedulerAgentOf(agent: extension.Agent): SchedulerAgent {
    const { agent_id, attributes = [], domain, hostname, ip = '', state } = agent;
    return {
      id: agent_id.value,
      host: hostname ?? ip,
      machineName: this.#advertisedNames.has(agent.machine_name) ? undefined : agent.machine_name,
      ip: isIpAddress(ip) ? unmapIpv4(ip) : undefined,
      total: totalOf(agent),
      isDraining: UNSCHEDULABLE_STATES.has(state),
      full: agent.full,
      isStuck: agent.stuck,
      isShortOfMemory: agent.short_of_memory,
      isAway: AWAY.has(state) || undefined,
      silentSince: agent.silent_since === undefined ? undefined : agent.silent_since * 1000,
      isRecovered: state === 'RECOVERED' || undefined,
      isUnreachable: state === 'UNREACHABLE' || undefined,
      unavailableAt: this.#unavailableAt(agent),
      attributes,
      features: featuresOfApiAgent(agent),
      reserved: agent.labeled_reservations ?? (this.#reportsReservations ? [] : undefined),
      volumes: volumesOf(agent),
      storage: agent.volume_identities && readStorageReport(agent.volume_identities),
      hasPendingOperations: agent.has_pending_operations,
      region: domain?.fault_domain?.region.name,
      zone: domain?.fault_domain?.zone.name,
    };
  }

  /**
   * Returns the start of the agent's next maintenance. A machine id without a hostname or IP matches any value of that
   * field.
   */
  #unavailableAt({ hostname, ip }: extension.Agent): number | undefined {
    if (this.#windows.size === 0) return undefined;
    for (const id of [{ hostname, ip }, { hostname }, { ip }]) {
      const at = this.#windows.get(machineKey(id));
      if (at !== undefined) return at;
    }
    return undefined;
  }
}

function volumesOf({ volume_identities: report }: extension.Agent): SchedulerAgent['volumes'] {
  return (
    report &&
    (report.volumes ?? []).map(({ emptied_at, generation, id, imported_at, role, written_at }) => ({
      role,
      id,
      generation,
      writtenAt: written_at,
      emptiedAt: emptied_at,
      importedAt: imported_at,
    }))
  );
}

function totalOf({ revocable, total }: extension.Agent): SchedulerAgent['total'] {
  if (total === undefined) return undefined;
  const amountOf = (name: keyof extension.Amounts) => (total[name] ?? 0) - (revocable?.[name] ?? 0);
  return { cpus: amountOf('cpus'), mem: amountOf('mem_mb'), disk: amountOf('disk_mb'), gpus: amountOf('gpus') };
}

/** Returns the start of each machine's next maintenance window, ignoring windows that have ended. */
function windowsOf({ windows = [] }: maintenance.Schedule = {}, nowMs: number): ReadonlyMap<string, number> {
  const starts = new Map<string, number>();
  for (const { machine_ids: machines = [], unavailability } of windows) {
    const startMs = int64ToNumber(unavailability.start.nanoseconds) / 1e6;
    const lastsMs = unavailability.duration && int64ToNumber(unavailability.duration.nanoseconds) / 1e6;
    if (lastsMs !== undefined && startMs + lastsMs < nowMs) continue;
    for (const machine of machines) {
      const key = machineKey(machine);
      starts.set(key, Math.min(startMs, starts.get(key) ?? startMs));
    }
  }
  return starts;
}
