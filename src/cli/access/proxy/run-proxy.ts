/**
 * Implements `proxy`: a local plain HTTP port to a secured cluster, for clients without TLS or token support. Each
 * connection is forwarded unmodified through a tunnel to the leader. See docs/reference/authentication.md#clients-without-tls.
 *
 * Invariants: a client whose tunnel cannot be opened receives the reason as an HTTP response, and closing either side
 * closes the other.
 */
import type { OperatorClient } from '../../../client/operator-client.js';
import { formatAddress } from '../../../net/address.js';
import { isLoopback } from '../../../net/ip.js';
import { formatCaller } from '../../../views/fields/access/account-records.js';
import type { WhoAmI } from '../../../wire/gen/mesoctl-security.js';
import { type ListenFlags, parseListenEndpoint } from '../../shared/args/listen-address.js';
import { InterruptSignalListener } from '../../shared/input/interrupts.js';
import { callAccountApi } from '../../shared/sessions/account-calls.js';
import type { ClusterSession } from '../../shared/sessions/session.js';
import { startProxyListener } from './proxy-port.js';

/** Runs the proxy until a signal arrives, and returns the exit status. */
export async function runProxy(options: ListenFlags, session: ClusterSession<OperatorClient>): Promise<number> {
  const { access, client, console } = session;
  const at = parseListenEndpoint(
    options,
    'any client that reaches this address would get your permissions, without TLS',
  );
  const caller = (await callAccountApi({ type: 'WHOAMI' }, 'whoami', 'the masters', session)) ?? { security: 'off' };
  const interrupts = new InterruptSignalListener(1);
  const finished = interrupts.stage(0);
  const logError = (detail: string) => console.printMessage(`mesoctl: ${detail}`);
  const port = await startProxyListener(at, { access, client }, finished, logError).catch((error: unknown) => {
    interrupts.close();
    throw error;
  });
  try {
    const { bound } = port;
    await console.print(`${formatAddress({ host: bound.ip, port: bound.port })}\n`);
    console.printMessage(permissionsText(caller, isLoopback(bound.ip)));
    if (!finished.aborted) await new Promise((resolve) => finished.addEventListener('abort', resolve, { once: true }));
  } finally {
    interrupts.close();
    port.close();
  }
  return 128 + (interrupts.first?.signal ?? 0);
}

function permissionsText(caller: WhoAmI, isLocal: boolean): string {
  const who = isLocal ? 'Any user of this machine' : 'Any client that reaches this machine';
  if (caller.principal === undefined)
    return caller.security === 'off'
      ? 'This cluster is not secured, so the proxy only follows the leader. Press Ctrl-C to stop.'
      : `${who} can use the proxy as an anonymous client.`;
  return `${who} can use the proxy with the permissions of ${formatCaller(caller)}. Press Ctrl-C to stop.`;
}
