/** A simulated cluster that runs /db with three members and a leader check. */
import { assertPresent } from '../../../../src/base/assert.js';
import type { ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { type Instance, taskIdOf } from '../../../../src/services/records/instances.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { ResidentSimulation, residentSpec } from '../resident-simulation.js';
import type { LeaderResponse } from '../services-simulation.js';
import { httpCheck } from '../specs.js';

export const LEADER_CHECK = { protocol: 'HTTP', path: '/primary', portIndex: 0, intervalSeconds: 1 } as const;

export function databaseSpec(given: Partial<AppSpec> = {}, ports: readonly number[] = [8008, 5432]): AppSpec {
  const base = residentSpec('/db', {}, { ports: [] });
  const portMappings = ports.map((containerPort) => ({ containerPort, hostPort: 0, servicePort: 0, protocol: 'tcp' }));
  return {
    ...base,
    ...{ instances: 3, hasMembers: true, leader: LEADER_CHECK, scope: 'shop' },
    constraints: [['hostname', 'UNIQUE']],
    healthChecks: [httpCheck({ maxConsecutiveFailures: 0 })],
    networks: [{ mode: 'container/bridge' }],
    container: { ...base.container, portMappings },
    ...given,
  } as AppSpec;
}

export class LeaderCluster extends ResidentSimulation {
  readonly #effects: readonly ServicesEffect[];

  constructor(spec = databaseSpec()) {
    const effects: ServicesEffect[] = [];
    super({ onEffect: (effect) => effects.push(effect) });
    this.#effects = effects;
    for (const n of [0, 1, 2]) {
      this.addAgent(`a${n}`);
      this.tellOf(`a${n}`, { ip: `10.0.0.${n + 1}` });
    }
    this.deploy(spec);
    this.advance(10_000);
    for (const member of this.members) this.cluster.update(taskIdOf(member), 'TASK_RUNNING');
    this.settle();
    this.passHealthChecks();
    this.advance(60_000);
  }

  /** How often the core has asked the shell to publish a scope. */
  get scopeChanges(): number {
    return this.#effects.filter(({ kind }) => kind === 'scopes-changed').length;
  }

  /** The instances, ordered by agent. */
  get members(): readonly Instance[] {
    const agentOf = ({ id, place }: Instance) =>
      (place ?? this.core.view.reservationsOf('/db').find((one) => one.instanceId === id)?.place)?.agentId ?? '';
    return [...this.core.view.instancesOf('/db').values()].sort((a, b) => agentOf(a).localeCompare(agentOf(b)));
  }

  /** The positions in `members` of those that hold the leader name. */
  get holders(): readonly number[] {
    return this.members.flatMap(({ isLeader }, position) => (isLeader ? position : []));
  }

  member(position: number): Instance {
    return assertPresent(this.members[position], 'the member exists');
  }

  deploy(spec: AppSpec): void {
    const basedOn = this.core.view.apps.get(spec.id)?.version ?? null;
    this.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn }], force: true });
    this.settle();
  }

  passHealthChecks(): void {
    const results = this.members.map(({ id, incarnation }) => ({
      instanceId: id,
      incarnation,
      check: 0,
      isGood: true,
    }));
    this.post({ kind: 'probed', results });
    this.settle();
  }

  /** Delivers at most one result for each member, in the order of `members`. */
  respond(...responses: readonly (LeaderResponse | undefined)[]): void {
    for (const [position, { id }] of this.members.entries())
      this.answerLeaderChecks(({ instanceId }) => (instanceId === id ? responses[position] : undefined));
    this.settle();
  }

  /** Makes the first member the holder. */
  electFirst(): this {
    this.respond(undefined, 'fails', 'fails');
    this.respond('passes');
    return this;
  }
}
