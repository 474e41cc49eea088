/**
 * The leader's end of trunks: takes them from masters of its cluster, and hands their links to the acceptor of its term.
 *
 * Invariants: a trunk belongs to one term; in a secured cluster whose link it is, is believed only from a master's certificate, and never of a node that was revoked
 * or whose authority counts no more.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import type { UpgradeRefusal } from '../../../http/server.js';
import { isRevoked, peerOf } from '../../../net/peer.js';
import { type Caller, NOBODY } from '../../../security/caller.js';
import { fingerprintOfAuthority } from '../../../security/certificates/verify-node.js';
import type { TrunkRecord_Open } from '../../../wire/gen/mesoctl-link.js';
import type { LinkPeer } from '../link-acceptor.js';
import { isForLinkPath, LINK_PATH, switchingTo } from '../link-protocol.js';
import type { RelayParts } from './relay-parts.js';
import { TRUNK_HEADERS, TRUNK_UPGRADE_PROTOCOL, Trunk } from './trunk.js';

/** More than any cluster has masters, with the trunks that they have given up and this end has not yet. */
const MAX_TRUNKS = 32;
const MAX_NAME_CHARS = 300;
const CERTIFIED: Caller = { proof: 'certificate' };

export class TrunkAcceptor {
  readonly #parts: RelayParts;
  readonly #trunks = new Map<Trunk, { readonly standby: string; readonly socket: Socket }>();
  /** It was elected, and may still be reading the registry. */
  isElected = false;

  constructor(parts: RelayParts) {
    this.#parts = parts;
  }

  /** Links by the address of the standby that carries them. */
  get carried(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const [{ linkCount }, { standby }] of this.#trunks)
      counts.set(standby, (counts.get(standby) ?? 0) + linkCount);
    return counts;
  }

  take(request: IncomingMessage, socket: Socket, head: Buffer): UpgradeRefusal | undefined {
    const refusal = this.#refusalOf(request) ?? this.#whyNotNow(request.headers);
    if (refusal !== undefined) return refusal;
    const { clock, limits, logger } = this.#parts;
    const acceptor = this.#parts.acceptor();
    const standby = String(request.headers[TRUNK_HEADERS.standby] ?? '').slice(0, MAX_NAME_CHARS);
    socket.write(switchingTo(TRUNK_UPGRADE_PROTOCOL));
    const trunk: Trunk = new Trunk({
      socket,
      head,
      limits,
      clock,
      onOpen: (agent, toAgent) => {
        const peer = this.#peerOf(agent);
        return peer && acceptor.open(peer, toAgent);
      },
      onClosed: (reason, detail) => {
        this.#trunks.delete(trunk);
        const level = reason === 'closed' || trunk.linkCount === 0 ? 'info' : 'warn';
        logger[level]({ standby, links: trunk.linkCount, reason, detail }, 'a standby carries agents no more');
      },
    });
    this.#trunks.set(trunk, { standby, socket });
    logger.info({ standby }, 'a standby carries agents');
    return undefined;
  }

  sweep(nowMs: number): void {
    for (const trunk of this.#trunks.keys()) trunk.beat(nowMs, this.#parts.times.graceMs);
  }

  dismissRevoked(): void {
    const identity = this.#parts.keys?.identity;
    for (const [trunk, { socket }] of this.#trunks)
      if (identity !== undefined && isRevoked(socket, identity)) trunk.close('that master was revoked');
  }

  closeAll(detail: string): void {
    for (const trunk of this.#trunks.keys()) trunk.close(detail);
  }

  #refusalOf(request: IncomingMessage): UpgradeRefusal | undefined {
    if (this.#parts.keys !== undefined && peerOf(request.socket)?.role !== 'master')
      return { status: 401, message: 'Only masters of this cluster carry agents' };
    if (!isForLinkPath(request))
      return { status: 400, message: `${TRUNK_UPGRADE_PROTOCOL} is spoken at GET ${LINK_PATH}` };
    return this.#trunks.size < MAX_TRUNKS ? undefined : { status: 429, message: 'Too many standbys carry agents' };
  }

  #whyNotNow(headers: IncomingHttpHeaders): UpgradeRefusal | undefined {
    const { leadership } = this.#parts.acceptor();
    if (!leadership.leading) return { status: this.isElected ? 503 : 409, message: leadership.message };
    const { clusterId, term } = leadership;
    const isMeant = headers[TRUNK_HEADERS.cluster] === clusterId && headers[TRUNK_HEADERS.term] === String(term);
    return isMeant ? undefined : { status: 409, message: `This master leads term ${term} of cluster ${clusterId}` };
  }

  /** The standby may not have heard of a revocation yet, or of the end of an authority. Where nobody has a certificate, nobody is a node. */
  #peerOf({ authority, is_encrypted, node_id, remote_ip }: TrunkRecord_Open): LinkPeer | undefined {
    const { keys } = this.#parts;
    const seen = { remoteIp: remote_ip, isEncrypted: is_encrypted, isCarried: true };
    if (keys === undefined) return { nodeId: undefined, caller: NOBODY, ...seen };
    const { authorities, revoked } = keys.identity;
    if (node_id === undefined || revoked?.has(node_id) === true) return undefined;
    if (!authorities.some((one) => fingerprintOfAuthority(one) === authority)) return undefined;
    return { nodeId: node_id, caller: CERTIFIED, ...seen };
  }
}
