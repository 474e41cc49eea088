/** A simulated cluster of three agents, whose tasks start at once and answer their checks every second. */
import { assertPresent } from '../../../../src/base/assert.js';
import type { Instance } from '../../../../src/services/records/instances.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { ResidentSimulation, residentSpec } from '../resident-simulation.js';
import { httpCheck } from '../specs.js';

export const MEMBERS: Partial<AppSpec> = {
  hasMembers: true,
  upgradeStrategy: { minimumHealthCapacity: 0, maximumOverCapacity: 0 },
};

export class RolloutCluster {
  /** The agent of each task that the scheduler has killed, in order. */
  readonly kills: string[] = [];
  readonly sim = new ResidentSimulation({
    onEffect: (effect) => void (effect.kind === 'kill' && this.kills.push(effect.agentId ?? '')),
  });
  passes = (_: Instance): boolean => true;
  /** The fewest ready instances that /db has had since the last assignment. */
  minReady = 0;

  constructor(
    private readonly base: Partial<AppSpec> = MEMBERS,
    agents = 3,
  ) {
    for (let i = 1; i <= agents; i++) this.sim.addAgent(`a${i}`);
  }

  get view() {
    return this.sim.core.view;
  }

  instances(id = '/db'): readonly Instance[] {
    return [...this.view.instancesOf(id).values()];
  }

  on(agentId: string, id = '/db'): Instance {
    const reservation = this.view.reservationsOf(id).find(({ place }) => place.agentId === agentId);
    return assertPresent(this.view.instancesOf(id).get(reservation?.instanceId ?? ''), agentId);
  }

  /** Counts the ready instances of the current configuration. */
  updated(id = '/db'): number {
    const current = this.view.apps.get(id)?.lastConfigChangeAt;
    return this.instances(id).filter(({ configId, isReady }) => isReady && configId === current).length;
  }

  deploy(version: number, more: Partial<AppSpec> = {}, id = '/db'): void {
    const spec = residentSpec(id, {
      instances: 3,
      constraints: [['hostname', 'UNIQUE']],
      healthChecks: [httpCheck({ maxConsecutiveFailures: 0, gracePeriodSeconds: 0 })],
      env: { VERSION: `${version}` },
      ...this.base,
      ...more,
    });
    const basedOn = this.view.apps.get(id)?.version ?? null;
    this.sim.ask({ type: 'apps', apps: [{ id, spec, basedOn }], force: true });
    this.sim.settle();
  }

  /** Deploys the first version, and waits until it is stable. */
  start(more: Partial<AppSpec> = {}): this {
    this.deploy(1, more);
    this.run(30);
    this.minReady = this.updated();
    return this;
  }

  run(seconds: number): void {
    const { sim } = this;
    for (let second = 0; second < seconds; second++) {
      for (const { id, state } of sim.cluster.tasks.values())
        if (state === 'TASK_STAGING') sim.cluster.update(id, 'TASK_RUNNING');
      sim.advance(500);
      this.minReady = Math.min(this.minReady, this.instances().filter(({ isReady }) => isReady).length);
      const results = [...this.view.apps.keys()]
        .flatMap((id) => this.instances(id))
        .map((one) => ({ instanceId: one.id, incarnation: one.incarnation, check: 0, isGood: this.passes(one) }));
      sim.post({ kind: 'probed', results: results.map((one) => ({ ...one, status: one.isGood ? 200 : 503 })) });
      sim.advance(500);
    }
  }

  /** Makes the member on the agent the leader. */
  elect(agentId: string): void {
    const { id } = this.on(agentId);
    for (let round = 0; round < 2; round++) {
      this.sim.answerLeaderChecks(({ instanceId }) => (instanceId === id ? 'passes' : 'fails'));
      this.sim.settle();
    }
  }

  /** Deactivates the agent, and sends one request of `agent drain`. */
  drain(agentId: string, action: 'move' | 'withdraw' = 'move'): void {
    this.sim.tellOf(agentId, { isDraining: true });
    this.sim.ask({ type: 'evacuate', agentId, action });
  }
}
