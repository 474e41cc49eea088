/** Runs the product's `agent drain` in the background, one poll at a time, against the simulated master. */
import { MesoError } from '../../../../src/base/error.js';
import { type Deferred, deferred } from '../../../../src/base/system/deferred.js';
import type { ServicesClient } from '../../../../src/services/api/services-client.js';
import { applyAgentChange, planAgentChange } from '../../../../src/views/operations/agents/agent-change.js';
import type { AgentSession, Notice } from '../../../../src/views/operations/agents/agent-session.js';
import { DrainCancelledError } from '../../../../src/views/operations/agents/evacuation.js';
import type { Agent } from '../../../../src/wire/gen/mesoctl-api.js';
import type { Machine } from '../data-model/world.js';
import type { MemberCluster } from './member-cluster.js';
import type { Oracle } from './oracle.js';

const DEADLINE_MS = 120_000;
const STATES = { active: 'ACTIVE', deactivated: 'DEACTIVATED', drained: 'DRAINED' } as const;

export class Drain {
  /** Identifies the pauses of this command. */
  readonly signal = new AbortController().signal;
  /** Undefined while the command runs. */
  outcome: 'finished' | 'failed' | 'cancelled' | undefined;
  #paused: Deferred<void> = deferred();
  #resumed: Deferred<void> | undefined;

  constructor(
    readonly machine: Machine,
    private readonly cluster: MemberCluster,
    private readonly services: ServicesClient,
    private readonly oracle: Oracle,
    private readonly log: (line: string) => void,
  ) {}

  /** Runs the command up to its next pause, or to its exit. */
  async proceed(): Promise<void> {
    const paused = deferred<void>();
    this.#paused = paused;
    if (this.#resumed !== undefined) this.#resumed.resolve();
    else
      void this.#run().then(
        () => this.#paused.resolve(),
        (error) => this.#paused.reject(error),
      );
    await paused.promise;
  }

  pause(): Promise<void> {
    this.#resumed = deferred();
    this.#paused.resolve();
    return this.#resumed.promise;
  }

  async #run(): Promise<void> {
    const { cluster, log, machine, oracle } = this;
    const session = { client: this.#client(), nowMs: () => cluster.unixMs, timeoutMs: 30_000 } as AgentSession;
    const onNotice = ({ text }: Notice) => log(`drain of ${machine.host}: ${text}`);
    const evacuation = { deadlineMs: DEADLINE_MS, maxGraceMs: undefined, findScheduler: async () => this.services };
    const change = { kind: 'drain', maxGraceMs: undefined, markGone: false, evacuation } as const;
    try {
      const plan = await planAgentChange(this.#agent(), change, { onNotice }, session);
      await applyAgentChange(plan, { onNotice, onWait: () => this.signal, onProgress: () => {} }, session);
      this.outcome = 'finished';
    } catch (error) {
      if (!(error instanceof MesoError) || error.code === 'INTERNAL') throw error;
      log(`Error: ${error.message}`);
      this.outcome = error instanceof DrainCancelledError || error.code === 'NOT_FOUND' ? 'cancelled' : 'failed';
      if (this.outcome === 'failed') oracle.drainFailed(error.message, cluster);
    }
    log(`The drain of ${machine.host} has ${this.outcome}`);
    oracle.covered.add(`${this.outcome} drain`);
  }

  #agent(): Agent {
    const { agentId, host } = this.machine;
    const { fault, mode } = this.cluster.conditionOf(host);
    const isUnreachable = this.cluster.cluster.agents.get(agentId)?.standing === 'unreachable';
    const state = isUnreachable ? 'UNREACHABLE' : fault ? 'DISCONNECTED' : STATES[mode];
    return { agent_id: { value: agentId }, hostname: host, state } as Agent;
  }

  #client(): object {
    const { cluster, machine, oracle } = this;
    return {
      check: async () => {},
      find: async () => ({ matches: machine.state === 'gone' ? [] : [{ agent: this.#agent() }] }),
      call: async ({ type }: { readonly type: 'DEACTIVATE_AGENT' | 'DRAIN_AGENT' | 'REACTIVATE_AGENT' }) => {
        if (type === 'DRAIN_AGENT') oracle.drainSent(machine.host, cluster);
        const modes = { DEACTIVATE_AGENT: 'deactivated', DRAIN_AGENT: 'drained', REACTIVATE_AGENT: 'active' } as const;
        cluster.setMode(machine, modes[type]);
      },
    };
  }
}
