/**
 * What releases promise. The model knows the operator's requests and what the tasks have done. From the scheduler it
 * reads only what a client sees: the definitions, and the states of a release and its steps.
 */
import { isReleaseActive, type Release } from '../../../../../src/services/records/projects.js';
import { type Invariant, Violation } from '../reference-model.js';
import type { Observer, ProjectCluster, Task } from './project-cluster.js';
import {
  idOf,
  instancesOf,
  NEEDS,
  nameOf,
  STABLE_SECONDS,
  TAG,
  type Version,
  type Versions,
  VOLUMES,
  versionOf,
  works,
} from './project-file.js';
import { type Policy, type Request, SERVICES, type Service } from './scenario.js';

export function check(holds: boolean, invariant: Invariant, message: string): void {
  if (!holds) throw new Violation(invariant, message);
}

/** The model's record of a release. */
interface Attempt {
  readonly number: number;
  readonly request: Request;
  readonly wanted: Versions;
  readonly before: Versions;
  state: Release['state'];
  /** A fault or an abort excuses its failure. */
  isDisturbed: boolean;
  hasMigrated?: boolean;
}

const isDeployment = (request: Request) => request.do === 'deploy' || request.do === 'deploy-stopped';
const startsServices = (request: Request) => ['deploy', 'start', 'restart'].includes(request.do);
const acceptsRisk = (request: Request) => request.do === 'rollback' && request.acceptsDataRisk === true;
const volumeOf = ({ service }: Version) => (service === 'migrate' ? undefined : VOLUMES[service]);

export class Invariants implements Observer {
  /** The request in flight, with the operator's file. */
  pending: { readonly request: Request; readonly file: Versions } | undefined;
  definitions: Versions = new Map();
  /** Newest first. */
  attempts: Attempt[] = [];
  /** The versions that a rollback may leave: those of the last success, and those that data or the operator have demanded since. */
  #baseline: Versions[] = [];
  /** The versions that have been launched, have run, and have been ready or succeeded. */
  readonly #launched = new Map<string, Version>();
  readonly #started = new Set<string>();
  readonly #passed = new Set<string>();
  /** The migrations to which a file has returned after another one ran, or whose database is new. */
  readonly #dueAgain = new Set<string>();
  #lastMigration: string | undefined;
  /** The image that ran last on each volume. */
  readonly #writers = new Map<string | undefined, number>();
  /** The image that was last launched on each volume, whether or not it started. */
  readonly #lastLaunches = new Map<string | undefined, number>();
  /** The release that launched the last migration, and the last one whose irreversible migration has run. */
  #migratedIn = 0;
  #irreversibleIn = 0;

  constructor(
    private readonly policy: Policy,
    private readonly getCluster: () => ProjectCluster,
  ) {}

  get successes(): readonly Attempt[] {
    return this.attempts.filter(({ state }) => state === 'succeeded');
  }

  /** Whether a deployment has succeeded, so that the project has had all its services. */
  get wasComplete(): boolean {
    return this.successes.some(({ request }) => isDeployment(request));
  }

  get isMigrated(): boolean {
    const name = nameOf(this.definitions.get('migrate'));
    return this.#passed.has(name) && !this.#dueAgain.has(name);
  }

  disturb(): void {
    if (this.attempts[0] !== undefined) this.attempts[0].isDisturbed = true;
  }

  stored(): void {
    const before = this.definitions;
    this.definitions = this.#readDefinitions();
    const [release] = this.getCluster().world.core.view.projects.get('shop') ?? [];
    if (release === undefined) {
      this.#forgetProject();
      return;
    }
    const attempt = this.attempts[0]?.number === release.number ? this.attempts[0] : this.#begin(release, before);
    const wasActive = isReleaseActive(attempt) || this.pending?.request.do === 'abort';
    for (const service of SERVICES) {
      const [from, to] = [before.get(service), this.definitions.get(service)];
      if (nameOf(from) === nameOf(to)) continue;
      check(wasActive, 'definitions', `${nameOf(from)} became ${nameOf(to)} without a release`);
      if (to !== undefined) this.#checkChange(attempt, release, from, to);
    }
    const hasEnded = attempt.state !== release.state && !isReleaseActive(release);
    attempt.state = release.state;
    if (hasEnded && release.state === 'succeeded') this.#checkSuccess(attempt);
    else if (hasEnded) this.#checkFailure(attempt, release);
  }

