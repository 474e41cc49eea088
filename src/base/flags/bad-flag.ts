/** Builds errors for invalid flag values, with the flag name in both the message and the details. */
import { MesoError } from '../error.js';
import { isRejection, type Rejection } from '../rejection.js';

export function invalidFlagError(flag: string, why: string): MesoError {
  return new MesoError('BAD_INPUT', `${flag}: ${why}`, { details: { flag } });
}

/** Returns the parsed flag value, or throws BAD_INPUT if parsing failed. */
export function unwrapParsedFlag<T>(flag: string, parsed: T | Rejection): T {
  if (isRejection(parsed)) throw invalidFlagError(flag, parsed.message);
  return parsed;
}
