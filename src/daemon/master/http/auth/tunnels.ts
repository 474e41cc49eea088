/**
 * Tunnels for clients that support neither TLS nor tokens. `mesoctl proxy` opens one per client connection with its own
 * credentials, and the master then serves the client's bytes as an ordinary HTTP connection.
 *
 * Invariants: only the leader has tunnels, and it closes them when it is deposed, because clients would follow a
 * redirect to a master that they cannot access. Tunnelled requests pass the same checks as all others.
 */
import type { Socket } from 'node:net';
import type { RouteAccess } from '../../../../http/auth/access.js';
import {
  acceptUpgrade,
  type UpgradeHandler,
  type UpgradeRejection,
  type UpgradeRoute,
} from '../../../../http/server.js';
import { hostAndPort } from '../../../../net/address.js';
import { TUNNEL_PROTOCOL } from '../../../../wire/tunnel-protocol.js';
import { setTunnelCredentials } from '../../../auth/requests/tunnel-callers.js';
import type { MasterHandlerContext } from '../handler-context.js';

/** Any authenticated caller may open a tunnel. Each request in it is authorized separately. */
const ACCESS: RouteAccess = { realm: 'extension', permission: 'by-call' };

export class TunnelUpgradeRoute implements UpgradeRoute {
  readonly access = ACCESS;
  readonly #context: Pick<MasterHandlerContext, 'leader'>;
  readonly #serve: (socket: Socket) => void;
  readonly #open = new Set<Socket>();

  /** `serve` hands a socket to the HTTP server as an ordinary connection. */
  constructor(context: Pick<MasterHandlerContext, 'leader'>, serve: (socket: Socket) => void) {
    this.#context = context;
    this.#serve = serve;
  }

  readonly take: UpgradeHandler = (request, socket, head, caller) => {
    const rejection = this.#rejection(request.url ?? '');
    if (rejection !== undefined) return rejection;
    setTunnelCredentials(socket, { caller, authorization: request.headers.authorization });
    this.#open.add(socket.once('close', () => this.#open.delete(socket)));
    acceptUpgrade(socket, TUNNEL_PROTOCOL, head);
    this.#serve(socket);
    return undefined;
  };

  /** Closes all tunnels. Called when this master loses leadership. */
  close(): void {
    for (const socket of this.#open) socket.destroy();
  }

  #rejection(target: string): UpgradeRejection | undefined {
    const state = this.#context.leader();
    if (state.kind === 'leading') return undefined;
    if (state.kind !== 'following') return { status: 503, message: 'No leader elected' };
    const { hostname, port } = state.leader;
    return { status: 307, message: '', headers: { Location: `//${hostAndPort(hostname, port)}${target}` } };
  }
}
