/**
 * Resource sums that stay exact under repeated addition and subtraction. Values are stored as integer thousandths, the
 * precision of Mesos scalars. Pure.
 */
import type * as api from '../../wire/gen/mesoctl-api.js';
import type { Amounts } from '../fields/amounts.js';

const SCALE = 1000;
const NAMES = ['cpus', 'gpus', 'mem_mb', 'disk_mb'] as const satisfies readonly (keyof Amounts)[];

export class AmountSum {
  readonly #thousandths: Record<keyof Amounts, number> = { cpus: 0, gpus: 0, mem_mb: 0, disk_mb: 0 };

  add(amounts: api.Amounts | undefined, sign: 1 | -1): void {
    if (amounts !== undefined)
      for (const name of NAMES) this.#thousandths[name] += sign * Math.round((amounts[name] ?? 0) * SCALE);
  }

  /** Returns, per resource, the larger of this sum and the sum of `parts`, so that a total is never below its usage. */
  atLeast(...parts: readonly AmountSum[]): AmountSum {
    return this.#with((name) => Math.max(this.#thousandths[name], sumOf(parts, name)));
  }

  without(...parts: readonly AmountSum[]): AmountSum {
    return this.#with((name) => this.#thousandths[name] - sumOf(parts, name));
  }

  toAmounts(): Amounts {
    const { cpus, gpus, mem_mb, disk_mb } = this.#thousandths;
    return { cpus: cpus / SCALE, gpus: gpus / SCALE, mem_mb: mem_mb / SCALE, disk_mb: disk_mb / SCALE };
  }

  static partsOf(sum: AmountSum, name: keyof Amounts): number {
    return sum.#thousandths[name];
  }

  #with(value: (name: keyof Amounts) => number): AmountSum {
    const made = new AmountSum();
    for (const name of NAMES) made.#thousandths[name] = value(name);
    return made;
  }
}

function sumOf(sums: readonly AmountSum[], name: keyof Amounts): number {
  return sums.reduce((total, sum) => total + AmountSum.partsOf(sum, name), 0);
}
