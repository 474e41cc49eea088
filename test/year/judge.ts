/**
 * The four rules of the year. The judge sees only what a user can: responses, the output of commands, the chat, and what
 * `ps` and `df` show. It collects violations, so that one run can find several.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { until } from '../harness/process.mjs';
import type { Advice } from './advice.js';
import type { Lab } from './lab.js';
import { processesOf } from './machines.js';
import type { Shop } from './shop.js';
import { type Site, WAIT } from './site.js';
import type { Visitors } from './visitors.js';

const RULES = {
  rows: 'Every acknowledged row exists, unless the operator consented to its loss',
  visitors: 'Visitors fail only during a planted fault or an announced interruption',
  alarm: 'A lasting failure has a problem and a notification',
  effect: 'A command that exits with 0 has had its effect',
  problems: 'No problem outlives its cause',
  growth: 'Memory, disk use and descriptors level off',
  operator: 'The operator can do the work by following the manual and the advice',
} as const;

/** This many responses in a row show that a service works. */
const SERVED_IN_A_ROW = 6;
/** The manual lists a failure for up to six minutes after it has ended. */
const PROBLEM_WAIT = { ...WAIT, deadlineMs: 420_000 };
/** The growth from one quarter of the run to the next that still counts as level. */
const TOLERANCES = { 'memory (MB)': 12, 'disk (MB)': 4, descriptors: 2 };

export class Judge {
  readonly violations: string[] = [];
  /** The newest backup has the rows of these visits. */
  #savedRows: ReadonlySet<number> = new Set();
  /** The rows whose loss was consented to or has been reported. */
  readonly #forfeitedRows = new Set<number>();
  readonly #reportedProblems = new Set<string>();
  readonly #samples = new Map<string, { readonly tolerance: number; readonly values: number[] }>();

  constructor(
    private readonly site: Site,
    private readonly shop: Shop,
    private readonly advice: Advice,
  ) {}

  report(rule: keyof typeof RULES, evidence: string): void {
    this.site.note(`VIOLATION of "${RULES[rule]}": ${evidence}`);
    this.violations.push(this.site.history.at(-1) ?? '');
  }

  /* ---------------------------------------------------------------- rows */

  /** Call this before a backup begins, and the returned function once the product has reported it. */
  beginBackup(): () => void {
    const rows = new Set(this.#acknowledgedRows());
    return () => {
      this.#savedRows = rows;
    };
  }

  /** The operator accepts that a restore loses the rows since the newest backup. */
  consentToRestore(): void {
    for (const row of this.#acknowledgedRows()) if (!this.#savedRows.has(row)) this.#forfeitedRows.add(row);
  }

  async checkRows(): Promise<void> {
    const expected = this.#acknowledgedRows().filter((row) => !this.#forfeitedRows.has(row));
    const present = await this.shop.readRows().catch((error: Error) => this.report('visitors', error.message));
    const lost = expected.filter((row) => present?.has(row) === false);
    if (lost.length > 0) this.report('rows', `${lost.length} rows from ${lost[0]} to ${lost.at(-1)} are missing`);
    for (const row of lost) this.#forfeitedRows.add(row);
  }

  #acknowledgedRows(): readonly number[] {
    return this.shop.visitors.visits.flatMap(({ number, outcome }) => (outcome?.isServed ? number : []));
  }

  /* ---------------------------------------------------------------- visitors */

  /** Excuses the failures of these visitors from the start of `interruption` until they are served again after it. */
  async excusing(affected: readonly Visitors[], interruption: () => Promise<unknown>): Promise<void> {
    for (const visitors of affected) visitors.setExcused(true);
    try {
      await interruption();
      await Promise.all(affected.map((visitors) => this.untilServed(visitors)));
    } finally {
      for (const visitors of affected) visitors.setExcused(false);
    }
  }

  /** Returns the responses to several visits in a row that begin after this call. Rejects if a failure lasts. */
  untilServed(visitors: Visitors): Promise<readonly string[]> {
    const first = visitors.visits.length;
    const explain = () => `last response: ${visitors.visits.flatMap(({ outcome }) => outcome?.text ?? []).at(-1)}`;
    const probe = () => visitors.findServed(SERVED_IN_A_ROW, first);
    return until(`${visitors.name} serves its visitors`, probe, { ...WAIT, pollMs: 250, explain }).catch(
      async (error: unknown) => {
        await this.#awaitAlarm(`${visitors.name} has been down for minutes`, 0, 0);
        throw error;
      },
    );
  }

  /** Reports the failures since the last call. Returns whether there were any. */
  checkVisits({ name, visits }: Visitors): boolean {
    const failed = visits.filter(({ isExcused, outcome }) => outcome?.isServed === false && !isExcused);
    const responses = new Set(failed.map(({ outcome }) => outcome?.text.slice(0, 200).trim()));
    if (failed.length > 0)
      this.report('visitors', `${failed.length} visits of ${name} got ${[...responses].join('; ')}`);
    for (const visit of failed) visit.isExcused = true;
    return failed.length > 0;
  }

  /** Waits, while a failure lasts, until a problem is listed and the chat has a message with its title. */
  expectAlarm(failure: string): Promise<void> {
    return this.#awaitAlarm(failure, this.site.chat.texts().length, WAIT.deadlineMs);
  }

  /** `earlier` is the number of messages to ignore. */
  async #awaitAlarm(failure: string, earlier: number, deadlineMs: number): Promise<void> {
    // A problem is announced once, and its title can change afterwards.
    const titles = new Set<string>();
    const isAnnounced = async () => {
      for (const { title } of (await this.advice.read()).problems ?? []) titles.add(title);
      return this.site.chat
        .texts()
        .slice(earlier)
        .some((text) => [...titles].some((title) => text.includes(title)));
    };
    await until('an alarm', isAnnounced, { ...WAIT, deadlineMs }).catch(() =>
      this.report('alarm', `${failure}, but no problem was announced; listed: ${[...titles].join('; ') || 'none'}`),
    );
  }

