/** Plays one scenario of releases. Rejects with a Violation when the product breaks a promise. */

import { projectSummaryOf } from '../../../../../src/services/core/read/project-reports.js';
import { isRunFinished } from '../../../../../src/services/records/jobs.js';
import { isReleaseActive } from '../../../../../src/services/records/projects.js';
import type { ProjectSimulation } from '../../projects/project-simulation.js';
import { volumeIdsIn } from '../../reserving-cluster.js';
import type { Product } from '../session.js';
import { check, Invariants } from './invariants.js';
import { ProjectCluster } from './project-cluster.js';
import { DEADLINE_SECONDS, idOf, nameOf, ProjectFile, works } from './project-file.js';
import { AGENTS, type Request, type Scenario, SERVICES, type Step } from './scenario.js';

type Change = Parameters<ProjectSimulation['request']>[0];

/** Enough for two slow migrations, and a missed deadline in each direction. */
const MAX_RELEASE_SECONDS = 8 * DEADLINE_SECONDS;
const CONVERGENCE_SECONDS = 120;

export class Session {
  readonly #file: ProjectFile;
  readonly #model: Invariants;
  readonly #cluster: ProjectCluster;
  readonly #volumeIds = new Set<string>();

  constructor(
    private readonly scenario: Scenario,
    product: Product = {},
  ) {
    this.#file = new ProjectFile(scenario.policy);
    this.#model = new Invariants(scenario.policy, () => this.#cluster);
    this.#cluster = new ProjectCluster(scenario.policy, this.#model, product);
  }

  async run(): Promise<void> {
    this.#cluster.world.settle();
    for (const step of this.scenario.steps) this.#play(step);
    // Whatever has happened, a corrected file needs no force, and brings the project up.
    for (const agent of AGENTS) this.#play({ do: 'restore', agent });
    for (const verb of ['settle', 'correct', 'deploy', 'settle'] as const) this.#play({ do: verb });
    const [actual, wanted] = [this.#model.definitions, this.#file.versions].map((versions) =>
      Array.from(versions.values(), nameOf).sort().join(),
    );
    check(actual === wanted, 'convergence', `the corrected file has ${wanted}, but the project has ${actual}`);
    for (let left = CONVERGENCE_SECONDS; left > 0 && this.#summarize()?.verdict.state !== 'ok'; left--)
      this.#cluster.tick();
    const verdict = this.#summarize()?.verdict;
    check(verdict?.code === 'ready', 'convergence', `after the corrected file: ${verdict?.message}`);
  }

  get #project() {
    return this.#cluster.world.core.view.projects.get('shop');
  }

