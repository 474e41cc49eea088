/** Collects errors, warnings and notes by their path in the merged Compose file, so that one run reports all of them. Pure. */
import type { z } from 'zod';
import { MesoError } from '../base/error.js';
import { parseWithSchema } from '../services/spec/schemas/schema.js';
import type { FieldError, FieldPath } from '../services/spec/spec-errors.js';
import type { Origin } from './yaml-values.js';

/** Limit on the total size of a project's interpolated values: twice the maximum size of a scheduler request. */
const MAX_TOTAL_MIB = 32;
/** The limit for pasted text, whose conversion blocks the thread that serves all browsers. */
const MAX_PASTED_MIB = 2;
/** The work allowed for pasted text, in values, ports, routes and messages. Each takes some tens of microseconds. */
const MAX_PASTED_ITEMS = 20_000;

export interface Diagnostic extends FieldError {
  /** The severity. `note` marks a harmless difference from Docker's behavior. */
  readonly level: 'error' | 'warning' | 'note';
  /** The position in the source, for a diagnostic that was reported before the files were merged. */
  readonly origin?: Origin | undefined;
}

const budgetOf = (maxMib: number, items = Number.POSITIVE_INFINITY) => ({ maxMib, chars: maxMib * 2 ** 20, items });

export class Diagnostics {
  constructor(
    readonly path: FieldPath = [],
    readonly all: Diagnostic[] = [],
    private readonly budget = budgetOf(MAX_TOTAL_MIB),
    private readonly origin?: Origin,
  ) {}

  static forPastedText(): Diagnostics {
    return new Diagnostics([], [], budgetOf(MAX_PASTED_MIB, MAX_PASTED_ITEMS));
  }

  /** Returns a collector that shares this one's diagnostics, with `path` appended to the current path. */
  at(...path: FieldPath): Diagnostics {
    return new Diagnostics([...this.path, ...path], this.all, this.budget, this.origin);
  }

  /** Returns a collector that shares this one's diagnostics, and reports them at the source position `origin`. */
  from(origin: Origin): Diagnostics {
    return new Diagnostics(this.path, this.all, this.budget, origin);
  }

  readonly fail = (why: string) => this.#add('error', why);
  readonly warn = (why: string) => this.#add('warning', why);
  readonly note = (why: string) => this.#add('note', why);

  /**
   * Adds the value's length to the project's total, and returns the value. Beyond the limit, reports one error and
   * returns empty strings. This bounds the growth from nested variables.
   */
  readonly limit = (value: string): string => {
    if (this.budget.chars < 0) return '';
    this.budget.chars -= value.length;
    if (this.budget.chars >= 0) return value;
    // The error has no path, because errors at the path of a disabled service are dropped.
    const why = `the project's values exceed ${this.budget.maxMib} MiB in total after interpolation: shorten its variables, or use them less often`;
    this.all.push({ level: 'error', at: [], why });
    return '';
  };

  /** Charges the budget for work that is about to be done. Throws BAD_INPUT at once if the budget is exhausted. */
  readonly spend = (items: number): void => {
    this.budget.items -= items;
    if (this.budget.items < 0)
      throw new MesoError(
        'BAD_INPUT',
        `The project is too large for the web UI: with "extends", env files, port ranges and routes expanded, it has more than ${MAX_PASTED_ITEMS} values. Use: mesoctl project deploy`,
      );
  };

  #add(level: Diagnostic['level'], why: string): undefined {
    this.spend(1);
    this.all.push({ level, at: this.path, why, origin: this.origin });
  }
}

/** Returns the parsed value, or reports its errors. */
export function readValue<T>(schema: z.ZodType<T>, value: unknown, report: Diagnostics): T | undefined {
  const read = parseWithSchema(
    schema.transform((data) => ({ data })),
    value,
  );
  if ('data' in read) return read.data;
  for (const { at, why } of read) report.at(...at).fail(why);
  return undefined;
}
