/** Queries the master for the reason why an app or job cannot be placed on an agent. */
import { MesoError } from '../../base/error.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { Call_Why, Response_Why } from '../../wire/gen/mesoctl-api.js';

const LIMITED = 'Only an account that may see the whole cluster can ask the master for details.';

/**
 * Requests a placement explanation from the master. The master denies role-bound accounts, because its response names
 * other frameworks. They get `fromScheduler` instead, a summary of the offers that the scheduler declined.
 */
export async function requestPlacementExplanation(
  client: Pick<OperatorClient, 'why'>,
  query: Call_Why,
  fromScheduler: string | undefined,
  signal: AbortSignal,
): Promise<Response_Why> {
  try {
    return await client.why(query, { signal });
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'NOT_ALLOWED') throw error;
    return {
      summary: `${fromScheduler ?? 'No offer has matched so far.'} ${LIMITED}`,
      first_step:
        'If the cluster is busy, wait. Otherwise check its resources and constraints, or ask an administrator.',
    };
  }
}
