/** Times and versions in Marathon's API. */
import { ErrorReply } from './reply.js';

const ISO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d{1,9})?)?(?:Z|[+-]\d\d:\d\d)$/;

/** Formats a time as Marathon does: in UTC, always with three millisecond digits. */
export function formatIsoTimestamp(unixMs: number): string {
  return new Date(unixMs).toISOString();
}

/** Like `formatIsoTimestamp`, but passes undefined through so that JSON omits the field. */
export function formatOptionalIsoTimestamp(unixMs: number | undefined): string | undefined {
  return unixMs === undefined ? undefined : formatIsoTimestamp(unixMs);
}

/** Returns the stored form of a version. Clients that parse versions as times send them back with another offset or precision. */
export function normalizeVersionTimestamp(text: string): string | ErrorReply {
  const unixMs = ISO_TIME.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(unixMs)
    ? new ErrorReply(422, `Invalid version '${text}': expected an ISO 8601 time, such as 2026-01-02T10:00:00.000Z`)
    : formatIsoTimestamp(unixMs);
}
