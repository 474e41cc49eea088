/**
 * Constants and types of the agent link that both ends share: one HTTP Upgrade connection, RecordIO frames in both
 * directions, each frame one `LinkRecord`. Messages: src/wire/proto/mesoctl/link.proto.
 */
import type { IncomingMessage } from 'node:http';
import type * as link from '../../wire/gen/mesoctl-link.js';

/** Value of the Upgrade header. Increment the number for any change that old peers cannot ignore. */
export const LINK_UPGRADE_PROTOCOL = 'mesoctl-link/1';

/** Path of the agent's Upgrade request. */
export const LINK_PATH = '/api/mesoctl/link';

/** In an Upgrade request, this header opts in to the relay. In the 101 response, it confirms that the master relays. */
export const RELAY_HEADER = 'mesoctl-hold';

/**
 * Entry in `Hello.capabilities` that announces support for `MastersNotice`. Older agents close the link on an unknown
 * record.
 */
export const MASTERS_NOTICE_CAPABILITY = 'masters';

/** Message versions that this build supports, negotiated in Hello and Welcome. */
export const SUPPORTED_LINK_VERSION_RANGE = { min: 1, max: 1 } as const;

export interface LinkLimits {
  /** Timeout from the Upgrade to Hello, and from Hello to Welcome or Refused. */
  readonly helloTimeoutMs: number;
  /** Maximum record size during the handshake, so that unknown peers cannot exhaust memory. */
  readonly maxHelloBytes: number;
  /** Maximum record size after the handshake. A reregistration with many tasks is a single record. */
  readonly maxRecordBytes: number;
  /** Maximum size of the send queue. Exceeding it closes the link; frames are never skipped. */
  readonly maxQueuedBytes: number;
}

export const DEFAULT_LINK_LIMITS: LinkLimits = {
  helloTimeoutMs: 10_000,
  maxHelloBytes: 64 * 1024,
  maxRecordBytes: 128 * 1024 * 1024,
  maxQueuedBytes: 256 * 1024 * 1024,
};

/** Returns the 101 Switching Protocols response. */
export function switchingProtocolsResponse(protocol: string, { holds = false } = {}): string {
  const held = holds ? `${RELAY_HEADER}: 1\r\n` : '';
  return `HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: ${protocol}\r\n${held}\r\n`;
}

/** Whether a request is a GET for `LINK_PATH`, where both links and trunks are opened. */
export function isForLinkPath({ method, url = '' }: IncomingMessage): boolean {
  return method === 'GET' && url.replace(/\?.*$/, '').replace(/^\/master(?=\/)/, '') === LINK_PATH;
}

/** Why a link closed. The values are stable, because logs, metrics and code depend on them. */
export type LinkCloseReason =
  | 'peer-closed'
  | 'idle' // nothing received for too long
  | 'queue-full'
  | 'protocol' // protocol violation, described in `detail`
  | 'refused' // the master sent Refused; `detail` is its message
  | 'handshake-timeout'
  | 'connect-failed'
  | 'term-over' // the leader stepped down or the standby lost it; a relay connection stays open
  | 'closed'; // closed by this side

/** An agent's frame without the envelope that the link adds: exactly one member is set. */
export type AgentFrameBody = Omit<link.AgentFrame, 'channel' | 'sequence' | 'term' | 'last_received'>;
/** A master's frame without the envelope that the link adds: exactly one member is set. */
export type MasterFrameBody = Omit<link.MasterFrame, 'channel' | 'sequence' | 'term'>;
