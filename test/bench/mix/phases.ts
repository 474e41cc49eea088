/** The phases of the mix. Each prints its own figures, and throws if it cannot finish or if its audit fails. */
import { setTimeout as sleep } from 'node:timers/promises';
import { assertPresent } from '../../../src/base/assert.js';
import type { EmulatedTask } from '../../../src/daemon/emulator/emulated-agent.js';
import { countRegistered } from '../../../src/daemon/emulator/emulated-agents.js';
import { timed } from '../compare.js';
import { recordFigures } from '../figures.js';
import type { BenchCluster } from '../many-instances/cluster.js';
import { printSamples } from '../report.js';
import { runCompetitor } from './competitor.js';
import { RACK_SIZE } from './machines.js';
import { ownerOf, type TaskCounts } from './task-counts.js';
import { type AppDocument, generateApps, generateOverload, generateRuns, type MixSize, plainApp } from './workload.js';

const APPS_PER_REQUEST = 250;
const SMALL_APP = { instances: 3, everyMs: 300 };
const ROLLOUT_EVERY_MS = 1000;

const sum = (numbers: Iterable<number>) => [...numbers].reduce((total, one) => total + one, 0);
const secondsSince = (startMs: number) => (performance.now() - startMs) / 1000;
const since = (startMs: number) => `${secondsSince(startMs).toFixed(1)} s`;

export class MixPhases {
  readonly #apps: ReturnType<typeof generateApps>;
  /** The ids of the runs that the scheduler has accepted. */
  readonly #runs: string[] = [];
  #smallApps = 0;
  readonly #updatedApps: string[] = [];

  constructor(
    private readonly cluster: BenchCluster,
    private readonly counts: TaskCounts,
    private readonly size: MixSize,
    /** Ends the whole benchmark. The batch work and the competitor continue until then. */
    private readonly ending: AbortController,
  ) {
    this.#apps = generateApps(size);
  }

  async join(): Promise<void> {
    await this.cluster.call('GET', '/v2/apps');
    await this.cluster.waitFor('agents', this.size.agents, () => this.cluster.registeredAgents);
  }

  async define(): Promise<void> {
    await this.#inBatches((apps) => this.#apply(apps.map((app) => ({ ...app, instances: 0 }))));
  }

