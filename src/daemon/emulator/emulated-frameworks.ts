/** The frameworks of an emulation. They take turns with their offers whenever the workload has room. */
import { EmulatedFramework, type EmulatedFrameworkOptions } from './emulated-framework.js';
import type { HeldTasks } from './task-book.js';

export interface EmulatedFrameworksOptions
  extends Omit<EmulatedFrameworkOptions, 'name' | 'onChance' | 'onOffers' | 'roles'> {
  readonly count: number;
  /** Of each; default: `nameOf`. */
  readonly name?: ((at: number) => string) | undefined;
  /** Of each; default: its name. */
  readonly roles?: readonly string[] | undefined;
  readonly onOffers?: EmulatedFrameworkOptions['onOffers'] | undefined;
  /** A master has ended a subscription for good, or finds a task invalid. */
  onFailed(error: unknown): void;
}

/** How often a rate is looked at. */
const PACE_MS = 5;
const ASK_EVERY_MS = 1_000;

export function nameOf(at: number): string {
  return `emulated-${at + 1}`;
}

export class EmulatedFrameworks {
  readonly #options: EmulatedFrameworksOptions;
  readonly #frameworks: readonly EmulatedFramework[];
  /** Those that may have offers, in the order of their turns. */
  readonly #hopeful = new Set<EmulatedFramework>();
  readonly #timers: readonly (NodeJS.Timeout | undefined)[];
  #turn: NodeJS.Immediate | undefined;
  #isClosed = false;

  constructor(options: EmulatedFrameworksOptions) {
    this.#options = options;
    this.#frameworks = Array.from({ length: options.count }, (_, at) => {
      const name = (options.name ?? nameOf)(at);
      const framework: EmulatedFramework = new EmulatedFramework({
        ...options,
        name,
        roles: options.roles ?? [name],
        onChance: () => this.#launchSoon(),
        onOffers: (leaderId) => {
          this.#hopeful.add(framework);
          options.onOffers?.(leaderId);
        },
      });
      framework.ended.catch(options.onFailed);
      return framework;
    });
    const ask = () => {
      for (const framework of this.#frameworks) framework.askAboutLaunches();
    };
    const isPaced = options.workload.options.rate !== undefined;
    this.#timers = [setInterval(ask, ASK_EVERY_MS), isPaced ? setInterval(() => this.#launch(), PACE_MS) : undefined];
  }

  /** With another leader than this one. */
  countSubscribed(formerId?: string): number {
    return this.#frameworks.filter(({ leaderId }) => leaderId !== undefined && leaderId !== formerId).length;
  }

  /** `held`: by the name of their framework. */
  audit(held: ReadonlyMap<string, HeldTasks>): void {
    for (const framework of this.#frameworks) framework.audit(held);
  }

  async close(how: { readonly leaves: boolean }): Promise<void> {
    for (const timer of this.#timers) clearInterval(timer);
    this.#isClosed = true;
    await Promise.all(this.#frameworks.map((framework) => framework.close(how)));
  }

  #launchSoon(): void {
    this.#turn ??= setImmediate(() => {
      this.#turn = undefined;
      this.#launch();
    });
  }

  #launch(): void {
    const { clock, workload } = this.#options;
    if (this.#isClosed) return;
    const nowMs = clock.now().monotonicMs;
    // Who is added again comes again, after all others.
    for (const framework of this.#hopeful) {
      if (!workload.hasRoom(nowMs)) return;
      this.#hopeful.delete(framework);
      if (framework.answerOffer(nowMs)) this.#hopeful.add(framework);
    }
  }
}
