/**
 * Decides how many of a run's waiting tasks the queue sees, by its array's `%N`, its share of the member records and its
 * account's limits. No placement pass, plan or claim can therefore exceed one of them, and a run that waits at a limit
 * delays no other account. An account's limits go to its runs by priority and age.
 *
 * A run that could not start even with the whole limit is *blocked*. It is admitted last, from the remaining budget.
 */
import { toMilli } from '../../offers/resources/resource-value.js';
import type { RunLimitTable } from '../core/model/run-limits.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import { type ClusterCapacity, SCALAR_NAMES } from '../placement/capacity.js';
import { resourceProfileOf } from '../placement/resource-profile.js';
import { hasWaitingTask, queuedAtOf, type Run } from '../records/jobs.js';
import type { RunBlocker, WaitReason } from '../records/queues.js';
import { priorityOf } from '../spec/priority.js';
import type { JobTable } from './job-table.js';
import { countStartableMembers } from './member-rules.js';
import { taskTemplateOf } from './run-demand.js';
import type { RunCounts } from './run-queue.js';

/** One account's limit of one resource in one role. */
interface Budget {
  readonly blocker: Extract<RunBlocker, { readonly type: 'account-limit' }>;
  /** The number of runs that need it, and the amount that their live tasks use. */
  runs: number;
  usedMilli: number;
  leftMilli: number;
}

interface Entry {
  run: Run;
  counts: RunCounts;
  /** The amount that each task takes from each budget. */
  needs: readonly { readonly budget: Budget; readonly milli: number }[];
  /**
   * Why the run could not start even if it had the account's whole limit. Refused claims are tracked in `refusal`
   * instead.
   */
  obstacle?: WaitReason | undefined;
  /** Sequence number of the claim refusal that blocks the run. The latest sorts last, so refused runs take turns. */
  refusal?: number | undefined;
  admitted: number;
  blocker?: WaitReason | undefined;
}

interface Account {
  readonly entries: Map<string, Entry>;
  readonly budgets: Map<string, Budget>;
  /** The entries in admission order. */
  readonly line: Entry[];
  isSorted?: boolean;
  /** The entries that have admitted tasks or have changed. All others wait at a limit, or have no ready task. */
  readonly open: Set<Entry>;
  /** A budget that all entries need, if the last division used it up. */
  exhausted?: Budget | undefined;
}

/** How often obstacles are checked in an unchanged cluster, because maintenance windows come closer. */
const RECHECK_MS = 60_000;

export class RunLimiter {
  readonly #accounts = new Map<string | undefined, Account>();
  readonly #changed = new Set<Account>();
  /** The limits from which `#accounts` was built. */
  #limits: RunLimitTable | undefined;
  #capacity: ClusterCapacity | undefined;
  #recheckAt = 0;
  #refusals = 0;

  constructor(private readonly table: JobTable) {}

  get hasWork(): boolean {
    return this.#changed.size > 0;
  }

  /** Discards all state after a change of the limits. The caller then updates every run. */
  reset(): void {
    this.#accounts.clear();
    this.#changed.clear();
  }

  /** Records a change of an active run. `blocker` is a reason other than a limit for which its tasks cannot start. */
  update(run: Run, blocker: RunBlocker | undefined, host: JobSchedulerContext): void {
    const live = run.members?.active ?? Number(run.place !== undefined);
    const ready = Number(blocker === undefined && hasWaitingTask(run));
    const ofMembers = ready > 0 && run.members && countStartableMembers(run, this.table.members, host.now.unixMs);
    const counts = { live, ready, blocker, ...ofMembers };
    this.#limits = host.runLimits;
    const needs = this.#needsOf(run, host);
    const account = this.#accounts.get(this.#keyOf(run));
    if (needs.length === 0 || account === undefined) {
      this.table.queue.update(run, counts, host);
      return;
    }
    const before = account.entries.get(run.id);
    const entry: Entry = before ?? { run, counts, needs, admitted: 0 };
    const launched = Math.max(0, counts.live - entry.counts.live);
    const mayMove =
      run.spec !== before?.run.spec ||
      run.requeuedAt !== before.run.requeuedAt ||
      (launched > 0 && entry.refusal !== undefined);
    const admitted = Math.max(0, Math.min(entry.admitted - launched, counts.ready));
    if (before !== undefined) charge(before, -1);
    charge(Object.assign(entry, { run, counts, needs, admitted }), 1);
    if (mayMove) {
      entry.obstacle = findObstacle(entry, host);
      entry.refusal = undefined;
      account.isSorted &&= before === undefined && compareEntries(account.line.at(-1) ?? entry, entry) <= 0;
    }
    if (before === undefined) account.line.push(entry);
    account.entries.set(run.id, entry);
    account.open.add(entry);
    this.#changed.add(account);
    this.#publish(entry, host);
  }

