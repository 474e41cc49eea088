/**
 * Which node of the cluster is at the other end of a connection that a port of ours took. Found by its certificate, which is checked here: what
 * Node says of a client (`authorized`) is true of resumed sessions in which no certificate was ever shown.
 */
import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { isRejection } from '../base/rejection.js';
import { fingerprintOfAuthority, isOf, nameIn, verifyNode } from '../security/certificates/verify-node.js';
import type { NodeIdentity, NodeName } from '../security/identity.js';
import type { KeyRing } from './key-ring.js';
import { serverOf } from './trust.js';

/** Whose nodes count at the port that took the connection. */
const rings = new WeakMap<Socket, KeyRing>();
const known = new WeakMap<Socket, { readonly identity: NodeIdentity; readonly node: NodeName | undefined }>();

/** Called once for each connection, by the port. */
export function notePeer(socket: Socket, keys: KeyRing): void {
  rings.set(socket, keys);
}

export function isEncrypted(socket: Socket): boolean {
  return socket instanceof TLSSocket;
}

/** undefined: no node of this cluster, or no TLS. */
export function peerOf(socket: Socket): NodeName | undefined {
  const identity = rings.get(socket)?.identity;
  if (identity === undefined) return undefined;
  const before = known.get(socket);
  if (before?.identity === identity) return before.node;
  const certificate = certificateOf(socket);
  const found = certificate && verifyNode(certificate, { authorities: identity.authorities, nowMs: Date.now() });
  const node = found === undefined || isRejection(found) || identity.revoked?.has(found.id) ? undefined : found;
  known.set(socket, { identity, node });
  return node;
}

/** Fingerprint of the authority by which `peerOf` knows the node. */
export function authorityOfPeer(socket: Socket): string | undefined {
  if (peerOf(socket) === undefined) return undefined;
  const authorities = rings.get(socket)?.identity.authorities ?? [];
  // Only during a rotation is the signature checked once more.
  const certificate = authorities.length > 1 ? certificateOf(socket) : undefined;
  const found = authorities.find((one) => certificate === undefined || isOf(certificate, [one]));
  return found && fingerprintOfAuthority(found);
}

/** What the client has shown, whoever signed it. It has proved that it has the key. */
export function certificateOf(socket: Socket): X509Certificate | undefined {
  if (!(socket instanceof TLSSocket) || socket.isSessionReused()) return undefined;
  return socket.getPeerX509Certificate();
}

/** Whether the node at the other end of an open connection, whoever dialled, was revoked since. Its authority may count no more: that ends no connection. */
export function isRevoked(socket: Socket, { revoked }: NodeIdentity): boolean {
  if (revoked === undefined) return false;
  const shown = serverOf(socket) === undefined ? certificateOf(socket) : undefined;
  const id = serverOf(socket) ?? (shown && nameIn(shown)?.id);
  return id !== undefined && revoked.has(id);
}
