/**
 * Computes the allocated resources that were idle in every recent sample. Newly allocated or recently used resources
 * are therefore not oversubscribed for some minutes.
 */
import type { Amounts } from './tenants.js';

/** Number of consecutive samples in which a resource must be idle to become revocable. */
export const LOOKS = 20;
/** Fraction of the agent's capacity that is held back from oversubscription. */
const HEADROOM = 0.1;
/** Estimates are rounded down to these steps to limit the updates sent to the master. */
const CPU_STEP = 0.5;
const MEM_STEP_MB = 64;

export const NOTHING: Amounts = { cpus: 0, memMb: 0 };

export interface Use {
  /** The agent's non-revocable total. */
  readonly capacity: Amounts;
  /** The non-revocable resources allocated to tasks. */
  readonly promised: Amounts;
  /** The measured usage of all processes on the host. */
  readonly inUse: Amounts;
  /** The part of `inUse` that revocable tasks cause. */
  readonly inUseOnLoan: Amounts;
}

export function unusedOf({ capacity, inUse, inUseOnLoan, promised }: Use): Amounts {
  const rest = (name: keyof Amounts) =>
    promised[name] - Math.max(0, inUse[name] - inUseOnLoan[name]) - HEADROOM * capacity[name];
  return { cpus: Math.max(0, rest('cpus')), memMb: Math.max(0, rest('memMb')) };
}

export class Unused {
  readonly #looks: Amounts[] = [];

  add(unused: Amounts): void {
    this.#looks.push(unused);
    if (this.#looks.length > LOOKS) this.#looks.shift();
  }

  /** The minimum over the sample window, or zero until the window is full. */
  get always(): Amounts {
    if (this.#looks.length < LOOKS) return NOTHING;
    const least = (name: keyof Amounts, step: number) =>
      Math.floor(Math.min(...this.#looks.map((look) => look[name])) / step) * step;
    return { cpus: least('cpus', CPU_STEP), memMb: least('memMb', MEM_STEP_MB) };
  }
}
