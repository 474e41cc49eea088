/** A project whose database moves from the volume `old` to `new` by way of a job. It judges the tasks that are launched. */
import type { ProjectSpec, ServiceSpec } from '../../../../src/services/spec/project-spec.js';
import { runSpec } from '../job-simulation.js';
import { ROLE } from '../reserving-cluster.js';
import type { ServicesSimulationOptions } from '../services-simulation.js';
import { job } from './project-simulation.js';
import { project, sharing, VolumeScenario } from './volume-scenario.js';

type Needs = ServiceSpec['needs'];

const EXIT_SECONDS = 3;

export const OLD = 'serve db on old';
export const NEW = 'serve db on new';
export const COPY = 'exit 5 copy';

export function server(name: string, volume: string, needs: Needs = {}, cmd = `serve ${name} on ${volume}`) {
  return { ...sharing(name, [volume], { cmd }), needs };
}

export function copier(cmd = COPY, name = 'copy', needs: Needs = {}, volumes = ['old', 'new']) {
  const mounts = volumes.map((one) => ({ volume: `shop:${one}`, containerPath: one, mode: 'RW' as const }));
  const run = runSpec({ cmd, role: ROLE, cpus: 0.1, ...(mounts.length > 0 && { sharedVolumes: mounts }) });
  return job(name, cmd, needs, { run });
}

export function fileOf(services: readonly ServiceSpec[], onFailure: ProjectSpec['release']['onFailure'] = 'rollback') {
  const usesNew = JSON.stringify(services).includes('shop:new');
  const file = project(services, { old: 10, ...(usesNew && { new: 10 }) });
  return { ...file, release: { ...file.release, onFailure, deadlineSeconds: 60 } };
}

export const MOVED_DB = server('db', 'new', { copy: 'succeeded' });
export const BEFORE = fileOf([server('db', 'old')]);
export const AFTER = fileOf([copier(), MOVED_DB]);

export class SwitchScenario extends VolumeScenario {
  /** The sets of commands that have run at the same time, in order, each joined by " + ". */
  readonly timeline: string[] = [];
  readonly #killedFor = new Map<string, number>();

  /** A killed task takes a few seconds to exit. */
  constructor(file = BEFORE, options: ServicesSimulationOptions = {}) {
    super(options);
    this.deploy(file);
    this.world.cluster.dying = new Set();
    this.#observe();
  }

  begin(spec: ProjectSpec, prune: string[] = []) {
    return this.request({ action: 'deploy', spec, prune, isStopped: false });
  }

  run(seconds: number): void {
    const { cluster } = this.world;
    for (let left = seconds; left > 0; left--) {
      this.world.run(1);
      this.#observe();
      for (const id of cluster.dying ?? []) {
        this.#killedFor.set(id, (this.#killedFor.get(id) ?? 0) + 1);
        const isReachable = cluster.agents.get(cluster.tasks.get(id)?.agentId ?? '')?.standing === 'registered';
        if ((this.#killedFor.get(id) ?? 0) < EXIT_SECONDS || !isReachable) continue;
        cluster.dying?.delete(id);
        cluster.update(id, 'TASK_KILLED');
      }
    }
  }

  runUntil(isDone: () => boolean): void {
    for (let left = 300; !isDone(); left--) {
      if (left === 0) throw new Error(`${this.world.summary.verdict.message} ${this.timeline.join(', ')}`);
      this.run(1);
    }
  }

  runUntilStarted(cmd: string): void {
    this.runUntil(() => this.world.commands.includes(cmd));
  }

  /** Runs until the release and its job have ended, and returns the release's state. */
  finish(): string {
    this.runUntil(() => this.world.summary.release.ended_at !== undefined);
    this.run(30);
    return this.world.summary.release.state;
  }

  #observe(): void {
    const commands = this.world.commands.join(' + ');
    if (commands !== '' && commands !== this.timeline.at(-1)) this.timeline.push(commands);
  }
}
