/**
 * A scheduler that replays the calls of a framework in test/e2e/frameworks, records events and acknowledges updates
 * immediately.
 */
import { randomUUID } from 'node:crypto';
import { isRejection } from '../../src/base/rejection.js';
import {
  type mesos,
  SchedulerClient,
  type SchedulerEvent,
  type scheduler,
  takeScalars,
} from '../../src/client/index.js';
import { decodeProtobuf } from '../../src/wire/codec.js';
import * as internal from '../../src/wire/gen/internal.js';
import { Call } from '../../src/wire/gen/scheduler.js';
import type { MessageType } from '../../src/wire/schema.js';
import type { Daemon } from '../harness/cluster.mjs';
import { LibprocessPeer, type Received } from '../harness/libprocess-peer.js';
import { until } from '../harness/process.mjs';

const CALL = 'mesos.scheduler.Call';
const LARGEST = { cpus: 2, mem: 2048, disk: 512 };
const NOW = { refuse_seconds: 0 };

/** A connection to a master. */
export interface SchedulerConnection {
  call(call: scheduler.Call): Promise<void>;
  close(): void;
}

export type Dial = (
  master: Daemon,
  info: mesos.FrameworkInfo,
  hear: (event: SchedulerEvent) => void,
) => Promise<SchedulerConnection>;

export const dialHttp: Dial = async (master, framework, hear) => {
  const client = new SchedulerClient({ masters: master.address, framework, format: 'protobuf' });
  void (async () => {
    for await (const event of client.events()) hear(event);
  })();
  return client;
};

/** Connects like libmesos 1.0 and later, which sends `Call` messages and receives legacy messages. */
export const dialDriver: Dial = async (master, info, hear) => {
  const peer = await LibprocessPeer.start({ id: `scheduler-${randomUUID()}`, form: 'libmesos' });
  const to = `master@${master.address}`;
  peer.onMessage = (message) => {
    const event = eventOf(message);
    if (event !== undefined) hear(event);
  };
  const subscribe = { framework_info: info, force: info.id !== undefined };
  peer.send(to, internal.SubscribeCall, { type: 'SUBSCRIBE', framework_id: info.id, subscribe }, CALL);
  return { call: async (call) => peer.send(to, Call, call, CALL), close: () => void peer.close() };
};

function eventOf({ body, name }: Received): SchedulerEvent | undefined {
  const as = <T extends object>(type: MessageType<T>): T | undefined => {
    const message = name === type.fullName ? decodeProtobuf(type, body) : undefined;
    if (isRejection(message)) throw new Error(`${name}: ${message.message}`);
    return message;
  };
  const subscribed = as(internal.FrameworkRegisteredMessage);
  if (subscribed !== undefined) return { type: 'SUBSCRIBED', subscribed };
  const offers = as(internal.ResourceOffersMessage)?.offers;
  if (offers !== undefined) return { type: 'OFFERS', offers };
  const offerId = as(internal.RescindResourceOfferMessage)?.offer_id;
  if (offerId !== undefined) return { type: 'RESCIND', offerId };
  const exited = as(internal.ExitedExecutorMessage);
  if (exited !== undefined) return { type: 'FAILURE', failure: { ...exited, agent_id: exited.slave_id } };
  const { pid, update } = as(internal.StatusUpdateMessage) ?? {};
  // A scheduler sees only the status, which has a uuid only if an acknowledgement is expected.
  return update && { type: 'UPDATE', status: { ...update.status, uuid: pid === undefined ? undefined : update.uuid } };
}

export class ReplayedScheduler {
  readonly #events: SchedulerEvent[] = [];
  /** The ids of offers that were accepted, declined or rescinded. */
  readonly #spent = new Set<string>();
  #line: SchedulerConnection | undefined;