  get #isActive(): boolean {
    return this.#project !== undefined && isReleaseActive(this.#project[0]);
  }

  #summarize() {
    const { core, unixMs } = this.#cluster.world;
    return this.#project && projectSummaryOf(core.view, core.jobs, this.#project, unixMs);
  }

  #play(step: Step): void {
    const cluster = this.#cluster;
    this.#do(step);
    cluster.world.settle();
    for (let left = step.thenSeconds ?? 0; left > 0; left--) cluster.tick();
    this.#checkVerdicts();
    const ids = volumeIdsIn(cluster.world.cluster.reserved().toWire());
    for (const id of ids) this.#volumeIds.add(id);
    check(ids.length === this.#volumeIds.size && ids.length <= 2, 'volumes', `${[...this.#volumeIds]} became ${ids}`);
  }

  #do(step: Step): unknown {
    const cluster = this.#cluster;
    switch (step.do) {
      case 'edit':
      case 'move-tag':
      case 'remove':
      case 'rename':
      case 'correct':
      case 'revert':
        return this.#file.edit(step, this.#model.successes.find(({ request }) => request.do === 'deploy')?.wanted);
      case 'lose':
        this.#model.disturb();
        return cluster.lose(step.agent);
      case 'restore':
        return cluster.restore(step.agent);
      case 'crash-task': {
        const task = [...cluster.tasks].find(({ age, service }) => service === step.service && age > 0);
        this.#model.disturb();
        return task && cluster.crash(task);
      }
      case 'takeover':
        return cluster.takeOver(step.afterEffects);
      case 'settle':
        return this.#settle();
      case 'delete':
        // Like the command, this waits until the tasks have ended.
        this.#restoreAll();
        this.#send({ action: 'delete', deletesVolumes: false }, false);
        return this.#settle();
      default:
        return this.#request(step);
    }
  }

  #request(request: Request): void {
    const force = 'force' in request && request.force === true;
    const mayConflict = this.#isActive && !force && !this.#isFailing();
    const exists = this.#project !== undefined;
    const change = this.#changeOf(request);
    if (request.do === 'abort') this.#model.disturb();
    this.#model.pending = { request, file: this.#file.versions };
    const answer = this.#send(change, force);
    this.#model.pending = undefined;
    if (answer === undefined || answer.type === 'release' || request.do === 'abort') return;
    const mayRefuse =
      change.action === 'rollback'
        ? !change.acceptsDataRisk || change.release === undefined
        : mayConflict || (change.action === 'stop' ? !exists : change.action !== 'deploy' && !this.#model.wasComplete);
    check(mayRefuse, 'conflicts', `${request.do} was answered with ${JSON.stringify(answer)}`);
  }

  /** Whether the operator can see that the active release is not going to succeed. */
  #isFailing(): boolean {
    const { lost, tasks } = this.#cluster;
    const [release] = this.#project ?? [];
    // A retry replaces the failing tasks of the same version, so only the newest task of each service counts.
    const newest = new Map([...tasks].map((task) => [task.service, task]));
    const failsCheck = [...newest.values()].some(
      (task) =>
        task.age >= 3 &&
        task.program === 'sick' &&
        task.service !== 'migrate' &&
        release?.steps[idOf(task.service)]?.state === 'applying' &&
        !this.#cluster.world.cluster.dying?.has(task.id) &&
        nameOf(task) === nameOf(this.#model.definitions.get(task.service)),
    );
    return release?.state === 'rolling-back' || (failsCheck && this.scenario.policy.hasChecks && lost.size === 0);
  }

  #changeOf(request: Request): Change {
    if (request.do === 'rollback') {
      const release = this.#model.successes[request.successesAgo ?? -1]?.number;
      return { action: 'rollback', release, acceptsDataRisk: request.acceptsDataRisk === true };
    }
    if (request.do !== 'deploy' && request.do !== 'deploy-stopped') return { action: request.do };
    const prune = SERVICES.filter((service) => !this.#file.versions.has(service));
    return { action: 'deploy', spec: this.#file.toSpec(), prune, isStopped: request.do === 'deploy-stopped' };
  }

  /** Repeats a request whose response a takeover has lost. Returns undefined if the first one had been stored. */
  #send(change: Change, force: boolean) {
    const { volumes, world } = this.#cluster;
    const basedOn = this.#project?.[0].number ?? null;
    for (;;) {
      const id = volumes.ask({ type: 'project', name: 'shop', basedOn, force, ...change });
      world.settle();
      const answer = world.answers.get(id);
      if (answer !== undefined) return answer.type === 'stale' ? undefined : answer;
    }
  }

  #settle(): void {
    const cluster = this.#cluster;
    for (let left = MAX_RELEASE_SECONDS; left > 0 && this.#isActive; left--) {
      // A release has no deadline during a migration, so it waits for that agent.
      const isMigrating = cluster.world.core.jobs.runsOf(idOf('migrate')).some((run) => !isRunFinished(run));
      if (isMigrating && left === MAX_RELEASE_SECONDS - DEADLINE_SECONDS) this.#restoreAll();
      cluster.tick();
    }
    check(!this.#isActive, 'release ends', `${this.#summarize()?.verdict.message}`);
    if (cluster.lost.size > 0) return;
    for (let left = CONVERGENCE_SECONDS; left > 0 && this.#whyUnsettled() !== undefined; left--) cluster.tick();
    const why = this.#whyUnsettled();
    check(why === undefined, 'convergence', `${why}`);
  }

  #restoreAll(): void {
    for (const agent of AGENTS) this.#cluster.restore(agent);
  }

  /** Unless a release has failed and was left as it is, the tasks come to match the definitions, and the verdict says so. */
  #whyUnsettled(): string | undefined {
    const { tasks, world } = this.#cluster;
    const versions = [...this.#model.definitions.values()];
    const isSound = versions.every((version) => works(version, this.scenario.policy));
    if (this.#project?.[0].state === 'failed' || !isSound) return undefined;
    const wanted = versions.flatMap((version) =>
      Array<string>(world.core.view.apps.get(idOf(version.service))?.spec.instances ?? 0).fill(nameOf(version)),
    );
    const actual = Array.from(tasks, (task) => `${nameOf(task)}${task.readySinceMs ? '' : ' unready'}`);
    if (actual.sort().join() !== wanted.sort().join()) return `[${actual}] run instead of [${wanted}]`;
    const verdict = this.#summarize()?.verdict;
    if (verdict?.subject.kind === 'job' && !this.#model.isMigrated) return undefined;
    const isRight = versions.length === 0 || verdict?.code === (wanted.length === 0 ? 'stopped' : 'ready');
    return isRight ? undefined : `all is well, but the verdict is: ${verdict?.message}`;
  }

  #checkVerdicts(): void {
    const summary = this.#summarize();
    if (summary === undefined) return;
    const { modified, release, services, verdict } = summary;
    const expected = this.#isActive ? ['pending', 'paused'] : [release.state === 'succeeded' ? 'ok' : 'failed'];
    const { message, state } = release.verdict;
    check(expected.includes(state), 'verdicts', `a release that is ${release.state} counts as ${state}: ${message}`);
    check(!modified, 'verdicts', 'the project counts as modified, although only releases have changed it');
    check(services.length === this.#model.definitions.size, 'verdicts', 'the project does not list all its services');
    const isWell = !this.#isActive && services.every((one) => one.kind === 'job' || one.verdict.state === 'ok');
    check(verdict.state !== 'ok' || isWell, 'verdicts', `its release or an app contradicts: ${verdict.message}`);
  }
}
