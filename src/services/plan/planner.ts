/** Compares the documents of a request with the cluster. The scheduler and the client for older schedulers both use it. Pure. */
import { MesoError } from '../../base/error.js';
import { invalidFieldsError } from '../api/invalid-fields.js';
import { measureJson } from '../spec/rules/definition-size.js';
import { cycleMessage, parentsFirst, unknownParentMessage } from '../spec/rules/dependency-graph.js';
import { type FieldError, type FieldPath, isSpecErrors } from '../spec/spec-errors.js';
import type { SpecWarning } from '../spec/warnings.js';
import { planApp } from './plan-app.js';
import { planJob } from './plan-job.js';
import type { PlannedApp, PlannedJob, PlannedObject, PlanState } from './plan-state.js';
import { type Definition, readDocument } from './read-documents.js';

export interface Plan {
  /** The apps in the order of the request, then the jobs with parents before their children. */
  readonly objects: readonly PlannedObject[];
  readonly warnings: readonly SpecWarning[];
}

/**
 * Size limit of a document, in the units of `JsonSize.work`. It is below that of a request, because a document is read
 * several times.
 */
const MAX_DOCUMENT_WORK = 100_000;

/** Builds a plan one definition at a time, so that the scheduler can yield between them. */
export class Planner {
  readonly #state: PlanState;
  readonly #apps = new Map<string, PlannedApp>();
  readonly #jobs = new Map<string, PlannedJob>();
  readonly #errors: (readonly FieldError[])[] = [];
  readonly #warnings: (readonly SpecWarning[])[] = [];

  constructor(state: PlanState) {
    this.#state = state;
  }

  /** Adds the document that the request has at the path `at`. */
  add(document: object, at: FieldPath): void {
    for (const definition of this.read(document, at)) this.plan(definition);
  }

  /** Parses a document into definitions without planning them. Pass each to `plan`; `add` does both steps. */
  read(document: object, at: FieldPath): readonly Definition[] {
    if (isTooLarge(document)) {
      const why =
        'the document is too large to process at once: send the apps of a group as separate documents, or shorten its lists';
      this.#errors.push([{ at, why }]);
      return [];
    }
    const { definitions, errors, warnings } = readDocument(document, at);
    this.#errors.push(errors);
    this.#warnings.push(warnings);
    return errors.length === 0 ? definitions : [];
  }

  /** Adds errors that the caller has found, so that `finish` reports them with the others. */
  fail(errors: readonly FieldError[]): void {
    this.#errors.push(errors);
  }

  /**
   * Returns the plan. Throws BAD_INPUT with every error of the documents, or REFUSED if an object does not have the
   * version `ifVersion`.
   */
  finish(ifVersion?: string | null): Plan {
    const jobs = this.#errors.some((errors) => errors.length > 0) ? [] : this.#orderJobs();
    const errors = this.#errors.flat();
    if (errors.length > 0) throw invalidFieldsError(errors);
    const objects = [...this.#apps.values(), ...jobs];
    for (const { before, kind, spec } of objects) requireVersion(kind, spec.id, before?.version, ifVersion);
    return { objects, warnings: this.#warnings.flat() };
  }

  plan(definition: Definition): void {
    const { at, id, kind } = definition;
    const planned = kind === 'app' ? planApp(definition, this.#state) : planJob(definition, this.#state);
    if (isSpecErrors(planned)) this.#errors.push(planned.errors.map((one) => ({ ...one, at: [...at, ...one.at] })));
    else if ((kind === 'app' ? this.#apps : this.#jobs).has(id))
      this.#errors.push([{ at, why: `${kind} ${nameOf(id)} is defined twice` }]);
    else if (planned.kind === 'app') this.#apps.set(id, planned);
    else this.#jobs.set(id, planned);
  }

  /** Validates the resulting graph of jobs. In the returned order, no intermediate graph has an unknown parent or a cycle. */
  #orderJobs(): readonly PlannedJob[] {
    const specOf = (id: string) => (this.#jobs.get(id) ?? this.#state.job(id))?.spec;
    const { cycle, order } = parentsFirst(this.#jobs.keys(), (id) => specOf(id)?.dependencies);
    const inCycle = cycle?.find((id) => this.#jobs.has(id));
    for (const { before, definition, spec } of this.#jobs.values()) {
      const key = ['dependencies', 'parents'].find((one) => one in (definition.written as object)) ?? 'after';
      const at = [...definition.at, key];
      // Check only newly added parents, because an existing parent may be hidden from this account.
      const unknown = spec.dependencies?.filter((id) => !specOf(id) && !before?.spec.dependencies?.includes(id)) ?? [];
      const messages = unknown.map(unknownParentMessage);
      if (cycle !== undefined && inCycle === spec.id) messages.push(cycleMessage(cycle));
      this.#errors.push(messages.map((why) => ({ at, why: `${spec.id}: ${why}` })));
    }
    return order.flatMap((id) => this.#jobs.get(id) ?? []);
  }
}

export function isTooLarge(document: object): boolean {
  return measureJson(document).work > MAX_DOCUMENT_WORK;
}

/** Returns the name of an app or job in the native API. */
export function nameOf(id: string): string {
  return id.replace(/^\//, '');
}

/** Enforces `if_version`, which is null for an object that must not exist. Throws REFUSED. */
export function requireVersion(
  kind: string,
  id: string,
  current: string | undefined,
  expected: string | null | undefined,
): void {
  if (expected === undefined || expected === (current ?? null)) return;
  const name = nameOf(id);
  const details = { reason: expected === null ? 'exists' : 'version-mismatch', kind, name, version: current };
  if (expected === null) throw new MesoError('REFUSED', `${kind} "${name}" already exists`, { details });
  const cause = current === undefined ? 'does not exist' : `was modified concurrently and has version ${current}`;
  throw new MesoError('REFUSED', `${kind} "${name}" ${cause}; no change was applied`, {
    details,
    suggestions: ['read it again, and repeat the change'],
  });
}
