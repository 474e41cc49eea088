/**
 * Singularity, Toil and the built-in scheduler share three agents while masters and agents restart at random:
 * `npm run test:long -- shared-cluster --duration 30m`. MESOCTL_SEED selects the work and the restarts.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { type Random, seededRandom } from '../../src/base/random.js';
import type { mesos } from '../../src/client/index.js';
import { isLong, soakDurationMs } from '../harness/long.js';
import { testSeed } from '../harness/seed.js';
import { AGENT_CPUS, FrameworkCluster } from './framework-cluster.js';
import { between, builtInJobs, type Round, singularityRuns, toilWorkflows, type Workload } from './shared-workloads.js';
import { Singularity } from './singularity.js';
import { toilAgentArgs } from './toil.js';

const AGENTS = 3;
/** Each of the three frameworks has its own role, and CPUs are the dominant resource of all. */
const FAIR_CPUS = (AGENTS * AGENT_CPUS) / 3;
const MAX_STARVED_MS = 120_000;
const DURATION_MS = soakDurationMs('30m');

const log = (text: string) => process.stdout.write(`${new Date().toISOString()} ${text}\n`);

function cpusOf(tasks: readonly mesos.Task[]): number {
  const cpus = tasks.flatMap(({ resources = [] }) => resources).filter(({ name }) => name === 'cpus');
  return cpus.reduce((sum, { scalar }) => sum + (scalar?.value ?? 0), 0);
}

/** `idleCpus` has an entry for each agent with tasks. */
function isStarved(round: Omit<Round, 'title' | 'finish'>, usedCpus: number, idleCpus: readonly number[]): boolean {
  const fits = AGENTS - idleCpus.filter((cpus) => cpus < round.cpus).length >= round.nodes;
  return fits && usedCpus < FAIR_CPUS && round.isWaiting(usedCpus);
}

class Soak {
  readonly #endsAtMs = Date.now() + DURATION_MS;
  /** The current round of each role. */
  readonly #rounds = new Map<string, { readonly round: Round; starvedSinceMs?: number | undefined }>();
  #lastExclusive: Promise<unknown> = Promise.resolve();
  isStopped = false;
  readonly counts: Record<string, number> = {};
  /** For each role, the longest time below its fair share with waiting work that fitted into idle CPUs. */
  readonly maxStarvedMs: Record<string, number> = {};

  constructor(
    private readonly cluster: FrameworkCluster,
    private readonly singularity: Singularity,
  ) {}

