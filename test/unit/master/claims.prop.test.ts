/** Random claims, agent failures and elections in a cluster that three roles keep full of preemptible tasks. */
import { expect, it } from 'vitest';
import { type Random, seededRandom } from '../../../src/base/random.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type * as api from '../../../src/wire/gen/mesoctl-api.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../src/wire/task-state.js';
import { budgetedRuns } from '../../harness/random-budget.js';
import { ClaimCluster, labelled, ROLES } from './support/claim-cluster.js';
import { taskInfo } from './support/fake-scheduler.js';
import { cpusMem } from './support/harness.js';
import { checkView } from './support/invariants.js';

const AGENTS = 4;
const cpusOf = (resources: readonly mesos.Resource[] = []) => Resources.of(resources).scalar('cpus');

class ClaimSimulation {
  readonly cluster = new ClaimCluster(AGENTS);
  /** `CLAIMANT>VICTIM` for each preempted task. */
  readonly preemptions: string[] = [];
  readonly #random: Random;
  readonly #quotas = new Map<string, { readonly guarantee: number; readonly limit: number }>();
  readonly #claims = new Map<string, api.Call>();
  readonly #tasks = new Map<string, { role: string; cpus: number; priority: number; preemptible: boolean }>();
  readonly #victims: string[] = [];

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    for (const role of ['b', 'c']) {
      this.cluster.quota(role, { limit: 10 });
      this.#launch(role, true);
    }
    for (const role of ROLES) {
      const quota = { guarantee: role === 'a' ? 6 : this.#pick(6), limit: 10 };
      this.#quotas.set(role, quota);
      this.cluster.quota(role, quota);
    }
  }

  #pick(count: number): number {
    return Math.floor(this.#random.next() * count);
  }

