/** The catalog of volumes, with the credentials of a browser's user. */
import { MesoError } from '../../../base/error.js';
import { withinTimeout } from '../../../client/within-timeout.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { VolumeCatalog } from '../../operations/volumes/volume-catalog.js';
import { findScheduler, masterSessionOf } from '../operations/cluster-access.js';
import type { BrowserClientContext } from '../subscriptions/subscription.js';

export class WebVolumeCatalog extends VolumeCatalog<ReturnType<typeof masterSessionOf>> {
  /** Pages send the full id or hostname of an agent that they have listed, so the rules for partial names do not apply. */
  async findAgent(reference: string): Promise<Agent> {
    const { client, timeoutMs } = this.cluster;
    const { matches = [] } = await withinTimeout(timeoutMs, 'the agent', (signal) =>
      client.find({ kind: 'AGENTS', reference }, { signal }),
    );
    const [agent, other] = matches
      .flatMap(({ agent }) => agent ?? [])
      .filter(({ agent_id, hostname }) => reference === agent_id.value || reference === hostname);
    if (agent === undefined) throw new MesoError('NOT_FOUND', `agent "${reference}" not found`);
    if (other !== undefined) throw new MesoError('AMBIGUOUS', `several agents are named "${reference}": use the ID`);
    return agent;
  }
}

export async function openVolumeCatalog(context: BrowserClientContext): Promise<WebVolumeCatalog> {
  return new WebVolumeCatalog(masterSessionOf(context), await findScheduler(context));
}