  /* ---------------------------------------------------------------- effects */

  expectEffect(hasEffect: boolean, evidence: string): void {
    if (!hasEffect) this.report('effect', evidence);
  }

  /** Call this as soon as a command has released a version. */
  async expectVersion(version: string): Promise<void> {
    const served = new Set(await this.untilServed(this.shop.visitors));
    this.expectEffect(served.size === 1 && served.has(version), `visitors get ${[...served]} instead of ${version}`);
  }

  checkRuns(lab: Lab): void {
    for (const { missing, state, title } of lab.ended.splice(0))
      this.expectEffect(state === 'succeeded' && missing.length === 0, `${title} is ${state}, and lacks [${missing}]`);
  }

  /* ---------------------------------------------------------------- problems and growth */

  /** Follows the advice until the list is empty. Call this while no fault is planted. */
  async expectNoProblems(): Promise<void> {
    let open: readonly { readonly id: string; readonly title: string }[] = [];
    const isEmpty = async () => {
      const { apps_unknown, problems = [] } = await this.advice.follow();
      open = problems.filter(({ id }) => !this.#reportedProblems.has(id));
      return open.length === 0 && apps_unknown !== true;
    };
    await until('the list of problems is empty', isEmpty, PROBLEM_WAIT).catch((error: Error) => {
      this.report('problems', open.map(({ title }) => title).join('; ') || error.message);
      for (const { id } of open) this.#reportedProblems.add(id);
    });
  }

  /** A master counts together with its scheduler, and the ingress with its Traefik. */
  measure(): void {
    const { cluster, ingress, machines } = this.site;
    const add = (name: string, quantity: keyof typeof TOLERANCES, value: number) => {
      const series = this.#samples.get(`${name}: ${quantity}`) ?? { tolerance: TOLERANCES[quantity], values: [] };
      this.#samples.set(`${name}: ${quantity}`, series);
      series.values.push(Math.round(value));
    };
    const addProcesses = (name: string, pids: readonly number[]) => {
      add(name, 'memory (MB)', sum(pids.map(residentMbOf)));
      add(name, 'descriptors', sum(pids.map((pid) => readdirSync(`/proc/${pid}/fd`).length)));
    };
    for (const name of cluster.masters) addProcesses(name, processesOf(cluster.daemon(name).pid));
    for (const name of cluster.agents) addProcesses(name, [cluster.daemon(name).pid]);
    addProcesses('ingress', processesOf(Number(ingress.pid)));
    for (const name of machines.names) add(name, 'disk (MB)', machines.usedDiskBytes(name) / 2 ** 20);
  }

  /** A leak raises the minimum in every quarter of the run. A cache that fills, or a database that moves in, does not. */
  checkGrowth(): void {
    for (const [name, { tolerance, values }] of this.#samples) {
      const quarter = (index: number) => values.slice((index * values.length) / 4, ((index + 1) * values.length) / 4);
      const lows = [0, 1, 2, 3].map((index) => Math.min(...quarter(index)));
      const evidence = `${name} in each quarter: at least ${lows.join(', ')}`;
      this.site.note(evidence);
      if (lows.slice(1).every((low, index) => low > (lows[index] ?? 0) + tolerance)) this.report('growth', evidence);
    }
  }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

function residentMbOf(pid: number): number {
  return Number(/^VmRSS:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) / 1024;
}
