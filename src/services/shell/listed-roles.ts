/**
 * Masters with `--roles` refuse a framework that names another one, with all its roles. An app of such a role must not stop all others: the
 * masters are told of theirs only, and that app waits.
 */
import { MesoError } from '../../base/error.js';
import type { OperatorClient } from '../../client/operator-client.js';
import { DEFAULT_ROLE } from '../../wire/validation/roles.js';

/** undefined: any role will do, or we may not know. Rejects where no master answers. */
export async function askListedRoles(
  operator: Pick<OperatorClient, 'call'>,
  signal: AbortSignal,
): Promise<ReadonlySet<string> | undefined> {
  try {
    const { get_flags } = await operator.call({ type: 'GET_FLAGS' }, { signal });
    const text = get_flags?.flags?.find(({ name }) => name === 'roles')?.value;
    return text === undefined ? undefined : new Set([DEFAULT_ROLE, ...text.split(',').map((role) => role.trim())]);
  } catch (error) {
    const isDenied = error instanceof MesoError && ['NOT_ALLOWED', 'NOT_AUTHENTICATED'].includes(error.code);
    if (isDenied) return undefined;
    throw error;
  }
}
