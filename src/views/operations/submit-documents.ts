/**
 * Sends documents to the scheduler, and maps its errors and warnings back to the file positions or command-line flags
 * that caused them.
 */
import { MesoError } from '../../base/error.js';
import type { ChangeResponse, ErrorResponse } from '../../services/api/changes.js';
import { withoutImageCheckKey } from '../../services/formats/native/image-check.js';
import { MAX_REPORTED_ERRORS, type SourceDocument } from '../../services/formats/parse-definitions.js';
import type { FieldPath } from '../../services/spec/spec-errors.js';

/** Calls `send` with the values of `sources`, and adds source positions to the resulting errors and warnings. */
export async function submitDocuments<Response extends Pick<ChangeResponse, 'warnings'>>(
  sources: readonly SourceDocument[],
  send: (documents: SourceDocument['value'][]) => Promise<Response>,
): Promise<Response> {
  const response = await send(sources.map(({ value }) => withoutImageCheckKey(value))).catch((error) => {
    throw locateError(error, sources);
  });
  const warnings = response.warnings?.map(({ message, path }) => ({ path, message: locate(sources, path, message) }));
  return { ...response, warnings };
}

export function locateError(error: unknown, sources: readonly SourceDocument[]): unknown {
  if (!(error instanceof MesoError)) return error;
  const { fields = [] } = error.details as ErrorResponse['error']['details'];
  if (fields.length === 0) return error;
  const lines = [...new Set(fields.map(({ message, path }) => locate(sources, path, message)))];
  const omitted = lines.splice(MAX_REPORTED_ERRORS).length;
  if (omitted > 0) lines.push(`and ${omitted} more`);
  if (error.code === 'NOT_FOUND') lines.push('Nothing was changed.');
  return new MesoError(error.code, lines.join('\n'), error);
}

/** Prefixes a message with the source position of a request path, which starts with `documents` or `document`. */
function locate(sources: readonly SourceDocument[], [key, ...rest]: FieldPath = [], message = ''): string {
  const [index, ...at] = key === 'document' ? [0, ...rest] : rest;
  const source = key === 'document' || key === 'documents' ? sources[Number(index)] : undefined;
  return source?.locate(at, message) ?? (key === undefined ? message : `${[key, ...rest].join('.')}: ${message}`);
}
