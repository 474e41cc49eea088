/**
 * Registers with the master on every new link and whenever a ping reports the agent as disconnected, and drops a link
 * without frames. See src/wire/proto/DESIGN.md#agent-registration.
 *
 * Invariants: the agent never follows a leader with a term below the highest seen in its cluster; the cluster id and
 * term are durable before anything is sent; an assigned agent id never changes.
 */
import { assert } from '../../../../base/assert.js';
import { backoffMs } from '../../../../base/backoff.js';
import type { TimerHandle } from '../../../../base/timers.js';
import type * as link from '../../../../wire/gen/mesoctl-link.js';
import type * as mesos from '../../../../wire/gen/mesos.js';
import { flushResizeResults } from '../executors/resize-task.js';
import { flushExecutorExits } from '../executors/send.js';
import { cancelDrainIfUnconfirmed, onRegisteredWhileDraining } from '../lifecycle/drain.js';
import { buildUpdateAgentMessage } from '../lifecycle/resource-pressure.js';
import { REGISTRATION_BACKOFF_MAX_MS } from '../limits.js';
import { flushVolumeReport } from '../operations/volume-reports.js';
import { checkpointAgentRecord, sendWhenDurable } from '../step/context.js';
import type { TaskContext } from '../tasks/context.js';
import { buildRegistrationMessages } from './describe-agent.js';

interface Link {
  readonly welcome: link.Welcome;
  readonly pingTimeoutMs: number;
  attempts: number;
  registerTimer: TimerHandle | undefined;
  pingTimer: TimerHandle | undefined;
}

export class Registration {
  readonly #context: TaskContext;
  #link: Link | undefined;

  constructor(context: TaskContext) {
    this.#context = context;
  }

  /** The leader at the other end of the link. */
  get masterInfo(): mesos.MasterInfo | undefined {
    return this.#link?.welcome.master_info;
  }

  get isLinkUp(): boolean {
    return this.#link !== undefined;
  }

  /** Whether a registration request is unanswered. */
  get isRegistering(): boolean {
    return !this.#context.state.registered && (this.#link?.attempts ?? 0) > 0;
  }

