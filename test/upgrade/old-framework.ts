/** A framework on the released SDK that keeps a volume and tasks while the masters are replaced. */
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { mesos, SchedulerClient } from '../../src/client/index.js';
import { until } from '../harness/process.mjs';
import { ADMIN, type ClusterClient } from './cluster-client.js';

export const ROLE = 'eng/db';

type Sdk = typeof import('../../src/client/index.js');

export class OldFramework {
  /** Received task states in order, by task id. */
  readonly states = new Map<string, mesos.TaskState[]>();
  /** The error that stopped the event stream, if a master rejected the framework. */
  failure: unknown;
  readonly #offers = new Map<string, mesos.Offer>();
  readonly #principal: string | undefined;
  readonly #client: SchedulerClient;
  readonly #ended: Promise<void>;

  /** `released` is the directory of a built release. */
  static async start(released: string, { access, addresses: masters }: ClusterClient): Promise<OldFramework> {
    const sdk = (await import(join(released, 'dist/client/index.js'))) as Sdk;
    const principal = access === undefined ? undefined : ADMIN;
    return new OldFramework(
      principal,
      new sdk.SchedulerClient({
        masters,
        access,
        waitForMaster: true,
        framework: {
          name: 'shop',
          principal,
          user: userInfo().username,
          roles: [ROLE],
          failover_timeout: 3600,
          checkpoint: true,
          capabilities: [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }, { type: 'PARTITION_AWARE' }],
        },
      }),
    );
  }

  private constructor(principal: string | undefined, client: SchedulerClient) {
    this.#principal = principal;
    this.#client = client;
    this.#ended = this.#follow().catch((error: unknown) => {
      this.failure = error;
    });
  }

  /**
   * Runs a task on the agent. With `hasVolume`, it first reserves disk and creates a volume that the task writes to.
   */
  async launch(agentId: string, name: string, options: { readonly hasVolume: boolean }): Promise<void> {
    const offer = await until(`an offer of ${agentId}`, () =>
      [...this.#offers.values()].find((one) => one.agent_id.value === agentId),
    );
    this.#offers.delete(offer.id.value);
    const disk = diskOf(64, this.#principal);
    const volume: mesos.Resource = {
      ...disk,
      disk: { persistence: { id: 'kept', principal: this.#principal }, volume: { container_path: 'data', mode: 'RW' } },
    };
    const script = options.hasVolume ? 'echo kept > data/file; exec sleep 100000' : 'exec sleep 100000';
    const task: mesos.TaskInfo = {
      name,
      task_id: { value: name },
      agent_id: offer.agent_id,
      resources: [scalar('cpus', 0.1), scalar('mem', 32), ...(options.hasVolume ? [volume] : [])],
      command: { shell: true, value: script },
    };
    const prepare: readonly mesos.Offer_Operation[] = [
      { type: 'RESERVE', reserve: { resources: [disk] } },
      { type: 'CREATE', create: { volumes: [volume] } },
    ];
    const launch: mesos.Offer_Operation = { type: 'LAUNCH', launch: { task_infos: [task] } };
    await this.#client.accept([offer.id], [...(options.hasVolume ? prepare : []), launch], { refuse_seconds: 0 });
    await until(`${name} runs`, () => this.states.get(name)?.includes('TASK_RUNNING'), {
      explain: () => JSON.stringify([...this.states]),
    });
  }

  /** Suppresses and declines offers, so that other frameworks get the free resources. */
  async suppress(): Promise<void> {
    await this.#client.suppress();
    await this.#client.decline([...this.#offers.values()].map(({ id }) => id));
    this.#offers.clear();
  }

  close(): Promise<void> {
    this.#client.close();
    return this.#ended;
  }

  async #follow(): Promise<void> {
    for await (const event of this.#client.events()) {
      if (event.type === 'OFFERS') for (const offer of event.offers) this.#offers.set(offer.id.value, offer);
      else if (event.type === 'RESCIND') this.#offers.delete(event.offerId.value);
      else if (event.type === 'DISCONNECTED') this.#offers.clear();
      else if (event.type === 'UPDATE') {
        const { task_id: id, state } = event.status;
        this.states.set(id.value, [...(this.states.get(id.value) ?? []), state]);
        // If the acknowledgement is lost, the update is resent.
        await this.#client.acknowledge(event.status).catch(() => undefined);
      }
    }
  }
}

function scalar(name: string, value: number): mesos.Resource {
  return { name, type: 'SCALAR', scalar: { value } };
}

function diskOf(mb: number, principal: string | undefined): mesos.Resource {
  return { ...scalar('disk', mb), reservations: [{ type: 'DYNAMIC', role: ROLE, principal }] };
}
