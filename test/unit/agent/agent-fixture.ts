/** Fixture with a complete agent started by `startAgent`, a minimal fake master and a scratch directory. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../../src/base/system/clock.js';
import type { AgentHandle } from '../../../src/daemon/agent/agent-handle.js';
import { startAgent } from '../../../src/daemon/agent/main.js';
import type { AgentOverrides } from '../../../src/daemon/agent/wiring/components.js';
import type { AgentConfig } from '../../../src/daemon/config/agent-config.js';
import { LinkAcceptor } from '../../../src/daemon/link/link-acceptor.js';
import { LINK_UPGRADE_PROTOCOL } from '../../../src/daemon/link/link-protocol.js';
import { PUBLIC_ACCESS } from '../../../src/http/auth/access.js';
import { createHostGuard } from '../../../src/http/auth/host-guard.js';
import { Router } from '../../../src/http/router.js';
import { HttpServer } from '../../../src/http/server.js';
import { removeRuntimeDir } from '../../../src/runtime/state/runtime-dir.js';
import type * as link from '../../../src/wire/gen/mesoctl-link.js';
import type * as mesos from '../../../src/wire/gen/mesos.js';
import { silentLogger, until } from '../http/fixture.js';
import { AGENT_ID, FRAMEWORK_ID, frameworkInfo, type MasterBody, taskInfo } from './core-harness.js';

export class FakeMaster {
  readonly frames: link.AgentFrame[] = [];
  /** Every status update, duplicates included. */
  readonly statuses: mesos.TaskStatus[] = [];
  /** Whether each update is acknowledged on arrival. */
  acknowledges = true;
  #acceptor = this.#createAcceptor();
  readonly #server: HttpServer;
  #port = 0;
  #connection: { readonly id: number; readonly channel: number } | undefined;
  #lastId = 0;

  constructor() {
    this.#server = new HttpServer({
      router: new Router(['master']),
      hostGuard: createHostGuard([]),
      logger: silentLogger,
      upgrades: new Map([
        [LINK_UPGRADE_PROTOCOL, { access: PUBLIC_ACCESS, take: (...asked) => this.#acceptor.upgrade(...asked) }],
      ]),
    });
  }

  #createAcceptor(): LinkAcceptor {
    return new LinkAcceptor({
      clock: systemClock,
      logger: silentLogger,
      totalPingTimeoutMs: 60_000,
      leadership: () => ({
        leading: true,
        term: 1,
        clusterId: 'cluster',
        masterInfo: { id: 'm1', ip: 0, port: 5050, hostname: 'master' },
        reregisterJitterMs: 0,
      }),
      nextConnectionId: () => ++this.#lastId,
      observer: {
        onFrame: ({ channel, connectionId, frame }) => {
          this.#connection = { id: connectionId, channel };
          this.#onFrame(frame);
        },
        onClosed: () => {
          this.#connection = undefined;
        },
      },
    });
  }

  /** Starts listening. After `close`, it reuses the port and acts as a restarted master. */
  async listen(): Promise<void> {
    this.#acceptor = this.#createAcceptor();
    this.#port = (await this.#server.listen({ ip: '127.0.0.1', port: this.#port })).port;
  }

  get address(): string {
    return `127.0.0.1:${this.#port}`;
  }

  get isConnected(): boolean {
    return this.#connection !== undefined;
  }

  send(body: MasterBody): void {
    if (this.#connection !== undefined) this.#acceptor.send(this.#connection.id, this.#connection.channel, body);
  }

  run(taskId: string, command: string, more: Partial<mesos.TaskInfo> = {}): void {
    this.send({
      run_tasks: {
        framework_info: frameworkInfo(['PARTITION_AWARE', 'TASK_KILLING_STATE']),
        tasks: [taskInfo(taskId, { command: { value: command }, ...more })],
        group: false,
        launch_executor: false,
      },
    });
  }

  kill(taskId: string): void {
    this.send({ kill_task: { framework_id: { value: FRAMEWORK_ID }, task_id: { value: taskId } } });
  }

  /** Returns the states reported for a task, ignoring retransmitted updates. */
  states(taskId: string): string[] {
    const seen = new Map(
      this.statuses
        .filter((status) => status.task_id.value === taskId)
        .map((status) => [Buffer.from(status.uuid ?? []).toString('hex'), status.state]),
    );
    return [...seen.values()];
  }

  waitFor(taskId: string, state: mesos.TaskState): Promise<void> {
    return until(`${taskId} is ${state}`, () => this.states(taskId).includes(state));
  }

  findStatus(taskId: string, state: mesos.TaskState): mesos.TaskStatus | undefined {
    return this.statuses.find((status) => status.task_id.value === taskId && status.state === state);
  }

  async close(): Promise<void> {
    this.#acceptor.close();
    await this.#server.close(100);
  }

  #onFrame(frame: link.AgentFrame): void {
    this.frames.push(frame);
    const isReregistration = frame.reregister !== undefined;
    if (isReregistration || frame.register !== undefined)
      this.send({
        registered: {
          agent_id: { value: AGENT_ID },
          master_info: { id: 'm1', ip: 0, port: 5050 },
          reregistered: isReregistration,
        },
      });
    const update = frame.status_update;
    if (update?.status.uuid === undefined) return;
    this.statuses.push(update.status);
    if (this.acknowledges)
      this.send({
        acknowledge_update: {
          framework_id: update.framework_id,
          task_id: update.status.task_id,
          uuid: update.status.uuid,
        },
      });
  }
}

