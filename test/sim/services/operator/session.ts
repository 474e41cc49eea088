/** Plays one scenario against the product and the reference model. Rejects with a Violation when they disagree. */
import { assertPresent } from '../../../../src/base/assert.js';
import type { ServicesSimulationOptions } from '../services-simulation.js';
import { checkAllIsWell, checkReports } from './check-reports.js';
import {
  type Definition,
  definitionOf,
  GROUP,
  idOf,
  isGood,
  isSameDefinition,
  isSameRelease,
  jsonOf,
  nameOfRelease,
} from './definitions.js';
import { Invariants } from './invariants.js';
import { LiveCluster, type Task } from './live-cluster.js';
import { OperatorApi, type Response, type Rules } from './operator-api.js';
import { brokenConstraint, type Definitions, minimumReady, ReferenceModel, Violation } from './reference-model.js';
import {
  type Action,
  AGENT_NAMES,
  type AgentName,
  APPS,
  type AppName,
  type Program,
  rollsBackCrashLoops,
  type Scenario,
} from './scenario.js';

/** The parts of the product that a planted bug can replace, and the kind of takeovers. */
export type Product = Pick<ServicesSimulationOptions, 'Core' | 'revocations'> & Partial<Rules>;

/** By app: the new definition, or undefined to delete the app. */
type Edits = ReadonlyMap<AppName, Definition | undefined>;

/** Enough for a slow pull, and for six instances that are replaced one by one and stop slowly. */
const CONVERGENCE_MS = 30 * 60_000;
const POLL_MS = 5_000;
/** The time after which a recent failure has left the problem list. */
const ALL_IS_WELL_MS = 70_000;
/** The manual promises this many versions of a deleted app. A rollback to an older one may be refused. */
const KEPT_VERSIONS = 10;
const MAX_REPAIRS = 10;

export class Session {
  readonly #scenario: Scenario;
  readonly #model = new ReferenceModel();
  readonly #invariants: Invariants;
  readonly #cluster: LiveCluster;
  readonly #api: OperatorApi;
  /** Apps whose rollout the operator has ever paused or cancelled. */
  readonly #held = new Set<AppName>();
  /** Apps whose instance count has changed since they were last at rest. */
  readonly #resized = new Set<AppName>();
  #builds = 0;
  #lastStepMs = 0;

  constructor(scenario: Scenario, product: Product = {}) {
    const { policy } = scenario;
    this.#scenario = scenario;
    this.#invariants = new Invariants(policy, this.#model, () => this.#cluster);
    this.#cluster = new LiveCluster({ ...product, stopSeconds: policy.stopSeconds, observer: this.#invariants });
    this.#api = new OperatorApi(this.#cluster.world, product, policy.isNative);
  }

  async run(): Promise<void> {
    this.#invariants.secret.set('good');
    this.#cluster.advance(0);
    for (const step of this.#scenario.steps) {
      if ('force' in step) this.#invariants.secret.forgetUpdates();
      await this.#do(step);
      this.#lastStepMs = this.#cluster.nowMs;
      this.#wait(step.thenSeconds * 1000);
    }
    await this.#settle();
    await this.#repairAll();
  }

