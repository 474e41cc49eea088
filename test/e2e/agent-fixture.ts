// Shared fixture for black-box agent tests: a cluster with one real agent, and a framework that runs tasks sequentially
// and inspects their sandboxes.
import { chmodSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Answer, type Json, offered, postJson, scalars, TERMINAL_STATES, TestScheduler } from '../harness/api.mjs';
import { type Cluster, type Daemon, startCluster } from '../harness/cluster.mjs';
import { until } from '../harness/process.mjs';

export const isRoot = process.getuid?.() === 0;

/** The `--resources` of the test agent. */
export const AGENT_RESOURCES = 'cpus:8;mem:4096;disk:1024;gpus:1;ports:[31000-32000]';

export async function startAgentCluster(args: readonly string[] = [], env: Record<string, string> = {}) {
  const cluster = await startCluster({
    agents: 1,
    master: { args: ['--filter-gpu-resources=false'] },
    agent: { resources: AGENT_RESOURCES, args: [...args], env },
  });
  // Scratch directories are private by default, but other users must be able to reach a work directory.
  chmodSync(cluster.scratchDir, 0o755);
  return cluster;
}

/** Returns the cluster's only agent. */
export function agentOf(cluster: Cluster): Daemon {
  const agent = cluster.agents[0];
  if (agent === undefined) throw new Error('the cluster has no agent');
  return agent;
}

export interface TaskOptions {
  readonly id?: string;
  readonly cpus?: number;
  readonly mem?: number;
  /** TaskInfo fields that override the generated ones. */
  readonly info?: Json;
}

/** A task, as seen through its scheduler's status updates. */
export class Task {
  constructor(
    readonly framework: Framework,
    readonly id: string,
  ) {}

  statuses(): Json[] {
    return this.framework.scheduler.events
      .map((event) => event.update?.status)
      .filter((status) => status?.task_id.value === this.id);
  }

  states(): string[] {
    return this.statuses().map((status) => status.state);
  }

  /** Waits for the first status with `state`, acknowledging all updates meanwhile. */
  async reaches(state: string, deadlineMs = 60_000): Promise<Json> {
    return until(
      `${this.id} reaches ${state}`,
      async () => {
        await this.framework.acknowledgeAll();
        return this.statuses().find((status) => status.state === state);
      },
      { deadlineMs, explain: () => JSON.stringify(this.statuses()) },
    );
  }

  /** Waits for the terminal status, acknowledging all updates meanwhile. */
  async ended(deadlineMs = 60_000): Promise<Json> {
    return until(
      `${this.id} ends`,
      async () => {
        await this.framework.acknowledgeAll();
        return this.statuses().find((status) => TERMINAL_STATES.has(status.state));
      },
      { deadlineMs, explain: () => `${JSON.stringify(this.statuses())}\n${this.framework.cluster.logs()}` },
    );
  }

  get containerId(): string {
    return this.statuses().find((status) => status.container_status !== undefined)?.container_status.container_id.value;
  }

  /** The host path of the task's latest sandbox. */
  get sandbox(): string {
    const { agent, scheduler } = this.framework;
    const agentId = this.statuses()[0].agent_id.value;
    const framework = `slaves/${agentId}/frameworks/${scheduler.frameworkId.value}`;
    return join(agent.workDir, framework, `executors/${this.id}/runs`, this.containerId);
  }

  file(name: string): string {
    return readFileSync(join(this.sandbox, name), 'utf8');
  }

  get stdout(): string {
    return this.file('stdout');
  }

  /** Waits until stdout contains `text`. */
  async prints(text: string): Promise<void> {
    await until(
      `${this.id} prints ${text}`,
      () => {
        try {
          return this.stdout.includes(text);
        } catch {
          return false;
        }
      },
      { explain: () => JSON.stringify(this.statuses()) },
    );
  }

  kill(graceSecs?: number): Promise<Answer> {
    const policy =
      graceSecs === undefined ? {} : { kill_policy: { grace_period: { nanoseconds: Math.round(graceSecs * 1e9) } } };
    return this.framework.scheduler.call({ type: 'KILL', kill: { task_id: { value: this.id }, ...policy } });
  }
}

export class Framework {
  #acknowledged = 0;
  readonly #taken = new Set<string>();
  #tasks = 0;
  /** Set to false to leave status updates unacknowledged. */
  acknowledges = true;

  private constructor(
    readonly cluster: Cluster,
    readonly scheduler: TestScheduler,
  ) {}

  static async subscribe(cluster: Cluster, info: Json = {}): Promise<Framework> {
    const capabilities = [{ type: 'TASK_KILLING_STATE' }, { type: 'PARTITION_AWARE' }, { type: 'GPU_RESOURCES' }];
    const full = { user: 'root', name: 'agent-tests', checkpoint: true, capabilities, ...info };
    return new Framework(cluster, await TestScheduler.subscribe(cluster.master.url, full));
  }

  get agent(): Daemon {
    return agentOf(this.cluster);
  }

