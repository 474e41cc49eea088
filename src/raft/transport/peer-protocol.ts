/**
 * Constants and types of the peer protocol. The messages are defined in src/wire/proto/mesoctl/peer.proto, and
 * src/raft/DESIGN.md explains the limits.
 */

import { BYTES_PER_MB } from '../../base/byte-units.js';
import type { BootstrapMessage, PeerAnnouncement } from '../core/bootstrap/protocol.js';
import type { MemberId } from '../core/configuration.js';
import type { Message } from '../core/protocol.js';
import type { TransportLimits } from './transport.js';

/** Peer protocol versions that this build supports. Peers use the highest common version. */
export const PEER_PROTOCOL_VERSION_RANGE = { min: 1, max: 1 } as const;

export const DEFAULT_TRANSPORT_LIMITS: TransportLimits = {
  connectTimeoutMs: 2_000,
  helloTimeoutMs: 5_000,
  reconnectMinMs: 25,
  reconnectMaxMs: 1_000,
  loopbackReconnectMaxMs: 100,
  idleTimeoutMs: 6_000,
  maxHelloBytes: 16 * 1024,
  maxFrameBytes: 16 * BYTES_PER_MB,
  maxQueuedBytes: 32 * BYTES_PER_MB,
  maxUnidentified: 32,
  maxAccepted: 256,
};

/** Why one side refuses a peer connection. */
export type HandshakeRejectionCode = 'VERSION' | 'CREDENTIAL' | 'CLUSTER' | 'SELF' | 'PROTOCOL';

export interface HandshakeRejection {
  readonly code: HandshakeRejectionCode;
  readonly message: string;
}

export interface Hello {
  readonly minVersion: number;
  readonly maxVersion: number;
  readonly credential: Uint8Array | undefined;
  /** The sending process's random instance id, in hexadecimal. */
  readonly instance: string;
  /** The sender's status. Undefined if its protocol version does not include one. */
  readonly announcement: PeerAnnouncement | undefined;
}

/** A decoded record of the peer protocol. */
export type PeerFrame =
  | { readonly kind: 'hello'; readonly hello: Hello }
  | { readonly kind: 'refused'; readonly refusal: HandshakeRejection }
  | { readonly kind: 'announcement'; readonly announcement: PeerAnnouncement }
  | { readonly kind: 'keep-alive' }
  | { readonly kind: 'bootstrap'; readonly message: BootstrapMessage }
  | { readonly kind: 'message'; readonly message: Message };

/** The sender and receiver of the messages on a connection. */
export interface SenderAndReceiver {
  readonly from: MemberId;
  readonly to: MemberId;
}
