/** Runs the published Singularity with its own ZooKeeper, and uses it through its REST API. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { isTerminal } from '../../src/wire/task-state.js';
import { get, type Json, postJson } from '../harness/api.mjs';
import { StartedProcess } from '../harness/process.mjs';
import { ZooKeeperServer } from '../harness/zookeeper.js';
import type { FrameworkCluster } from './framework-cluster.js';
import { install } from './install-singularity.js';
import { readSettings } from './singularity-recipe.js';

const PORT = 7099;
const API = `http://127.0.0.1:${PORT}/singularity/api`;
const JAVA_OPTIONS = [
  '-Xms256m',
  '-Xmx512m',
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-XX:-UsePerfData',
  '-Xverify:none',
];

/** Keeps Singularity on loopback and shortens its polling intervals. */
const TEST_SETTINGS = {
  hostname: '127.0.0.1',
  server: {
    type: 'simple',
    applicationContextPath: '/singularity',
    connector: { type: 'http', bindHost: '127.0.0.1', port: PORT },
    requestLog: { appenders: [] },
  },
  logging: { level: 'WARN', loggers: { 'com.hubspot.singularity.mesos.SingularityMesosStatusUpdateHandler': 'INFO' } },
  checkDeploysEverySeconds: 1,
  checkSchedulerEverySeconds: 1,
  cleanupEverySeconds: 1,
  considerTaskHealthyAfterRunningForSeconds: 1,
  checkUsageEveryMillis: 5000,
};

export const resourcesOf = (cpus: number, numPorts = 0) => ({ cpus, memoryMb: 64, numPorts });

export class Singularity {
  #process: StartedProcess | undefined;
  #deploys = 0;

  private constructor(
    private readonly cluster: FrameworkCluster,
    private readonly zooKeeper: ZooKeeperServer,
  ) {}

  static async start(cluster: FrameworkCluster): Promise<Singularity> {
    const singularity = new Singularity(cluster, await ZooKeeperServer.start());
    try {
      await singularity.restart();
      return singularity;
    } catch (error) {
      await singularity.stop();
      throw error;
    }
  }

  get isRunning(): boolean {
    return this.#process?.running === true;
  }

  async restart(): Promise<void> {
    await this.#process?.end();
    const { java, jar } = await install();
    const { scratchDir } = this.cluster.daemons;
    const config = join(scratchDir, 'singularity.yaml');
    writeFileSync(config, JSON.stringify({ ...readSettings(this.cluster, this.zooKeeper.address), ...TEST_SETTINGS }));
    this.#process = new StartedProcess({
      name: 'singularity',
      logPath: join(scratchDir, 'singularity.log'),
      command: java,
      args: [...JAVA_OPTIONS, `-Djava.io.tmpdir=${scratchDir}`, '-jar', jar, 'server', config],
      cwd: scratchDir,
    });
    // It stores the agents one by one, and meanwhile refuses a request that needs more than it has.
    await this.waitFor('Singularity has read all agents from the leader', async () => {
      return (await this.get('/agents?state=ACTIVE')).length === this.cluster.daemons.agents.length;
    });
  }

  /** Returns the end of the log, without stack frames. */
  log(): string {
    const log = this.#process === undefined ? '' : readFileSync(this.#process.logPath, 'utf8');
    return log.replace(/^! at .*\n/gm, '').slice(-8000);
  }

  /** Fails at once if Singularity exits. */
  async waitFor<T>(what: string, probe: () => Promise<T | undefined | false>): Promise<T> {
    const result = await this.cluster.waitFor<T | true>(
      what,
      () => !this.isRunning || probe(),
      () => this.log(),
    );
    if (!this.isRunning) throw new Error(`${what}: Singularity exited\n${this.log()}`);
    return result as T;
  }

  async get(path: string): Promise<Json> {
    const { status, text } = await get(API + path);
    if (status !== 200) throw new Error(`GET ${path}: ${status} ${text}`);
    return JSON.parse(text);
  }

  async post(path: string, body: object): Promise<void> {
    const { status, text } = await postJson(API + path, body);
    if (status >= 300) throw new Error(`POST ${path}: ${status} ${text}`);
  }

  /** Creates or updates a request, and waits until its new deploy has succeeded. */
  async deploy(requestId: string, request: object, deploy: object): Promise<void> {
    const id = `d${++this.#deploys}`;
    await this.post('/requests', { id: requestId, ...request });
    const defaults = { resources: resourcesOf(0.3), canaryDeploySettings: { allowedTasksFailuresPerGroup: 3 } };
    await this.post('/deploys', { deploy: { requestId, id, ...defaults, ...deploy } });
    const result = await this.waitFor(`the deploy of ${requestId} has a result`, async () => {
      return (await this.get(`/history/request/${requestId}/deploy/${id}`)).deployResult ?? undefined;
    });
    expect(result.deployState, `${requestId}: ${JSON.stringify(result)}\n${this.log()}`).toBe('SUCCEEDED');
    // The retries are only for launches on offers that have just been rescinded, which create no task.
    const tasks = (await this.cluster.tasks()).filter(({ task_id }) => task_id.value.startsWith(`${requestId}-${id}-`));
    expect(tasks.filter(({ state }) => isTerminal(state))).toEqual([]);
  }

  /** Waits until the request has exactly `count` tasks, all running and none of `except`. Returns their sorted IDs. */
  untilRunning(requestId: string, count: number, except: readonly string[] = []): Promise<string[]> {
    return this.waitFor(`${requestId} has ${count} running tasks`, async () => {
      const tasks: Json[] = await this.get(`/history/request/${requestId}/tasks/active`);
      const isRunning = (task: Json) => task.lastTaskState === 'TASK_RUNNING' && !except.includes(task.taskId.id);
      return tasks.length === count && tasks.every(isRunning) && tasks.map((task): string => task.taskId.id).sort();
    });
  }

  /** Starts a run of an ON_DEMAND request. Its command gets `args`. */
  run(requestId: string, ...args: readonly string[]): Promise<void> {
    return this.post(`/requests/request/${requestId}/run`, { commandLineArgs: args });
  }

  /** Has Singularity send a KILL for the task, and replace it afterwards. */
  async kill(taskId: string): Promise<void> {
    const response = await fetch(`${API}/tasks/task/${taskId}`, {
      method: 'DELETE',
      signal: AbortSignal.timeout(30_000),
    });
    expect(response.status, await response.text()).toBe(200);
  }

  /** Returns the time from which Singularity was ready to launch the task, in Unix seconds. */
  async readyAt(taskId: string): Promise<number> {
    const { task } = await this.get(`/history/task/${taskId}`);
    const { createdAt, nextRunAt } = task.taskRequest.pendingTask.pendingTaskId;
    return Math.max(createdAt, nextRunAt) / 1000;
  }

  /** Waits until Singularity has recorded the terminal status update of a task, and returns it. */
  untilEnded(taskId: string): Promise<Json> {
    return this.waitFor(`${taskId} has ended`, async () => {
      const { taskUpdates } = await this.get(`/history/task/${taskId}`);
      return taskUpdates.find(({ taskState }: Json) => /FINISHED|FAILED|KILLED|LOST|ERROR/.test(taskState));
    });
  }

  async stop(): Promise<void> {
    await this.#process?.end('SIGKILL');
    await this.zooKeeper.stop();
  }
}
