/** Relays the bytes of two connections to each other. */
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

const KEEPALIVE_MS = 30_000;
/**
 * Idle timeout of a half-closed connection. It is needed because a fully closed peer cannot be distinguished from a
 * half-closed peer until data is sent to it.
 */
const HALF_CLOSED_IDLE_MS = 600_000;

/**
 * Pipes two connections to each other. Each direction ends on its own, so a client can finish sending and still
 * receive. A failure closes both sides. `clientStream` is the protocol layer on top of `client`, if it has one.
 */
export function spliceConnections(client: Socket, server: Duplex, clientStream: Duplex = client): void {
  client.setKeepAlive(true, KEEPALIVE_MS).setTimeout(0);
  const relay = (from: Duplex, to: Duplex) => {
    const onClose = () => void ((from.readableEnded && from.writableFinished) || to.destroy());
    from.allowHalfOpen = true;
    from.once('end', () => client.setTimeout(HALF_CLOSED_IDLE_MS, () => client.destroy()));
    from.on('error', () => undefined).once('close', onClose);
    if (from.destroyed) to.destroy();
    else from.pipe(to);
  };
  relay(clientStream, server);
  relay(server, clientStream);
}
