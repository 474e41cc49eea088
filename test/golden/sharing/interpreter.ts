/**
 * Interprets the scripts of this folder and of ../precedence on the real allocator. Only `wait` runs allocations.
 *
 *   agent AGENTS SIZE   deactivate AGENTS   quota ROLE [guarantee=AMOUNTS] [limit=AMOUNTS]
 *   framework NAMES   Each has the role of its name. The framework `queue` is the built-in scheduler.
 *   suppress NAME   revive NAME   recovered NAME   (its first subscription to a new leader)
 *   task NAME AGENTS SIZE [count=N] [runs=TIME,...] [service] [executor=SIZE]
 *       Adds tasks to each agent: `count` that run until `end`, or one that finishes after each of the times.
 *   end NAME AGENT OUTCOME [count=N] [newest]   Ends the oldest tasks there.
 *   time-limit TIME   The limit that claims see for every task.
 *   claim NAME[/ID] SIZE [count=N] [separate] [service] [position=N] [runs=TIME]
 *       The claimant repeats the claim every 5 s, and launches on ready offers unless it holds its offers.
 *   pin NAME[/ID] AGENT   Fixes one piece, as a preemption does.
 *   answer NAME decline|hold|launch [SIZE] [count=N] [per-offer=N] [runs=TIME] [service] [executor=SIZE] [quiet]
 *       Sets how the framework answers offers. It declines by default, with a filter of 5 s.
 *   array SIZE runs=TIME   Gives `queue` endless waiting runs. Their launches are not printed.
 *   wait TIME [step=TIME]   Allocates now and after each step, which is 1 s by default.
 *   use   Prints the CPUs of each framework's tasks.   losses NAME   Prints its lost tasks.
 *
 * SIZE is a number of CPUs, or resources as in ../resource-syntax.ts. TIME is like 90s, 10m or 1h. AGENTS and NAMES are
 * separated by commas, and `n1..40` stands for 40 agents.
 *
 * The output has the launches, the offers that are held or rescinded, and the declined offers of places and turns. It
 * also has each change of a claim's agents, of a framework's places and turns, and of the rule that decides between two
 * contenders. Unlike the master, the interpreter rescinds an offer without waiting until it is 2 s old.
 */
import { assertPresent } from '../../../src/base/assert.js';
import type { OfferDecision } from '../../../src/offers/allocator/allocator.js';
import { Claim } from '../../../src/offers/claims/claim.js';
import type { ClaimKey, ClaimRequest } from '../../../src/offers/claims/types.js';
import { CLAIM_RULES, KEEP_RULES, type KeepBid, type Rule } from '../../../src/offers/precedence.js';
import { Resources } from '../../../src/offers/resources/resources.js';
import type { TaskOutcome } from '../../../src/offers/sharing/types.js';
import { ClaimCluster, isOf, sumOf } from '../../unit/offers/claim-cluster.js';
import { agent, framework, NO_USE } from '../../unit/offers/fixtures.js';
import type { GoldenScript } from '../replay.js';
import { amountsOf, isNamed, listOf, resourcesOf, splitLine, splitNamed } from '../resource-syntax.js';

const BUILT_IN = { frameworkId: 'services-0123456789ab', role: 'queue' };
const FILTER_MS = 5000;
const CLAIM_REPEAT_MS = 5000;
/** In a larger cluster, the output counts agents instead of naming them. */
const MAX_NAMED_AGENTS = 10;
const UNIT_MS: Readonly<Record<string, number>> = { s: 1000, m: 60_000, h: 3_600_000 };
const OUTCOMES: readonly TaskOutcome[] = ['failed', 'killed', 'finished', 'removed', 'preempted'];

type Task = ReturnType<ClaimCluster['start']>;

interface Arguments {
  readonly words: readonly string[];
  readonly named: ReadonlyMap<string, string>;
}

interface TaskTemplate {
  /** The task's resources, with those of its executor. */
  readonly size: Resources;
  readonly executor: Resources;
  readonly runsMs: number;
  readonly isService: boolean;
}