  delete(run: Run): void {
    this.table.queue.delete(run.id);
    const account = this.#accounts.get(this.#keyOf(run));
    const entry = account?.entries.get(run.id);
    if (account === undefined || entry === undefined) return;
    charge(entry, -1);
    account.entries.delete(run.id);
    account.open.delete(entry);
    account.line.splice(account.line.indexOf(entry), 1);
    this.#changed.add(account);
    if (account.entries.size === 0) this.#accounts.delete(this.#keyOf(run));
  }

  /**
   * Blocks the run if its resource claim was refused, and unblocks it otherwise. Does the same for the account's runs
   * with identical requirements.
   */
  claimDecided(run: Run, isRefused: boolean): void {
    const account = this.#accounts.get(this.#keyOf(run));
    if (account === undefined || (!isRefused && account.entries.get(run.id)?.refusal === undefined)) return;
    const key = needsKeyOf(run);
    const refusal = isRefused ? ++this.#refusals : undefined;
    for (const entry of account.line) if (needsKeyOf(entry.run) === key) entry.refusal = refusal;
    account.isSorted = false;
    this.#changed.add(account);
  }

  /** Redistributes each changed account's limits among its runs. Called once per step, before placement. */
  run(host: JobSchedulerContext): void {
    const capacity = this.#accounts.size === 0 ? undefined : host.capacity;
    const isDue = capacity !== this.#capacity || host.now.monotonicMs >= this.#recheckAt;
    if (isDue) this.#recheckAt = host.now.monotonicMs + RECHECK_MS;
    for (const account of isDue ? this.#accounts.values() : []) {
      for (const entry of account.line) entry.obstacle = findObstacle(entry, host);
      account.isSorted = false;
      this.#changed.add(account);
    }
    for (const account of this.#changed) this.#divide(account, host);
    this.#capacity = capacity;
    this.#changed.clear();
  }

  #divide(account: Account, host: JobSchedulerContext): void {
    const { budgets, line, open } = account;
    const wasExhausted = account.isSorted === true && account.exhausted;
    // The entries are almost sorted already, so sorting takes about linear time.
    if (account.isSorted !== true) line.sort(compareEntries);
    account.isSorted = true;
    for (const budget of budgets.values()) budget.leftMilli = toMilli(budget.blocker.limit) - budget.usedMilli;
    const common = [...budgets.values()].filter(({ runs }) => runs === line.length);
    const undecided = new Set(open);
    open.clear();
    const decide = (entry: Entry) => {
      const { admitted, blocker } = entry;
      undecided.delete(entry);
      admit(entry);
      if (entry.admitted > 0) open.add(entry);
      if (entry.admitted !== admitted || entry.blocker !== blocker) this.#publish(entry, host);
    };
    for (const entry of line) {
      if (entry.counts.ready === 0) continue;
      decide(entry);
      account.exhausted = common.find(({ leftMilli }) => leftMilli <= 0);
      // The rest of the line keeps waiting at the same limit.
      if (account.exhausted === wasExhausted && wasExhausted) break;
    }
    for (const entry of undecided) if (entry.counts.ready > 0) decide(entry);
  }