  get #view() {
    return this.#cluster.world.core.view;
  }

  #wait(ms: number): void {
    const cluster = this.#cluster;
    const endMs = cluster.nowMs + ms;
    do {
      cluster.advance(Math.min(POLL_MS, endMs - cluster.nowMs));
      cluster.jobs.checkTimeouts();
      const quietMs = cluster.nowMs - this.#lastStepMs;
      for (const [app, definition] of this.#model.definitions)
        checkReports(this.#api.reports(idOf(app)), { cluster, definition, quietMs });
    } while (cluster.nowMs < endMs);
  }

  async #do(action: Action): Promise<void> {
    if ('agent' in action) this.#changeAgent(action.do, action.agent);
    else if (action.do === 'deploy')
      await this.#put(action.app, this.#nextBuild(action.app, action.program), action.force);
    else if ('app' in action) await this.#changeApp(action);
    else if (action.do === 'put-group') await this.#putGroup(action);
    else if (action.do === 'roll-back-group') await this.#rollBackGroup(action.changesAgo, action.force);
    else if (action.do === 'set-secret') this.#invariants.secret.set(action.value);
    else if (action.do === 'takeover') this.#cluster.takeOver();
    else if (action.do === 'slow-pull') this.#cluster.hasSlowPull = true;
    else if (action.do === 'run-job') this.#cluster.jobs.startRun();
    else await this.#settle();
  }

  #changeAgent(verb: Extract<Action, { agent: AgentName }>['do'], agent: AgentName): void {
    const cluster = this.#cluster;
    if ((cluster.states.get(agent) === 'active') === (verb === 'restore')) return;
    this.#invariants.disturb();
    if (verb === 'takeover-without') cluster.takeOver(agent);
    else cluster[verb](agent);
  }

  async #changeApp(action: Extract<Action, { app: AppName }>): Promise<void> {
    const { app } = action;
    const current = this.#model.definitions.get(app);
    if (current === undefined) return;
    switch (action.do) {
      case 'set-checks':
        return this.#put(app, { ...current, release: { ...current.release, checks: action.checks } }, action.force);
      case 'scale':
        return this.#put(app, { ...current, instances: this.#allowed(action.instances) }, action.force);
      case 'repeat-put':
        return this.#put(app, current, action.force);
      case 'restart':
        return this.#restart(app, action.force);
      case 'rollback':
        return this.#rollBack(app, action.force);
      case 'abort':
        return this.#abort(app);
      case 'promote':
        return this.#promote(app);
      case 'pause':
      case 'cancel':
        return this.#hold(app, action.do);
      default:
        return this.#hitTask(action);
    }
  }

  async #hitTask(action: Extract<Action, { app: AppName }>): Promise<void> {
    const cluster = this.#cluster;
    const isEligible = ({ agent, instanceId, isStopping, runningSinceMs, wasLost }: Task) =>
      runningSinceMs !== undefined &&
      !(isStopping || wasLost) &&
      cluster.states.get(agent) === 'active' &&
      this.#view.instancesOf(idOf(action.app)).get(instanceId)?.phase === 'running';
    const task = cluster.tasksOf(idOf(action.app)).find(isEligible);
    if (task === undefined) return;
    this.#invariants.disturb();
    if (action.do === 'flap') task.flapsUntilMs = cluster.nowMs + action.seconds * 1000;
    else if (action.do === 'crash-task') cluster.crash(task);
    else {
      this.#invariants.killed.add(task.id);
      await this.#api.marathon('DELETE', `apps${task.appId}/tasks/${task.id}`);
    }
  }

  /* -------------------------------------------------------------- changes of definitions */

  #allowed(instances: number): number {
    return this.#scenario.policy.placement === 'single' ? Math.min(1, instances) : instances;
  }

  #nextBuild(app: AppName, program: Program): Definition {
    const current = this.#model.definitions.get(app);
    const checks = current?.release.checks ?? this.#scenario.checks;
    const instances = current?.instances ?? this.#allowed(this.#scenario.instances);
    return { instances, release: { build: ++this.#builds, program, checks } };
  }

  #put(app: AppName, definition: Definition, force: boolean): Promise<void> {
    const body = jsonOf(app, definition, this.#scenario.policy);
    return this.#edit(new Map([[app, definition]]), force, () =>
      this.#api.marathon('PUT', `apps${idOf(app)}`, body, force),
    );
  }

  #putGroup({ edits, force }: Extract<Action, { do: 'put-group' }>): Promise<void> {
    const wanted = new Map<AppName, Definition>();
    for (const app of APPS) {
      const edit = edits[app];
      if (edit === 'remove') continue;
      const definition = edit === 'keep' ? this.#model.definitions.get(app) : this.#nextBuild(app, edit);
      if (definition !== undefined) wanted.set(app, definition);
    }
    const apps = Array.from(wanted, ([app, definition]) => jsonOf(app, definition, this.#scenario.policy));
    return this.#replaceAll(wanted, { id: GROUP, apps }, force);
  }

  async #rollBackGroup(changesAgo: number, force: boolean): Promise<void> {
    const earlier = this.#model.history[changesAgo];
    if (earlier === undefined) return;
    const { json } = await this.#api.marathon('GET', `groups${GROUP}/versions`);
    const newer = Object.values(json).filter((version) => String(version) > earlier.version);
    // A group whose last app was deleted has no version list.
    const isEvicted = [...this.#view.archive.values()].some(
      ({ versions }) => versions.filter(({ version }) => version > earlier.version).length >= KEPT_VERSIONS,
    );
    if (newer.length < KEPT_VERSIONS && !isEvicted)
      await this.#replaceAll(earlier.definitions, { version: earlier.version }, force);
  }

  #replaceAll(wanted: Definitions, body: object, force: boolean): Promise<void> {
    const edits = new Map(APPS.map((app) => [app, wanted.get(app)]));
    return this.#edit(edits, force, () => this.#api.marathon('PUT', `groups${GROUP}`, body, force));
  }

  /** Only the deployments of apps that change can conflict with a request, and only those may be cancelled by it. */
  async #edit(edits: Edits, force: boolean, send: () => Promise<Response>): Promise<void> {
    const model = this.#model;
    const changed = [...edits].filter(([app, definition]) => !isSameDefinition(model.definitions.get(app), definition));
    const isRetried = (app: AppName) => edits.has(app) && this.#view.apps.get(idOf(app))?.isDeleting === true;
    const touched = [...changed.map(([app]) => app), ...APPS.filter(isRetried)].map(idOf);
    const running = [...this.#view.deployments.values()];
    const unrelated = running.filter(({ affectedApps }) => !affectedApps.some((id) => touched.includes(id)));
    const atRest = [...model.definitions.keys()].filter((app) => this.#isAtRest(app));
    const mayConflict = !force && unrelated.length < running.length;
    await this.#request(async () => {
      const { status, json } = await send();
      if (status === 409 && mayConflict) return;
      if (status >= 300)
        throw new Violation(
          status === 409 ? 'conflicts' : 'definitions',
          `the request failed with ${status}: ${json.message}`,
        );
      if (unrelated.some(({ id }) => !this.#view.deployments.has(id)))
        throw new Violation('conflicts', 'the request cancelled the deployment of an app that it does not change');
      for (const [app, definition] of changed) this.#define(app, definition, atRest.includes(app));
      if (changed.length > 0)
        model.history.unshift({ version: String(json.version), definitions: new Map(model.definitions) });
      for (const app of APPS) this.#expectDefinition(app);
      // A forced request cancels whole deployments, which may include other apps.
      for (const { affectedApps } of running.filter((it) => !unrelated.includes(it)))
        this.#markHeld(affectedApps, touched);
    });
  }

  /** Whether the app has instances, and all of them are ready and current. */
  #isAtRest(app: AppName): boolean {
    const instances = this.#view.instancesOf(idOf(app));
    return this.#api.reports(idOf(app)).app.state === 'running' && [...instances.values()].every((it) => it.isReady);
  }

  #markHeld(ids: readonly string[], except: readonly string[] = []): void {
    for (const app of APPS) {
      if (!ids.includes(idOf(app)) || except.includes(idOf(app))) continue;
      this.#held.add(app);
      this.#invariants.unpromoted.delete(idOf(app));
    }
  }

  #define(app: AppName, definition: Definition | undefined, wasAtRest: boolean): void {
    const before = this.#model.definitions.get(app);
    const isScaling =
      before !== undefined && definition !== undefined && isSameRelease(before.release, definition.release);
    if (!isScaling || definition.instances === 0) this.#invariants.unpromoted.delete(idOf(app));
    if (!isScaling && wasAtRest && this.#scenario.policy.canary === 'manual' && definition?.instances)
      this.#invariants.unpromoted.add(idOf(app));
    if (before?.instances !== definition?.instances) this.#resized.add(app);
    else if (wasAtRest) this.#resized.delete(app);
    this.#model.define(app, definition);
    if (definition === undefined)
      for (const { id } of this.#cluster.tasksOf(idOf(app))) this.#invariants.orphans.add(id);
  }

  #actualDefinition(app: AppName): Definition | undefined {
    const actual = this.#view.apps.get(idOf(app));
    return actual === undefined || actual.isDeleting ? undefined : definitionOf(actual.spec);
  }

  #expectDefinition(app: AppName): void {
    const [actual, expected] = [this.#actualDefinition(app), this.#model.definitions.get(app)];
    if (!isSameDefinition(actual, expected))
      throw new Violation(
        'definitions',
        `${app} is ${JSON.stringify(actual)}, but should be ${JSON.stringify(expected)}`,
      );
  }

  /** Runs a request and the update of the model as one step. */
  async #request(run: () => Promise<unknown>): Promise<void> {
    this.#invariants.isSuspended = true;
    await run();
    this.#invariants.isSuspended = false;
    this.#invariants.stepped();
    this.#invariants.killed.clear();
  }

  #promote(app: AppName): Promise<void> {
    const isAwaited = this.#view.rolloutOf(idOf(app))?.state === 'awaiting';
    if (isAwaited) this.#invariants.unpromoted.delete(idOf(app));
    return this.#request(() => this.#api.steer(idOf(app), 'promote'));
  }

  #deploymentsOf(app: AppName) {
    return [...this.#view.deployments.values()].filter(({ affectedApps }) => affectedApps.includes(idOf(app)));
  }

  #restart(app: AppName, force: boolean): Promise<void> {
    return this.#request(async () => {
      const locks = this.#deploymentsOf(app);
      const { status } = await this.#api.marathon('POST', `apps${idOf(app)}/restart`, {}, force);
      if (status === 200) for (const { affectedApps } of locks) this.#markHeld(affectedApps, [idOf(app)]);
    });
  }

  #rollBack(app: AppName, force: boolean): Promise<void> {
    return this.#request(async () => {
      const { release } = assertPresent(this.#model.definitions.get(app), app);
      const locks = this.#deploymentsOf(app);
      const wasRolledBack = this.#model.restoredByDefault.has(app);
      const response = await this.#api.rollBack(idOf(app), force);
      if (wasRolledBack) return this.#expectDefinition(app);
      if (response?.status === 409 && !force && locks.length > 0) return;
      if (response?.status === 200) {
        this.#invariants.acceptRollback(app, assertPresent(this.#actualDefinition(app), app), true);
        for (const { affectedApps } of locks) this.#markHeld(affectedApps, [idOf(app)]);
      } else if (this.#model.rollbackTargets(app, release) !== undefined)
        throw new Violation('rollback target', `the rollback of ${app} failed although an earlier release was healthy`);
    });
  }

  #abort(app: AppName): Promise<void> {
    return this.#request(async () => {
      const { release } = assertPresent(this.#model.definitions.get(app), app);
      const state = this.#view.rolloutOf(idOf(app))?.state;
      const targets = this.#model.rollbackTargets(app);
      const { status, json } = await this.#api.steer(idOf(app), 'abort');
      if (status === 200) this.#invariants.acceptRollback(app, assertPresent(this.#actualDefinition(app), app));
      else if (
        ['rolling', 'awaiting', 'paused'].includes(state ?? '') &&
        targets?.every((it) => !isSameRelease(it, release))
      )
        throw new Violation('rollback target', `the abort of ${app} failed: ${json.message}`);
    });
  }

  async #hold(app: AppName, action: 'pause' | 'cancel'): Promise<void> {
    const [deployment] = this.#deploymentsOf(app);
    if (deployment === undefined) return;
    this.#markHeld(action === 'pause' ? [idOf(app)] : deployment.affectedApps);
    if (action === 'pause') await this.#api.steer(idOf(app), 'pause');
    else await this.#api.marathon('DELETE', `deployments/${deployment.id}`, undefined, true);
  }

  /* -------------------------------------------------------------- convergence */

  /** Waits until every app that can run does run as defined. Meanwhile the operator promotes canaries and finishes what was interrupted. */
  async #settle(): Promise<void> {
    const endMs = this.#cluster.nowMs + CONVERGENCE_MS;
    for (;;) {
      for (const app of this.#model.definitions.keys()) await this.#assist(app);
      const [pending] = APPS.flatMap((app) => this.#whyUnsettled(app) ?? []);
      if (pending === undefined) return;
      if (this.#cluster.nowMs > endMs) throw new Violation('convergence', pending);
      this.#wait(POLL_MS);
    }
  }

  async #assist(app: AppName): Promise<void> {
    const definition = assertPresent(this.#model.definitions.get(app), app);
    const { state, reason } = this.#view.rolloutOf(idOf(app)) ?? {};
    if (!isGood(definition.release) || !this.#invariants.canRun(app, definition)) return;
    if (this.#invariants.secret.needsRestart(this.#api.reports(idOf(app)).app)) await this.#restart(app, true);
    else if (state === 'awaiting' && this.#scenario.policy.canary === 'manual') await this.#promote(app);
    else if (state === 'paused' && (this.#held.has(app) || this.#scenario.policy.onFailure === 'pause')) {
      await this.#api.steer(idOf(app), 'resume');
      // Like a `resume` step of the scenario, this restarts the deployment's grace period in the problem list.
      this.#lastStepMs = this.#cluster.nowMs;
    } else if (state === 'cancelled' || state === 'failed' || (state === 'blocked' && reason !== undefined))
      await this.#put(app, definition, false);
  }

  #whyUnsettled(app: AppName): string | undefined {
    const id = idOf(app);
    const definition = this.#model.definitions.get(app);
    const tasks = this.#cluster.tasksOf(id).filter(({ agent }) => this.#cluster.states.get(agent) !== 'lost');
    if (definition === undefined)
      return tasks.length > 0 || this.#view.apps.has(id) ? `${app} is never deleted` : undefined;
    const { instances, release } = definition;
    const rollout = this.#view.rolloutOf(id);
    if (!isGood(release)) return this.#whyUnprotected(app, definition);
    if (!this.#invariants.canRun(app, definition) || this.#waitsForBrokenApp(app)) return undefined;
    // A task that has only just begun to flap is still reported ready, but is about to be killed.
    const isUp = ({ build, flapsUntilMs = 0, isStopping, runningSinceMs }: Task) =>
      build === release.build && runningSinceMs !== undefined && !isStopping && flapsUntilMs <= this.#cluster.nowMs;
    const { ready, verdict } = this.#api.reports(id).app;
    // A queued secret update starts only after the stability period.
    const isDone = (rollout === undefined || rollout.state === 'returned') && verdict.code !== 'stabilizing';
    if (!isDone || ready !== instances || tasks.length !== instances || !tasks.every(isUp)) {
      const found = tasks.map(({ agent, build }) => `v${build} on ${agent}`).join(', ');
      return `${app} wants ${instances} of ${nameOfRelease(release)}, but has ${ready} ready of [${found}]; its rollout is ${rollout?.state}`;
    }
    const outdated = tasks.find((task) => this.#invariants.secret.isOutdated(task));
    if (outdated !== undefined) return `${outdated.id} keeps version ${outdated.secretVersion} of the secret`;
    const broken = brokenConstraint(
      this.#scenario.policy,
      tasks.map(({ agent }) => agent),
    );
    return broken && `${app} keeps breaking ${broken}`;
  }

  /** While a bad release is being deployed, the healthy one keeps its minimum, and it comes back if the policy says so. */
  #whyUnprotected(app: AppName, definition: Definition): string | undefined {
    const { policy } = this.#scenario;
    const state = this.#view.rolloutOf(idOf(app))?.state;
    if (!this.#invariants.canRun(app, definition) || this.#model.rollbackTargets(app) === undefined) return undefined;
    // A failing readiness check kills no task, so it causes no loop.
    const { checks, program } = definition.release;
    const loops = definition.instances > 0 && (program === 'crashing' || !checks.includes('readiness'));
    if (state === 'rolling' && (policy.onFailure === 'rollback' || (loops && rollsBackCrashLoops(policy))))
      return `${app} never rolls back from ${nameOfRelease(definition.release)}`;
    // Unready instances of an earlier bad update can take the capacity that a healthy one would need.
    const configurations = new Set(this.#cluster.tasksOf(idOf(app)).map(({ configuration }) => configuration));
    const from = this.#view.rolloutOf(idOf(app))?.from ?? '';
    if (state === 'cancelled' || this.#resized.has(app) || configurations.add(from).size > 2) return undefined;
    const { ready } = this.#api.reports(idOf(app)).app;
    // An app that ignores changes of its secret keeps the tasks that started with a bad value until it is restarted.
    const isStale = (task: Task) =>
      policy.onSecretChange === 'none' && task.configuration === from && task.hasBadSecret;
    const minimum = minimumReady(policy, definition) - this.#cluster.tasksOf(idOf(app)).filter(isStale).length;
    return ready < minimum
      ? `${app} stays at ${ready} of at least ${minimum} ready; its rollout is ${state}`
      : undefined;
  }

  /** The steps of a deployment run in order, so an app waits for the others in it that cannot finish. */
  #waitsForBrokenApp(app: AppName): boolean {
    const rollout = this.#view.rolloutOf(idOf(app));
    const ids = this.#view.deployments.get(rollout?.deploymentId ?? '')?.affectedApps ?? [];
    return [...this.#model.definitions].some(([other, definition]) => {
      if (other === app || !ids.includes(idOf(other))) return false;
      return !isGood(definition.release) || !this.#invariants.canRun(other, definition);
    });
  }

  /** Restores all agents and repairs all definitions, then checks that every app becomes healthy. */
  async #repairAll(): Promise<void> {
    for (const agent of AGENT_NAMES) this.#changeAgent('restore', agent);
    if (this.#invariants.secret.value !== 'good') this.#invariants.secret.set('good');
    this.#lastStepMs = this.#cluster.nowMs;
    this.#wait(0);
    // An update that missed its deadline during the faults can still roll back to a bad release, which needs another repair.
    for (let attempt = 1; ; attempt++) {
      await this.#repairDefinitions();
      await this.#settle();
      if ([...this.#model.definitions.values()].every(({ release }) => isGood(release))) break;
      if (attempt === MAX_REPAIRS) throw new Violation('convergence', 'good releases are rolled back repeatedly');
    }
    this.#wait(ALL_IS_WELL_MS);
    for (const app of this.#model.definitions.keys()) checkAllIsWell(this.#api.reports(idOf(app)));
  }

  async #repairDefinitions(): Promise<void> {
    for (const [app, definition] of [...this.#model.definitions]) {
      const { release } = definition;
      // The smallest change that makes the release good: the program, the checks, or both.
      const program = release.program === 'good' ? release : this.#nextBuild(app, 'good').release;
      const repaired = isGood(release) ? release : isGood(program) ? program : { ...program, checks: 'http' as const };
      const instances = this.#invariants.canRun(app, definition) ? definition.instances : 3;
      await this.#put(app, { instances, release: repaired }, true);
    }
  }
}