  /**
   * Acknowledges every update, including duplicates, because an agent failure may have lost the earlier
   * acknowledgement.
   */
  async acknowledgeAll(): Promise<void> {
    while (this.acknowledges && this.#acknowledged < this.scheduler.events.length) {
      const status = this.scheduler.events[this.#acknowledged++].update?.status;
      if (status !== undefined) await this.scheduler.acknowledge(status);
    }
  }

  /** Launches a task; `command` is a shell line or a whole CommandInfo. */
  async start(command: string | Json, options: TaskOptions = {}): Promise<Task> {
    return present((await this.startAll([command], options))[0]);
  }

  /** Launches tasks on one offer. */
  async startAll(commands: readonly (string | Json)[], options: TaskOptions = {}): Promise<Task[]> {
    const wanted = { cpus: options.cpus ?? 0.1, mem: options.mem ?? 32 };
    const tasks = commands.map(() => {
      this.#tasks += 1;
      return new Task(this, options.id ?? `task-${this.#tasks}`);
    });
    const infos = tasks.map((task, i) => ({
      name: task.id,
      task_id: { value: task.id },
      resources: scalars(wanted),
      command: typeof commands[i] === 'string' ? { value: commands[i] } : commands[i],
      ...options.info,
    }));
    await this.#launch(infos, wanted.cpus * commands.length, wanted.mem * commands.length);
    return tasks;
  }

  async #launch(infos: readonly Json[], cpus: number, mem: number): Promise<void> {
    // Resources released by terminated tasks may arrive in many small offers.
    const find = () => {
      const free = this.scheduler.offers().filter((offer) => !this.#taken.has(offer.id.value));
      const one = free.find((offer) => offered([offer], 'cpus') >= cpus && offered([offer], 'mem') >= mem);
      if (one !== undefined) return [one];
      return offered(free, 'cpus') >= cpus && offered(free, 'mem') >= mem ? free : undefined;
    };
    const offers = await until('offers', find, { explain: () => this.cluster.logs() });
    for (const offer of offers) this.#taken.add(offer.id.value);
    const answer = await this.scheduler.launch(offers, infos, { refuse_seconds: 0 });
    if (answer.status !== 202) throw new Error(`ACCEPT: ${answer.status} ${answer.text}`);
  }

  /** Sends operations on the next offer that has at least 1 each of cpus, mem and disk. */
  async accept(operations: (offer: Json) => readonly Json[]): Promise<void> {
    const free = () => this.scheduler.offers().filter((offer) => !this.#taken.has(offer.id.value));
    const find = () => free().find((offer) => ['cpus', 'mem', 'disk'].every((name) => offered([offer], name) >= 1));
    const offer = await until('an offer', find, { explain: () => this.cluster.logs() });
    this.#taken.add(offer.id.value);
    const accept = { offer_ids: [offer.id], operations: operations(offer), filters: { refuse_seconds: 0 } };
    const answer = await this.scheduler.call({ type: 'ACCEPT', accept });
    if (answer.status !== 202) throw new Error(`ACCEPT: ${answer.status} ${answer.text}`);
  }

  /** Launches a task and waits for its terminal status. */
  async run(command: string | Json, options: TaskOptions = {}): Promise<{ task: Task; end: Json }> {
    const task = await this.start(command, options);
    return { task, end: await task.ended() };
  }

  /** Declines and suppresses this framework's offers, then subscribes a second framework that receives them. */
  async makeRoom(info: Json): Promise<Framework> {
    await this.scheduler.call({ type: 'SUPPRESS', suppress: {} });
    const offers = this.scheduler.offers().filter((offer) => !this.#taken.has(offer.id.value));
    for (const offer of offers) this.#taken.add(offer.id.value);
    const offerIds = offers.map((offer) => offer.id);
    if (offerIds.length > 0) await this.scheduler.call({ type: 'DECLINE', decline: { offer_ids: offerIds } });
    return Framework.subscribe(this.cluster, info);
  }

  /** Tears down the second framework and revives offers. */
  async takeBack(other: Framework): Promise<void> {
    await other.tearDown();
    await this.scheduler.call({ type: 'REVIVE', revive: {} });
  }

  tearDown(): Promise<Answer> {
    const frameworkId = this.scheduler.frameworkId;
    return postJson(`${this.cluster.master.url}/api/v1`, { type: 'TEARDOWN', teardown: { framework_id: frameworkId } });
  }
}

export function present<T>(value: T | undefined): T {
  if (value === undefined) throw new Error('missing value');
  return value;
}

/** Sends a call to the agent's v1 API. */
export async function callAgent(agent: Daemon, body: Json): Promise<{ status: number; text: string; body: Json }> {
  const answer = await postJson(`${agent.url}/api/v1`, body);
  let parsed: Json;
  try {
    parsed = JSON.parse(answer.text);
  } catch {
    parsed = undefined;
  }
  return { status: answer.status, text: answer.text, body: parsed };
}

/** Returns the pids of non-zombie processes whose command line contains `mark`. */
export function findMarked(mark: string): number[] {
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name) && Number(name) !== process.pid)
    .filter((name) => {
      try {
        const stat = readFileSync(`/proc/${name}/stat`, 'utf8');
        const isZombie = stat.slice(stat.lastIndexOf(')') + 2).startsWith('Z');
        return !isZombie && readFileSync(`/proc/${name}/cmdline`, 'utf8').includes(mark);
      } catch {
        return false;
      }
    })
    .map(Number);
}

export interface Processes {
  readonly supervisor: number;
  readonly init: number;
}

/** Returns the supervisor and init pids of a running task. The supervisor's process title contains the container id. */
export function processesOf(task: Task): Processes {
  const supervisor = present(findMarked(`mesoctl-supervisor ${task.containerId}`)[0]);
  const init = present(readFileSync(`/proc/${supervisor}/task/${supervisor}/children`, 'utf8').trim().split(' ')[0]);
  return { supervisor, init: Number(init) };
}

/** Pid of the agent's launcher. */
export function launcherOf(agent: Daemon): number {
  const children = readFileSync(`/proc/${agent.pid}/task/${agent.pid}/children`, 'utf8').trim().split(/\s+/);
  const launcher = children.find((pid) => readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('mesoctl-launche'));
  return Number(present(launcher));
}
