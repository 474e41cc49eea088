/**
 * Validation errors of a definition, with their field paths. Marathon clients read them as `{message, details: [{path,
 * errors}]}`.
 */

export type FieldPath = readonly (string | number)[];

export interface FieldError {
  readonly at: FieldPath;
  readonly why: string;
  /** The message for a native document, if `why` names keys of Marathon or Metronome. */
  readonly native?: string | undefined;
}

export class SpecErrors {
  /** `kind` is 'type' for a schema mismatch and 'rule' for a failed semantic check. */
  constructor(
    readonly kind: 'type' | 'rule',
    readonly errors: readonly FieldError[],
  ) {}

  /** Marathon's top-level message for this kind of error. */
  get message(): string {
    return this.kind === 'type' ? 'Invalid JSON' : 'Object is not valid';
  }

  get details(): readonly { readonly path: string; readonly errors: readonly string[] }[] {
    const errorsAt = new Map<string, string[]>();
    for (const { at, why } of this.errors) {
      const path = pathOf(at);
      const errors = errorsAt.get(path);
      if (errors === undefined) errorsAt.set(path, [why]);
      else errors.push(why);
    }
    return [...errorsAt].map(([path, errors]) => ({ path, errors }));
  }
}

export function isSpecErrors(value: unknown): value is SpecErrors {
  return value instanceof SpecErrors;
}

/** Formats a field path such as `/healthChecks(0)/path`. The root is `/`. */
function pathOf(at: FieldPath): string {
  return at.length === 0 ? '/' : at.map((step) => (typeof step === 'number' ? `(${step})` : `/${step}`)).join('');
}
