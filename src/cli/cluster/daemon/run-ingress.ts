/** Implements `mesoctl ingress start`. */

import type { ClusterFlags } from '../../../client/contexts/choose-cluster.js';
import { resolveDirectAccess } from '../../../client/contexts/resolve-cluster.js';
import { OperatorClient } from '../../../client/operator-client.js';
import { Ingress } from '../../../daemon/ingress/ingress.js';
import { lockWorkDir } from '../../../daemon/ingress/ingress-files.js';
import {
  findTraefik,
  requireFreePorts,
  superviseTraefik,
  traefikArgsOf,
} from '../../../daemon/ingress/traefik-process.js';
import { onTerminationSignal } from '../../../daemon/lifecycle/signals.js';
import { lookUpSchedulerAddress } from '../../../services/api/connection/find-services.js';
import { givenServicesAddress } from '../../shared/sessions/services-session.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { type IngressFlags, parseIngressFlags } from './ingress-flags.js';
import { createDaemonLogger } from './terminal-logger.js';

interface StartFlags extends ClusterFlags, IngressFlags {
  readonly services?: string | undefined;
  readonly traefik?: string | undefined;
  readonly debug: boolean;
}

type Loop = (signal: AbortSignal) => Promise<void>;

const UNREACHABLE_TIMEOUT_MS = 3_000;
const LOOKUP_TIMEOUT_MS = 10_000;

/** Runs the ingress until a signal or a fatal error. */
export async function runIngress(flags: StartFlags, traefikArgs: readonly string[]): Promise<void> {
  const options = parseIngressFlags(flags, traefikArgs);
  const given = givenServicesAddress(flags);
  const traefik = options.configOnlyDir === undefined ? await findTraefik(flags.traefik) : undefined;
  const logger = createDaemonLogger('mesoctl-ingress', flags.debug ? 'debug' : 'info');
  // Without a handler, Node opens a debugger port on SIGUSR1, which log rotation scripts send to Traefik.
  process.on('SIGUSR1', () => logger.warn({}, 'ignoring SIGUSR1; use SIGTERM to stop an ingress'));
  const { access, masters, warning } = await resolveDirectAccess(flags, process.env);
  if (warning !== undefined) logger.warn({}, warning);
  const lock = lockWorkDir(options.workDir);
  const client = new OperatorClient({ access, masters, unreachableTimeoutMs: UNREACHABLE_TIMEOUT_MS });
  const lookUpAddress = async (signal: AbortSignal) => given ?? lookUpScheduler(client, signal);
  try {
    const ingress = new Ingress(options, traefik, logger);
    const loops: Loop[] = [
      (signal) => ingress.followTable({ access, lookUpAddress }, signal),
      (signal) => ingress.followFiles(signal),
      (signal) => ingress.reportTraffic(signal),
    ];
    if (traefik !== undefined) {
      await requireFreePorts(options);
      loops.push(async (signal) => {
        // Starts Traefik only once routes exist. Otherwise it would answer 404 while its open port looks healthy to a
        // load balancer.
        await ingress.waitForRoutes(signal);
        const args = traefikArgsOf(options, ingress.configDir);
        await superviseTraefik(traefik, args, ingress, logger, signal);
      });
    }
    await ingress.restore();
    await runUntilSignal(loops);
  } finally {
    client.close();
    lock.close();
  }
}

function lookUpScheduler(client: OperatorClient, signal: AbortSignal) {
  return withinTimeout(LOOKUP_TIMEOUT_MS, "the address of the built-in scheduler's API", (deadline) =>
    lookUpSchedulerAddress(client, AbortSignal.any([signal, deadline])),
  );
}

/** Stops all loops on SIGINT or SIGTERM, or when one of them fails. */
async function runUntilSignal(loops: readonly Loop[]): Promise<void> {
  const stop = new AbortController();
  const removeHandlers = onTerminationSignal(() => stop.abort());
  const running = loops.map((loop) => loop(stop.signal));
  try {
    await Promise.all(running);
  } finally {
    stop.abort();
    await Promise.allSettled(running);
    removeHandlers();
  }
}
