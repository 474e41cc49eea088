/** Validates the documents of a request as far as that is possible without the cluster. Pure. */

import { valueAt } from '../formats/native/draft-builder.js';
import { scalarTextOf } from '../formats/native/parse-document.js';
import { type AppOrJobDefinition, parseDefinitionDocument } from '../formats/read-files.js';
import type { FieldError, FieldPath } from '../spec/spec-errors.js';
import { prefixWarningPaths, type SpecWarning } from '../spec/warnings.js';

/** An app, pod or job of a request. `at` is its path in the request, and `id` its stored id. */
export type Definition = AppOrJobDefinition & {
  /** The definition as written in the request. */
  readonly written: unknown;
};

export interface ReadDocument {
  readonly definitions: readonly Definition[];
  readonly errors: readonly FieldError[];
  readonly warnings: readonly SpecWarning[];
}

/** Reads the document at the path `at` of a request. A group in the older format has several definitions. */
export function readDocument(document: object, at: FieldPath): ReadDocument {
  const { definitions, errors, projects, warnings } = parseDefinitionDocument(document, (path) =>
    scalarTextOf(valueAt(document, path)),
  );
  const misplaced = projects.map((path) => ({ at: path, why: 'a project must be the only document of its request' }));
  return {
    definitions: definitions.map((one) => ({ ...one, at: [...at, ...one.at], written: valueAt(document, one.at) })),
    errors: prefixWarningPaths(at, [...misplaced, ...errors]),
    warnings: prefixWarningPaths(at, warnings),
  };
}
