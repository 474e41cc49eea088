/** Finds the active services scheduler. Its address is the value of the `scheduler` lease. */
import { MesoError } from '../../../base/error.js';
import { isRejection } from '../../../base/rejection.js';
import { pause } from '../../../base/system/pause.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { type Address, parseAddresses } from '../../../net/address.js';
import { FRAMEWORK_ID_PREFIX, isBuiltInFrameworkId } from '../../../wire/app-reservations.js';
import { SCHEDULER_LEASE } from '../../../wire/validation/store-call.js';

const POLL_INTERVAL_MS = 200;
/** The masters' limit for FIND. */
const MAX_MATCHES = 100;

/** Returns the scheduler's address, or undefined if no scheduler is running. */
export async function lookUpSchedulerAddress(
  client: Pick<OperatorClient, 'callExtension'>,
  signal: AbortSignal,
): Promise<Address | undefined> {
  const { lease } = await client.callExtension({ type: 'LEASE_GET', lease_get: SCHEDULER_LEASE }, { signal });
  const addresses = lease?.value === undefined ? undefined : parseAddresses(lease.value);
  return addresses === undefined || isRejection(addresses) ? undefined : addresses[0];
}

/** Whether a scheduler is running or expected to return. During a takeover its lease is free, but its framework remains. */
export async function hasScheduler(
  client: Pick<OperatorClient, 'callExtension' | 'find'>,
  signal: AbortSignal,
): Promise<boolean> {
  if ((await lookUpSchedulerAddress(client, signal)) !== undefined) return true;
  const request = { kind: 'FRAMEWORKS', reference: FRAMEWORK_ID_PREFIX, complete: true, limit: MAX_MATCHES } as const;
  const { matches = [] } = await client.find(request, { signal });
  return matches.some(
    ({ framework }) =>
      framework !== undefined &&
      isBuiltInFrameworkId(framework.framework_id.value) &&
      !['REMOVING', 'COMPLETED'].includes(framework.state),
  );
}

/** Returns the scheduler's address, waiting up to `waitMs` for one to start. Throws NO_LEADER if there is none. */
export async function waitForSchedulerAddress(
  client: Pick<OperatorClient, 'callExtension'>,
  signal: AbortSignal,
  waitMs = 0,
): Promise<Address> {
  for (let leftMs = waitMs; ; leftMs -= POLL_INTERVAL_MS) {
    const address = await lookUpSchedulerAddress(client, signal);
    if (address !== undefined) return address;
    if (leftMs <= 0) break;
    await pause(POLL_INTERVAL_MS, signal);
  }
  const cause = 'the masters run without --services, or the scheduler has not started (see its log on the masters)';
  throw new MesoError('NO_LEADER', `the built-in scheduler is not running in this cluster: ${cause}`, {
    suggestions: ['mesoctl master start --services', '--services HOST:PORT to use a standalone scheduler'],
  });
}
