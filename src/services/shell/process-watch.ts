/** Finds out that a process on another machine has exited, from the behaviour of its listening port. */
import { nextBackoffMs } from '../../base/backoff.js';
import { pause } from '../../base/system/pause.js';
import type { Address } from '../../net/address.js';
import { dial } from '../../net/dial.js';

/** The pause between connections, which grows while they fail or end at once. */
const RECONNECT_MS = { first: 10, max: 1_000 };
const CONNECT_TIMEOUT_MS = 5_000;

/**
 * Keeps a silent connection to the port. Resolves with true once the peer has closed it and refuses the next one, and
 * with false if `signal` aborts. A machine that is cut off or hangs shows neither. A firewall that has always refused
 * the port does not count, but one that starts to do so looks like an exit when the server next closes the idle connection.
 */
export async function waitForExit(address: Address, signal: AbortSignal): Promise<boolean> {
  /** The IP address and port that accepted the previous connection. */
  let accepting: Address | undefined;
  let delayMs = RECONNECT_MS.first;
  while (!signal.aborted) {
    const beganMs = performance.now();
    const { code, peer } = await connectUntilClosed(accepting ?? address, signal);
    if (accepting !== undefined && code === 'ECONNREFUSED') return true;
    // A port that is closing resets the connections that it has not accepted yet.
    if (peer !== undefined || code !== 'ECONNRESET') accepting = peer;
    delayMs =
      performance.now() - beganMs > RECONNECT_MS.max ? RECONNECT_MS.first : nextBackoffMs(delayMs, RECONNECT_MS.max);
    await pause(delayMs, signal);
  }
  return false;
}

interface Ending {
  /** Undefined if no connection was established. */
  readonly peer: Address | undefined;
  readonly code: string | undefined;
}

function connectUntilClosed(address: Address, signal: AbortSignal): Promise<Ending> {
  return new Promise((resolve) => {
    let peer: Address | undefined;
    let code: string | undefined;
    const socket = dial(address);
    const destroy = () => socket.destroy();
    signal.addEventListener('abort', destroy, { once: true });
    socket.setTimeout(CONNECT_TIMEOUT_MS, destroy);
    socket.once('connect', () => {
      peer = { host: socket.remoteAddress ?? address.host, port: address.port };
      socket.setTimeout(0).resume();
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      code = error.code;
    });
    socket.once('close', () => {
      signal.removeEventListener('abort', destroy);
      resolve({ peer, code });
    });
  });
}