  /** Every role claims and launches. A calm round has no failures, and only victims terminate. */
  round(isCalm: boolean): void {
    if (!isCalm) this.#disturb();
    for (const role of ROLES) {
      this.#claim(role);
      this.#launch(role, this.#pick(3) === 0);
    }
    for (const agent of this.cluster.harness.agents) {
      if (agent.connectionId === undefined && this.#pick(2) === 0) this.cluster.reregister(agent, this.#victims);
      for (const [id, { state }] of agent.connectionId === undefined ? [] : agent.tasks) {
        const ends = this.#victims.includes(id) ? this.#pick(2) === 0 : !isCalm && this.#pick(30) === 0;
        if (ends && !isTerminal(state)) this.cluster.terminate(id);
      }
    }
    this.cluster.harness.advance(1000);
    const held = this.cluster.list().flatMap(({ agents = [] }) => agents.map(({ hostname }) => hostname));
    expect(held).toEqual([...new Set(held)]);
    for (const [role, { limit }] of this.#quotas) expect(this.#used(role, [])).toBeLessThanOrEqual(limit);
  }

  #disturb(): void {
    const agent = this.cluster.agent(this.#pick(AGENTS));
    const event = this.#pick(16);
    if (event === 0) this.cluster.failOver();
    else if (event === 1 && agent.connectionId !== undefined) agent.disconnect();
    else if (event === 2) this.cluster.harness.advance(31_000);
    else this.#claims.delete(ROLES[event - 3] ?? '');
  }

  /** Repeats the role's claim, and checks each new victim against the rules. */
  #claim(role: string): void {
    const { cluster } = this;
    const fields = { count: 1 + this.#pick(2), together: this.#pick(2) === 0, priority: 1 + this.#pick(100) };
    const call = this.#claims.get(role) ?? cluster.claimCall(role, 1 + this.#pick(3), fields);
    this.#claims.set(role, call);
    const before = cluster.victims.length;
    cluster.scheduler(role).call({ type: 'REVIVE' });
    cluster.send(call);
    const victims = cluster.victims.slice(before);
    expect(victims.filter((id) => this.#victims.includes(id))).toEqual([]);
    this.#victims.push(...victims);
    const surplus = (name: string) => this.#used(name, this.#victims) - (this.#quotas.get(name)?.guarantee ?? 0);
    for (const victim of victims.flatMap((id) => this.#tasks.get(id) ?? [])) {
      expect([victim.preemptible, cluster.harness.core.view.recoveredAgents.size]).toEqual([true, 0]);
      this.preemptions.push(`${role}>${victim.role}`);
      if (victim.role === role) expect(victim.priority).toBeLessThan(call.claim?.priority ?? 0);
      else
        expect([surplus(victim.role) >= 0, surplus(role) + cpusOf(call.claim?.resources) <= 0]).toEqual([true, true]);
    }
  }

  /** Launches the claim's pieces on ready offers and, if `isGreedy`, small tasks on all other offers. */
  #launch(role: string, isGreedy: boolean): void {
    const { cluster } = this;
    const scheduler = cluster.scheduler(role);
    const call = this.#claims.get(role);
    scheduler.call({ type: 'REVIVE' });
    cluster.harness.settle();
    for (const offer of scheduler.takeOffers()) {
      const claim = offer.attributes?.[0]?.text?.value === 'ready' ? call?.claim : undefined;
      const cpus = claim === undefined ? 1 : cpusOf(claim.resources);
      const length = claim !== undefined || isGreedy ? Math.floor(cpusOf(offer.resources) / cpus) : 0;
      const task_infos = Array.from({ length }, () => {
        const id = `t${this.#tasks.size}`;
        const labels = { priority: claim?.priority ?? 1 + this.#pick(60), preemptible: this.#pick(8) > 0 };
        this.#tasks.set(id, { role, cpus, ...labels });
        return taskInfo(offer, id, { ...labelled(labels), resources: cpusMem(cpus, 32) });
      });
      scheduler.accept([offer], [{ type: 'LAUNCH', launch: { task_infos } }]);
      if (claim !== undefined) this.#claims.delete(role);
    }
    if (call !== undefined && !this.#claims.has(role)) cluster.send({ ...call, type: 'RELEASE_CLAIM' });
  }

  /** Sums the cpus of the role's running tasks as the agents know them. */
  #used(role: string, except: readonly string[]): number {
    const running = this.cluster.harness.agents
      .flatMap(({ tasks }) => [...tasks])
      .filter(([id, { state }]) => !isTerminal(state) && !except.includes(id));
    return running
      .flatMap(([id]) => this.#tasks.get(id) ?? [])
      .reduce((sum, task) => sum + (task.role === role ? task.cpus : 0), 0);
  }

  /** Lets all claims expire, and checks that an idle cluster is offered completely. */
  finish(): void {
    const { cluster } = this;
    for (const agent of cluster.harness.agents) if (agent.connectionId === undefined) cluster.reregister(agent);
    for (const role of ROLES) cluster.quota(role, {});
    cluster.harness.advance(31_000);
    checkView(cluster.harness.core.view);
    for (const agent of cluster.harness.core.view.agents.values())
      expect([agent.held.isEmpty, agent.allocated().add(agent.offered()).scalar('cpus')]).toEqual([true, 4]);
  }
}

it('keeps agents exclusive, limits and guarantees intact, and never lets two roles preempt each other in turn', () => {
  const kinds = new Set<string>();
  for (const seed of budgetedRuns(300, 4)) {
    const simulation = new ClaimSimulation(seed);
    for (let round = 0; round < 15; round++) simulation.round(true);
    const between = simulation.preemptions.filter((pair) => pair[0] !== pair[2]);
    expect(
      between.filter((pair) => between.includes(`${pair[2]}>${pair[0]}`)),
      `seed ${seed}`,
    ).toEqual([]);
    for (let round = 0; round < 40; round++) simulation.round(false);
    simulation.finish();
    for (const pair of simulation.preemptions) kinds.add(pair);
  }
  expect([...kinds]).toEqual(expect.arrayContaining(['a>a', 'a>b', 'b>b']));
}, 600_000);
