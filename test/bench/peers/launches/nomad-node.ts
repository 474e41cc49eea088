/** Emulates the RPCs of a Nomad client (client/client.go) without running tasks. */
import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { NomadRpc } from './nomad-rpc.js';
import type { Trial } from './trial.js';
import { nodeCapacityOf } from './work.js';

export const DRIVER = 'raw_exec';
export const TASK_NAME = 'task';
/** Interval at which a Nomad client batches updates (`allocSyncIntv`). */
const SYNC_MS = 200;

interface Allocations {
  readonly Index: number;
  /** Maps each allocation id to the index of its last change. */
  readonly Allocs: Readonly<Record<string, number>>;
}

export class NomadNode {
  readonly #trial: Trial;
  readonly #id = randomUUID();
  readonly #secret = randomUUID();
  /** Separate connection for blocking queries, which would delay writes. A real client multiplexes one connection. */
  readonly #queries: NomadRpc;
  readonly #writes: NomadRpc;
  readonly #known = new Set<string>();
  /** Ids of started allocations whose running status the server has not yet acknowledged. */
  readonly #unreported: string[] = [];

  constructor(trial: Trial, rpcPort: number) {
    this.#trial = trial;
    this.#queries = new NomadRpc(rpcPort);
    this.#writes = new NomadRpc(rpcPort);
  }

  /** Registers the node and resolves once it is schedulable. */
  async join(name: string): Promise<void> {
    const { cpu, memoryMb } = nodeCapacityOf(this.#trial.work);
    const node = {
      ID: this.#id,
      SecretID: this.#secret,
      Name: name,
      Datacenter: 'dc1',
      Attributes: { 'kernel.name': 'linux' },
      Drivers: { [DRIVER]: { Detected: true, Healthy: true } },
      NodeResources: {
        Processors: { Topology: { Nodes: Uint8Array.of(0), Cores: [{ ID: 0, BaseSpeed: cpu }] } },
        Memory: { MemoryMB: memoryMb },
        Disk: { DiskMB: 2 ** 30 },
        Networks: [{ Mode: 'host' }],
      },
    };
    await this.#writes.call('Node.Register', { Region: 'global', Node: node });
    const firstMs = await this.#heartbeat();
    this.#trial.watch(this.#keepAlive(firstMs));
    this.#trial.watch(this.#watchAllocations());
  }

  #call<Answer>(rpc: NomadRpc, method: string, request: object): Promise<Answer> {
    return rpc.call(method, { Region: 'global', AuthToken: this.#secret, ...request });
  }

  /** Sends a heartbeat and resolves to the delay until the next one, in ms. */
  async #heartbeat(): Promise<number> {
    const status = { NodeID: this.#id, Status: 'ready' };
    const answer = await this.#call<{ readonly HeartbeatTTL: number }>(this.#writes, 'Node.UpdateStatus', status);
    return answer.HeartbeatTTL / 1e6;
  }

  async #keepAlive(firstMs: number): Promise<never> {
    for (let waitMs = firstMs; ; waitMs = await this.#heartbeat()) await pause(waitMs, undefined, { ref: false });
  }

  async #watchAllocations(): Promise<never> {
    for (let index = 0; ; ) {
      const query = { NodeID: this.#id, SecretID: this.#secret, MinQueryIndex: index, AllowStale: true };
      const { Allocs, Index } = await this.#call<Allocations>(this.#queries, 'Node.GetClientAllocs', query);
      index = Math.max(index, Index);
      const fresh = Object.keys(Allocs).filter((id) => !this.#known.has(id));
      if (fresh.length === 0) continue;
      // Fetch the new allocations, each with its job.
      await this.#call(this.#queries, 'Alloc.GetAllocs', { AllocIDs: fresh, AllowStale: true });
      for (const id of fresh) this.#known.add(id);
      const isReporting = this.#unreported.length > 0;
      this.#unreported.push(...fresh);
      if (!isReporting) this.#trial.watch(this.#report());
    }
  }

  /** Reports allocations as running. The server responds once it has logged and applied the update. */
  async #report(): Promise<void> {
    const running = { NodeID: this.#id, ClientStatus: 'running', TaskStates: { [TASK_NAME]: { State: 'running' } } };
    while (this.#unreported.length > 0) {
      await pause(SYNC_MS);
      const updates = this.#unreported.map((id) => ({ ID: id, ...running }));
      await this.#call(this.#writes, 'Node.UpdateAlloc', { Alloc: updates });
      this.#unreported.splice(0, updates.length);
      this.#trial.onRunning(updates.length);
    }
  }
}
