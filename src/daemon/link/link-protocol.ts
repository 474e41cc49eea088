/**
 * Constants and types of the agent link that both ends share: one HTTP Upgrade connection, RecordIO frames in both
 * directions, each frame one `LinkRecord`. Messages: src/wire/proto/mesoctl/link.proto.
 */
import type { IncomingMessage } from 'node:http';
import type * as link from '../../wire/gen/mesoctl-link.js';

/** Value of the Upgrade header. A change that old peers cannot skip gets a new number here. */
export const LINK_UPGRADE_PROTOCOL = 'mesoctl-link/1';

/** Where agents send the Upgrade request. */
export const LINK_PATH = '/api/mesoctl/link';

/** In an Upgrade request: this agent may be held by any master. In the 101: this master holds it. */
export const HOLD_HEADER = 'mesoctl-hold';

/** In `Hello.capabilities`: the agent understands `MastersNotice`. Older agents close the link on an unknown record. */
export const MASTERS_CAPABILITY = 'masters';

/** Versions of the messages that this build speaks; negotiated in Hello and Welcome. */
export const LINK_VERSION = { min: 1, max: 1 } as const;

export interface LinkLimits {
  /** From the Upgrade to Hello, and from Hello to Welcome or Refused, ms. */
  readonly helloTimeoutMs: number;
  /** Largest record before the handshake is over, bytes: strangers do not get to fill memory. */
  readonly maxHelloBytes: number;
  /** Largest record after it, bytes. A re-registration of many tasks is one record. */
  readonly maxRecordBytes: number;
  /** What may wait for the peer; above it the link closes, it never skips a frame. Bytes. */
  readonly maxQueuedBytes: number;
}

export const DEFAULT_LINK_LIMITS: LinkLimits = {
  helloTimeoutMs: 10_000,
  maxHelloBytes: 64 * 1024,
  maxRecordBytes: 128 * 1024 * 1024,
  maxQueuedBytes: 256 * 1024 * 1024,
};

/** The answer that takes an Upgrade. */
export function switchingTo(protocol: string, { holds = false } = {}): string {
  const held = holds ? `${HOLD_HEADER}: 1\r\n` : '';
  return `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n${held}\r\n`;
}

/** Whether an Upgrade request is for the place where links and trunks begin. */
export function isForLinkPath({ method, url = '' }: IncomingMessage): boolean {
  return method === 'GET' && url.replace(/\?.*$/, '').replace(/^\/master(?=\/)/, '') === LINK_PATH;
}

/** Why a link ended. Closed and stable: for logs and metrics; programs decide by it. */
export type LinkCloseReason =
  | 'peer-closed'
  | 'idle' // nothing received for too long
  | 'queue-full'
  | 'protocol' // the peer broke a rule; `detail` says which
  | 'refused' // by Refused; `detail` is its message
  | 'handshake-timeout'
  | 'connect-failed'
  | 'term-over' // the leader leads no more, or the standby has lost it; a held connection stays
  | 'closed'; // by us

/** An agent's frame without the envelope that the link adds: exactly one member is set. */
export type AgentFrameBody = Omit<link.AgentFrame, 'channel' | 'sequence' | 'term'>;
/** A master's frame without the envelope that the link adds: exactly one member is set. */
export type MasterFrameBody = Omit<link.MasterFrame, 'channel' | 'sequence' | 'term'>;
