/** Checks and splits documents without a cluster. This module loads the schemas and readers, so a command that only reads must not import it. */

import { parseDefinitionDocument } from '../formats/read-files.js';
import type { FieldPath } from '../spec/spec-errors.js';

export interface DocumentError {
  /** The document's index, followed by the keys and indexes that lead to the invalid value. */
  readonly path: FieldPath;
  readonly message: string;
}

/** Returns every error that can be found without a cluster, for documents with and without `kind`. */
export function checkDocuments(values: readonly unknown[]): readonly DocumentError[] {
  return parseDefinitionDocument(values, () => undefined).errors.map(({ at, why }) => ({ path: at, message: why }));
}

/** Converts a project to separate apps and jobs, for a cluster without releases. */
export async function splitProject(value: Readonly<Record<string, unknown>>) {
  return (await import('../compat/split-project.js')).splitProject(value);
}
