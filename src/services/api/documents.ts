/** The documents that define projects, apps, pods and jobs. This module loads the schemas and readers, so a command that only reads must not import it. */

import { parseDefinitionDocument } from '../spec/files/read-files.js';
import type { NativeDocument } from '../spec/native/document-schema.js';
import type { FieldPath } from '../spec/spec-errors.js';

export { volumeNameOfPath } from '../spec/apps/short-forms.js';
export { type BuildTarget, findBuilds, isRemoteContext, readBuildKeys, withBuiltImage } from '../spec/native/builds.js';
export type {
  AppDocument,
  BuildKeys,
  JobDocument,
  PodDocument,
  ProjectDocument,
  ProjectVolumeKeys,
  ScheduleKeys,
  ServiceDocument,
  VolumeKeys,
} from '../spec/native/document-schema.js';
export { IMAGE_PORTS_LABEL } from '../spec/native/image-ports.js';
export { defaultNetworkOf, mapPortPrivacy } from '../spec/native/ports.js';
export { toNativeDocument } from '../spec/native/print-document.js';
export { readNativeDocument } from '../spec/native/read-document.js';
export { valueAt } from '../spec/native/request-draft.js';
export { DURATION, SIZE } from '../spec/native/units.js';
export { printTmpfs } from '../spec/native/volumes.js';
export type { NativeDocument };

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
