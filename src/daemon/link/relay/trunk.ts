/**
 * One end of a trunk: the connection between a standby and the leader, which multiplexes the raw records of many
 * numbered agent links.
 *
 * Invariants: a link's records stay in order, and a record that cannot be forwarded closes that link. Closing the trunk
 * closes all its links. One link's failure never closes another.
 */
import type { Socket } from 'node:net';
import type { Clock } from '../../../base/clock.js';
import { isRejection } from '../../../base/rejection.js';
import { decodeProtobufShared, encodeProtobufRecord } from '../../../wire/codec.js';
import { TrunkRecord, type TrunkRecord_Open } from '../../../wire/gen/mesoctl-link.js';
import type { LinkCloseReason, LinkLimits } from '../link-protocol.js';
import { RecordConnection } from '../record-connection.js';
import type { LinkRecordSink } from '../relayed-link.js';

export const TRUNK_UPGRADE_PROTOCOL = 'mesoctl-trunk/1';

/** Upgrade headers with the cluster and term that the standby expects, and its own address. */
export const TRUNK_HEADERS = { cluster: 'mesoctl-cluster', term: 'mesoctl-term', standby: 'mesoctl-standby' } as const;

/** Allowance for the trunk's framing around a link record. */
const ENVELOPE_BYTES = 64;
/** The trunk's queue limit as a multiple of one link's, so that small records still fit when large ones do not. */
const TRUNK_QUEUE_FACTOR = 4;
/** Fraction of one link's queue limit above which senders are paused. */
const CONGESTION_FRACTION = 1 / 32;

export interface TrunkOptions {
  readonly socket: Socket;
  readonly head: Buffer;
  /** Limits of each single link. */
  readonly limits: LinkLimits;
  readonly clock: Clock;
  /** Leader only: called for a new link. Returns the sink for the agent's records, or undefined to reject it. */
  readonly onOpen?: (agent: TrunkRecord_Open, toAgent: LinkRecordSink) => LinkRecordSink | undefined;
  /** Called after a write if the trunk is not congested. */
  readonly onDrain?: () => void;
  /** Called before the trunk's links are closed. */
  onClosed(reason: LinkCloseReason, detail: string): void;
}

export class Trunk {
  readonly #limits: LinkLimits;
  readonly #onOpen: TrunkOptions['onOpen'];
  readonly #connection: RecordConnection;
  /** The receiver of each link's incoming records, by link number. */
  readonly #links = new Map<number, LinkRecordSink>();
  #lastNumber = 0;

  constructor({ clock, head, limits, onClosed, onOpen, onDrain, socket }: TrunkOptions) {
    this.#limits = limits;
    this.#onOpen = onOpen;
    const maxRecordBytes = limits.maxRecordBytes + ENVELOPE_BYTES;
    const maxQueuedBytes = limits.maxQueuedBytes * TRUNK_QUEUE_FACTOR;
    this.#connection = new RecordConnection({
      socket,
      head,
      clock,
      isBulk: true,
      limits: { ...limits, maxHelloBytes: maxRecordBytes, maxRecordBytes, maxQueuedBytes },
      observer: {
        onPayload: (payload) => this.#onPayload(payload),
        onWritten: () => {
          if (!this.isCongested) onDrain?.();
        },
        onClosed: (reason, detail) => {
          onClosed(reason, detail);
          const links = [...this.#links.values()];
          this.#links.clear();
          for (const link of links) link.end('term-over', `connection between standby and leader was lost: ${detail}`);
        },
      },
    });
  }

  get linkCount(): number {
    return this.#links.size;
  }

  /** True if a sender should pause until `onDrain`. */
  get isCongested(): boolean {
    return this.#connection.queuedBytes > this.#limits.maxQueuedBytes * CONGESTION_FRACTION;
  }

  /** Standby only: opens a link. Returns the sink for the agent's records. */
  open(agent: TrunkRecord_Open, toAgent: LinkRecordSink): LinkRecordSink {
    this.#lastNumber += 1;
    const link = this.#lastNumber;
    this.#links.set(link, toAgent);
    this.#send({ link, open: agent });
    return this.#directionOf(link);
  }

  /** Sends a heartbeat, or closes the trunk if nothing was received within `silenceMs`. */
  beat(nowMs: number, silenceMs: number): void {
    if (nowMs - this.#connection.lastReceivedMs > silenceMs)
      this.#connection.destroy('idle', `no data received for ${Math.round(silenceMs)} ms`);
    else this.#send({ beat: true });
  }

  /** Closes the trunk after flushing queued records. */
  close(detail: string): void {
    this.#connection.close('closed', detail);
  }

  #directionOf(link: number): LinkRecordSink {
    return {
      pass: (record) => this.#pass(link, record),
      end: (reason, detail) => {
        // The term is over for all links. Closing the whole trunk makes the standby keep the agents' connections.
        if (reason === 'term-over') this.close(detail);
        else if (this.#links.delete(link)) this.#send({ link, end: detail });
      },
    };
  }

  #pass(link: number, record: Uint8Array): void {
    const sender = this.#links.get(link);
    if (sender === undefined) return;
    if (this.#fits(record.length)) {
      this.#send({ link, record });
      return;
    }
    const detail = `a record of ${record.length} bytes exceeds the size or queue limit of the relay connection`;
    this.#links.delete(link);
    this.#send({ link, end: detail });
    sender.end('queue-full', detail);
  }

  #fits(bytes: number): boolean {
    const { maxHelloBytes, maxQueuedBytes, maxRecordBytes } = this.#limits;
    return (
      bytes <= maxHelloBytes || (bytes <= maxRecordBytes && this.#connection.queuedBytes + bytes <= maxQueuedBytes)
    );
  }

  #send(record: TrunkRecord): void {
    this.#connection.write(encodeProtobufRecord(TrunkRecord, record));
  }

  #onPayload(payload: Buffer): void {
    // Forward a view of the record, as a direct link does. A copy would cost an allocation for every frame.
    const received = decodeProtobufShared(TrunkRecord, payload);
    if (isRejection(received)) {
      this.#connection.destroy('protocol', received.message);
      return;
    }
    const { end, open, record } = received;
    const link = Number(received.link ?? 0);
    const receiver = this.#links.get(link);
    if (open !== undefined) this.#admit(link, open);
    else if (link > this.#lastNumber) this.#connection.destroy('protocol', `link ${link} was never opened`);
    else if (record !== undefined) receiver?.pass(record);
    else if (end !== undefined && this.#links.delete(link)) receiver?.end('peer-closed', end);
  }

  #admit(link: number, agent: TrunkRecord_Open): void {
    if (this.#onOpen === undefined || link !== this.#lastNumber + 1) {
      this.#connection.destroy('protocol', `unexpected request to open relayed link ${link}`);
      return;
    }
    this.#lastNumber = link;
    const toLeader = this.#onOpen(agent, this.#directionOf(link));
    if (toLeader === undefined) this.#send({ link, end: "the leader does not trust the agent's certificate" });
    else this.#links.set(link, toLeader);
  }
}