  launched(task: Task): void {
    const [attempt] = this.attempts;
    const name = nameOf(task);
    const isKnown = this.attempts.some(({ wanted }) => nameOf(wanted.get(task.service)) === name);
    check(isKnown, 'digests', `${name} is launched, but no file had that command with that digest`);
    this.#launched.set(name, task);
    const defined = this.definitions.get(task.service);
    if (volumeOf(task) !== undefined)
      check(!this.#endangersData(defined, task), 'data risk', `${name} is launched in place of ${nameOf(defined)}`);
    this.#lastLaunches.set(volumeOf(task), task.image);
    if (task.service !== 'migrate' || attempt === undefined) return;
    check(this.#findMigration() === undefined, 'migration', `${name} is launched while another one runs`);
    check(attempt.hasMigrated !== true, 'migration', `release ${attempt.number} runs ${name} twice`);
    const { request } = attempt;
    check(startsServices(request), 'migration', `${request.do} runs ${name}`);
    check(
      !this.#passed.has(name) || this.#dueAgain.has(name),
      'migration',
      `${name} runs again after it has succeeded`,
    );
    this.#migratedIn = attempt.number;
  }

  started(task: Task): void {
    this.#started.add(nameOf(task));
    if (task.service !== 'migrate') {
      this.#checkWriter(task);
      return;
    }
    this.#lastMigration = nameOf(task);
    for (const attempt of this.attempts) if (attempt.number === this.#migratedIn) attempt.hasMigrated = true;
    if (task.isIrreversible) this.#irreversibleIn = this.#migratedIn;
  }

  passed(task: Task): void {
    this.#dueAgain.delete(nameOf(task));
    if (this.#launched.has(nameOf(task))) this.#passed.add(nameOf(task));
  }

  #readDefinitions(): Versions {
    const { jobs, view } = this.getCluster().world.core;
    const versions = [
      ...[...view.apps.values()].flatMap((app) =>
        app.isDeleting ? [] : versionOf(app.spec.cmd, app.imageDigests?.[TAG]),
      ),
      ...Array.from(jobs.jobs.values(), (job) => versionOf(job.spec.run.cmd, job.imageDigests?.[TAG])),
    ];
    return new Map(versions.map((version) => [version.service, version]));
  }

  #forgetProject(): void {
    check(this.definitions.size === 0, 'definitions', 'a service has outlived its project');
    this.attempts = [];
    this.#baseline = [];
    this.#irreversibleIn = 0;
    for (const known of [this.#launched, this.#passed, this.#writers]) known.clear();
  }

  #begin({ number, plan }: Release, before: Versions): Attempt {
    if (this.pending === undefined) throw new Violation('definitions', `release ${number} began without a request`);
    const { file, request } = this.pending;
    const target = this.successes.find((one) => one.number === plan.restores);
    check(request.do !== 'rollback' || target !== undefined, 'rollback target', `${plan.restores} never succeeded`);
    const wanted = isDeployment(request) ? file : (target?.wanted ?? before);
    const isDisturbed = this.getCluster().lost.size > 0;
    const attempt: Attempt = { number, request, wanted, before, state: 'preparing', isDisturbed };
    const migration = nameOf(wanted.get('migrate'));
    if (isDeployment(request) && migration !== this.#lastMigration && migration !== nameOf(before.get('migrate')))
      this.#dueAgain.add(migration);
    if (!before.has('db')) this.#dueAgain.add(migration);
    if (target !== undefined) this.#baseline.push(wanted);
    this.attempts.unshift(attempt);
    return attempt;
  }

  #findMigration(): Task | undefined {
    return [...this.getCluster().tasks].find(({ service }) => service === 'migrate');
  }

  /** Returns the last release in which the operator chose such a version, whatever that does to the data. */
  #lastChosen(isMatch: (version: Version) => boolean): number {
    const chooses = ({ request, state, wanted }: Attempt) =>
      (state === 'succeeded' || startsServices(request) || isDeployment(request) || acceptsRisk(request)) &&
      [...wanted.values()].some(isMatch);
    return this.attempts.find(chooses)?.number ?? 0;
  }

  #checkWriter(task: Task): void {
    const volume = volumeOf(task);
    if (volume === undefined) return;
    const other = [...this.getCluster().tasks].find((one) => one !== task && volumeOf(one) === volume);
    check(other === undefined, 'stop before start', `${nameOf(task)} starts while ${nameOf(other)} uses ${volume}`);
    this.#writers.set(volume, task.image);
  }

  /** Whether a rollback from `from` to `to` would run a version on data that it might not understand. */
  #endangersData(from: Version | undefined, to: Version): boolean {
    const isCompatible = (version: Version | undefined) =>
      this.#lastChosen((one) => nameOf(one) === nameOf(version)) >= this.#irreversibleIn;
    if (to.service === 'web') return isCompatible(from) && !isCompatible(to);
    const writer = this.#writers.get(volumeOf(to)) ?? to.image;
    // A removed service may resume its last launch. The scheduler cannot know whether that task ran before it was killed.
    const current = from?.image ?? this.#lastLaunches.get(volumeOf(to));
    return !this.policy.allowsRollback && writer !== to.image && current !== to.image;
  }