  async fill(): Promise<void> {
    const { cluster, counts } = this;
    const { everywhere, ordinary, oversized } = this.#apps;
    for (const { instances, name } of [...everywhere, ...ordinary])
      counts.wanted.set(name, instances === 'all' ? this.size.agents : instances);
    const goal = sum(counts.wanted.values());
    const startMs = performance.now();
    await this.#apply(everywhere);
    // These start first, as in a real cluster, because other work could leave no room for them on some agent.
    const daemons = everywhere.length * this.size.agents;
    await cluster.waitFor('instances for every agent', daemons, () => counts.started.apps, 100);
    console.log(`  ${daemons} instances for every agent run after ${since(startMs)}`);
    await this.#apply(oversized);
    Promise.all([this.#submitRuns(), runCompetitor(cluster.masters)]).catch((error) => this.ending.abort(error));
    const submit = async () => {
      await this.#inBatches((apps) =>
        cluster.call(
          'PUT',
          '/v2/apps?force=true',
          apps.map(({ instances, name }) => ({ id: `/${name}`, instances })),
        ),
      );
      console.log(`  all apps are scaled up after ${since(startMs)}`);
    };
    const follow = async () => {
      for (const percent of [50, 99, 100]) {
        await cluster.waitFor(`instances (${percent}%)`, Math.ceil((goal * percent) / 100), () =>
          counts.countUpTo(counts.wanted),
        );
        const rate = (1000 * (counts.started.apps + counts.started.batch)) / (performance.now() - startMs);
        console.log(
          `  ${percent}% of ${goal} instances run after ${since(startMs)}: ${rate.toFixed(0)} starts a second`,
        );
      }
    };
    await Promise.all([submit(), follow()]);
  }

  async steady(seconds: number): Promise<void> {
    const apps = this.#apps.ordinary.filter(({ volumes }) => volumes === undefined);
    const rollOut = async (at: number) => {
      const app = assertPresent(apps[at], 'the mix must have an app for each rollout');
      this.#updatedApps.push(app.name);
      await this.#apply([{ ...app, cmd: 'serve again', labels: { updated: 'true' } }]);
      await this.#waitUntilUpdated([app.name]);
    };
    await Promise.all([
      this.#repeat('rollout of an app', seconds, ROLLOUT_EVERY_MS, rollOut),
      this.#timeSmallApps(seconds),
    ]);
  }

  async rack(): Promise<void> {
    const { cluster, counts } = this;
    const rack = new Set(cluster.agents.all.slice(0, RACK_SIZE));
    const pinned = new Set(
      [...this.#apps.everywhere, ...this.#apps.ordinary.filter(({ volumes }) => volumes)].map(({ name }) => name),
    );
    const owners = counts
      .runningTasks()
      .filter(({ agent }) => rack.has(agent))
      .map(ownerOf)
      .filter((name) => counts.wanted.has(name));
    const movable = owners.filter((name) => !pinned.has(name));
    const goals = new Map(
      movable.map((name) => [name, Math.min(counts.runningOf(name), counts.wanted.get(name) ?? 0)]),
    );
    for (const name of owners) if (pinned.has(name)) counts.wanted.set(name, (counts.wanted.get(name) ?? 0) - 1);
    for (const agent of rack) cluster.agents.lose(agent);
    const countUnreachable = () => cluster.metric('slaves_unreachable');
    await cluster.waitFor('unreachable agents', 1, countUnreachable, 1000);
    const firstMs = performance.now();
    await cluster.waitFor('unreachable agents', rack.size, countUnreachable);
    const lastMs = performance.now();
    console.log(`  the loss of ${rack.size} agents is declared over ${since(firstMs)}`);
    await cluster.waitFor('instances of the affected apps', sum(goals.values()), () => counts.countUpTo(goals), 100);
    console.log(
      `  ${movable.length} instances are replaced ${since(lastMs)} after the last declaration; ${owners.length - movable.length} cannot move`,
    );
    recordFigures({
      "Time to replace a rack's tasks, after its last agent is marked as lost, s": secondsSince(lastMs),
    });
  }

  async overload(seconds: number): Promise<void> {
    const apps = generateOverload(this.size);
    const countRunning = () => sum(apps.map(({ name }) => this.counts.runningOf(name)));
    await this.#apply(apps);
    await this.#timeSmallApps(seconds);
    console.log(
      `  ${countRunning()} of ${sum(apps.map(({ instances }) => Number(instances)))} additional instances run`,
    );
  }

  async takeover(): Promise<void> {
    const { cluster, counts } = this;
    // The audit cannot tell the kills and additional instances of a rollout from faults.
    await this.#waitUntilUpdated(this.#updatedApps);
    const { registeredAgents } = cluster;
    const formerId = cluster.agents.all.at(-1)?.masterId;
    const before = counts.runningTasks();
    counts.surplus.length = 0;
    const startMs = performance.now();
    await cluster.replaceMaster();
    void this.#printReturningAgents(registeredAgents, formerId, startMs);
    let faults = 0;
    try {
      await this.#startSmallApp();
      console.log(`  a new app runs ${since(startMs)} after SIGKILL of the leader and the active scheduler`);
      recordFigures({
        'After `kill -9` of the leader and the scheduler: time until a new app runs, s': secondsSince(startMs),
      });
      await cluster.waitFor('agents', registeredAgents, () => countRegistered(cluster.agents.registered, formerId));
      console.log(`  all agents are registered after ${since(startMs)}`);
      recordFigures({ 'After that `kill -9`: time until all agents are back, s': secondsSince(startMs) });
      // A wrong kill or launch would follow the reconciliation, whose first retries come within 15 s.
      await this.#sleep(15_000);
      console.log(`  the new leader counts ${await cluster.metric('slave_reregistrations')} re-registrations`);
      await cluster.waitFor(
        'apps that scheduler and agents count alike',
        counts.wanted.size,
        () => this.#countAgreeingApps(),
        3000,
      );
      const runs = [...this.#runs];
      await Promise.all(runs.map((id) => cluster.call('GET', `/mesoctl/v2/runs/${id}`)));
      console.log(
        `  the scheduler has all ${runs.length} runs, and counts the instances of ${counts.wanted.size} apps as the agents do`,
      );
    } finally {
      const lost = before.filter(({ state }) => state !== 'TASK_RUNNING' && state !== 'TASK_FINISHED');
      console.log(
        `  audit of ${before.length} tasks at the agents: ${lost.length} lost, ${counts.surplus.length} doubled`,
      );
      for (const { id, state } of [...lost.slice(0, 5), ...counts.surplus.slice(0, 5)])
        console.log(`    ${id}: ${state}`);
      faults = lost.length + counts.surplus.length;
      recordFigures({ 'After that `kill -9`: tasks that were lost or ran twice': faults });
    }
    if (faults > 0) throw new Error('tasks were lost or doubled');
  }

  /** Distinguishes a slow leader from a few agents that wait before they reconnect. It stops when the phase is aborted. */
  async #printReturningAgents(total: number, formerId: string | undefined, startMs: number): Promise<void> {
    const { agents, options } = this.cluster;
    const { signal } = options;
    for (const percent of [1, 50, 90]) {
      while (!signal.aborted && 100 * countRegistered(agents.registered, formerId) < percent * total) await sleep(100);
      if (!signal.aborted) console.log(`  ${percent}% of the agents are back after ${since(startMs)}`);
    }
  }

  #waitUntilUpdated(apps: readonly string[]): Promise<void> {
    const { cluster, counts } = this;
    const isNew = ({ fields }: EmulatedTask) => fields.labels?.labels?.some(({ key }) => key === 'updated');
    const isUpdated = (app: string) =>
      counts.runningOf(app) === counts.wanted.get(app) && counts.tasksOf(app).every(isNew);
    return cluster.waitFor('updated apps', apps.length, () => apps.filter(isUpdated).length, 200);
  }

  async #countAgreeingApps(): Promise<number> {
    const { apps } = await this.cluster.call<{ apps: { id: string; tasksRunning: number }[] }>(
      'GET',
      '/v2/apps?embed=apps.counts',
    );
    const running = new Map(apps.map(({ id, tasksRunning }) => [id.slice(1), tasksRunning]));
    return [...this.counts.wanted.keys()].filter((name) => running.get(name) === this.counts.runningOf(name)).length;
  }

