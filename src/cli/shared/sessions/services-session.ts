/** A command's connection to the app and job scheduler, whose address the masters know from its lease. */
import { MesoError } from '../../../base/error.js';
import { invalidFlagError } from '../../../base/flags/bad-flag.js';
import { isRejection } from '../../../base/rejection.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { type Address, parseAddresses } from '../../../net/address.js';
import {
  hasScheduler,
  lookUpSchedulerAddress,
  waitForSchedulerAddress,
} from '../../../services/api/connection/find-services.js';
import { MAX_MESSAGE_CHARS } from '../../../services/api/headers.js';
import { ServicesClient } from '../../../services/api/services-client.js';
import { type ClusterSession, type SessionFlags, withinTimeout, withSession } from './session.js';

export interface ServicesSessionFlags extends SessionFlags {
  readonly services?: string | undefined;
  readonly message?: string | undefined;
}

export interface ServicesSession {
  readonly services: ServicesClient;
  /** The session with the masters. */
  readonly cluster: ClusterSession<OperatorClient>;
  readonly console: ClusterSession['console'];
  readonly nowMs: () => number;
  /** Stops printing the scheduler's warnings, for requests that a plan has already covered. */
  readonly muteWarnings?: () => void;
}

const FIND_MS = 15_000;
/** Fraction of the lookup timeout spent waiting for a scheduler to appear. It starts a few seconds after its master. */
const STARTUP_WAIT_FRACTION = 1 / 4;

/**
 * Calls `run` with a session. Throws BAD_INPUT for invalid flags before anything is sent, and NO_LEADER if no scheduler
 * is running.
 */
export function withServicesSession<T>(
  flags: ServicesSessionFlags,
  run: (session: ServicesSession) => Promise<T>,
): Promise<T> {
  const given = givenServicesAddress(flags);
  const { message } = flags;
  if (message !== undefined && message.length > MAX_MESSAGE_CHARS)
    throw invalidFlagError('--message', `${message.length} characters exceed the limit of ${MAX_MESSAGE_CHARS}`);
  return withSession(flags, async (cluster) => run(await connect(cluster, given, message)));
}

/**
 * Connects to the scheduler for a command that also works without one. Returns undefined if the cluster has no
 * scheduler. Throws NO_LEADER if it has one that is not running.
 */
export async function findServicesSession(
  flags: ServicesSessionFlags,
  cluster: ClusterSession<OperatorClient>,
): Promise<ServicesSession | undefined> {
  const given = givenServicesAddress(flags);
  const exists =
    given !== undefined ||
    (await withinTimeout(
      Math.min(cluster.timeoutMs, FIND_MS),
      "the address of the built-in scheduler's API",
      (signal) => hasScheduler(cluster.client, signal),
    ));
  return exists ? connect(cluster, given, flags.message) : undefined;
}

async function connect(
  cluster: ClusterSession<OperatorClient>,
  given: Address | undefined,
  message: string | undefined,
): Promise<ServicesSession> {
  const findMs = Math.min(cluster.timeoutMs, FIND_MS);
  const address =
    given ??
    (await withinTimeout(findMs, "the address of the built-in scheduler's API", (signal) =>
      waitForSchedulerAddress(cluster.client, signal, findMs * STARTUP_WAIT_FRACTION),
    ));
  const lookUpAddress =
    given === undefined ? (signal: AbortSignal) => lookUpSchedulerAddress(cluster.client, signal) : undefined;
  const waitsForTakeover = given === undefined;
  // Each warning is printed once, although the plan and the apply response of a change may both contain it.
  const printed = new Set<string>();
  let isMuted = false;
  const muteWarnings = () => {
    isMuted = true;
  };
  const onWarning = (warning: string) => {
    if (!isMuted && !printed.has(warning)) cluster.console.printMessage(`mesoctl: warning: ${warning}`);
    printed.add(warning);
  };
  const { access } = cluster;
  const listSecrets = (names: string[], signal: AbortSignal) => cluster.client.listSecrets({ names }, { signal });
  const services = new ServicesClient({
    address,
    access,
    message,
    lookUpAddress,
    listSecrets,
    waitsForTakeover,
    onWarning,
  });
  return { services, cluster, console: cluster.console, nowMs: cluster.nowMs, muteWarnings };
}

/** Sends one request within the command's timeout. */
export function send<T>({ cluster }: ServicesSession, request: (signal: AbortSignal) => Promise<T>): Promise<T> {
  return withinTimeout(cluster.timeoutMs, 'the response', request);
}

/** Returns the address of `--services` or MESOCTL_SERVICES, if either is set. */
export function givenServicesAddress(flags: Pick<ServicesSessionFlags, 'services'>): Address | undefined {
  const text = flags.services ?? process.env.MESOCTL_SERVICES;
  if (text === undefined || text === '') return undefined;
  const addresses = parseAddresses(text);
  if (isRejection(addresses)) throw invalidFlagError('--services', addresses.message);
  const [address] = addresses;
  if (address === undefined) throw new MesoError('BAD_INPUT', '--services requires an address');
  return address;
}
