/** An SDK-based scheduler that records every event and acknowledges updates immediately. */
import { type Access, type mesos, SchedulerClient, type SchedulerEvent, takeScalars } from '../../src/client/index.js';
import { until } from '../harness/process.mjs';

export class SdkScheduler {
  readonly events: SchedulerEvent[] = [];
  readonly client: SchedulerClient;
  readonly #offers: mesos.Offer[] = [];

  /** `id` identifies an existing framework to take over. */
  constructor(masters: string, name: string, access?: Access, id?: mesos.FrameworkID) {
    const capabilities = [{ type: 'PARTITION_AWARE' as const }, { type: 'RESERVATION_REFINEMENT' as const }];
    const framework = { id, user: 'root', name, checkpoint: true, failover_timeout: 60, capabilities };
    this.client = new SchedulerClient({ masters, framework, access });
    void this.#listen();
  }

  async #listen(): Promise<void> {
    for await (const event of this.client.events()) {
      this.events.push(event);
      if (event.type === 'OFFERS') this.#offers.push(...event.offers);
      if (event.type === 'RESCIND')
        this.#offers.splice(
          0,
          Number.POSITIVE_INFINITY,
          ...this.#offers.filter(({ id }) => id.value !== event.offerId.value),
        );
      // The call fails if the test has already finished.
      if (event.type === 'UPDATE') await this.client.acknowledge(event.status).catch(() => undefined);
    }
  }

  /** Waits for an offer with at least 1 CPU and 256 MB, and removes it from the available offers. */
  async takeOffer(): Promise<mesos.Offer> {
    const has = ({ resources = [] }: mesos.Offer) => takeScalars(resources, { cpus: 1, mem: 256 }) !== undefined;
    const offer = await until('an offer', () => this.#offers.find(has));
    this.#offers.splice(this.#offers.indexOf(offer), 1);
    return offer;
  }

  statuses(taskId: string): mesos.TaskStatus[] {
    return this.events.flatMap((event) =>
      event.type === 'UPDATE' && event.status.task_id.value === taskId ? [event.status] : [],
    );
  }

  reaches(taskId: string, state: mesos.TaskState): Promise<mesos.TaskStatus> {
    const explain = () => JSON.stringify(this.statuses(taskId));
    return until(`${taskId} is ${state}`, () => this.statuses(taskId).find((status) => status.state === state), {
      explain,
    });
  }

  failure(executor: string) {
    const failures = () => this.events.flatMap((event) => (event.type === 'FAILURE' ? [event.failure] : []));
    return until(`${executor} has ended`, () => failures().find(({ executor_id }) => executor_id?.value === executor));
  }
}
