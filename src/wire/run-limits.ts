/** Registry record ids, stateless validation and the shared rules for `RunLimits` (mesoctl/claims.proto). */
import { type Rejection, reject } from '../base/rejection.js';
import { PRIORITY } from './claims.js';
import type { RunLimits } from './gen/mesoctl-claims.js';
import { validateRole } from './validation/roles.js';

const RESOURCE_NAMES = ['cpus', 'mem', 'disk', 'gpus'];
const MAX_AMOUNT = 1e12;

/**
 * Returns the id of the limits' registry record. A space is a safe separator, because role names cannot contain one.
 */
export function runLimitsId({ account, role }: RunLimits): string {
  return account === undefined ? role : `${role} ${account}`;
}

export function hasRunLimits(limits: RunLimits): boolean {
  const { account_limit = {}, default_timeout, max_priority, max_timeout, runs_only } = limits;
  return (max_priority ?? default_timeout ?? max_timeout ?? runs_only ?? Object.keys(account_limit)[0]) !== undefined;
}

/**
 * Returns the `account` under which the limits of a deleted account are retained for its work. No account can have
 * such a name, so the next holder of `name` does not get them.
 */
export function formatDeletedAccount(name: string, deletedAtMs: number): string {
  return `${name} (deleted ${new Date(deletedAtMs).toISOString()})`;
}

/** Reverses `formatDeletedAccount`. Returns undefined for the name of an ordinary account. */
export function parseDeletedAccount(account = ''): { readonly name: string; readonly deletedAtMs: number } | undefined {
  const [, name, time = ''] = /^(.+) \(deleted ([\d-]+T[\d:.]+Z)\)$/.exec(account) ?? [];
  const deletedAtMs = Date.parse(time);
  return name === undefined || Number.isNaN(deletedAtMs) ? undefined : { name, deletedAtMs };
}

/** Returns `role`, or the ancestor of it, whose `runs_only` applies to this bound account. */
export function findRunsOnlyRole(all: readonly RunLimits[], role: string, account: string): string | undefined {
  const relevant = all.filter((one) => one.runs_only !== undefined && `${role}/`.startsWith(`${one.role}/`));
  const isExempt = (at: string) => relevant.some((one) => one.role === at && one.account === account && !one.runs_only);
  return relevant.find((one) => one.runs_only && (one.account ?? account) === account && !isExempt(one.role))?.role;
}

export function validateRunLimits(limits: RunLimits): Rejection | undefined {
  const [cause] = listErrors(limits);
  return (
    validateRole(limits.role) ?? (cause === undefined ? undefined : reject('invalid', `invalid run limits: ${cause}`))
  );
}

function* listErrors(limits: RunLimits): Iterable<string> {
  const { account, account_limit = {}, default_timeout = 1, max_priority = 1, max_timeout = 2 ** 32 - 1 } = limits;
  if (account !== undefined && !/^\P{Cc}{1,255}$/u.test(account))
    yield 'the account must have 1 to 255 printable characters';
  if (!Number.isInteger(max_priority) || max_priority < PRIORITY.min || max_priority > PRIORITY.max)
    yield `the maximum priority must be an integer from ${PRIORITY.min} to ${PRIORITY.max}`;
  if ([default_timeout, max_timeout].some((seconds) => seconds < 1 || seconds >= 2 ** 32))
    yield 'a time limit must be between a second and 136 years';
  if (default_timeout > max_timeout) yield 'the default time limit must not exceed the maximum';
  for (const [name, { value }] of Object.entries(account_limit))
    if (!RESOURCE_NAMES.includes(name) || !(value >= 0 && value <= MAX_AMOUNT))
      yield `an account limit takes amounts of ${RESOURCE_NAMES.join(', ')} from 0 to ${MAX_AMOUNT}`;
}