interface OfferPolicy {
  readonly holds: boolean;
  readonly isQuiet: boolean;
  readonly task: TaskTemplate;
  readonly perOffer: number;
  /** The number of tasks that the framework still wants to launch. */
  pending: number;
}

interface ScriptClaim {
  readonly key: ClaimKey;
  readonly task: TaskTemplate;
  readonly options: Partial<ClaimRequest>;
  pending: number;
  sentAtMs: number;
}

export class SharingInterpreter implements GoldenScript {
  readonly #cluster = new ClaimCluster();
  readonly #policies = new Map<string, OfferPolicy>();
  readonly #claims = new Map<string, ScriptClaim>();
  readonly #templates = new Map<Task, TaskTemplate>();
  /** The last text that was printed on each subject. */
  readonly #printed = new Map<string, string>();
  readonly #restoreRules: readonly (() => void)[];
  #output: string[] = [];
  #agentCount = 0;

  constructor() {
    const { allocator, offers } = this.#cluster;
    allocator.sharing.findOffersWith((frameworkId, role, agentId) =>
      offers.values().some((offer) => offer.agentId === agentId && isOf({ frameworkId, role }, offer)),
    );
    this.#restoreRules = [
      ...CLAIM_RULES.map((rule) => this.#observe(rule)),
      ...KEEP_RULES.map((rule) => this.#observe(rule)),
    ];
  }

  close(): void {
    for (const restore of this.#restoreRules) restore();
  }

  run(line: string): readonly string[] {
    const [command = '', ...rest] = splitLine(line);
    const args = { words: rest.filter((word) => !isNamed(word)), named: new Map(rest.filter(isNamed).map(splitNamed)) };
    this.#output = [];
    assertPresent(this.#commands(args)[command], `unknown command: ${line}`)();
    return this.#output;
  }

  #commands(args: Arguments): Record<string, () => void> {
    const { allocator, nowMs } = this.#cluster;
    const { words, named } = args;
    const [first = '', second = ''] = words;
    const key = keyOf(first);
    return {
      agent: () => {
        for (const id of agentsOf(first)) allocator.addAgent(agent(id, sizeOf(second)));
        this.#agentCount += agentsOf(first).length;
      },
      deactivate: () => {
        for (const id of agentsOf(first)) allocator.deactivateAgent(id);
      },
      framework: () => {
        for (const name of listOf(first)) {
          allocator.addFramework(framework(keyOf(name).frameworkId, [name]), NO_USE);
          this.run(`answer ${name} decline`);
        }
      },
      quota: () =>
        allocator.updateQuota(first, {
          guarantees: amountsOf(named.get('guarantee')),
          limits: amountsOf(named.get('limit')),
        }),
      suppress: () => allocator.suppressRoles(key.frameworkId, []),
      revive: () => allocator.reviveRoles(key.frameworkId, []),
      recovered: () => allocator.sharing.onRecovered(key.frameworkId, nowMs),
      task: () => this.#addTasks(args),
      end: () => this.#endTasks(args),
      'time-limit': () => {
        this.#cluster.limitMs = msOf(first);
      },
      claim: () => this.#addClaim(args),
      pin: () => {
        if (!allocator.claims.pin(key, new Map([[second, 1]]), Resources.empty)) this.#print('the plan is rejected');
      },
      answer: () => this.#policies.set(first, policyOf(args)),
      array: () => {
        allocator.sharing.setHasRuns(BUILT_IN.frameworkId, BUILT_IN.role, true);
        this.#policies.set(BUILT_IN.role, policyOf({ words: [BUILT_IN.role, 'launch', first, 'quiet'], named }));
      },
      wait: () => this.#wait(msOf(first), msOf(named.get('step') ?? '1s')),
      use: () => {
        const tasksOf = (name: string) => [...this.#cluster.tasks].filter(({ role }) => role === name);
        const uses = [...this.#policies.keys()].map((name) => `${name} ${sumOf(tasksOf(name)).scalar('cpus')}`);
        this.#print(`CPUs in use: ${uses.join(', ')}`);
      },
      losses: () => {
        const lost = allocator.sharing.describe(key.frameworkId, nowMs).flatMap((state) => state.lost);
        this.#print(`${first} has lost: ${lost.map(({ cause }) => cause).join(', ') || 'nothing'}`);
      },
    };
  }

  // Tasks and claims.

  #addTasks({ words, named }: Arguments): void {
    const [name = '', agents = '', size = ''] = words;
    const times = named.get('runs')?.split(',') ?? Array.from({ length: Number(named.get('count') ?? 1) }, () => '');
    for (const agentId of agentsOf(agents))
      for (const time of times)
        this.#start(keyOf(name), agentId, templateOf(size, { words, named: new Map(named).set('runs', time) }));
  }

  #start({ frameworkId, role }: ClaimKey, agentId: string, template: TaskTemplate): void {
    // The cluster passes the fields of the key on to the allocator.
    const key = { frameworkId, role, isService: template.isService };
    this.#templates.set(this.#cluster.start(key, agentId, template.size.toString(), template.isService), template);
  }

  #endTasks({ words, named }: Arguments): void {
    const [name, agentId, word] = words;
    const outcome = assertPresent(
      OUTCOMES.find((known) => known === word),
      `unknown outcome: ${word}`,
    );
    const tasks = [...this.#cluster.tasks].filter((task) => task.role === name && task.agentId === agentId);
    if (words.includes('newest')) tasks.reverse();
    for (let i = 0; i < Number(named.get('count') ?? 1); i++)
      this.#end(assertPresent(tasks[i], `${name} has too few tasks on ${agentId}`), outcome);
  }

  /** Like the master, this reports the end of a task that has finished without its executor. */
  #end(task: Task, outcome: TaskOutcome): void {
    const { allocator, tasks } = this.#cluster;
    const apart = outcome === 'finished' ? this.#templates.get(task)?.executor : undefined;
    const executor = (apart ?? Resources.empty).allocatedTo(task.role);
    this.#templates.delete(task);
    tasks.delete(task);
    this.#cluster.finish({ ...task, resources: task.resources.subtract(executor) }, outcome);
    if (executor.isEmpty) return;
    allocator.sharing.countUse(task.frameworkId, executor, -1);
    allocator.recoverResources({ ...task, resources: executor, allocated: true });
  }

  #addClaim(args: Arguments): void {
    const { words, named } = args;
    const [name = '', size = ''] = words;
    const task = templateOf(size, args);
    const together = !words.includes('separate');
    const position = named.has('position') ? Number(named.get('position')) : undefined;
    const options = { name, together, onePerAgent: together, isLongRunning: task.isService, position };
    const claim = { key: keyOf(name), task, options, pending: Number(named.get('count') ?? 1), sentAtMs: 0 };
    this.#claims.set(name, claim);
    this.#send(claim);
  }

