/**
 * Enforces account limits between the run tracker and the queue. An account's runs take its limits in the order of
 * priority and age, and the queue sees only the admitted tasks. So no pass, plan or claim can exceed a limit, and a run
 * that waits for one delays no other account.
 */
import { toMilli } from '../../offers/resources/resource-value.js';
import type { Run } from '../api/records/jobs.js';
import type { RunHold, WaitReason } from '../api/records/queues.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import { type ClusterCapacity, SCALAR_NAMES } from '../placement/capacity.js';
import { resourceProfileOf } from '../placement/resource-profile.js';
import { isDeepEqual } from '../spec/configuration.js';
import { priorityOf } from '../spec/priority.js';
import { appSpecOf } from './run-demand.js';
import type { RunCounts, RunQueue } from './run-queue.js';

/** One account's limit of one resource in one role. */
interface Budget {
  readonly hold: Extract<RunHold, { readonly type: 'account-limit' }>;
  leftMilli: number;
}

interface Entry {
  readonly run: Run;
  readonly counts: RunCounts;
  /** What each task takes. */
  readonly needs: readonly { readonly budget: Budget; readonly milli: number }[];
  admitted: number;
  hold?: WaitReason | undefined;
}

interface Account {
  readonly entries: Map<string, Entry>;
  readonly budgets: Map<string, Budget>;
}

export class AccountLimiter {
  readonly #accounts = new Map<string | undefined, Account>();
  readonly #changed = new Set<Account>();
  #capacity: ClusterCapacity | undefined;

  constructor(private readonly queue: Pick<RunQueue, 'delete' | 'update'>) {}

  get hasWork(): boolean {
    return this.#changed.size > 0;
  }

  /** Discards all state after a change of the limits. The caller then updates every run. */
  reset(): void {
    this.#accounts.clear();
    this.#changed.clear();
  }

  update(run: Run, counts: RunCounts, host: JobSchedulerContext): void {
    const needs = this.#needsOf(run, host);
    const account = this.#accounts.get(run.account);
    if (needs.length === 0 || account === undefined) {
      this.queue.update(run, counts, host);
      return;
    }
    const before = account.entries.get(run.id);
    const left = before === undefined ? 0 : before.admitted - Math.max(0, counts.live - before.counts.live);
    const entry = { run, counts, needs, admitted: Math.max(0, Math.min(left, counts.ready)), hold: before?.hold };
    account.entries.set(run.id, entry);
    this.#changed.add(account);
    this.#publish(entry, host);
  }

  delete(run: Run): void {
    this.queue.delete(run.id);
    const account = this.#accounts.get(run.account);
    if (account?.entries.delete(run.id) === true) this.#changed.add(account);
    if (account?.entries.size === 0) this.#accounts.delete(run.account);
  }

  /** Divides the limits of the accounts whose runs have changed. Called once in each step, before placement. */
  run(host: JobSchedulerContext): void {
    const capacity = this.#accounts.size === 0 ? undefined : host.capacity;
    for (const account of capacity === this.#capacity ? this.#changed : this.#accounts.values())
      this.#divide(account, host);
    this.#capacity = capacity;
    this.#changed.clear();
  }

  #divide({ budgets, entries }: Account, host: JobSchedulerContext): void {
    for (const budget of budgets.values()) budget.leftMilli = toMilli(budget.hold.limit);
    for (const { counts, needs } of entries.values())
      for (const { budget, milli } of needs) budget.leftMilli -= counts.live * milli;
    const waiting = [...entries.values()].filter(({ counts }) => counts.ready > 0);
    waiting.sort(({ run: a }, { run: b }) => priorityOf(b.spec.run) - priorityOf(a.spec.run) || a.dueAt - b.dueAt);
    for (const entry of waiting) {
      const { admitted, hold } = entry;
      admit(entry, host.capacity);
      if (entry.admitted !== admitted || entry.hold !== hold) this.#publish(entry, host);
    }
  }

  #publish({ admitted, counts, hold, run }: Entry, host: JobSchedulerContext): void {
    this.queue.update(run, counts.ready === 0 ? counts : { ...counts, ready: admitted, hold }, host);
  }

  #needsOf({ account: name, spec: { run } }: Run, host: JobSchedulerContext): Entry['needs'] {
    return host.runLimits.of(run.role, name).flatMap(({ account_limit, role }) =>
      SCALAR_NAMES.flatMap((resource) => {
        const [limit, milli] = [account_limit?.[resource]?.value, toMilli(run[resource])];
        if (limit === undefined || milli === 0) return [];
        const account: Account = this.#accounts.get(name) ?? { entries: new Map(), budgets: new Map() };
        const key = `${role} ${resource}`;
        const budget = account.budgets.get(key) ?? {
          hold: { type: 'account-limit', role, resource, limit },
          leftMilli: 0,
        };
        this.#accounts.set(name, account);
        account.budgets.set(key, budget);
        return { budget, milli };
      }),
    );
  }
}

/** Gives the entry as many tasks as its budgets have left. A run that exceeds them or lacks agents takes nothing. */
function admit(entry: Entry, capacity: ClusterCapacity): void {
  const { counts, needs, run } = entry;
  const { nodes = 1 } = run.spec.run;
  const exceeded = needs.find(({ budget, milli }) => milli * nodes > toMilli(budget.hold.limit));
  const lacking = exceeded ?? needs.find(({ budget, milli }) => milli * nodes > budget.leftMilli);
  const shortage = capacity.whyTooFewAgents(resourceProfileOf(appSpecOf(run.spec)), nodes);
  // It must not be admitted for free, because the offers of a new agent can arrive before the capacity includes it.
  if (exceeded === undefined && shortage !== undefined) {
    entry.admitted = 0;
    if (!isDeepEqual(entry.hold, shortage)) entry.hold = shortage;
    return;
  }
  entry.hold = lacking?.budget.hold;
  entry.admitted = lacking
    ? 0
    : Math.min(counts.ready, ...needs.map(({ budget, milli }) => Math.floor(budget.leftMilli / milli)));
  if (exceeded !== undefined) return;
  for (const { budget, milli } of needs) {
    budget.leftMilli -= entry.admitted * milli;
    // The rest is kept for this run, or the account's smaller runs could overtake it forever.
    if (entry.admitted < counts.ready && milli * nodes > budget.leftMilli) budget.leftMilli = 0;
  }
}
