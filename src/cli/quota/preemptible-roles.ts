/** Reads and changes the marks of `quota set --preemptible`, which the master stores separately from quotas. */
import { MesoError } from '../../base/error.js';
import { type ClusterSession, withinTimeout } from '../cluster/session.js';

export async function readPreemptibleRoles({ client, timeoutMs }: ClusterSession): Promise<ReadonlySet<string>> {
  try {
    const { preemptible_roles } = await withinTimeout(timeoutMs, 'the list of preemptible roles', (signal) =>
      client.callExtension({ type: 'LIST_CLAIMS' }, { signal }),
    );
    return new Set(preemptible_roles);
  } catch (error) {
    if (isUnsupported(error)) return new Set();
    throw error;
  }
}

export async function sendPreemptible(
  role: string,
  preemptible: boolean,
  dryRun: boolean,
  { client, timeoutMs }: ClusterSession,
): Promise<void> {
  const set_preemptible = { role, preemptible, dry_run: dryRun };
  try {
    await withinTimeout(timeoutMs, 'the response to SET_PREEMPTIBLE', (signal) =>
      client.callExtension({ type: 'SET_PREEMPTIBLE', set_preemptible }, { signal }),
    );
  } catch (error) {
    if (!isUnsupported(error)) throw error;
    const message = `cannot change whether role ${role} is preemptible: the leader runs a release without preemption. Upgrade all masters first`;
    throw new MesoError('REFUSED', message, { cause: error, suggestions: ['mesoctl upgrade check'] });
  }
}

/** An earlier release responds with 501, and Mesos with 404. */
function isUnsupported(error: unknown): boolean {
  return error instanceof MesoError && (error.details.status === 501 || error.details.status === 404);
}
