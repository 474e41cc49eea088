/** A command's connection to the cluster, and the timeout for its requests. */
import { systemClock } from '../../../base/system/clock.js';
import type { Access } from '../../../client/access.js';
import { addContextToError, type ClusterFlags } from '../../../client/contexts/choose-cluster.js';
import type { ClusterContext } from '../../../client/contexts/contexts.js';
import { refreshContext, resolveClusterAccess } from '../../../client/contexts/resolve-cluster.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { parseTimeoutFlag } from '../args/client-flags.js';
import { type Console, openConsole } from '../output/console.js';

export { responseTimeoutError, withinTimeout } from '../../../client/within-timeout.js';

export interface SessionFlags extends ClusterFlags {
  readonly timeout: string;
  readonly quiet?: boolean | undefined;
}

/** The operator client methods that commands use. */
export type ClusterClient = Pick<
  OperatorClient,
  | 'accessToAgent'
  | 'call'
  | 'callExtension'
  | 'check'
  | 'find'
  | 'frameworkCalls'
  | 'getInfo'
  | 'killTask'
  | 'master'
  | 'resizeTask'
  | 'teardown'
  | 'watch'
>;

export interface ClusterSession<Client = ClusterClient> {
  readonly client: Client;
  readonly console: Console;
  /** The context that selected the cluster, if any. */
  readonly context?: ClusterContext | undefined;
  /** Trusted CAs and credentials for the masters. Undefined if there are none. */
  readonly access?: Access | undefined;
  readonly timeoutMs: number;
  /** Returns the current time in Unix milliseconds. */
  readonly nowMs: () => number;
}

/**
 * Time after which an address is considered unreachable. It allows a round trip of 1.2 s, and still reports the error
 * within two seconds, including process startup.
 */
const UNREACHABLE_TIMEOUT_MS = 1_500;

/**
 * Calls `run` with a session and closes the client afterwards. Invalid flags throw BAD_INPUT before anything is sent.
 */
export async function withSession<T>(
  flags: SessionFlags,
  run: (session: ClusterSession<OperatorClient>) => Promise<T>,
): Promise<T> {
  const timeoutMs = parseTimeoutFlag(flags.timeout);
  const cluster = await resolveClusterAccess(flags, process.env);
  const { access, context, masters } = cluster;
  // The timeout is divided among the masters. Scale it so that learned masters do not reduce the time for each
  // configured master.
  const unreachableTimeoutMs =
    UNREACHABLE_TIMEOUT_MS * Math.max(1, masters.length / (context ?? cluster).masters.length);
  const client = new OperatorClient({ access, masters, unreachableTimeoutMs });
  try {
    const console = openConsole({ quiet: flags.quiet });
    if (cluster.warning !== undefined) console.printMessage(cluster.warning);
    const result = await run({ access, client, console, context, timeoutMs, nowMs: () => systemClock.now().unixMs });
    await refreshContext(cluster, client.master, process.env);
    return result;
  } catch (error) {
    throw addContextToError(error, cluster);
  } finally {
    client.close();
  }
}
