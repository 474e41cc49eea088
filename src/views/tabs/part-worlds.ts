/**
 * Pool of cluster models for users who may see only part of the cluster. Users with the same visibility share one
 * model, which lives until the last of them leaves. The factory is injected, so this file knows nothing about masters
 * or permissions.
 */
import type { TabWorld } from './live-part.js';

export interface PartWorld {
  readonly world: TabWorld;
  /** Retries the connection to the leader immediately. */
  retry(): void;
  end(): void;
}

interface OpenWorld extends PartWorld {
  /** IDs of the viewers that share this model. */
  readonly lookers: Set<number>;
}

export class PartWorlds {
  readonly #bySight = new Map<string, OpenWorld>();
  readonly #byLooker = new Map<number, string>();

  /** `create` builds a model. `askFor` returns the viewer whose credentials it should use, or undefined if all left. */
  constructor(private readonly create: (askFor: () => number | undefined) => PartWorld) {}

  get models(): Iterable<TabWorld['model']> {
    return Array.from(this.#bySight.values(), ({ world }) => world.model);
  }

  enter(looker: number, sight: string): PartWorld {
    const open = this.#bySight.get(sight) ?? this.#open(sight, looker);
    open.lookers.add(looker);
    this.#byLooker.set(looker, sight);
    return open;
  }

  of(looker: number): PartWorld | undefined {
    return this.#bySight.get(this.#byLooker.get(looker) ?? '');
  }

  leave(looker: number): void {
    const sight = this.#byLooker.get(looker) ?? '';
    const open = this.#bySight.get(sight);
    this.#byLooker.delete(looker);
    open?.lookers.delete(looker);
    if (open === undefined || open.lookers.size > 0) return;
    this.#bySight.delete(sight);
    open.end();
  }

  /**
   * Creates the model for a visibility scope. Registers the viewer `first` beforehand, as `create` connects at once.
   */
  #open(sight: string, first: number): OpenWorld {
    const lookers = new Set([first]);
    const open = { lookers, ...this.create(() => lookers.values().next().value) };
    this.#bySight.set(sight, open);
    return open;
  }
}
