/** A master core with the real allocator, agents of 4 cpus, and one framework for each of the roles `a`, `b` and `c`. */
import { assertPresent } from '../../../../src/base/assert.js';
import type { Caller } from '../../../../src/security/caller.js';
import type * as api from '../../../../src/wire/gen/mesoctl-api.js';
import type { Claim, ClaimStatus } from '../../../../src/wire/gen/mesoctl-claims.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import type { FakeAgent } from './fake-agent.js';
import { type FakeScheduler, taskInfo } from './fake-scheduler.js';
import { cpusMem, Harness, type HarnessOptions } from './harness.js';
import { realAllocator } from './real-allocator.js';

export const ROLES = ['a', 'b', 'c'];

export function labelled(labels: Readonly<Record<string, string | number | boolean>>): Partial<mesos.TaskInfo> {
  return {
    labels: { labels: Object.entries(labels).map(([key, value]) => ({ key: `mesoctl.${key}`, value: String(value) })) },
  };
}

export class ClaimCluster {
  harness: Harness;
  /** The ids of the tasks that the current leader has preempted, in order. */
  get victims(): string[] {
    return this.harness.effects.flatMap((effect) => (effect.kind === 'audit-preemption' ? effect.taskId : []));
  }

  constructor(agents: number, options: HarnessOptions = {}) {
    this.harness = new Harness({
      ...options,
      allocator: realAllocator(),
      config: { agentPingTimeoutMs: 1e9, ...options.config },
    });
    for (let i = 0; i < agents; i++) this.harness.agent({ hostname: `n${i}` }).register();
    for (const role of ROLES)
      this.harness
        .scheduler({ name: `fw-${role}`, role, principal: role, failover_timeout: 1e6 })
        .subscribe({ suppressed_roles: [role] });
  }

  scheduler(role: string): FakeScheduler {
    return assertPresent(
      this.harness.schedulers.find(({ info }) => info.role === role),
      'the role has a scheduler',
    );
  }

  agent(index: number): FakeAgent {
    return assertPresent(this.harness.agents[index], 'the agent exists');
  }

  /** Accepts an offer of the agent, and leaves the framework suppressed and without offers. */
  operate(role: string, agent: number, operations: (offer: mesos.Offer) => mesos.Offer_Operation[]): void {
    const scheduler = this.scheduler(role);
    scheduler.call({ type: 'REVIVE' });
    this.harness.settle();
    scheduler.call({ type: 'SUPPRESS' });
    const offers = scheduler.takeOffers();
    const offer = assertPresent(
      offers.find(({ hostname }) => hostname === `n${agent}`),
      'the agent is offered',
    );
    scheduler.accept([offer], operations(offer));
    scheduler.decline(offers.filter((other) => other !== offer));
  }

  /** Launches tasks of 1 cpu, oldest first. `ids` is separated by spaces. */
  run(role: string, agent: number, ids: string, fields: Partial<mesos.TaskInfo> = {}): void {
    for (const id of ids.split(' '))
      this.operate(role, agent, (offer) => [{ type: 'LAUNCH', launch: { task_infos: [taskInfo(offer, id, fields)] } }]);
  }

  terminate(...ids: string[]): void {
    for (const id of ids) {
      const agent = this.harness.agents.find(({ tasks }) => tasks.has(id));
      const isKilled = agent?.received('kill_task').some(({ task_id }) => task_id.value === id);
      agent?.update(id, isKilled ? 'TASK_KILLED' : 'TASK_FINISHED');
    }
    this.harness.settle();
  }

  quota(role: string, cpus: { readonly guarantee?: number; readonly limit?: number }): void {
    const amounts = (value: number | undefined) => (value === undefined ? {} : { cpus: { value } });
    const quota_configs = [{ role, guarantees: amounts(cpus.guarantee), limits: amounts(cpus.limit) }];
    this.harness.operatorCall({ type: 'UPDATE_QUOTA', update_quota: { force: true, quota_configs } });
  }

  markPreemptible(...roles: string[]): void {
    this.harness.send({ kind: 'preemptible-roles', roles: new Set(roles) });
  }

  claimCall(role: string, cpus: number, fields: Partial<Claim> = {}): api.Call {
    const claim = { framework_id: { value: this.scheduler(role).id }, role, resources: cpusMem(cpus, 128), ...fields };
    return { type: 'CLAIM', claim, release_claim: claim };
  }

  /** Sends a claim, and returns the response to its repetition one second later. */
  claim(role: string, cpus: number, fields: Partial<Claim> = {}): ClaimStatus {
    const call = this.claimCall(role, cpus, fields);
    this.scheduler(role).call({ type: 'REVIVE' });
    this.send(call);
    this.harness.advance(1000);
    return assertPresent(this.send(call).claim, 'the response has a claim');
  }

  list(caller?: Caller): readonly ClaimStatus[] {
    return this.send({ type: 'LIST_CLAIMS' }, caller).claims ?? [];
  }

  send(call: api.Call, caller?: Caller): api.Response {
    const outcome = this.harness.extensionCall(call, caller);
    if (outcome !== undefined && 'extension' in outcome) return outcome.extension;
    throw new Error(`${call.type} failed: ${JSON.stringify(outcome)}`);
  }

  /** Elects a new leader, to which the frameworks subscribe. The agents have not re-registered yet. */
  failOver(): void {
    const { agents, nowMs, schedulers, store } = this.harness;
    const config = { agentPingTimeoutMs: 1e9 };
    this.harness = new Harness({ store, config, allocator: realAllocator(), atMs: nowMs + 1, masterId: `m${nowMs}x` });
    for (const agent of agents) agent.moveTo(this.harness);
    for (const { info } of schedulers) this.harness.scheduler(info).subscribe({ suppressed_roles: [info.role ?? ''] });
  }

  /** Re-registers an agent, which reports those of `victims` that it still runs as preempted. */
  reregister(agent: FakeAgent, victims: readonly string[] = []): void {
    const dying = [...agent.tasks.values()].filter(
      ({ state, task_id }) => !isTerminal(state) && victims.includes(task_id.value),
    );
    agent.reregister({
      task_deadlines: dying.map(({ framework_id, task_id }) => ({
        framework_id,
        task_id,
        remaining_ms: 9000,
        preempted: true,
      })),
    });
  }
}
