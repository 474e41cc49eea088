/** A simulated project with volumes, whose effects `VolumeRules` checks. */
import { expect } from 'vitest';
import type { ServicesChange } from '../../../../src/services/core/protocol/protocol.js';
import { appFactsOf } from '../../../../src/services/core/read/app-facts.js';
import { findObstacle } from '../../../../src/services/diagnosis/app-obstacle.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import { DEFAULT_RELEASE_SETTINGS, type ServiceSpec } from '../../../../src/services/spec/project-spec.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { runSpec } from '../job-simulation.js';
import { ROLE, volumeIdsIn } from '../reserving-cluster.js';
import { residentSpec } from '../resident-simulation.js';
import type { ServicesSimulationOptions } from '../services-simulation.js';
import { VolumeRules } from '../volume-rules.js';
import { app, job, ProjectSimulation, shop } from './project-simulation.js';

const mountsOf = (names: readonly string[]) =>
  names.map((name) => ({ volume: `shop:${name}`, containerPath: name, mode: 'RW' as const }));

export function sharing(name: string, volumes: readonly string[], given: Partial<AppSpec> = {}): ServiceSpec {
  const { upgradeStrategy, unreachableStrategy } = residentSpec('/any');
  return app(
    name,
    `serve ${name}`,
    {},
    { sharedVolumes: mountsOf(volumes), upgradeStrategy, unreachableStrategy, ...given },
  );
}

export function owning(
  name: string,
  volumes: Readonly<Record<string, number>>,
  given: Partial<AppSpec> = {},
): ServiceSpec {
  const { container, upgradeStrategy, unreachableStrategy } = residentSpec('/any', {}, { volumes });
  return app(name, `serve ${name}`, {}, { container, upgradeStrategy, unreachableStrategy, ...given });
}

export function seeding(volume: string, cpus = 0.1): ServiceSpec {
  return job(
    'seed',
    '',
    {},
    { run: runSpec({ cmd: 'exit 2 seed', role: ROLE, cpus, sharedVolumes: mountsOf([volume]) }) },
  );
}

export function project(services: readonly ServiceSpec[], sizes: Readonly<Record<string, number>> = {}) {
  const volumes = Object.entries(sizes).map(([name, size]) => [name, { size, isFilled: true, allowsRollback: true }]);
  const release = { ...DEFAULT_RELEASE_SETTINGS, stableForSeconds: 1 };
  return shop(services, { volumes: Object.fromEntries(volumes), release });
}

export class VolumeScenario {
  readonly rules: VolumeRules<ProjectSimulation>;
  readonly world: ProjectSimulation;

  /** The agents a1 and a2 have 4 CPUs and 1000 MB of disk each. */
  constructor(options: ServicesSimulationOptions = {}) {
    this.rules = new VolumeRules(options, (all) => new ProjectSimulation(all));
    this.world = this.rules.world;
    this.world.addAgent('a2');
    // A new term gets the whole list of agents.
    this.world.restart();
  }

  /** Sends a request again if a crash has lost its response. */
  ask(change: ServicesChange) {
    for (;;) {
      const id = this.rules.ask(change);
      this.world.settle();
      const answer = this.world.answers.get(id);
      if (answer !== undefined) return answer;
    }
  }

  request(request: Parameters<ProjectSimulation['request']>[0]) {
    const basedOn = () => this.world.core.view.projects.get('shop')?.[0].number ?? null;
    const send = () => this.ask({ type: 'project', name: 'shop', basedOn: basedOn(), force: true, ...request });
    const answer = send();
    return answer.type === 'stale' ? send() : answer;
  }

  release(request: Parameters<ProjectSimulation['request']>[0]): void {
    expect(this.request(request)).toMatchObject({ type: 'release' });
    expect(this.world.finish(), this.world.summary.verdict.message).toBe('succeeded');
    this.rest();
  }

  deploy(spec: ReturnType<typeof project>, { isStopped = false, prune = [] as string[] } = {}): void {
    this.release({ action: 'deploy', spec, prune, isStopped });
  }

  rest(): void {
    for (let round = 0; round < 3; round++) {
      this.world.run(2);
      this.world.advance(45_000);
    }
  }

  /** Does what `volume import --agent` does. */
  moveVolume(name: string, agentId: string): void {
    const appId = `/shop:${name}`;
    const find = () =>
      this.world.core.view.reservationsOf(appId).find((one) => one.isImporting && one.state === 'created');
    for (let attempt = 0; attempt < 2 && find() === undefined; attempt++) {
      expect(this.ask({ type: 'create-reservation', appId, agentId })).toMatchObject({ type: 'reserved' });
      this.world.advance(40_000);
    }
    expect(this.ask({ type: 'finish-import', appId, instanceId: find()?.instanceId ?? '' })).toEqual({ type: 'done' });
    for (const { instanceId, isImporting } of this.world.core.view.reservationsOf(appId))
      if (isImporting) this.wipe(instanceId);
  }

  wipe(instanceId = '') {
    return this.ask({ type: 'kill', instances: [instanceId], scale: false, wipe: true, force: false });
  }

  copyOf(name: string) {
    return this.world.core.view.sharedVolumeOf(`shop:${name}`).current;
  }

  obstacleOf(name: string) {
    const { view } = this.world.core;
    const found = view.apps.get(`/shop/${name}`);
    return found && findObstacle(appFactsOf(view, found, this.world.unixMs), this.world.unixMs);
  }

  /** The live tasks as "SERVICE AGENT", sorted. */
  get tasks(): readonly string[] {
    const live = [...this.world.cluster.tasks.values()].filter(({ state }) => !isTerminal(state));
    return live.map(({ agentId, id }) => `${/^shop.([a-z]+)/.exec(id)?.[1]} ${agentId}`).sort();
  }

  get volumeIds(): readonly string[] {
    return [...volumeIdsIn(this.world.cluster.reserved().toWire())].sort();
  }

  reserved(name: string): number {
    return this.world.cluster.reserved().scalar(name);
  }
}
