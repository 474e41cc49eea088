/** Simulates the app /web, whose tasks pass their health check unless one of their secrets has the value "bad". */
import { assertPresent } from '../../../../src/base/assert.js';
import { seededRandom } from '../../../../src/base/random.js';
import type { AppReport } from '../../../../src/services/api/reports.js';
import type { AppChange, ServicesChange, ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import { buildAppReport, buildInstanceReports } from '../../../../src/services/http/extension/apps.js';
import { JobScheduler } from '../../../../src/services/jobs/job-scheduler.js';
import type { AppSpec, RolloutSpec } from '../../../../src/services/spec/app-spec.js';
import { nextDue } from '../../../../src/services/spec/schedule/next-due.js';
import { explainAppState } from '../../../../src/views/explain/explain-app.js';
import type * as mesos from '../../../../src/wire/gen/mesos.js';
import { isTerminal } from '../../../../src/wire/task-state.js';
import { secretVariablesOf } from '../fake-secrets.js';
import { ROLE } from '../reserving-cluster.js';
import { ResidentSimulation } from '../resident-simulation.js';
import { appSpec, httpCheck } from '../specs.js';

export const DB = 'shop/db';

/** Returns the fields that put each source into a variable. */
export function using(...sources: readonly string[]): Pick<AppSpec, 'env' | 'secrets'> {
  return {
    env: Object.fromEntries(sources.map((_, i) => [`S${i}`, { secret: `s${i}` }])),
    secrets: Object.fromEntries(sources.map((source, i) => [`s${i}`, { source }])),
  };
}

export function rollout(given: Partial<RolloutSpec>): Pick<AppSpec, 'rollout'> {
  return {
    rollout: { canary: 0, autoPromote: false, minHealthySeconds: 0, onFailure: 'none', drainSeconds: 0, ...given },
  };
}

export function webSpec(given: Partial<AppSpec> = {}): AppSpec {
  const healthChecks = [httpCheck({ protocol: 'COMMAND', command: { value: 'true' } })];
  return appSpec('/web', { role: ROLE, instances: 2, healthChecks, ...using(DB), ...given });
}

export class SecretSimulation {
  readonly effects: ServicesEffect[] = [];
  /** The scheduler crashes before the effect that brings this count to 0. */
  effectsUntilCrash = Number.POSITIVE_INFINITY;
  /** The fewest healthy tasks since the test last reset this. */
  fewestHealthy = Number.POSITIVE_INFINITY;
  readonly #launched = new Map<string, { readonly versions: string; readonly isBad: boolean }>();
  readonly world = new ResidentSimulation({
    jobs: () => new JobScheduler({ random: seededRandom(1), nextDue }),
    crashes: () => --this.effectsUntilCrash === 0,
    onEffect: (effect) => this.#observe(effect),
  });

  constructor() {
    this.world.addAgent('a1', 100);
    this.world.settle();
    // A takeover delivers the complete agent list, for which `instances: all` waits.
    this.takeOver();
  }

  /** Returns a simulation in which /web runs with version 1 of its secret. */
  static running(spec: AppSpec = webSpec()): SecretSimulation {
    return new SecretSimulation().set('good').put(spec).run();
  }

  get secrets() {
    return this.world.secrets;
  }

  get view() {
    return this.world.core.view;
  }

  set(value: 'good' | 'bad', name = DB): this {
    this.secrets.set(name, value);
    this.secrets.setRoles(name, [ROLE]);
    return this.run(0);
  }

  put(spec: AppSpec, more: Partial<AppChange> = {}): this {
    const basedOn = this.view.apps.get(spec.id)?.version ?? null;
    return this.ask({ type: 'apps', apps: [{ id: spec.id, spec, basedOn, ...more }], force: true });
  }

  change(fields: Partial<AppSpec>, more: Partial<AppChange> = {}): this {
    return this.put({ ...this.report.spec, ...fields }, more);
  }

  control(action: 'promote' | 'pause' | 'resume' | 'abort'): this {
    return this.ask({ type: 'rollout', appId: '/web', action });
  }

  ask(change: ServicesChange): this {
    const id = this.world.ask(change);
    this.run(0);
    const answer = this.world.answers.get(id);
    if (answer?.type !== 'deployed' && answer?.type !== 'done') throw new Error(JSON.stringify(answer));
    return this;
  }

  takeOver(): this {
    this.world.restart();
    return this.run(0);
  }

  crashTask(): this {
    this.world.cluster.update(this.taskIds[0] ?? '', 'TASK_FAILED');
    return this.run(0);
  }

  /** Lets time pass. A task takes a second to start, and its agent kills an unhealthy one a second later. */
  run(seconds = 20): this {
    const { cluster } = this.world;
    this.world.advance(10);
    for (let second = 0; second < seconds; second++) {
      for (const { healthy, id, state } of this.#tasks)
        if (state === 'TASK_STAGING') cluster.update(id, 'TASK_RUNNING', { healthy: !this.#launched.get(id)?.isBad });
        else if (healthy === false) cluster.update(id, 'TASK_KILLED', { healthy });
      this.world.advance(1_000);
    }
    return this;
  }

  get taskIds(): readonly string[] {
    return this.#tasks.map(({ id }) => id);
  }

  /** The secret versions that each live task has received, such as "1 1 2", or "1,3" for one task with two secrets. */
  get taskVersions(): string {
    return this.taskIds
      .map((id) => this.#launched.get(id)?.versions || '-')
      .sort()
      .join(' ');
  }

  /** The messages of the app's history, oldest first and without timestamps. */
  get messages(): readonly string[] {
    return this.report.versions.flatMap(({ by }) => by?.message?.replace(/^back from.*/, 'back') ?? []).reverse();
  }

  get report(): AppReport {
    const { view, world } = this;
    const app = assertPresent(view.apps.get('/web'), '/web');
    const report = buildAppReport(view, app, world.unixMs);
    return { ...report, instances: buildInstanceReports(view, app, world.unixMs) };
  }

  get update() {
    return this.report.secrets?.[0]?.update;
  }

  get why() {
    return explainAppState(this.report);
  }

  get #tasks() {
    return [...this.world.cluster.tasks.values()].filter(({ state }) => !isTerminal(state));
  }

  #observe(effect: ServicesEffect): void {
    this.effects.push(effect);
    this.fewestHealthy = Math.min(this.fewestHealthy, this.#tasks.filter(({ healthy }) => healthy).length);
    if (effect.kind !== 'accept') return;
    for (const { launch, launch_group } of effect.operations)
      for (const task of launch?.task_infos ?? launch_group?.task_group.tasks ?? []) this.#launch(task);
  }

  #launch(task: mesos.TaskInfo): void {
    const values = secretVariablesOf(task).map((name) =>
      assertPresent(this.secrets.resolve(name), `${name} is available at launch`),
    );
    const isBad = task.command?.value === 'bad' || values.some(({ value }) => value === 'bad');
    this.#launched.set(task.task_id.value, { versions: values.map(({ version }) => version).join(), isBad });
  }
}
