/** A framework that runs one task per agent, counts its subscriptions and records tasks that stop running. */
import { type Access, type mesos, SchedulerClient, takeScalars } from '../../src/client/index.js';
import { messageAndCause } from '../harness/failure.mjs';
import { until } from '../harness/process.mjs';

export interface TaskPerAgentFrameworkOptions {
  readonly masters: string;
  readonly access?: Access | undefined;
}

export class TaskPerAgentFramework {
  readonly client: SchedulerClient;
  /** The latest offer of each agent, by agent id. */
  readonly #offers = new Map<string, mesos.Offer>();
  subscriptions = 0;
  readonly ended: string[] = [];
  #failure: string | undefined;

  constructor({ access, masters }: TaskPerAgentFrameworkOptions) {
    const capabilities = [{ type: 'PARTITION_AWARE' as const }];
    const framework = { user: 'root', name: 'errands', failover_timeout: 3_600, capabilities };
    this.client = new SchedulerClient({ masters, framework, access });
    this.#listen().catch((error: unknown) => {
      this.#failure = messageAndCause(error);
    });
  }

  /** Waits until the framework has subscribed at least `count` times and is currently subscribed. */
  async subscribed(count = 1): Promise<void> {
    await until('the framework is subscribed', () => {
      if (this.#failure !== undefined) throw new Error(`the framework has ended: ${this.#failure}`);
      return this.subscriptions >= count && this.client.isSubscribed;
    });
  }

  /** Starts a task of this name on each of `count` agents; they run until they are killed. */
  async launch(name: string, count: number): Promise<void> {
    const explain = () => this.#failure ?? `${this.#offers.size} agents were offered`;
    await until(`offers of ${count} agents`, () => this.#offers.size >= count, { explain });
    for (const [agent, { agent_id, id, resources = [] }] of this.#offers) {
      const task = {
        name,
        agent_id,
        task_id: { value: `${name}-${agent}` },
        resources: takeScalars(resources, { cpus: 0.1, mem: 32 }),
        command: { value: `: ${name}; exec sleep 100000` },
      };
      await this.client.launch([id], [task]);
    }
  }

  async #listen(): Promise<void> {
    for await (const event of this.client.events()) {
      if (event.type === 'SUBSCRIBED') this.subscriptions += 1;
      if (event.type === 'OFFERS') for (const offer of event.offers) this.#offers.set(offer.agent_id.value, offer);
      if (event.type !== 'UPDATE') continue;
      const { message, state, task_id } = event.status;
      if (state !== 'TASK_RUNNING' && state !== 'TASK_STARTING')
        this.ended.push(`${task_id.value}: ${state} ${message ?? ''}`);
      await this.client.acknowledge(event.status).catch(() => undefined);
    }
  }
}
