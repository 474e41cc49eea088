/** Rule 1: the *place* of a task that has failed or was killed is kept for its replacement. */
import type { AgentState, FrameworkRoleClient } from '../allocator/allocator-state.js';
import type { Ledger } from '../allocator/ledger.js';
import { addScalars } from '../allocator/quantities.js';
import { isClaimable } from '../claims/piece.js';
import { Resources } from '../resources/resources.js';
import { intersect, Keep, type Keeps } from './keeps.js';
import { STANDARD_SCALARS, type Tenant } from './tenant.js';
import type { Loss, SharedTask } from './types.js';

/** The most agents on which one review expires places and retries their offers. */
const MAX_REVIEWED = 1000;

interface Place {
  readonly vacancy: Vacancy;
  readonly loss: Loss;
  readonly resources: Resources;
  readonly untilMs: number;
  /** Whether it counts as use. It does not once its agent has been deactivated. */
  isCounted: boolean;
}

/** The places of one client on one agent. */
class Vacancy extends Keep {
  readonly places = new Set<Place>();
  /**
   * How much less the client uses here than before. Another task that borrows a place lowers it until that task ends, so
   * a framework never gains more than it had.
   */
  room = Resources.empty;

  get sumOfPlaces(): Resources {
    return Resources.sum(Array.from(this.places, ({ resources }) => resources));
  }
}

export class Places {
  /** Least recently reviewed first. */
  readonly #vacancies = new Set<Vacancy>();
  readonly #byName = new Map<Tenant, Map<string, Set<Place>>>();

  constructor(
    private readonly ledger: Ledger,
    private readonly keeps: Keeps,
    /** Called for a lost task that is not replaced yet, when its place no longer serves it. */
    private readonly onUnplaced: (client: FrameworkRoleClient, loss: Loss) => void,
  ) {}

  /** Keeps the task's place until `kept.untilMs`, if that is defined. */
  onTaskEnded(agent: AgentState, tenant: Tenant, task: SharedTask, kept?: Pick<Place, 'loss' | 'untilMs'>): void {
    let vacancy = this.#find(agent, tenant);
    const client = (vacancy ?? kept) === undefined ? undefined : this.ledger.findClient(task.frameworkId, tenant.role);
    if (client === undefined) return;
    const resources = task.resources.unallocated().filter((entry) => isClaimable(client, entry));
    if (vacancy === undefined) {
      vacancy = new Vacancy(agent, client, tenant, 'place');
      this.#vacancies.add(vacancy);
      this.keeps.add(vacancy);
    }
    vacancy.room = vacancy.room.add(resources);
    if (kept !== undefined) {
      const place = { ...kept, vacancy, resources, isCounted: true };
      const names = this.#byName.get(tenant) ?? new Map<string, Set<Place>>();
      this.#byName.set(tenant, names.set(task.name, (names.get(task.name) ?? new Set<Place>()).add(place)));
      vacancy.places.add(place);
      tenant.losses.placed.add(kept.loss);
      addScalars(tenant.vacated, this.ledger.names, resources, 1);
      if (!agent.active) this.#abandon(place);
    }
    this.#update(vacancy);
  }

  /**
   * Ends the place that the task replaces: one of its name, preferably on its agent, or one of its size there. Returns
   * the lost task of that place, or of one that the task borrows.
   */
  onTaskAdded(agent: AgentState, tenant: Tenant, { name, resources }: SharedTask): Loss | undefined {
    const names = this.#byName.get(tenant);
    if (names === undefined) return undefined;
    const here = this.#find(agent, tenant);
    const local = [...(here?.places ?? [])];
    const hasSize = (place: Place) =>
      STANDARD_SCALARS.every((scalar) => place.resources.scalarMilli(scalar) === resources.scalarMilli(scalar));
    const [named] = names.get(name) ?? [];
    const place = local.find((one) => one.loss.name === name) ?? named ?? local.find(hasSize);
    if (place !== undefined) this.#remove(place, place.vacancy !== here);
    if (here !== undefined && this.#vacancies.has(here)) {
      here.room = here.room.subtract(resources.unallocated());
      this.#update(here);
    }
    return (place ?? local.find(({ loss }) => tenant.losses.placed.has(loss)))?.loss;
  }

  /** Lets the agent's lost tasks be replaced elsewhere. Their places remain, in case it is activated again. */
  onAgentDeactivated(agent: AgentState): void {
    for (const keep of this.keeps.byAgent.get(agent) ?? [])
      if (keep instanceof Vacancy) for (const place of keep.places) this.#abandon(place);
  }

  review(nowMs: number): void {
    let left = Math.min(MAX_REVIEWED, this.#vacancies.size);
    for (const vacancy of this.#vacancies) {
      if (left-- === 0) break;
      this.#vacancies.delete(vacancy);
      this.#vacancies.add(vacancy);
      for (const place of vacancy.places) if (place.untilMs <= nowMs) this.#expire(place);
      this.keeps.touch(vacancy.agent);
    }
  }

  /** Ends all places of a keep. */
  drop(keep: Keep): void {
    if (keep instanceof Vacancy) for (const place of keep.places) this.#expire(place);
  }

  #find(agent: AgentState, tenant: Tenant): Vacancy | undefined {
    return this.keeps.byAgent
      .get(agent)
      ?.find((keep): keep is Vacancy => keep instanceof Vacancy && keep.tenant === tenant);
  }

  #expire(place: Place): void {
    this.#abandon(place);
    this.#remove(place, true);
  }

  #abandon(place: Place): void {
    const { client, tenant } = place.vacancy;
    this.#uncount(place);
    if (tenant.losses.placed.delete(place.loss)) this.onUnplaced(client, place.loss);
  }

  #uncount(place: Place): void {
    if (place.isCounted) addScalars(place.vacancy.tenant.vacated, this.ledger.names, place.resources, -1);
    place.isCounted = false;
  }

  #remove(place: Place, isUnused: boolean): void {
    const { vacancy } = place;
    const { name } = place.loss;
    const { tenant } = vacancy;
    const names = this.#byName.get(tenant);
    names?.get(name)?.delete(place);
    if (names?.get(name)?.size === 0) names.delete(name);
    if (names?.size === 0) this.#byName.delete(tenant);
    this.#uncount(place);
    vacancy.places.delete(place);
    // Room that a borrower has used already must not be taken from the other places again.
    if (isUnused) vacancy.room = intersect(vacancy.room, vacancy.sumOfPlaces);
    if (vacancy.places.size > 0) this.#update(vacancy);
    else if (this.#vacancies.delete(vacancy)) this.keeps.remove(vacancy);
  }

  #update(vacancy: Vacancy): void {
    vacancy.wanted = intersect(vacancy.sumOfPlaces, vacancy.room);
    this.keeps.touch(vacancy.agent);
  }
}
