/** A simulated cluster with the real routes, for `instances: all` and drains. n1 and n3 are in rack r1, n2 is in r2, and n4 has 1.5 CPUs. */

import { assertPresent } from '../../../../src/base/assert.js';
import type { EvacuatedTask } from '../../../../src/services/api/reports.js';
import type { ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { LiveCluster, type Task } from '../operator/live-cluster.js';
import { OperatorApi, type Response } from '../operator/operator-api.js';
import type { AgentName } from '../operator/scenario.js';

export const MINUTE = 60_000;

export class AgentCluster extends LiveCluster {
  readonly api = new OperatorApi(this.world, {});
  readonly effects: ServicesEffect[] = [];
  readonly launched: Task[] = [];
  /** Runs after each step of the core. */
  onStep = (): void => {};

  constructor(stopSeconds = 3) {
    super({
      stopSeconds,
      observer: {
        launching: (task) => this.#checkLaunch(task),
        effect: (effect) => this.effects.push(effect),
        stepped: () => this.onStep(),
      },
    });
    // A takeover sends the snapshot of the agents.
    this.takeOver();
  }

  get view() {
    return this.world.core.view;
  }

  #checkLaunch(task: Task): void {
    this.launched.push(task);
    if (this.view.apps.get(task.appId)?.spec.allAgents !== true) return;
    const other = this.tasksOf(task.appId).find(({ agent }) => agent === task.agent);
    if (other !== undefined) throw new Error(`${task.id} starts next to ${other.id} on ${task.agent}`);
  }

  send(id: string, fields: object): Promise<Response> {
    return this.api.marathon('PUT', `apps${id}`, fields, true);
  }

  /** Creates or updates an app, and lets `thenMs` pass. */
  async put(id: string, fields: object, thenMs = 3 * MINUTE): Promise<void> {
    this.advance(0);
    const defaults = this.view.apps.has(id) ? {} : { cmd: 'good', env: { BUILD: '1' } };
    const { json, status } = await this.send(id, { ...defaults, ...fields });
    if (status >= 300) throw new Error(JSON.stringify(json));
    this.advance(thenMs);
  }

  /** Does what `agent drain` does first. */
  async evacuate(agent: AgentName): Promise<void> {
    this.deactivate(agent);
    const { status } = await this.api.extension(`evacuations/${agent}`, { action: 'move' });
    if (status !== 200) throw new Error(`the evacuation of ${agent} failed with ${status}`);
  }

  async evacuationOf(agent: AgentName): Promise<readonly EvacuatedTask[]> {
    return (await this.api.extension(`evacuations/${agent}`)).json.tasks as EvacuatedTask[];
  }

  /** The agent and build of each task, such as "n1:v1 n2:v2". */
  layoutOf(id: string): string {
    const tasks = this.tasksOf(id).map(({ agent, build }) => `${agent}:v${build}`);
    return tasks.sort().join(' ');
  }

  taskOn(id: string, agent: string): Task {
    return assertPresent(
      this.tasksOf(id).find((task) => task.agent === agent),
      `a task on ${agent}`,
    );
  }

  readyOf(id: string): number {
    return [...this.view.instancesOf(id).values()].filter(({ isReady }) => isReady).length;
  }

  /** Returns a function that reports the lowest number of ready instances since this call. */
  trackMinReady(id: string): () => number {
    let min = this.readyOf(id);
    this.onStep = () => {
      if (this.view.isLoaded) min = Math.min(min, this.readyOf(id));
    };
    return () => min;
  }

  count(kind: ServicesEffect['kind']): number {
    return this.effects.filter((effect) => effect.kind === kind).length;
  }
}
