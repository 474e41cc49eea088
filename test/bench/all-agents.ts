/**
 * CPU time of the services core for an `instances: all` app, with the real placement and a minimal simulated master.
 * Run: node --import tsx test/bench/all-agents.ts
 */
import { seededRandom } from '../../src/base/random.js';
import type { ServicesEffect, ServicesEvent } from '../../src/services/core/protocol/protocol.js';
import { ServicesCore } from '../../src/services/core/services-core.js';
import { matchOffersInTimeSlices } from '../../src/services/placement/matching/match-offers.js';
import type * as mesos from '../../src/wire/gen/mesos.js';
import { appSpec } from '../sim/services/specs.js';

const EVENTS = 1_000;
const RESOURCES = ['cpus', 'mem'].map((name) => ({ name, type: 'SCALAR', scalar: { value: 1_000 } }) as const);

class Cluster {
  /** Agents without a task. A REVIVE offers only these, so that the cost of a full round of offers can be measured separately. */
  readonly vacant = new Set<string>();
  #serial = 0;
  #nowMs = 0;
  readonly core = new ServicesCore({
    random: seededRandom(1),
    uuid: () => String(++this.#serial),
    match: matchOffersInTimeSlices,
    assignServicePorts: (spec) => spec,
  });

  /** Steps the core until it has nothing to do for a minute. */
  send(...first: readonly ServicesEvent[]): void {
    const endMs = this.#nowMs + 60_000;
    for (let events = first; this.#nowMs < endMs; ) {
      events = this.core
        .step(events, { monotonicMs: this.#nowMs, unixMs: this.#nowMs })
        .flatMap((it) => this.#perform(it));
      if (events.length === 0) this.#nowMs = Math.min(endMs, this.core.nextDeadlineMs() ?? endMs);
    }
  }

  join(ids: readonly string[], isWhole = false): ServicesEvent {
    for (const id of ids) this.vacant.add(id);
    return agentsEvent(ids, false, isWhole);
  }

  offers(ids: Iterable<string>): ServicesEvent {
    const offerOf = (id: string): mesos.Offer => ({
      id: { value: `o${++this.#serial}` },
      framework_id: { value: 'f' },
      agent_id: { value: id },
      hostname: id,
      resources: RESOURCES,
    });
    return { kind: 'offers', offers: Array.from(ids, offerOf) };
  }

  #perform(effect: ServicesEffect): readonly ServicesEvent[] {
    if (effect.kind === 'revive') return [this.offers(this.vacant)];
    const tasks = effect.kind === 'accept' ? (effect.operations[0]?.launch?.task_infos ?? []) : [];
    for (const { agent_id } of tasks) this.vacant.delete(agent_id.value);
    return tasks.map(({ task_id }) => ({ kind: 'status', status: { task_id, state: 'TASK_RUNNING' } }));
  }
}

function agentsEvent(ids: readonly string[], isDraining: boolean, isWhole = false): ServicesEvent {
  return {
    kind: 'agents',
    changed: ids.map((id) => ({ id, host: id, attributes: [], isDraining })),
    gone: [],
    isWhole,
  };
}

function cpuMsPerCall(calls: number, run: (call: number) => void): number {
  const before = process.cpuUsage();
  for (let call = 0; call < calls; call++) run(call);
  const { system, user } = process.cpuUsage(before);
  return Math.round((system + user) / calls) / 1000;
}

function measure(agents: number) {
  const cluster = new Cluster();
  const ids = Array.from({ length: agents }, (_, i) => `a${i}`);
  const apps = [{ id: '/logs', spec: appSpec('/logs', { allAgents: true }), basedOn: null }];
  cluster.send({ kind: 'loaded', records: [] }, { kind: 'connected', frameworkId: 'f' }, cluster.join(ids, true));
  const request = { kind: 'request', id: 1, change: { type: 'apps', apps, force: false }, by: {} } as const;
  return {
    agents,
    'deployment, ms': cpuMsPerCall(1, () => cluster.send(request, cluster.offers(ids))),
    'join, ms': cpuMsPerCall(EVENTS, (i) => cluster.send(cluster.join([`b${i}`]))),
    'deactivation, ms': cpuMsPerCall(EVENTS, (i) => cluster.send(agentsEvent([`b${i}`], true))),
    'join with offers of all agents, ms': cpuMsPerCall(10, (i) =>
      cluster.send(cluster.join([`c${i}`]), cluster.offers(ids)),
    ),
    ready: [...cluster.core.view.instancesOf('/logs').values()].filter(({ isReady }) => isReady).length,
  };
}

// The first run warms up the JIT.
measure(1_000);
console.table([100, 1_000, 10_000].map(measure));
