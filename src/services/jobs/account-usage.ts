/**
 * The recent usage of each account in each role: its dominant share of the cluster, summed over minutes, with a
 * half-life of one day. A launch is charged at once for its first minute, and later minutes when they end.
 */

import { getOrInsert } from '../../base/get-or-insert.js';
import type { JobSchedulerContext } from '../core/protocol/job-hooks.js';
import type { UsageRecord } from '../core/protocol/job-protocol.js';
import { buildTaskSize, SCALAR_NAMES } from '../placement/capacity.js';
import type { Run } from '../records/jobs.js';
import type { TaskSize } from '../records/queues.js';

const MINUTE_MS = 60_000;
const HALF_LIFE_MS = 24 * 60 * MINUTE_MS;
/** An idle account is removed below this usage. */
const MIN_USAGE = 1e-9;
const NOTHING = buildTaskSize(() => 0);

interface Account {
  readonly role: string;
  readonly account: string | undefined;
  /** The usage up to the start of the current minute. */
  usage: number;
  liveTasks: number;
  live: TaskSize;
  /** The resources launched in the current minute. They are not a share yet, because the agents may still be unknown. */
  launched: TaskSize;
}

export function dominantShareOf(size: TaskSize, total: TaskSize): number {
  return SCALAR_NAMES.reduce((max, name) => (total[name] > 0 ? Math.max(max, size[name] / total[name]) : max), 0);
}

export class AccountUsage {
  readonly #accounts = new Map<string, Account>();
  /** The start of the current minute, in monotonic ms. */
  #minuteStart = 0;
  /** True if a named account has usage that is not stored. A cluster without accounts needs no writes and no timer. */
  #isDirty = false;

  load(record: UsageRecord | undefined, { now }: JobSchedulerContext): void {
    this.#minuteStart = now.monotonicMs;
    if (record === undefined) return;
    const decay = decayOver(Math.max(0, now.unixMs - record.at));
    for (const { account, role, usage } of record.accounts) this.#accountOf(role, account).usage = usage * decay;
  }

  /** Returns the usage of the run's account. */
  of({ account, spec }: Run, total: TaskSize): number {
    const known = this.#accounts.get(keyOf(spec.run.role, account));
    return known === undefined ? 0 : known.usage + dominantShareOf(known.launched, total);
  }

  /** Returns the usage of all accounts of the role. */
  sumIn(role: string, total: TaskSize): number {
    const accounts = [...this.#accounts.values()].filter((known) => known.role === role);
    return accounts.reduce((sum, { launched, usage }) => sum + usage + dominantShareOf(launched, total), 0);
  }

  liveIn(role: string): TaskSize & { readonly tasks: number } {
    const accounts = [...this.#accounts.values()].filter((known) => known.role === role);
    const size = buildTaskSize((name) => accounts.reduce((sum, { live }) => sum + live[name], 0));
    return { ...size, tasks: accounts.reduce((sum, { liveTasks }) => sum + liveTasks, 0) };
  }

  /** Records that `change` tasks of the run were launched or, if it is negative, have terminated. */
  count({ account, spec }: Run, change: number): void {
    if (change === 0) return;
    const known = this.#accountOf(spec.run.role, account);
    const add = (size: TaskSize) => buildTaskSize((name) => size[name] + change * spec.run[name]);
    known.liveTasks += change;
    known.live = known.liveTasks === 0 ? NOTHING : add(known.live);
    if (change > 0) known.launched = add(known.launched);
    this.#isDirty ||= account !== undefined;
  }

  nextDeadlineMs(): number | undefined {
    return this.#isDirty ? this.#minuteStart + MINUTE_MS : undefined;
  }

  /** Charges and stores the minutes that have ended. Returns whether there were any. */
  advance(host: JobSchedulerContext): boolean {
    const minutes = Math.floor((host.now.monotonicMs - this.#minuteStart) / MINUTE_MS);
    if (minutes < 1) return false;
    this.#minuteStart += minutes * MINUTE_MS;
    const decay = decayOver(minutes * MINUTE_MS);
    const laterMinutes = (1 - decay) / (1 - decayOver(MINUTE_MS)) - 1;
    for (const [key, known] of this.#accounts) {
      const live = dominantShareOf(known.live, host.capacity.total);
      // The live tasks include those whose first minute is already charged.
      const firstMinute = Math.max(live, dominantShareOf(known.launched, host.capacity.total));
      known.usage = (known.usage + firstMinute) * decay + live * laterMinutes;
      known.launched = NOTHING;
      if (known.liveTasks === 0 && known.usage < MIN_USAGE) this.#accounts.delete(key);
    }
    if (this.#isDirty) this.#store(host);
    return true;
  }

  #store(host: JobSchedulerContext): void {
    const all = [...this.#accounts.values()].sort((a, b) => b.usage - a.usage);
    const accounts = all.map(({ account, role, usage }) => ({ role, account, usage }));
    host.put({ kind: 'usage', at: host.now.unixMs, accounts });
    this.#isDirty = all.some(({ account, liveTasks }) => account !== undefined && liveTasks > 0);
  }

  #accountOf(role: string, account: string | undefined): Account {
    const key = keyOf(role, account);
    return getOrInsert(this.#accounts, key, () => ({
      role,
      account,
      usage: 0,
      liveTasks: 0,
      live: NOTHING,
      launched: NOTHING,
    }));
  }
}

function keyOf(role: string, account = ''): string {
  return `${role} ${account}`;
}

function decayOver(ms: number): number {
  return 0.5 ** (ms / HALF_LIFE_MS);
}