  async #submitRuns(): Promise<void> {
    const { signal } = this.ending;
    const startMs = performance.now();
    for (const [seconds, request] of generateRuns(this.size)) {
      await sleep(Math.max(0, startMs + 1000 * seconds - performance.now()), undefined, { signal });
      this.#runs.push((await this.cluster.call<{ name: string }>('POST', '/mesoctl/v2/runs', request, signal)).name);
    }
  }

  #timeSmallApps(seconds: number): Promise<void> {
    return this.#repeat('start of a three-instance app', seconds, SMALL_APP.everyMs, () => this.#startSmallApp());
  }

  /** Waits until each instance runs or has had a seeded failure, after which the time would be that of the backoff. */
  async #startSmallApp(): Promise<void> {
    const { counts } = this;
    const { instances } = SMALL_APP;
    const app = plainApp(this.size, 'small', this.#smallApps++, instances, 0.1);
    counts.wanted.set(app.name, instances);
    await this.#apply([app]);
    while (counts.runningOf(app.name) + counts.failuresOf(app.name) < instances) await this.#sleep(10);
  }

  /** Starts `action` at a fixed rate, even if earlier ones are unfinished, and prints the durations. */
  async #repeat(what: string, seconds: number, everyMs: number, action: (at: number) => Promise<void>): Promise<void> {
    const length = Math.ceil((1000 * seconds) / everyMs);
    const results = await Promise.allSettled(
      Array.from({ length }, (_, at) => this.#sleep(at * everyMs).then(() => timed(() => action(at)))),
    );
    printSamples(
      `  ${what}`,
      results.map((one) => (one.status === 'fulfilled' ? one.value : Number.POSITIVE_INFINITY)),
      'ms',
    );
    for (const one of results) {
      if (one.status === 'rejected') throw one.reason;
      recordFigures({ [`Time for the ${what}, ms`]: one.value });
    }
  }

  async #inBatches(send: (apps: AppDocument[]) => Promise<unknown>): Promise<void> {
    const { ordinary } = this.#apps;
    for (let at = 0; at < ordinary.length; at += APPS_PER_REQUEST)
      await send(ordinary.slice(at, at + APPS_PER_REQUEST));
  }

  #apply(documents: readonly AppDocument[]): Promise<unknown> {
    return this.cluster.call('POST', '/mesoctl/v2/apply', { documents, force: true });
  }

  #sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.cluster.options.signal });
  }
}
