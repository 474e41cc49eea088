/** Removes the owners and writability of files, which the Compose converter of 0.3.0 did not write. Pure. */
import { mapValues } from '../../../base/map-values.js';
import type { FileSpec } from '../../spec/common-spec.js';
import { COMPOSE_MARKS } from '../../spec/project-spec.js';
import type { AppDocument } from './document-schema.js';
import { compact } from './draft-builder.js';

type Labels = Readonly<Record<string, string>>;

/** Returns the service as the Compose converter of 0.3.0 wrote it. */
export function withoutFileAccess(service: AppDocument): AppDocument {
  const { files, labels } = service;
  if (labels === undefined || !COMPOSE_MARKS.some((key) => key in labels)) return service;
  return { ...service, labels: withMarkOf({}, labels), ...(files && { files: mapValues(files, withoutAccess) }) };
}

/** Returns `labels` with the COMPOSE_MARKS of `source`. */
export function withMarkOf(source: Labels, labels: Labels): Labels {
  return compact({ ...labels, ...Object.fromEntries(COMPOSE_MARKS.map((key) => [key, source[key]])) }) as Labels;
}

export function withoutAccess({ gid: _gid, uid: _uid, writable: _writable, ...file }: FileSpec): FileSpec {
  return file;
}
