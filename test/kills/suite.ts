/** Rounds on one cluster, and which points they hit. A round that fails ends its cluster: the next one has a new one. */
import { isLong } from '../harness/long.js';
import { CELLS, drawPlan } from './plan.js';
import { mustForgetAll, runRound } from './round.js';
import { Site } from './site.js';

/** Together on one agent: more would mostly wait for it to come back. */
export const ROUND = 40;
/** The number of sequences in the long form. */
export const LONG_SEQUENCES = 500;
const MOST_MORE = 6 * ROUND;

/** Returns the words by which a test title names the round of the sequences from `from` up to, but excluding, `to`. */
export function nameOfRound(from: number, to: number): string {
  return `sequences ${from} to ${to - 1}`;
}

export class Suite {
  readonly #seed: number;
  readonly #hits = new Map<string, number>();
  #site: Site | undefined;

  constructor(seed: number) {
    this.#seed = seed;
  }

  /** Sequences `from` to `to`, the latter left out. Returns for people what happened. */
  async round(from: number, to: number): Promise<string> {
    this.#site ??= await Site.open();
    const plans = Array.from({ length: to - from }, (_, at) => drawPlan(this.#seed, from + at));
    try {
      const hits = await runRound(this.#site, new Map(plans.map((plan, at) => [`${from + at}`, plan])));
      for (const hit of hits) this.#hits.set(hit, (this.#hits.get(hit) ?? 0) + 1);
      return `${hits.length} of ${plans.flatMap(({ blows }) => blows).length} kills hit their point`;
    } catch (cause) {
      await this.stop();
      const command = isLong ? 'npm run test:long -- kills' : 'npm run test:system -- kills';
      // The extra rounds of `meetAll` have no test of their own.
      const filter = isLong && from < LONG_SEQUENCES ? ` -t '${nameOfRound(from, to)}'` : '';
      throw new Error(`The round failed. To repeat it: MESOCTL_SEED=${this.#seed} ${command}${filter}`, { cause });
    }
  }

  async forgetAll(): Promise<undefined> {
    if (this.#site !== undefined) await mustForgetAll(this.#site);
  }

  /**
   * Throws when somebody was never killed at one of the points. A victim may be dead already at each of its points, by another sequence:
   * some rounds more, from sequence `from` on, give it further ones.
   */
  async meetAll(from: number): Promise<string> {
    const names = CELLS.map(({ kind, point, victim }) => `${kind} ${point} ${victim}`);
    const missed = () => names.filter((name) => !this.#hits.has(name));
    let next = from;
    for (; missed().length > 0 && next < from + MOST_MORE; next += ROUND) await this.round(next, next + ROUND);
    if (missed().length > 0) throw new Error(`nobody was killed at ${missed().length} points: ${missed().join('; ')}`);
    const least = Math.min(...this.#hits.values());
    const more = next === from ? '' : `, after ${next - from} more sequences`;
    return `${names.length} points, each at least ${least} times${more}`;
  }

  async stop(): Promise<void> {
    const site = this.#site;
    this.#site = undefined;
    await site?.close();
  }
}