  #checkChange({ number, request, wanted }: Attempt, release: Release, from: Version | undefined, to: Version): void {
    const change = `release ${number} changes ${nameOf(from)} to ${nameOf(to)}`;
    const isUndoing = release.failure !== undefined && nameOf(wanted.get(to.service)) !== nameOf(to);
    if (isUndoing || number !== this.#migratedIn)
      check(this.#findMigration() === undefined, 'migration', `${change} during a migration`);
    if (isUndoing || (request.do === 'rollback' && !acceptsRisk(request)))
      check(!this.#endangersData(from, to), 'data risk', change);
    if (release.failure !== undefined) return;
    check(nameOf(wanted.get(to.service)) === nameOf(to), 'definitions', `${change}, which nobody asked for`);
    for (const [service, condition] of Object.entries(request.do === 'deploy' ? (NEEDS[to.service] ?? {}) : {})) {
      const needed = nameOf(wanted.get(service as Service));
      const isMet = (condition === 'started' ? this.#started : this.#passed).has(needed);
      check(isMet, 'needs order', `${change} before ${needed} is ${condition}`);
    }
  }

  #checkSuccess({ before, isDisturbed, number, request, wanted }: Attempt): void {
    const { tasks, world } = this.getCluster();
    for (const service of SERVICES) {
      const [version, actual] = [wanted.get(service), nameOf(this.definitions.get(service))];
      const outcome = `release ${number} succeeded with ${actual}`;
      check(actual === nameOf(version), 'definitions', `${outcome} instead of ${nameOf(version)}`);
      if (version === undefined) continue;
      const starts = startsServices(request);
      if (service === 'migrate') {
        check(
          !starts || !wanted.has('web') || this.#passed.has(actual),
          'migration',
          `${outcome}, which has not succeeded`,
        );
        continue;
      }
      const count = world.core.view.apps.get(idOf(service))?.spec.instances;
      const expected = starts ? instancesOf(service) : 0;
      check(request.do === 'rollback' || count === expected, 'instance count', `${outcome}, at ${count} instances`);
      if (count === 0) continue;
      check(works(version, this.policy), 'broken release fails', outcome);
      if (isDisturbed || actual === nameOf(before.get(service))) continue;
      const isStable = ({ readySinceMs = world.elapsedMs }: Task) =>
        world.elapsedMs - readySinceMs >= STABLE_SECONDS * 1000;
      const stable = [...tasks].filter((task) => nameOf(task) === actual && isStable(task));
      check(stable.length >= instancesOf(service), 'broken release fails', `${outcome} before it was stable`);
    }
    this.#baseline = [this.definitions];
  }

  #checkFailure({ isDisturbed, number, request, wanted }: Attempt, release: Release): void {
    const { failure, rollbackFailure, state, steps } = release;
    const outcome = `release ${number} is ${state} (${failure?.reason})`;
    const kept = SERVICES.filter((service) => steps[idOf(service)]?.state === 'kept');
    const allWork = (versions: Versions) => [...versions.values()].every((one) => works(one, this.policy));
    const isPartial = request.do === 'rollback' && kept.length > 0;
    const canFail = request.do !== 'stop' && request.do !== 'deploy-stopped' && !allWork(wanted);
    check(isDisturbed || isPartial || canFail, 'good update succeeds', outcome);
    for (const service of kept)
      check(this.#mayKeep(service) && state === 'failed', 'data risk', `${outcome}, and keeps ${service}`);
    if (rollbackFailure !== undefined) {
      const isExcused = isDisturbed || !allWork(this.definitions);
      check(isExcused, 'good update succeeds', `${outcome}, and its rollback failed: ${rollbackFailure.reason}`);
      return;
    }
    const mustReturn = this.policy.onFailure === 'rollback' && isDeployment(request) && this.successes.length > 0;
    for (const service of state === 'rolled-back' || mustReturn ? SERVICES : []) {
      const actual = nameOf(this.definitions.get(service));
      const isRestored = this.#baseline.some((versions) => nameOf(versions.get(service)) === actual);
      // A release that builds on one whose data cannot go back returns to that one.
      const buildsOnRisk = this.#mayKeep(service) && this.attempts[1]?.state !== 'succeeded';
      const message = `${outcome}, and leaves ${actual} instead of ${nameOf(this.#baseline[0]?.get(service))}`;
      check(isRestored || kept.includes(service) || buildsOnRisk, 'rollback target', message);
    }
  }

  /** Whether anything was launched that could justify leaving the service on its new version. */
  #mayKeep(service: Service): boolean {
    const launched = [...this.#launched.values()];
    const isIrreversible = launched.some((one) => one.isIrreversible);
    const isUpgraded = (volume: string) => {
      const versions = [...launched, ...this.successes.flatMap(({ wanted }) => [...wanted.values()])];
      const images = new Set(versions.flatMap((one) => (volumeOf(one) === volume ? one.image : [])));
      return !this.policy.allowsRollback && images.size > 1;
    };
    if (service === 'db') return isIrreversible || isUpgraded('data') || isUpgraded('files');
    return service === 'web' || service === 'migrate' ? isIrreversible : service !== 'cache' && isUpgraded('files');
  }
}