export class AgentFixture {
  readonly scratch = mkdtempSync(join(tmpdir(), 'mesoctl-agent-'));
  readonly workDir = join(this.scratch, 'work');
  readonly master = new FakeMaster();
  agent: AgentHandle | undefined;

  config(more: Partial<AgentConfig> = {}): AgentConfig {
    return {
      masters: [this.master.address],
      ip: '127.0.0.1',
      port: 0,
      insecure: false,
      workDir: this.workDir,
      resources: 'cpus:4;mem:1024;disk:1024;ports:[31000-31010]',
      defaultRole: '*',
      cgroupsRoot: 'mesoctl-test',
      containerizers: ['mesos'],
      enableCfs: false,
      pidsLimit: 100,
      switchUser: false,
      executorEnvironmentVariables: {},
      executorShutdownGracePeriodMs: 5_000,
      recoveryTimeoutMs: 900_000,
      executorRegistrationTimeoutMs: 60_000,
      executorReregistrationTimeoutMs: 2_000,
      registrationBackoffFactorMs: 1_000,
      fetcherCacheSizeBytes: 1_000_000,
      fetcherStallTimeoutMs: 10_000,
      fetcherCommands: {},
      dockerSocket: { socket: join(this.workDir, 'no-engine.sock') },
      dockerRegistry: 'https://registry.invalid',
      dockerMirrors: {},
      dockerCredentialHelpers: false,
      dockerCertsDir: '/etc/docker/certs.d',
      volumeDriverDirs: [],
      imageGc: { headroom: 0.1, intervalMs: 3_600_000, excludedImages: [] },
      gcDelayMs: 604_800_000,
      gcDiskHeadroom: 0.1,
      diskWarning: 1,
      diskWatchIntervalMs: 60_000,
      maxLogSizeBytes: 1_000_000,
      maxLogFiles: 2,
      logLevel: 'silent',
      flags: { work_dir: this.workDir },
      ...more,
    };
  }

  /** Starts the agent and waits until it has registered. */
  async start(parts: AgentOverrides, more: Partial<AgentConfig> = {}, signal?: AbortSignal): Promise<AgentHandle> {
    this.agent = await startAgent(this.config(more), silentLogger, signal, parts);
    await this.agent.registered;
    return this.agent;
  }

  async close(): Promise<void> {
    await this.agent?.stop();
    await this.master.close();
    removeRuntimeDir(this.workDir);
    rmSync(this.scratch, { recursive: true, force: true });
  }
}