  #send(claim: ScriptClaim): void {
    claim.sentAtMs = this.#cluster.nowMs;
    this.#cluster.claim(claim.key, claim.task.size, { ...claim.options, count: claim.pending });
  }

  // Time and offers.

  #wait(durationMs: number, stepMs: number): void {
    const cluster = this.#cluster;
    const untilMs = cluster.nowMs + durationMs;
    this.#allocate();
    while (cluster.nowMs < untilMs) {
      cluster.nowMs = Math.min(untilMs, cluster.nowMs + stepMs);
      for (const [task, { runsMs }] of this.#templates)
        if (cluster.nowMs - task.startedAtMs >= runsMs) this.#end(task, 'finished');
      for (const claim of this.#claims.values())
        if (cluster.nowMs - claim.sentAtMs >= CLAIM_REPEAT_MS) this.#send(claim);
      this.#allocate();
    }
  }

  /** Allocates and answers until there is no new offer. */
  #allocate(): void {
    const cluster = this.#cluster;
    for (let round = 0; round < 50; round++) {
      const outstanding = [...cluster.offers];
      const offers = cluster.run().sort((a, b) => a.agentId.localeCompare(b.agentId, 'en', { numeric: true }));
      const kept = this.#printState();
      for (const offer of outstanding)
        if (!cluster.offers.has(offer)) this.#print(`${describeOffer(offer)}: rescinded`);
      if (offers.length === 0) return;
      for (const offer of offers) this.#answer(offer, kept.has(`${offer.role} ${offer.agentId}`));
      for (const [name, claim] of this.#claims) {
        if (claim.pending > 0) continue;
        cluster.allocator.claims.release(claim.key);
        this.#claims.delete(name);
        this.#printed.delete(`claim ${name}`);
      }
    }
    throw new Error('the allocator keeps making offers');
  }

  #answer(offer: OfferDecision, isKept: boolean): void {
    const policy = assertPresent(this.#policies.get(offer.role), 'a framework must have a policy');
    const subject = `offer ${offer.role} ${offer.agentId}`;
    if (policy.holds) {
      this.#print(`${describeOffer(offer)}: holds it`);
      return;
    }
    const claim = offer.claim === 'ready' ? this.#claimOn(offer.agentId) : undefined;
    const demand = claim ?? policy;
    const fitting = Math.floor(offer.resources.scalar('cpus') / demand.task.size.scalar('cpus'));
    const claimedPerOffer = claim?.options.onePerAgent === true ? 1 : Infinity;
    const count = Math.min(demand.pending, fitting, claim === undefined ? policy.perOffer : claimedPerOffer);
    if (!(count > 0)) {
      if (isKept && !policy.isQuiet) this.#printChange(subject, `${describeOffer(offer)}: declines`);
      this.#cluster.answer(offer, Resources.empty, FILTER_MS);
      return;
    }
    if (claim !== undefined || !policy.isQuiet) this.#print(`${describeOffer(offer)}: launches ${count}`);
    this.#printed.delete(subject);
    this.#launch(offer, demand.task, count);
    demand.pending -= count;
  }

  #launch(offer: OfferDecision, template: TaskTemplate, count: number): void {
    const { offers, tasks } = this.#cluster;
    const accepted = { ...offer, isService: template.isService };
    offers.delete(offer);
    this.#cluster.answer(accepted, template.size, 0, template.isService);
    this.#templates.set(assertPresent([...tasks].at(-1), 'a launch must add a task'), template);
    for (let i = 1; i < count; i++) this.#start(offer, offer.agentId, template);
  }

  #claimOn(agentId: string): ScriptClaim | undefined {
    const held = this.#cluster.allocator.claims.heldOn(agentId);
    return held && this.#claims.values().find(({ key }) => isOf(key, held) && key.id === held.id);
  }

  // Output.

  /** Prints the claims, places and turns that have changed. Returns "ROLE AGENT" for each place and turn. */
  #printState(): ReadonlySet<string> {
    const { allocator, nowMs } = this.#cluster;
    for (const [name, { key }] of this.#claims) {
      const status = assertPresent(allocator.claims.status(key), 'a claim must have a status');
      const { agents } = status;
      const served = `${status.isPaused ? 'is paused on' : 'has'} ${this.#describeAgents(agents)}`;
      const text = agents.length > 0 ? served : `has no agent (${status.blocker ?? status.state})`;
      if (status.state !== 'launched') this.#printChange(`claim ${name}`, `claim ${name} ${text}`);
    }
    const pairs = new Set<string>();
    for (const name of this.#policies.keys()) {
      const kept = (allocator.sharing.describe(keyOf(name).frameworkId, nowMs)[0]?.kept ?? []).filter(
        ({ kind, secured }) => kind !== 'place' || !secured.isEmpty,
      );
      for (const { agentId } of kept) pairs.add(`${name} ${agentId}`);
      if (kept.length === 0 && !this.#printed.has(`keeps ${name}`)) continue;
      const parts = Map.groupBy(kept, ({ kind }) => kind)
        .entries()
        .map(([kind, keeps]) => `a ${kind} on ${this.#describeAgents(keeps)}`);
      this.#printChange(`keeps ${name}`, `${name} has ${[...parts].sort().join(' and ') || 'no place or turn'}`);
    }
    // The next place or turn on an agent prints its first offer, even if the last one had the same size.
    for (const subject of this.#printed.keys())
      if (subject.startsWith('offer ') && !pairs.has(subject.slice('offer '.length))) this.#printed.delete(subject);
    return pairs;
  }

  #describeAgents(items: readonly { readonly agentId: string }[]): string {
    if (this.#agentCount > MAX_NAMED_AGENTS) return `${items.length} of ${this.#agentCount} agents`;
    const ids = items.map(({ agentId }) => agentId);
    return ids.sort().join(', ');
  }

  /** Prints the decisions of a rule. Returns the function that restores it. */
  #observe<Challenger extends Claim | KeepBid>(rule: Rule<Challenger>): () => void {
    const { applies } = rule;
    const observed: typeof applies = (challenger, hold) => {
      if (!applies(challenger, hold)) return false;
      const contender = describeContender(challenger);
      const holder = describeContender(hold.claim);
      const outcome = rule.winner === 'challenger' ? 'wins' : 'loses';
      const { id } = hold.agent;
      this.#printChange(
        `${contender} ${holder} ${id}`,
        `[${rule.name}] ${contender} ${outcome} against ${holder} on ${id}`,
      );
      return true;
    };
    Object.assign(rule, { applies: observed });
    return () => Object.assign(rule, { applies });
  }

  #printChange(subject: string, text: string): void {
    if (this.#printed.get(subject) !== text) this.#print(text);
    this.#printed.set(subject, text);
  }

  #print(text: string): void {
    const seconds = this.#cluster.nowMs / 1000;
    this.#output.push(`${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')} ${text}`);
  }
}

