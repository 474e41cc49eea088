/** Fixture for app benchmarks: a real master with its services subprocess, and emulated agents in this process. */
import { requestApi, servicesPid, waitForServicesApi } from '../e2e/services-fixture.js';
import { type Daemon, freePorts, startMaster } from '../harness/cluster.mjs';
import { sweep, until } from '../harness/process.mjs';
import { Emulator, scalar } from './emulator.js';
import { type Usage, usageOf } from './process-usage.js';

export const LONG_DEADLINE = { deadlineMs: 15 * 60_000 };
const PORTS = { name: 'ports', type: 'RANGES', ranges: { range: [{ begin: 31_000, end: 32_000 }] } } as const;

export class ServicesBenchCluster {
  /** Task counts as observed by the agents. */
  readonly tasks = { launched: 0, running: 0 };
  /** When the first task of each app or job was running, by `performance.now()`. */
  readonly firstRunningMs = new Map<string, number>();
  #onLaunch: () => void = () => undefined;
  readonly #emulator: Emulator;

  private constructor(
    readonly master: Daemon,
    readonly api: string,
    agents: number,
    hostname: string | undefined,
  ) {
    this.#emulator = new Emulator({
      master: master.address,
      agents,
      hostname,
      agentsPerConnection: 100,
      resources: [scalar('cpus', 64), scalar('mem', 262_144), PORTS],
      onUpdate: (taskId, state) => {
        const name = taskId.slice(0, taskId.indexOf('.'));
        if (!this.firstRunningMs.has(name)) this.firstRunningMs.set(name, performance.now());
        this.#count(state === 'TASK_RUNNING' ? 1 : -1);
      },
    });
  }

  static async start(agents: number, hostname?: string): Promise<ServicesBenchCluster> {
    const [port] = await freePorts(1);
    const master = await startMaster({ args: ['--services', '--services-port', String(port)] });
    const site = new ServicesBenchCluster(master, await waitForServicesApi(master), agents, hostname);
    site.#emulator.start();
    await until('all agents are registered', () => site.#emulator.registered === agents, LONG_DEADLINE);
    await requestApi(site.api, '/v2/apps');
    return site;
  }

  get pid(): number {
    const pid = servicesPid(this.master);
    if (pid === undefined) throw new Error('the services subprocess is not running');
    return pid;
  }

  usage(): { readonly services: Usage; readonly master: Usage } {
    return { services: usageOf(this.pid), master: usageOf(this.master.pid) };
  }

  /** Sends a request, without retries or a timeout. */
  async send(method: string, path: string, body: unknown): Promise<void> {
    const headers = { 'Content-Type': 'application/json' };
    const response = await fetch(`${this.api}${path}`, { method, headers, body: JSON.stringify(body) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text.slice(0, 500)}`);
  }

  /** Resolves once agents have received `count` tasks in total. */
  launched(count: number): Promise<void> {
    return new Promise((resolve) => {
      this.#onLaunch = () => this.tasks.launched >= count && resolve();
      this.#onLaunch();
    });
  }

  /** Waits for `count` launches, then for all deployments to finish. Polling earlier would add to the measured cost. */
  async deployed(count: number): Promise<void> {
    await this.launched(count);
    const isDone = async () =>
      ((await (await requestApi(this.api, '/v2/deployments')).json()) as unknown[]).length === 0;
    await until('the deployment ends', isDone, LONG_DEADLINE);
  }

  async stop(): Promise<void> {
    this.#emulator.close();
    await this.master.stop();
    await sweep(this.master.scratchDir);
  }

  #count(more: number): void {
    const { tasks } = this;
    tasks.running += more;
    if (more < 0) return;
    tasks.launched += 1;
    this.#onLaunch();
  }
}