  #publish({ admitted, counts, blocker, run }: Entry, host: JobSchedulerContext): void {
    this.table.queue.update(run, counts.ready === 0 ? counts : { ...counts, ready: admitted, blocker }, host);
  }

  /** A deleted account's runs have budgets apart from those of the next holder of its name. */
  #keyOf(run: Run): string | undefined {
    return this.#limits?.accountOf(run);
  }

  #needsOf(owned: Run, host: JobSchedulerContext): Entry['needs'] {
    const [name, { run }] = [this.#keyOf(owned), owned.spec];
    return host.runLimits.of(run.role, name).flatMap(({ account_limit, role }) =>
      SCALAR_NAMES.flatMap((resource) => {
        const limit = account_limit?.[resource]?.value;
        const milli = toMilli(run[resource]);
        if (limit === undefined || milli === 0) return [];
        const account: Account = this.#accounts.get(name) ?? {
          entries: new Map(),
          budgets: new Map(),
          line: [],
          open: new Set(),
        };
        const key = `${role} ${resource}`;
        const budget = account.budgets.get(key) ?? {
          blocker: { type: 'account-limit', role, resource, limit },
          runs: 0,
          usedMilli: 0,
          leftMilli: 0,
        };
        this.#accounts.set(name, account);
        account.budgets.set(key, budget);
        return { budget, milli };
      }),
    );
  }
}

function charge({ counts, needs }: Entry, sign: 1 | -1): void {
  for (const { budget, milli } of needs) {
    budget.runs += sign;
    budget.usedMilli += sign * counts.live * milli;
  }
}

function needsKeyOf({ spec }: Run): string {
  return `${priorityOf(spec.run)} ${spec.run.nodes} ${resourceProfileOf(taskTemplateOf(spec)).key}`;
}

function findObstacle({ needs, run: { id, spec } }: Entry, host: JobSchedulerContext): WaitReason | undefined {
  const { nodes, role } = spec.run;
  return (
    needs.find(({ budget, milli }) => milli * (nodes ?? 1) > toMilli(budget.blocker.limit))?.budget.blocker ??
    host.capacity.whyTooFewAgents(resourceProfileOf(taskTemplateOf(spec)), host.now.unixMs, nodes) ??
    // The empty key matches no claim, so this returns a reason only if the leading master does not support claims.
    host.claims.reasonOf({ id, key: '', nodes, role })
  );
}

/** Returns a sort key: unblocked runs (0) first, then refused runs in order of refusal, then runs with an obstacle. */
function blockedRankOf({ obstacle, refusal = 0 }: Entry): number {
  return obstacle === undefined ? refusal : Number.MAX_SAFE_INTEGER;
}

function compareEntries(a: Entry, b: Entry): number {
  return (
    blockedRankOf(a) - blockedRankOf(b) ||
    priorityOf(b.run.spec.run) - priorityOf(a.run.spec.run) ||
    queuedAtOf(a.run) - queuedAtOf(b.run)
  );
}

/** Admits as many of the run's ready tasks as fit in the remaining budgets, and deducts them from those budgets. */
function admit(entry: Entry): void {
  const { counts, needs, obstacle, run } = entry;
  const { nodes = 1 } = run.spec.run;
  const lacking = needs.find(({ budget, milli }) => milli * nodes > budget.leftMilli);
  entry.blocker = lacking && (obstacle ?? lacking.budget.blocker);
  entry.admitted = lacking
    ? 0
    : Math.min(counts.ready, ...needs.map(({ budget, milli }) => Math.floor(budget.leftMilli / milli)));
  const keepsRest = entry.admitted < counts.ready && blockedRankOf(entry) === 0;
  for (const { budget, milli } of needs) {
    budget.leftMilli -= entry.admitted * milli;
    // Reserve the remaining budget for this run. Otherwise the account's smaller runs could starve it.
    if (keepsRest && milli * nodes > budget.leftMilli) budget.leftMilli = 0;
  }
}