  onLinkUp(welcome: link.Welcome): void {
    const { out, state } = this.#context;
    this.onLinkLost();
    const term = Number(welcome.term);
    // The link has verified that the new cluster was restored from the old one (link/restored-cluster-check.ts). Its terms start
    // over.
    const isSuccessor = state.clusterId !== undefined && state.clusterId !== welcome.cluster_id;
    if (isSuccessor) {
      out.log('info', 'switching to the cluster restored from a backup', {
        from: state.clusterId,
        to: welcome.cluster_id,
        term,
      });
      state.clusterId = welcome.cluster_id;
      state.highestTerm = term;
      checkpointAgentRecord(this.#context);
    }
    if (term < state.highestTerm) {
      out.emit({
        type: 'now',
        kind: 'reconnect',
        detail: `master has stale term ${term}; the highest known term is ${state.highestTerm}`,
      });
      return;
    }
    if (term > state.highestTerm) {
      state.highestTerm = term;
      checkpointAgentRecord(this.#context);
    }
    this.#link = {
      welcome,
      pingTimeoutMs: welcome.total_ping_timeout_seconds * 1000,
      attempts: 0,
      registerTimer: undefined,
      pingTimer: undefined,
    };
    this.#expectPing(this.#link);
    this.#registerAfter(this.#link, welcome.reregister_jitter_ms * this.#context.options.random.next());
  }

  onLinkLost(): void {
    const { operations, state, streams, timers } = this.#context;
    timers.cancel(this.#link?.registerTimer);
    timers.cancel(this.#link?.pingTimer);
    this.#link = undefined;
    state.registered = false;
    streams.pause();
    operations.updates.pause();
  }

  /** Any frame restarts the ping timeout, because the master skips pings on a link with traffic. */
  onFrame(): void {
    if (this.#link !== undefined) this.#expectPing(this.#link);
  }

  onPing(ping: link.Ping): void {
    const current = this.#link;
    if (current === undefined) return;
    const { operations, out, state, streams } = this.#context;
    out.emit({ type: 'now', kind: 'send', frame: { pong: {} } });
    if (ping.connected && state.registered) cancelDrainIfUnconfirmed(this.#context);
    if (ping.connected || !state.registered) return;
    out.log('warn', 'master considers this agent disconnected; reregistering', {});
    state.registered = false;
    streams.pause();
    operations.updates.pause();
    current.attempts = 0;
    this.#registerAfter(current, current.welcome.reregister_jitter_ms * this.#context.options.random.next());
  }

  onRegistered(registered: link.Registered): void {
    const { operations, out, state, streams, timers } = this.#context;
    const current = this.#link;
    if (current === undefined) return;
    const id = registered.agent_id.value;
    const known = state.agentInfo.id?.value;
    if (known !== undefined && known !== id) {
      out.emit({
        type: 'afterPersist',
        kind: 'end',
        end: {
          kind: 'failed',
          message: `agent ID mismatch: the master assigned ${id}, but the checkpointed ID is ${known}`,
        },
      });
      return;
    }
    timers.cancel(current.registerTimer);
    state.forbidsRoot = registered.forbids_root;
    if (known === undefined || state.clusterId !== current.welcome.cluster_id) this.#admit(current.welcome, id);
    if (state.registered) return;
    state.registered = true;
    out.emit({ type: 'now', kind: 'registered' });
    out.log('info', registered.reregistered ? 'reregistered' : 'registered', {
      agentId: id,
      term: state.highestTerm,
      master: current.welcome.master_info.id,
    });
    onRegisteredWhileDraining(this.#context);
    flushExecutorExits(this.#context);
    flushResizeResults(this.#context);
    flushVolumeReport(this.#context);
    sendWhenDurable(this.#context, { update_agent: buildUpdateAgentMessage(this.#context) });
    streams.resume();
    operations.updates.resume();
  }

  /** Handles a refused registration. Tasks keep running; this process exits only if another one uses its agent id. */
  onTurnedAway({ is_duplicate, message }: link.TurnedAway): void {
    const { out } = this.#context;
    if (is_duplicate) out.emit({ type: 'afterPersist', kind: 'end', end: { kind: 'duplicate', message } });
    else out.log('warn', 'master rejected reregistration; tasks keep running', { reason: message });
  }

  onRegisterTimer(): void {
    const current = this.#link;
    const { state } = this.#context;
    const hasLeft = state.ending?.why === 'shutdown' || state.ending?.hasUnregistered === true;
    if (current === undefined || state.registered || hasLeft) return;
    // The first attempt lists the live executors and the volumes, so earlier changes need no separate report.
    if (current.attempts === 0) {
      state.unreportedExits = [];
      state.hasUnreportedVolumes = false;
    }
    const description = buildRegistrationMessages(this.#context);
    sendWhenDurable(
      this.#context,
      state.agentInfo.id === undefined ? { register: description.register } : { reregister: description.reregister() },
    );
    current.attempts += 1;
    this.#registerAfter(current, this.#backoffMs(current.attempts));
  }

  onPingTimeout(): void {
    if (this.#link === undefined) return;
    const detail = `no ping within ${Math.round(this.#link.pingTimeoutMs)} ms`;
    this.#context.out.log('warn', 'timed out waiting for a ping from the master; reconnecting', { detail });
    this.#context.out.emit({ type: 'now', kind: 'reconnect', detail });
  }

  #admit(welcome: link.Welcome, id: string): void {
    const { out, state } = this.#context;
    assert(state.agentInfo.id === undefined || state.agentInfo.id.value === id, 'the agent ID must not change');
    const isNew = state.agentInfo.id === undefined;
    state.agentInfo = { ...state.agentInfo, id: { value: id } };
    state.clusterId = welcome.cluster_id;
    checkpointAgentRecord(this.#context);
    if (isNew) out.emit({ type: 'afterPersist', kind: 'admitted', agentId: id });
  }

  #registerAfter(current: Link, waitMs: number): void {
    const { now, timers } = this.#context;
    timers.cancel(current.registerTimer);
    current.registerTimer = timers.arm(now.monotonicMs + waitMs, { kind: 'register' });
  }

  #expectPing(current: Link): void {
    const { now, timers } = this.#context;
    timers.cancel(current.pingTimer);
    current.pingTimer = timers.arm(now.monotonicMs + current.pingTimeoutMs, { kind: 'ping-timeout' });
  }

  /**
   * Returns the exponential backoff. Its fixed half leaves time for a response, and its random half avoids a thundering
   * herd.
   */
  #backoffMs(attempts: number): number {
    const { config, random } = this.#context.options;
    const boundMs = backoffMs(config.registrationBackoffFactorMs, REGISTRATION_BACKOFF_MAX_MS, Math.min(attempts, 20));
    return boundMs / 2 + (random.next() * boundMs) / 2;
  }
}
