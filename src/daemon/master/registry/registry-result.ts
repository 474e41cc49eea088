/** How operations of the registry end. */
import { MesoError, messageOf } from '../../../base/error.js';
import { type Rejection, reject } from '../../../base/rejection.js';
import type { RegistryResult } from '../core/protocol.js';

export const OK: RegistryResult = { ok: true };

export type Refusal = Extract<RegistryResult, { readonly ok: false }>;

export function refuse(message: string): Refusal {
  return { ok: false, message };
}

/** For whoever asked. */
export function rejectionOf({ isForbidden, message }: Refusal): Rejection {
  return reject(isForbidden === true ? 'forbidden' : 'conflict', message);
}

/** For a proposal that failed: 504 if it may still take effect, otherwise 503, which clients retry at the next leader. */
export function rejectionOfFailure(error: unknown): Rejection {
  const isUnknown = error instanceof MesoError && error.code === 'OUTCOME_UNKNOWN';
  return reject(isUnknown ? 'unknown-outcome' : 'unavailable', messageOf(error));
}
