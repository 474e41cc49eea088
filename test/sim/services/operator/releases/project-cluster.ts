/** A cluster with disks whose tasks behave according to their program. It knows a task only from what the agent is sent. */
import { seededRandom } from '../../../../../src/base/random.js';
import type { ServicesEffect } from '../../../../../src/services/core/protocol/protocol.js';
import { JobScheduler } from '../../../../../src/services/jobs/job-scheduler.js';
import { nextDue } from '../../../../../src/services/spec/schedule/next-due.js';
import type * as mesos from '../../../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../../../src/wire/task-state.js';
import { ResidentSimulation } from '../../resident-simulation.js';
import { VolumeRules } from '../../volume-rules.js';
import type { Product } from '../session.js';
import { DEADLINE_SECONDS, type Version, versionOf } from './project-file.js';
import { AGENTS, type Policy } from './scenario.js';

export interface Task extends Version {
  readonly id: string;
  readonly agent: string;
  /** Seconds since its launch. It runs from the first. */
  age: number;
  readySinceMs?: number;
  endsAtAge?: number;
}

export interface Observer {
  /** The scheduler has written its state, which a takeover can no longer undo. */
  stored(): void;
  /** Called before the task is added to `tasks`. */
  launched(task: Task): void;
  started(task: Task): void;
  /** An app's task has become ready, or a migration has succeeded. */
  passed(task: Task): void;
}

export class ProjectCluster {
  readonly volumes: VolumeRules;
  readonly world: ResidentSimulation;
  /** The tasks that have not ended, including those on lost agents. */
  readonly tasks = new Set<Task>();
  readonly lost = new Set<string>();
  #pulls: Extract<ServicesEffect, { kind: 'pull-image' }>[] = [];
  #effectsUntilCrash = Number.POSITIVE_INFINITY;
  #isStepStored = false;

  constructor(
    private readonly policy: Policy,
    private readonly observer: Observer,
    product: Product,
  ) {
    this.volumes = new VolumeRules(
      product,
      (options) =>
        new ResidentSimulation({
          ...options,
          jobs: () => new JobScheduler({ random: seededRandom(this.world?.crashCount ?? 0), nextDue }),
          crashes: ({ kind }) => kind !== 'log' && kind !== 'publish' && --this.#effectsUntilCrash === 0,
          onStep: (step) => {
            this.#isStepStored = false;
            step();
          },
          onEffect: (effect) => {
            options.onEffect?.(effect);
            this.#perform(effect);
          },
        }),
    );
    this.world = this.volumes.world;
    this.world.cluster.dying = new Set();
    for (const agent of AGENTS) this.world.addAgent(agent);
    // A new term gets the whole list of agents.
    this.world.restart();
  }

  tick(): void {
    this.world.advance(1000);
    for (const { agentIds, id } of this.#pulls.splice(0)) {
      const failure = agentIds.some((agent) => this.lost.has(agent)) ? 'the agent is unreachable' : undefined;
      this.world.post({ kind: 'image-pulled', id, failure });
    }
    for (const task of this.tasks) this.#advance(task);
    this.world.settle();
  }

  takeOver(afterEffects: number): void {
    this.#effectsUntilCrash = afterEffects;
    if (afterEffects === 0) this.world.replaceScheduler();
  }

  lose(agent: string): void {
    if (this.lost.has(agent)) return;
    this.lost.add(agent);
    this.world.cluster.loseAgent(agent, 'unreachable');
    this.world.tellOf(agent, { isAway: true, isUnreachable: true });
  }

  restore(agent: string): void {
    if (!this.lost.delete(agent)) return;
    this.world.tellOf(agent);
    this.world.cluster.returnAgent(agent);
  }

  crash(task: Task): void {
    this.#update(task, 'TASK_FAILED', { message: 'Command exited with status 1' });
  }

  #perform(effect: ServicesEffect): void {
    if (effect.type === 'persist' && !this.#isStepStored) {
      this.#isStepStored = true;
      this.observer.stored();
    }
    if (effect.kind === 'pull-image') this.#pulls.push(effect);
    if (effect.kind !== 'accept') return;
    for (const info of effect.operations.flatMap(({ launch }) => launch?.task_infos ?? [])) {
      const version = versionOf(info.command?.value, info.container?.mesos?.image?.docker?.name);
      const task = { ...version, id: info.task_id.value, agent: info.agent_id.value, age: 0 };
      this.observer.launched(task);
      this.tasks.add(task);
    }
  }

  #advance(task: Task): void {
    const { dying, tasks } = this.world.cluster;
    if (dying?.has(task.id)) task.endsAtAge ??= task.age === 0 ? 0 : task.age + this.policy.stopSeconds;
    task.age++;
    if (!tasks.has(task.id)) this.tasks.delete(task);
    else if (task.age > (task.endsAtAge ?? task.age)) this.#update(task, 'TASK_KILLED');
    else if (task.program === 'unstartable')
      this.#update(task, 'TASK_FAILED', { reason: 'REASON_CONTAINER_LAUNCH_FAILED' });
    else if (task.endsAtAge === undefined) this.#run(task);
  }

  #run(task: Task): void {
    const { age, program, service } = task;
    const { hasChecks } = this.policy;
    if (age === 1) {
      this.observer.started(task);
      this.#update(task, 'TASK_RUNNING');
    }
    if ((program === 'crashing' && age === 2) || (program === 'unstable' && age === 6)) this.crash(task);
    else if (service === 'migrate') this.#migrate(task);
    else if (hasChecks ? age === (program === 'slow' ? 9 : 3) : age === 1) {
      if (hasChecks) this.#update(task, 'TASK_RUNNING', { healthy: program !== 'sick' });
      if (hasChecks && program === 'sick') return;
      task.readySinceMs = this.world.elapsedMs;
      this.observer.passed(task);
    }
  }

  #migrate(task: Task): void {
    if (task.age < (task.program === 'good' ? 4 : DEADLINE_SECONDS + 5)) return;
    if (task.program === 'sick') this.crash(task);
    else {
      this.observer.passed(task);
      this.#update(task, 'TASK_FINISHED');
    }
  }

  #update(task: Task, state: mesos.TaskState, more?: Partial<mesos.TaskStatus>): void {
    if (isTerminal(state)) this.tasks.delete(task);
    this.world.cluster.update(task.id, state, more);
  }
}