function describeContender(contender: Claim | KeepBid): string {
  if (contender instanceof Claim) return `claim ${contender.request.name}`;
  return `${contender.kind} of ${contender.client.role.path}`;
}

function describeOffer({ agentId, claim, resources, role }: OfferDecision): string {
  return `${role} is offered ${resources.unallocated().toString()} on ${agentId}${claim ? ` (${claim})` : ''}`;
}

function keyOf(text: string): ClaimKey {
  const [role = '', id] = text.split('/');
  const frameworkId = role === BUILT_IN.role ? BUILT_IN.frameworkId : role;
  return { frameworkId, role, id: id === undefined ? undefined : Number(id) };
}

function policyOf(args: Arguments): OfferPolicy {
  const { words, named } = args;
  const [, action = '', size = ''] = words;
  if (!['decline', 'hold', 'launch'].includes(action)) throw new Error(`unknown answer: ${action}`);
  const launches = action === 'launch';
  return {
    holds: action === 'hold',
    isQuiet: words.includes('quiet'),
    task: templateOf(launches ? size : '1', args),
    perOffer: Number(named.get('per-offer') ?? Infinity),
    pending: launches ? Number(named.get('count') ?? Infinity) : 0,
  };
}

function templateOf(size: string, { words, named }: Arguments): TaskTemplate {
  const executor = sizeOf(named.get('executor') ?? '0');
  const runs = named.get('runs') ?? '';
  const runsMs = runs === '' ? Infinity : msOf(runs);
  return { size: sizeOf(size).add(executor), executor, runsMs, isService: words.includes('service') };
}

function agentsOf(text: string): string[] {
  return listOf(text).flatMap((item) => {
    const [, prefix, from, to] = /^(\D+)(\d+)\.\.(\d+)$/.exec(item) ?? [];
    if (prefix === undefined) return item;
    return Array.from({ length: Number(to) - Number(from) + 1 }, (_, i) => `${prefix}${Number(from) + i}`);
  });
}

function sizeOf(text: string): Resources {
  return resourcesOf(text.includes(':') ? text : `cpus:${text}`);
}

function msOf(text: string): number {
  return Number(text.slice(0, -1)) * assertPresent(UNIT_MS[text.slice(-1)], `invalid time: ${text}`);
}
