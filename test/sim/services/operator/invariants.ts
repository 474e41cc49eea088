/** The invariants that hold at every instant. They are checked after each step of the core and at each launch. */

import type { PublishedEvent, ServicesEffect } from '../../../../src/services/core/protocol/protocol.js';
import type { App } from '../../../../src/services/records/apps.js';
import { taskIdOf } from '../../../../src/services/records/instances.js';
import { type Definition, definitionOf, idOf, isGood, isSameRelease, nameOfRelease } from './definitions.js';
import type { LiveCluster, Observer, Task } from './live-cluster.js';
import { brokenConstraint, hasCapacity, minimumReady, type ReferenceModel, Violation } from './reference-model.js';
import { AGENT_NAMES, type AgentName, type AppName, type Policy, rollsBackCrashLoops } from './scenario.js';
import { SecretModel } from './secret-model.js';

/** A fault can make a good update miss its deadline for this long after it is over. */
const AFTERMATH_MS = 150_000;
/** The time for a task that has stopped flapping to pass a check again. */
const FLAP_AFTERMATH_MS = 5_000;

export class Invariants implements Observer {
  /** True while a request is in flight. The model learns of its effect from the response. */
  isSuspended = false;
  readonly secret: SecretModel;
  /** Tasks that the operator has killed since the last change of a definition. */
  readonly killed = new Set<string>();
  /** Tasks of a deleted app. They cannot hold back a new app with the same id. */
  readonly orphans = new Set<string>();
  /** Apps that the operator has moved from a healthy release to a new one, and not promoted yet. */
  readonly unpromoted = new Set<string>();
  /** The tasks that have been ready and that the core has not decided to stop. */
  readonly #serving = new Map<string, Task>();
  readonly #seen = new Map<AppName, App>();
  /** The failed or paused deployments that have been checked. */
  readonly #failures = new Set<string>();
  #disturbedAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly policy: Policy,
    private readonly model: ReferenceModel,
    private readonly getCluster: () => LiveCluster,
  ) {
    this.secret = new SecretModel(policy, getCluster);
  }

  /** Records a fault that excuses the failure of a good update. */
  disturb(): void {
    this.#disturbedAtMs = this.getCluster().nowMs;
  }

  /** Whether the app's instances can all be placed now, with a good secret. */
  canRun(app: AppName, definition: Definition): boolean {
    if (this.secret.value !== 'good') return false;
    const cluster = this.getCluster();
    const usable = AGENT_NAMES.filter((name) => cluster.states.get(name) === 'active');
    // Even if the task of a single-instance app has ended on a lost agent, the scheduler cannot know that.
    const instances = this.policy.placement === 'single' ? cluster.world.core.view.instancesOf(idOf(app)).values() : [];
    for (const { place } of instances) if (cluster.states.get(place?.agentId as AgentName) === 'lost') return false;
    return hasCapacity(this.policy, definition.instances, usable);
  }

  stepped(): void {
    const { view } = this.getCluster().world.core;
    if (this.isSuspended || !view.isLoaded) return;
    for (const [name, definition] of this.model.definitions) {
      const app = view.apps.get(idOf(name));
      if (app === undefined || app.isDeleting) throw new Violation('definitions', `${name} should exist, but does not`);
      if (!this.canRun(name, definition) || this.getCluster().tasksOf(app.spec.id).some(isDelayed)) this.disturb();
      if (this.#seen.get(name) !== app) this.#checkDefinition(name, definition, definitionOf(app.spec));
      if (this.#seen.get(name) !== app) this.secret.checkVersion(app);
      if (this.#seen.get(name) !== app) this.#recordDefaultRollback(name, app);
      this.#seen.set(name, app);
      this.#checkFailure(name);
      this.#checkMinimum(name);
      this.#recordHealth(name, app);
    }
  }

  #recordDefaultRollback(name: AppName, { spec }: App): void {
    const since = this.#seen.get(name)?.version ?? '';
    const versions = this.getCluster().world.core.view.versionsOf(spec.id);
    if (versions.some(({ failure, version }) => version >= since && failure?.isDefaultRollback === true))
      this.model.restoredByDefault.add(name);
  }

  /** Without a request, only an automatic rollback may change a definition. */
  #checkDefinition(name: AppName, expected: Definition, actual: Definition): void {
    if (isSameRelease(expected.release, actual.release) && expected.instances === actual.instances) return;
    if (this.policy.onFailure !== 'rollback' && !rollsBackCrashLoops(this.policy))
      throw new Violation('definitions', `${name} became ${JSON.stringify(actual)} without a request`);
    this.#requireExcuse(name, expected, 'was rolled back');
    this.acceptRollback(name, actual);
  }

  /** Checks the outcome of a rollback and makes it the expected definition. `isManual`: it came from `app rollback`. */
  acceptRollback(name: AppName, actual: Definition, isManual = false): void {
    const before = this.model.definitions.get(name) ?? actual;
    const targets = this.model.rollbackTargets(name, isManual ? before.release : undefined);
    if (actual.instances !== before.instances)
      throw new Violation(
        'instance count',
        `the rollback of ${name} changed ${before.instances} instances to ${actual.instances}`,
      );
    if (targets !== undefined && !targets.some((release) => isSameRelease(release, actual.release))) {
      const expected = targets.map(nameOfRelease).join(' or ');
      throw new Violation(
        'rollback target',
        `${name} went back to ${nameOfRelease(actual.release)}, not to ${expected}`,
      );
    }
    this.model.define(name, actual);
    this.killed.clear();
    this.unpromoted.delete(idOf(name));
  }

  #checkFailure(name: AppName): void {
    const rollout = this.getCluster().world.core.view.rolloutOf(idOf(name));
    const definition = this.model.definitions.get(name);
    if (rollout?.reason === undefined || (rollout.state !== 'failed' && rollout.state !== 'paused')) return;
    const key = `${name} ${rollout.deploymentId}`;
    if (definition === undefined || this.#failures.has(key)) return;
    this.#failures.add(key);
    this.#requireExcuse(name, definition, `has ${rollout.state} (${rollout.reason})`);
  }

  #requireExcuse(name: AppName, { release }: Definition, outcome: string): void {
    // The deadline pauses while an old task stops: once for the task that was replaced, and once for a restored one.
    const aftermathMs = AFTERMATH_MS + 2 * this.policy.stopSeconds * 1000;
    if (!isGood(release) || this.getCluster().nowMs - this.#disturbedAtMs < aftermathMs) return;
    throw new Violation('good update succeeds', `the update of ${name} to ${nameOfRelease(release)} ${outcome}`);
  }

  /** The core may only stop a task that serves if enough others remain. */
  #checkMinimum(name: AppName): void {
    const cluster = this.getCluster();
    const definition = this.model.definitions.get(name);
    const instances = cluster.world.core.view.instancesOf(idOf(name));
    let stopped: Task | undefined;
    let left = 0;
    for (const instance of instances.values()) {
      const task = instance.isReady ? cluster.task(taskIdOf(instance)) : undefined;
      if (task !== undefined) this.#serving.set(task.id, task);
    }
    for (const task of this.#serving.values()) {
      if (task.appId !== idOf(name)) continue;
      const phase = cluster.task(task.id) && instances.get(task.instanceId)?.phase;
      if (phase === 'running') left++;
      else this.#serving.delete(task.id);
      if (phase === 'stopping' && !this.#hasOwnReasonToStop(task)) stopped = task;
    }
    if (stopped === undefined || definition === undefined) return;
    // Without the secret, no replacement can start.
    const policy = this.secret.value === 'deleted' ? { ...this.policy, minimumHealthCapacity: 1 } : this.policy;
    const minimum = minimumReady(policy, definition);
    if (left < minimum)
      throw new Violation(
        'minimum capacity',
        `${stopped.id} was stopped, which left ${left} of at least ${minimum} serving`,
      );
  }

  #hasOwnReasonToStop({ agent, flapsUntilMs = Number.NEGATIVE_INFINITY, id, wasLost }: Task): boolean {
    const cluster = this.getCluster();
    if (this.killed.has(id) || this.orphans.has(id) || cluster.nowMs < flapsUntilMs + FLAP_AFTERMATH_MS) return true;
    return wasLost === true || cluster.states.get(agent) === 'maintenance' || cluster.states.get(agent) === 'drained';
  }

  #recordHealth(name: AppName, app: App): void {
    const { view } = this.getCluster().world.core;
    const { release, instances } = this.model.definitions.get(name) ?? definitionOf(app.spec);
    let ready = 0;
    for (const { isReady, configId } of view.instancesOf(app.spec.id).values())
      if (isReady && configId === app.lastConfigChangeAt) ready++;
    if (instances === 0 || ready < instances || !isGood(release)) return;
    const state = view.rolloutOf(app.spec.id)?.state;
    // `checkAllIsWell` verifies that the stability period ends.
    this.model.sawHealthy(name, release, app.isUnproven !== true && (state === undefined || state === 'returned'));
  }

  launching(task: Task): void {
    this.secret.checkLaunch(task);
    const cluster = this.getCluster();
    const state = cluster.states.get(task.agent);
    if (state !== 'active')
      throw new Violation('constraints', `${task.id} starts on ${task.agent}, which is in state ${state}`);
    const others = cluster.tasksOf(task.appId).filter(({ id }) => !this.orphans.has(id));
    if (this.policy.placement === 'single' && others[0] !== undefined)
      throw new Violation('constraints', `${task.id} starts while ${others[0].id} of the single-instance app runs`);
    const peers = others.filter((other) => other.configuration === task.configuration && other.wasLost !== true);
    const broken = brokenConstraint(
      this.policy,
      [task, ...peers].map(({ agent }) => agent),
    );
    if (broken !== undefined) throw new Violation('constraints', `${task.id} on ${task.agent} breaks ${broken}`);
    this.#checkCount(task, peers);
  }

  /** `peers` are the other tasks of the same configuration. */
  #checkCount(task: Task, peers: readonly Task[]): void {
    const { states, world } = this.getCluster();
    const app = world.core.view.apps.get(task.appId);
    if (app?.lastConfigChangeAt !== task.configuration) return;
    const instances = world.core.view.instancesOf(task.appId);
    const staying = peers.filter(
      ({ agent, instanceId }) => states.get(agent) === 'active' && instances.get(instanceId)?.phase !== 'stopping',
    );
    if (!this.isSuspended && this.unpromoted.has(task.appId) && staying.length > 0)
      throw new Violation('canary', `${task.id} starts next to the canary, which has not been promoted`);
    const killed = peers.find(({ id }) => this.killed.has(id));
    if (killed !== undefined && new Set([killed, ...staying]).size >= app.spec.instances)
      throw new Violation('stop before start', `${task.id} starts before the killed ${killed.id} has ended`);
  }

  /** A queued secret update starts in the step that completes a rollout, so `recordHealth` may never see it complete. */
  #recordCompletion({ body, type }: PublishedEvent): void {
    if (this.policy.onSecretChange !== 'restart' || type !== 'rollout_changed_event' || body.state !== 'done') return;
    for (const [name, { instances, release }] of this.model.definitions)
      if (!this.isSuspended && idOf(name) === body.appId && instances > 0 && isGood(release))
        this.model.sawHealthy(name, release, false);
  }

  effect(effect: ServicesEffect): void {
    if (effect.kind === 'publish') this.#recordCompletion(effect.event);
    if (effect.kind !== 'log' || effect.message !== 'task launch timed out') return;
    const task = this.getCluster().task(String(effect.fields.task_id));
    if (task?.isPulling === true && task.wasLost !== true)
      throw new Violation('launch timeout', `${task.id} was killed while its pull made progress`);
  }
}

function isDelayed({ hasBadSecret, isPulling }: Task): boolean {
  return isPulling === true || hasBadSecret;
}
