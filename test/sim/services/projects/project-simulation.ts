/** Simulates projects in virtual time. A service's command says how its tasks behave: `serve`, `crash N` or `exit N`, after N seconds. */
import { seededRandom } from '../../../../src/base/random.js';
import type { ProjectChange } from '../../../../src/services/core/protocol/project-protocol.js';
import type { AppChangeResult, ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { projectSummaryOf } from '../../../../src/services/core/read/project-reports.js';
import { findProject } from '../../../../src/services/core/state/projects.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import { parseTaskId } from '../../../../src/services/records/instance-id.js';
import { runIdFromTaskId } from '../../../../src/services/records/run-id.js';
import type { AppSpec } from '../../../../src/services/spec/app-spec.js';
import type { JobSpec } from '../../../../src/services/spec/job-spec.js';
import {
  DEFAULT_RELEASE_SETTINGS,
  type ProjectSpec,
  type ServiceSpec,
} from '../../../../src/services/spec/project-spec.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { runSpec } from '../job-simulation.js';
import { ROLE } from '../reserving-cluster.js';
import { ResidentSimulation } from '../resident-simulation.js';
import type { ServicesSimulationOptions } from '../services-simulation.js';
import { appSpec } from '../specs.js';

/** When a serving task passes its health check, if it has one. */
const HEALTHY_AFTER_MS = 3000;

type Needs = ServiceSpec['needs'];
type Request = ProjectChange extends infer One
  ? One extends ProjectChange
    ? Omit<One, 'basedOn' | 'force' | 'name' | 'type'>
    : never
  : never;

export function app(name: string, cmd: string, needs: Needs = {}, given: Partial<AppSpec> = {}): ServiceSpec {
  return {
    kind: 'app',
    needs,
    spec: appSpec(`/shop/${name}`, { cmd, role: ROLE, cpus: 0.1, scope: 'shop', ...given }),
  };
}

export function job(
  name: string,
  cmd: string,
  needs: Needs = {},
  given: Partial<JobSpec> = {},
): Extract<ServiceSpec, { kind: 'job' }> {
  return {
    kind: 'job',
    needs,
    spec: { id: `shop.${name}`, labels: {}, schedules: [], run: runSpec({ cmd, role: ROLE, cpus: 0.1 }), ...given },
  };
}

export function shop(services: readonly ServiceSpec[], given: Partial<ProjectSpec> = {}): ProjectSpec {
  const named = Object.fromEntries(services.map((service) => [service.spec.id.replace(/^\/?shop./, ''), service]));
  return {
    name: 'shop',
    role: ROLE,
    labels: {},
    services: named,
    volumes: {},
    secrets: {},
    release: DEFAULT_RELEASE_SETTINGS,
    ...given,
  };
}

export class ProjectSimulation extends ResidentSimulation {
  /** The commands of the tasks that have started, in order. */
  readonly started: string[] = [];
  /** The pulls that the test has yet to answer. */
  readonly pulls: Extract<ServicesEffect, { kind: 'pull-image' }>[];
  /** The commands that behave like another one for now. */
  readonly overrides = new Map<string, string>();
  answersPulls = true;
  readonly #running = new Map<string, { readonly cmd: string; readonly sinceMs: number }>();

  constructor(options: ServicesSimulationOptions = {}) {
    const pulls: ProjectSimulation['pulls'] = [];
    const onEffect = (effect: ServicesEffect) => {
      if (effect.kind === 'pull-image') pulls.push(effect);
      options.onEffect?.(effect);
    };
    super({ ...options, onEffect, jobs: () => new JobScheduler({ random: seededRandom(1), nextDue }) });
    this.pulls = pulls;
    this.addAgent('a1');
    this.settle();
  }

  request(request: Request, force = false): AppChangeResult | undefined {
    const basedOn = findProject(this.core.view, this.core.jobs, 'shop')?.[0].number ?? null;
    const id = this.ask({ type: 'project', name: 'shop', basedOn, force, ...request }, { principal: 'ann' });
    this.settle();
    return this.answers.get(id);
  }

  deploy(
    spec: ProjectSpec,
    { force = false, isStopped = false, prune = [] as string[] } = {},
  ): AppChangeResult | undefined {
    return this.request({ action: 'deploy', spec, prune, isStopped }, force);
  }

  /** Deploys, and runs until the release has ended. Returns its state. */
  release(...args: Parameters<ProjectSimulation['deploy']>): string {
    const answer = this.deploy(...args);
    if (answer?.type !== 'release') throw new Error(JSON.stringify(answer));
    return this.finish();
  }

  finish(): string {
    for (let left = 2000; left > 0 && this.summary.release.ended_at === undefined; left--) this.run(1);
    return this.summary.release.state;
  }

  run(seconds: number): void {
    for (let tick = 0; tick < seconds * 2; tick++) {
      for (const { id } of this.answersPulls ? this.pulls.splice(0) : []) this.post({ kind: 'image-pulled', id });
      for (const { id, state } of [...this.cluster.tasks.values()]) if (!isTerminal(state)) this.#advanceTask(id);
      this.advance(500);
    }
  }

  get summary() {
    const project = findProject(this.core.view, this.core.jobs, 'shop');
    if (project === undefined) throw new Error('there is no project');
    return projectSummaryOf(this.core.view, this.core.jobs, project, this.unixMs);
  }

  /** The commands of the running tasks, sorted. */
  get commands(): readonly string[] {
    return this.taskIds.flatMap((id) => this.#running.get(id)?.cmd ?? []).sort();
  }

  get taskIds(): readonly string[] {
    return [...this.cluster.tasks.values()].flatMap(({ id, state }) => (isTerminal(state) ? [] : id));
  }

  get steps(): Readonly<Record<string, string>> {
    return Object.fromEntries(this.summary.release.services.map(({ name, state }) => [name, state]));
  }

  #advanceTask(id: string): void {
    const task = this.#running.get(id);
    if (task === undefined) {
      const cmd = this.#commandOf(id);
      this.started.push(cmd);
      this.#running.set(id, { cmd, sinceMs: this.elapsedMs });
      if (cmd.startsWith('no-image'))
        this.cluster.update(id, 'TASK_FAILED', { reason: 'REASON_CONTAINER_LAUNCH_FAILED' });
      else this.cluster.update(id, 'TASK_RUNNING');
      return;
    }
    const [verb, seconds] = (this.overrides.get(task.cmd) ?? task.cmd).split(' ');
    if (verb === 'serve' && this.elapsedMs - task.sinceMs === HEALTHY_AFTER_MS)
      this.cluster.update(id, 'TASK_RUNNING', { healthy: true });
    if (verb === 'serve' || this.elapsedMs - task.sinceMs < Number(seconds) * 1000) return;
    this.cluster.update(id, verb === 'exit' ? 'TASK_FINISHED' : 'TASK_FAILED', {
      message: `Command exited with status ${verb === 'exit' ? 0 : 1}`,
    });
  }

  #commandOf(taskId: string): string {
    const { jobs, view } = this.core;
    const run = jobs.findRun(runIdFromTaskId(taskId) ?? '');
    const instanceId = parseTaskId(taskId)?.instanceId ?? '';
    const instance = [...view.apps.keys()].map((id) => view.instancesOf(id).get(instanceId)).find(Boolean);
    const version = view.versionsOf(instance?.appId ?? '').find((one) => one.lastConfigChangeAt === instance?.configId);
    return run?.spec.run.cmd ?? version?.spec.cmd ?? 'serve unknown';
  }
}