  get #isActive(): boolean {
    return !this.isStopped && Date.now() < this.#endsAtMs;
  }

  async submitRounds(role: string, workload: Workload, random: Random): Promise<void> {
    for (let index = 0; this.#isActive; index++) {
      const round = await this.#runExclusively(() => workload(index, random));
      log(`${role} submitted: ${round.title}`);
      this.#rounds.set(role, { round });
      await round.finish();
      this.#rounds.delete(role);
      this.#count(`${role} rounds`, `${round.title}; longest starvation so far ${this.maxStarvedMs[role]} ms`);
    }
  }

  async restartDaemons(random: Random): Promise<void> {
    const { cluster } = this;
    const daemons = [...cluster.daemons.masters, ...cluster.daemons.agents];
    for (;;) {
      await sleep(between(random, 20_000, 60_000));
      if (!this.#isActive) return;
      await this.#runExclusively(async () => {
        const leader = await cluster.leader();
        // The index past the end gives the leader a second chance.
        const daemon = daemons[between(random, 0, daemons.length)] ?? leader;
        const isKilled = random.next() < 0.5;
        this.#count(`${daemon === leader ? 'leader' : daemon.kind} ${isKilled ? 'kills' : 'restarts'}`, daemon.name);
        if (isKilled) await daemon.kill();
        await cluster.restart(daemon);
      });
    }
  }

  async monitor(): Promise<void> {
    for (; !this.isStopped; await sleep(2000)) {
      // A starvation continues through a time without a leader.
      const response = await this.cluster.operator.getTasks().catch(() => undefined);
      if (response !== undefined) this.#sample(response.tasks ?? []);
      if (!this.singularity.isRunning && !this.isStopped)
        throw new Error(`Singularity exited:\n${this.singularity.log()}`);
    }
  }

  #sample(allTasks: readonly mesos.Task[]): void {
    const tasks = allTasks.filter(({ state }) => /STAGING|STARTING|RUNNING|KILLING/.test(state));
    const agentIds = [...new Set(tasks.map(({ agent_id }) => agent_id.value))];
    const idle = agentIds.map((id) => AGENT_CPUS - cpusOf(tasks.filter(({ agent_id }) => agent_id.value === id)));
    for (const [role, entry] of this.#rounds) {
      const used = cpusOf(tasks.filter(({ resources }) => resources?.[0]?.allocation_info?.role === role));
      const starvedMs = Date.now() - (entry.starvedSinceMs ?? Date.now());
      entry.starvedSinceMs = isStarved(entry.round, used, idle) ? (entry.starvedSinceMs ?? Date.now()) : undefined;
      this.maxStarvedMs[role] = Math.max(this.maxStarvedMs[role] ?? 0, starvedMs);
    }
  }

  /** Keeps submissions and restarts apart, because an interrupted submission may or may not have taken effect. */
  #runExclusively<T>(action: () => Promise<T>): Promise<T> {
    const result = this.#lastExclusive.then(action);
    this.#lastExclusive = result;
    return result;
  }

  #count(what: string, detail: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
    log(`${what}: ${this.counts[what]} (${detail})`);
  }
}

test('counts a framework as starved only below its fair share, with waiting work that fits into idle CPUs', () => {
  const gang = { nodes: 2, cpus: 2, isWaiting: () => true };
  expect(isStarved(gang, 1, [2, 0])).toBe(true);
  expect(isStarved(gang, 1, [3, 1, 1])).toBe(false);
  expect(isStarved(gang, FAIR_CPUS, [2, 0])).toBe(false);
  expect(isStarved({ ...gang, isWaiting: () => false }, 1, [2, 0])).toBe(false);
});

if (isLong)
  test('three frameworks finish all work and get their fair share while masters and agents restart', {
    timeout: DURATION_MS + 1_800_000,
  }, async () => {
    const cluster = await FrameworkCluster.start({ agents: AGENTS, agentArgs: await toilAgentArgs() });
    onTestFinished(() => cluster.stop());
    const singularity = await Singularity.start(cluster);
    onTestFinished(() => singularity.stop());
    const request = { requestType: 'WORKER', instances: AGENTS, agentPlacement: 'SEPARATE_BY_DEPLOY' };
    await singularity.deploy('service', request, { command: 'exec sleep infinity' });
    const instances = await singularity.untilRunning('service', AGENTS);
    const workloads = {
      singularity: await singularityRuns(cluster, singularity),
      toil: toilWorkflows(cluster),
      batch: builtInJobs(cluster),
    };

    const seed = testSeed();
    log(`seed ${seed}, ${DURATION_MS / 1000} s`);
    const soak = new Soak(cluster, singularity);
    const loops = Object.entries(workloads).map(([role, workload], index) =>
      soak.submitRounds(role, workload, seededRandom(seed + 1 + index)),
    );
    try {
      await Promise.race([Promise.all([...loops, soak.restartDaemons(seededRandom(seed))]), soak.monitor()]);
    } finally {
      soak.isStopped = true;
      log(JSON.stringify({ seed, ...soak.counts, maxStarvedMs: soak.maxStarvedMs }));
    }
    for (const role of Object.keys(workloads))
      expect(soak.maxStarvedMs[role], role).toBeLessThanOrEqual(MAX_STARVED_MS);
    expect(await singularity.untilRunning('service', AGENTS)).toEqual(instances);
  });
