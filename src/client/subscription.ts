/**
 * An event stream that resubscribes when its connection is lost. Non-retryable errors, such as a rejected call, are
 * thrown.
 *
 * Invariants: there is at most one connection at a time. Retries use exponential backoff with jitter. Every connection
 * starts with SUBSCRIBED, and every loss yields a DISCONNECTED event.
 *
 * Events are passed on in one batch per socket read, because yielding them singly costs a dozen promises each.
 */

import { BackOff, type BackOffOptions } from '../base/backoff.js';
import { isTransient, MesoError } from '../base/error.js';
import { isRejection, type Rejection } from '../base/rejection.js';
import { pause } from '../base/system/pause.js';
import { systemRandom } from '../base/system/random.js';
import { formatAddress } from '../net/address.js';
import { readRecordBatches } from './event-records.js';
import type { HttpResponse } from './http-request.js';
import { notAMasterError } from './response-error.js';

/** The reconnect backoff that Mesos recommends for schedulers (docs/reference/protocol.md#event-streams). */
const RECONNECT_BACK_OFF: BackOffOptions = { firstMs: 200, maxMs: 15_000 };

/** The connection was lost, and the client will reconnect automatically. */
export interface Disconnected {
  /** Identifies this event. */
  readonly type: 'DISCONNECTED';
  /** Why the connection was lost. */
  readonly error: MesoError;
  /** Milliseconds until the next attempt. */
  readonly retryInMs: number;
}

export interface SubscriptionSource<Event> {
  /** Sends SUBSCRIBE and resolves with the HTTP 200 response. */
  open(signal: AbortSignal): Promise<HttpResponse>;
  decode(record: Buffer, response: HttpResponse): Event | Rejection;
  /**
   * Called for each event before the consumer sees it. Returns the heartbeat interval in ms if the event announces one.
   */
  onEvent(event: Event, response: HttpResponse): number | undefined;
  /** Called when the connection has closed. */
  onClosed(): void;
}

export interface SubscriptionOptions {
  readonly signal: AbortSignal;
  readonly backOff?: BackOffOptions | undefined;
  /** Keeps retrying if the first attempt finds no master. Defaults to false. */
  readonly waitForMaster?: boolean | undefined;
  /** Inactivity timeout. Defaults to five of the heartbeat intervals that the master announces. */
  readonly heartbeats?: HeartbeatOptions | undefined;
}

export interface HeartbeatOptions {
  /** Heartbeat interval to assume until an event announces one. */
  readonly initialMs: number;
  /** Number of intervals without data after which the connection is considered lost. */
  readonly maxMissed: number;
}

/** The Mesos convention for detecting a partition (docs/reference/protocol.md#event-streams). */
const MESOS_HEARTBEATS: HeartbeatOptions = { initialMs: 15_000, maxMissed: 5 };

/** Yields events until the signal aborts or the consumer stops. Throws non-retryable errors. */
export async function* subscribe<Event>(
  source: SubscriptionSource<Event>,
  options: SubscriptionOptions,
): AsyncGenerator<Event | Disconnected, void> {
  for await (const events of subscribeInBatches(source, options)) for (const event of events) yield event;
}

/** Like `subscribe`, but yields non-empty batches. DISCONNECTED is always alone in its batch. */
export async function* subscribeInBatches<Event>(
  source: SubscriptionSource<Event>,
  options: SubscriptionOptions,
): AsyncGenerator<readonly (Event | Disconnected)[], void> {
  const { signal } = options;
  const backOff = new BackOff(options.backOff ?? RECONNECT_BACK_OFF, systemRandom);
  let hasSubscribed = options.waitForMaster === true;
  while (!signal.aborted) {
    try {
      for await (const events of connection(source, options)) {
        hasSubscribed = true;
        backOff.reset();
        yield events;
      }
    } catch (error) {
      if (signal.aborted) return;
      if (!isTransient(error, 'subscription') || !hasSubscribed) throw error;
      const retryInMs = backOff.nextMs();
      yield [{ type: 'DISCONNECTED', error, retryInMs }];
      await pause(retryInMs, signal);
    }
  }
}

async function* connection<Event>(
  source: SubscriptionSource<Event>,
  { signal, heartbeats = MESOS_HEARTBEATS }: SubscriptionOptions,
): AsyncGenerator<readonly Event[], void> {
  const response = await source.open(signal);
  let heartbeatMs = heartbeats.initialMs;
  let hasRecords = false;
  try {
    for await (const records of readRecordBatches(response, {
      silenceTimeoutMs: () => heartbeatMs * heartbeats.maxMissed,
      signal,
    })) {
      hasRecords = true;
      const events: Event[] = [];
      for (const record of records) {
        const event = source.decode(record, response);
        if (isRejection(event)) {
          // Deliver the events that preceded the invalid one.
          if (events.length > 0) yield events;
          throw new MesoError('PROTOCOL', `cannot decode an event: ${event.message}`);
        }
        heartbeatMs = source.onEvent(event, response) ?? heartbeatMs;
        events.push(event);
      }
      yield events;
    }
  } catch (error) {
    if (hasRecords || !(error instanceof MesoError) || error.code !== 'PROTOCOL') throw error;
    // An agent reads SUBSCRIBE as one of its own calls, and responds with a single message.
    const address = formatAddress(response.address);
    throw notAMasterError('PROTOCOL', 'its response is not an event stream, so it may be an agent', { address });
  } finally {
    source.onClosed();
  }
}
