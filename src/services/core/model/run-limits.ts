/**
 * Applies the run limits configured on the masters (docs/reference/jobs.md#run-limits). A run is subject to the limits of its
 * role and of all ancestor roles. Pure.
 */
import { groupBy } from '../../../base/group-by.js';
import { formatDuration } from '../../../base/text/duration.js';
import { formatAmount } from '../../../offers/resources/amount-text.js';
import { toMilli } from '../../../offers/resources/resource-value.js';
import { parentRole } from '../../../offers/resources/roles.js';
import type { RunLimits } from '../../../wire/gen/mesoctl-claims.js';
import { parseDeletedAccount, runLimitsId } from '../../../wire/run-limits.js';
import { SCALAR_NAMES } from '../../placement/capacity.js';
import type { Job, RunMaximum } from '../../records/jobs.js';
import type { JobSpec, RunSpec } from '../../spec/job-spec.js';
import { priorityOf } from '../../spec/priority.js';

/**
 * Cap on the kill grace period if a maximum time limit applies. Without it, a task could evade the limit by ignoring
 * SIGTERM.
 */
const MAX_GRACE_SECONDS = 300;

type LimitedSpec = Pick<RunSpec, 'role'> & Partial<RunSpec>;

export class RunLimitTable {
  readonly #byId: ReadonlyMap<string, RunLimits>;
  /** Cached results of `apply`. Runs must keep sharing one spec object, because placement caches by identity. */
  readonly #applied = new WeakMap<JobSpec, { readonly account: string | undefined; readonly spec: JobSpec }>();
  /** The deleted holders of each account name, earliest first. */
  readonly #deleted: ReadonlyMap<
    string,
    readonly { readonly account?: string | undefined; readonly deletedAtMs: number }[]
  >;

  constructor(
    readonly all: readonly RunLimits[] = [],
    readonly deletedAccounts: readonly string[] = [],
  ) {
    this.#byId = new Map(all.map((limits) => [runLimitsId(limits), limits]));
    const deleted = [...deletedAccounts, ...all.map(({ account }) => account)].flatMap((account) => {
      const parsed = parseDeletedAccount(account);
      return parsed === undefined ? [] : { ...parsed, account };
    });
    this.#deleted = groupBy(
      deleted.sort((a, b) => a.deletedAtMs - b.deletedAtMs),
      ({ name }) => name,
    );
  }

  /** Returns the field `accountEpoch` for work of the present holder of the name, or for that of the holder of `job`. */
  epochField(account: string | undefined, job?: Job): Pick<Job, 'accountEpoch'> {
    const accountEpoch = job ? job.accountEpoch : this.#deleted.get(account ?? '')?.at(-1)?.deletedAtMs;
    return accountEpoch === undefined ? {} : { accountEpoch };
  }

  /** Returns the account whose limits apply to a job or run. That is not `account` if its holder has been deleted since. */
  accountOf({ account, accountEpoch = -1 }: Pick<Job, 'account' | 'accountEpoch'>): string | undefined {
    return this.#deleted.get(account ?? '')?.find(({ deletedAtMs }) => deletedAtMs > accountEpoch)?.account ?? account;
  }

  /** Returns the account's limits in the role and in its ancestors, nearest first. */
  of(role: string | undefined, account: string | undefined): readonly RunLimits[] {
    if (role === undefined || this.#byId.size === 0) return [];
    const common = this.#byId.get(runLimitsId({ role }));
    const own = this.#byId.get(runLimitsId({ role, account })) ?? common;
    const above = this.of(parentRole(role), account);
    if (own === undefined) return above;
    const merged = {
      role,
      max_priority: own.max_priority ?? common?.max_priority,
      default_timeout: own.default_timeout ?? common?.default_timeout,
      max_timeout: own.max_timeout ?? common?.max_timeout,
      account_limit: { ...common?.account_limit, ...own.account_limit },
    };
    return [merged, ...above];
  }

  /** Describes the first limit that the settings exceed, with the fix. */
  findExceeded(spec: LimitedSpec, account: string | undefined): string | undefined {
    const { nodes = 1, priority = 0, timeoutSeconds = 0 } = spec;
    for (const limits of this.of(spec.role, account)) {
      const { account_limit, max_priority = Infinity, max_timeout = Infinity, role } = limits;
      const exceeds = (what: string, limit: string) =>
        `${what} exceeds the ${limit} in role ${role}. Lower it, or ask an administrator for a higher limit`;
      if (priority > max_priority) return exceeds(`priority ${priority}`, `maximum priority of ${max_priority}`);
      if (timeoutSeconds > max_timeout)
        return exceeds(
          `the time limit of ${formatDuration(timeoutSeconds * 1000)}`,
          `maximum of ${formatDuration(max_timeout * 1000)}`,
        );
      for (const name of SCALAR_NAMES) {
        const [each, max] = [spec[name] ?? 0, account_limit?.[name]?.value];
        if (max !== undefined && toMilli(each) * nodes > toMilli(max))
          return exceeds(
            `the request for ${formatAmount(name, each * nodes)} ${name}`,
            `account limit of ${formatAmount(name, max)} ${name}`,
          );
      }
    }
    return undefined;
  }

  /**
   * Adds the default time limit, and lowers the values that exceed a maximum other than `exemptions`. Returns `spec` if
   * that changes nothing.
   */
  apply(spec: JobSpec, account: string | undefined, exemptions?: readonly RunMaximum[]): JobSpec {
    const { run } = spec;
    const all = this.of(run.role, account);
    if (all.length === 0) return spec;
    const known = exemptions ? undefined : this.#applied.get(spec);
    if (known !== undefined && known.account === account) return known.spec;
    const lowest = (key: RunMaximum) =>
      exemptions?.includes(key) ? Infinity : Math.min(...all.map((one) => one[key] ?? Infinity));
    const [priority, maxTimeout] = [lowest('max_priority'), lowest('max_timeout')];
    const wanted = run.timeoutSeconds ?? all.find((one) => one.default_timeout)?.default_timeout;
    const timeoutSeconds = Math.min(wanted ?? Infinity, maxTimeout);
    const hasLongGrace = maxTimeout < Infinity && (run.taskKillGracePeriodSeconds ?? 0) > MAX_GRACE_SECONDS;
    const changes = {
      ...(priorityOf(run) > priority && { priority }),
      ...(timeoutSeconds !== (run.timeoutSeconds ?? Infinity) && { timeoutSeconds }),
      ...(hasLongGrace && { taskKillGracePeriodSeconds: MAX_GRACE_SECONDS }),
    };
    const limited = Object.keys(changes).length === 0 ? spec : { ...spec, run: { ...run, ...changes } };
    if (exemptions === undefined) this.#applied.set(spec, { account, spec: limited });
    return limited;
  }
}
