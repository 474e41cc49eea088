/**
 * Tracks sequence numbers for the channels of one connection, to detect lost or reordered frames. They start at 1 and
 * have no gaps, per channel and direction. A channel opens with its first frame, and its number is never reused after
 * it closes (link.proto).
 */
interface Channel {
  received: number;
  sent: number;
  open: boolean;
}

/** What to do with a received frame. */
export type FrameDisposition =
  | 'deliver'
  | 'drop' // was in flight when this side closed the channel
  | 'gap'; // out of sequence, which is a protocol error

export class ChannelSequenceTracker {
  readonly #channels = new Map<number, Channel>();
  #openCount = 0;

  get openCount(): number {
    return this.#openCount;
  }

  /** Validates and records the sequence number of a received frame. */
  receive(number: number, sequence: number): FrameDisposition {
    const channel = this.#channel(number);
    if (sequence !== channel.received + 1) return 'gap';
    channel.received = sequence;
    return channel.open ? 'deliver' : 'drop';
  }

  /** Allocates the next outgoing sequence number. Returns undefined if the channel is closed. */
  nextSent(number: number): number | undefined {
    const channel = this.#channel(number);
    if (!channel.open) return undefined;
    channel.sent += 1;
    return channel.sent;
  }

  lastReceived(number: number): number {
    return this.#channel(number).received;
  }

  lastSent(number: number): number {
    return this.#channel(number).sent;
  }

  /** Closes a channel and returns whether it was open. */
  close(number: number): boolean {
    const channel = this.#channels.get(number);
    if (channel === undefined || !channel.open) return false;
    channel.open = false;
    this.#openCount -= 1;
    return true;
  }

  #channel(number: number): Channel {
    let channel = this.#channels.get(number);
    if (channel === undefined) {
      channel = { received: 0, sent: 0, open: true };
      this.#channels.set(number, channel);
      this.#openCount += 1;
    }
    return channel;
  }
}