  static async start(master: Daemon, dial: Dial, info: mesos.FrameworkInfo): Promise<ReplayedScheduler> {
    const replayed = new ReplayedScheduler();
    replayed.#line = await dial(master, info, (event) => replayed.#hear(event));
    await until(`${info.name} is registered`, () => replayed.#events.some(({ type }) => type === 'SUBSCRIBED'));
    return replayed;
  }

  get subscribed(): scheduler.Event_Subscribed {
    const event = this.#events.find((one) => one.type === 'SUBSCRIBED');
    if (event === undefined) throw new Error('not registered');
    return event.subscribed;
  }

  get id(): mesos.FrameworkID {
    return this.subscribed.framework_id;
  }

  async call(call: scheduler.Call): Promise<void> {
    await this.#line?.call({ ...call, framework_id: this.id });
  }

  /** Waits for the next matching offer. Declines the others, so that fragmented resources are merged again. */
  offer(fits: (offer: mesos.Offer) => boolean = isLarge): Promise<mesos.Offer> {
    const offers = () => this.#events.flatMap((event) => (event.type === 'OFFERS' ? event.offers : []));
    const next = async () => {
      const offer = offers().find(({ id }) => !this.#spent.has(id.value));
      if (offer === undefined) return undefined;
      this.#spent.add(offer.id.value);
      if (fits(offer)) return offer;
      await this.call({ type: 'DECLINE', decline: { offer_ids: [offer.id], filters: NOW } });
      return undefined;
    };
    return until('an offer that fits', next, { explain: () => JSON.stringify(offers().at(-1)) });
  }

  accept({ id }: mesos.Offer, operations: readonly mesos.Offer_Operation[]): Promise<void> {
    return this.call({ type: 'ACCEPT', accept: { offer_ids: [id], operations, filters: NOW } });
  }

  reconcile(...tasks: readonly scheduler.Call_Reconcile_Task[]): Promise<void> {
    return this.call({ type: 'RECONCILE', reconcile: { tasks } });
  }

  /** Sends KILL without an agent id, as all replayed frameworks do. */
  kill({ task_id }: mesos.TaskInfo): Promise<void> {
    return this.call({ type: 'KILL', kill: { task_id } });
  }

  statuses({ task_id }: Pick<mesos.TaskInfo, 'task_id'>): mesos.TaskStatus[] {
    return this.#events.flatMap((event) =>
      event.type === 'UPDATE' && event.status.task_id.value === task_id.value ? [event.status] : [],
    );
  }

  /** The first status of a task, past or future, that has these values. */
  status(task: Pick<mesos.TaskInfo, 'task_id'>, wanted: Partial<mesos.TaskStatus>): Promise<mesos.TaskStatus> {
    const fits = (status: mesos.TaskStatus) =>
      Object.entries(wanted).every(([key, value]) => status[key as keyof mesos.TaskStatus] === value);
    return until(`${task.task_id.value} is ${JSON.stringify(wanted)}`, () => this.statuses(task).find(fits), {
      explain: () => JSON.stringify(this.statuses(task)),
    });
  }

  /** Waits for the task's executor to exit and returns its wait(2) status. */
  async exitOf({ executor }: mesos.TaskInfo): Promise<number | undefined> {
    const failures = () => this.#events.flatMap((event) => (event.type === 'FAILURE' ? [event.failure] : []));
    const isIt = ({ executor_id }: scheduler.Event_Failure) => executor_id?.value === executor?.executor_id.value;
    return (await until('the executor has ended', () => failures().find(isIt))).status;
  }

  /** Disconnects without notifying the master, like a process that exits. */
  close(): void {
    this.#line?.close();
  }

  #hear(event: SchedulerEvent): void {
    this.#events.push(event);
    if (event.type === 'RESCIND') this.#spent.add(event.offerId.value);
    if (event.type !== 'UPDATE') return;
    const { agent_id, task_id, uuid } = event.status;
    if (agent_id === undefined || uuid === undefined || uuid.length === 0) return;
    // The call fails if the test has already finished.
    this.call({ type: 'ACKNOWLEDGE', acknowledge: { agent_id, task_id, uuid } }).catch(() => undefined);
  }
}

/** Returns true if the offer is large enough for any task of the fixtures. */
function isLarge({ resources = [] }: mesos.Offer): boolean {
  const unreserved = resources.filter(({ role = '*' }) => role === '*');
  return takeScalars(unreserved, LARGEST) !== undefined && unreserved.some(({ name }) => name === 'ports');
}
