/**
 * What an operator expects, without any knowledge of rollouts: the definition of each app, the releases that were healthy, and whether the
 * constraints leave enough capacity.
 */
import { type Definition, isSameRelease, type Release } from './definitions.js';
import { AGENTS, type AgentName, type AppName, type Policy } from './scenario.js';

export type Definitions = ReadonlyMap<AppName, Definition>;

interface HealthyRelease {
  readonly release: Release;
  /**
   * True if its deployment and its stability period finished. Otherwise all its instances were ready at some moment, and a rollback may or may
   * not choose it.
   */
  readonly isCertain: boolean;
}

export class ReferenceModel {
  readonly definitions = new Map<AppName, Definition>();
  /** The definitions after each request that changed any, with the version in its response. Newest first. */
  readonly history: { readonly version: string; readonly definitions: Definitions }[] = [];
  /** The apps that a default rollback has restored, until they get another release. `app rollback` leaves them unchanged. */
  readonly restoredByDefault = new Set<AppName>();
  /** The healthy releases of each app, newest first. */
  readonly #healthy = new Map<AppName, readonly HealthyRelease[]>();

  define(app: AppName, definition: Definition | undefined): void {
    const before = this.definitions.get(app);
    if (!(before && definition && isSameRelease(before.release, definition.release)))
      this.restoredByDefault.delete(app);
    if (definition !== undefined) this.definitions.set(app, definition);
    else {
      this.definitions.delete(app);
      this.#healthy.delete(app);
    }
  }

  sawHealthy(app: AppName, release: Release, isCertain: boolean): void {
    const known = this.#healthy.get(app) ?? [];
    const [newest] = known;
    if (newest !== undefined && isSameRelease(newest.release, release) && (newest.isCertain || !isCertain)) return;
    this.#healthy.set(app, [{ release, isCertain }, ...known]);
  }

  /**
   * Returns the releases that a rollback may reach: the last certainly healthy one, which comes last, and any that may have been healthy since.
   * Returns undefined if none was certainly healthy.
   */
  rollbackTargets(app: AppName, except?: Release): readonly Release[] | undefined {
    const known = (this.#healthy.get(app) ?? []).filter(({ release }) => !(except && isSameRelease(release, except)));
    const last = known.findIndex(({ isCertain }) => isCertain);
    return last === -1 ? undefined : known.slice(0, last + 1).map(({ release }) => release);
  }
}

export function minimumReady({ minimumHealthCapacity }: Policy, { instances }: Definition): number {
  return Math.ceil(instances * minimumHealthCapacity);
}

/** Whether that many instances certainly fit on the usable agents. The small agent does not count, because another app may occupy it. */
export function hasCapacity({ placement }: Policy, instances: number, usable: readonly AgentName[]): boolean {
  const large = usable.filter((name) => AGENTS[name].size === 'large');
  const racks = new Set(large.map((name) => AGENTS[name].rack)).size;
  if (placement === 'unique') return instances <= large.length;
  if (placement === 'two-per-rack') return instances <= 2 * racks;
  return instances === 0 || racks >= (placement === 'two-racks' ? 2 : 1);
}

/** Returns the constraint that tasks of one configuration on these agents break, or undefined. */
export function brokenConstraint({ placement }: Policy, agents: readonly AgentName[]): string | undefined {
  if (placement === 'unique' && new Set(agents).size < agents.length) return 'hostname UNIQUE';
  const racks = agents.map((name) => AGENTS[name].rack);
  const isCrowded = racks.some((rack) => racks.filter((other) => other === rack).length > 2);
  if (placement === 'two-per-rack' && isCrowded) return 'rack MAX_PER 2';
  return placement === 'two-racks' && racks.includes('r3') ? 'rack LIKE r[12]' : undefined;
}

export type Invariant =
  | 'minimum capacity'
  | 'canary'
  | 'rollback target'
  | 'instance count'
  | 'good update succeeds'
  | 'definitions'
  | 'conflicts'
  | 'constraints'
  | 'stop before start'
  | 'launch timeout'
  | 'job timeout'
  | 'secrets'
  | 'convergence'
  | 'migration'
  | 'needs order'
  | 'release ends'
  | 'broken release fails'
  | 'data risk'
  | 'digests'
  | 'volumes'
  | 'verdicts'
  | 'reports';

export class Violation extends Error {
  override readonly name = 'Violation';

  constructor(
    readonly invariant: Invariant,
    message: string,
  ) {
    super(message);
  }
}
