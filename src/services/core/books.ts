/** The complete in-memory state of the services core. Other modules read it through `ServicesView`. */

import { AppBook } from './app-book.js';
import type { EndedTask } from './ended-tasks.js';
import { appIdOf } from './instance-id.js';
import type { App, ArchiveEntry, Deployment, Group, Instance, Rollout, TaskFailure } from './model.js';
import { ProbedTasks } from './probed-tasks.js';
import type { AgentFacts } from './protocol.js';
import { obstacleAt, ReservationBook } from './reservation-book.js';
import { ServicePorts } from './service-ports.js';
import type { SeenReservation, ServicesView, UnusedOffer, Wait } from './view.js';

const NO_INSTANCES: ReadonlyMap<string, Instance> = new Map();

export class Books implements ServicesView {
  isLoaded = false;
  framework: { readonly id?: string | undefined; readonly isConnected: boolean } = { isConnected: false };
  readonly apps = new Map<string, App>();
  readonly groups = new Map<string, Group>();
  readonly archive = new Map<string, ArchiveEntry>();
  archiveStart: string | undefined;
  readonly deployments = new Map<string, Deployment>();
  readonly servicePorts = new ServicePorts();
  readonly reservations = new ReservationBook();
  readonly probed = new ProbedTasks();
  readonly agents = new Map<string, AgentFacts & { readonly awaySince?: number | undefined }>();
  /** Fault-domain region of the leading master. */
  region: string | undefined;
  /** The framework's principal. */
  principal: string | undefined;
  /** Number of instances that are launching (between ACCEPT and TASK_RUNNING). */
  underWay = 0;
  /** Time of the current core step. */
  monotonicMs = 0;
  unixMs = 0;
  readonly #books = new Map<string, AppBook>();
  #areRolesNew = false;
  readonly #roles = new Map<string, number>();
  /** Maps an app id to the id of the deployment that locks it. */
  readonly #locks = new Map<string, string>();

  book(appId: string): AppBook | undefined {
    return this.#books.get(appId);
  }

  /** Adds or updates an app. */
  setApp(app: App): AppBook {
    const { id } = app.spec;
    const before = this.apps.get(id);
    if (before?.spec.role !== app.spec.role) {
      if (before !== undefined) this.countRole(before.spec.role, -1);
      this.countRole(app.spec.role, 1);
    }
    this.apps.set(id, app);
    const known = this.#books.get(id);
    if (known === undefined) {
      const book = new AppBook(app);
      this.#books.set(id, book);
      return book;
    }
    known.app = app;
    known.revision++;
    return known;
  }

  removeApp(appId: string): void {
    const app = this.apps.get(appId);
    if (app !== undefined) this.countRole(app.spec.role, -1);
    this.apps.delete(appId);
    this.#books.delete(appId);
  }

  get areHealthKillsHeld(): boolean {
    return this.probed.isCutOff;
  }

  get isProberCutOff(): boolean {
    return this.probed.isCutOff && !this.probed.isConfinedToOneAgent;
  }

  /** The roles in use by any app, job or reservation. */
  get roles(): Iterable<string> {
    return this.#roles.keys();
  }

  /** Returns whether the set of roles has changed since the previous call. */
  haveRolesChanged(): boolean {
    const have = this.#areRolesNew;
    this.#areRolesNew = false;
    return have;
  }

  addDeployment(deployment: Deployment): void {
    this.deployments.set(deployment.id, deployment);
    for (const app of deployment.affectedApps) this.#locks.set(app, deployment.id);
  }

  removeDeployment({ id, affectedApps }: Deployment): void {
    this.deployments.delete(id);
    for (const app of affectedApps) if (this.#locks.get(app) === id) this.#locks.delete(app);
  }

  lockOf(appId: string): string | undefined {
    return this.#locks.get(appId);
  }

  instance(instanceId: string): Instance | undefined {
    return this.#books.get(appIdOf(instanceId))?.instances.get(instanceId);
  }

  instancesOf(appId: string): ReadonlyMap<string, Instance> {
    return this.#books.get(appId)?.instances ?? NO_INSTANCES;
  }

  hasReadyInstance(appId: string): boolean {
    const census = this.#books.get(appId)?.census;
    return census !== undefined && [...census.versions()].some((version) => census.of(version).ready.size > 0);
  }

  awaySinceOf(agentId: string): number | undefined {
    return this.agents.get(agentId)?.awaySince;
  }

  versionsOf(appId: string): readonly App[] {
    const book = this.#books.get(appId);
    return book === undefined ? [] : [book.app, ...book.older];
  }

  rolloutOf(appId: string): Rollout | undefined {
    return this.#books.get(appId)?.rollout;
  }

  lastFailureOf(appId: string): TaskFailure | undefined {
    return this.#books.get(appId)?.lastFailure;
  }

  endedTasksOf(appId: string): readonly EndedTask[] {
    return this.#books.get(appId)?.endedTasks ?? [];
  }

  reservationsOf(appId: string): readonly SeenReservation[] {
    return this.reservations
      .of(appId)
      .map((one) => ({ ...one, obstacle: obstacleAt(this.agents.get(one.place.agentId), this.unixMs) }));
  }

  waitOf(appId: string): Wait | undefined {
    const book = this.#books.get(appId);
    if (book === undefined) return undefined;
    let [count, since, delayLeftMs] = [0, Number.POSITIVE_INFINITY, 0];
    for (const version of book.census.versions())
      for (const { phaseSince } of book.census.of(version).waiting.values()) {
        count++;
        since = Math.min(since, phaseSince);
        delayLeftMs = Math.max(delayLeftMs, book.delays.leftMs(version, this.monotonicMs));
      }
    if (count === 0) return undefined;
    return { count, since, delayLeftMs, offers: book.offers.now };
  }

  unusedOffersOf(appId: string): readonly UnusedOffer[] {
    return this.#books.get(appId)?.offers.lastUnused ?? [];
  }

  revisionOf(appId: string): number {
    return this.#books.get(appId)?.revision ?? 0;
  }

  /** Adjusts the number of apps, jobs and reservations that use `role`. */
  countRole(role: string, change: 1 | -1): void {
    const before = this.#roles.get(role) ?? 0;
    const count = before + change;
    if (before === 0 || count === 0) this.#areRolesNew = true;
    if (count === 0) this.#roles.delete(role);
    else this.#roles.set(role, count);
  }
}
