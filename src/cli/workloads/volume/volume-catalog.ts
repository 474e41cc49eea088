/** Opens the catalog of volumes for a command. */

import type { OperatorClient } from '../../../client/operator-client.js';
import type { NameUse } from '../../../views/operations/deleted-names.js';
import { VolumeCatalog } from '../../../views/operations/volumes/volume-catalog.js';
import type { Agent } from '../../../wire/gen/mesoctl-api.js';
import { findServicesSession, type ServicesSessionFlags } from '../../shared/sessions/services-session.js';
import { type ClusterSession, withSession } from '../../shared/sessions/session.js';
import { findAgents } from '../image/call-agents.js';

export interface VolumeFlags extends ServicesSessionFlags {
  readonly agent?: string | undefined;
  readonly json: boolean;
}

export function withVolumeCatalog<T>(flags: VolumeFlags, run: (catalog: CliVolumeCatalog) => Promise<T>): Promise<T> {
  return withSession(flags, async (cluster) =>
    run(new CliVolumeCatalog(cluster, (await findServicesSession(flags, cluster))?.services)),
  );
}

export class CliVolumeCatalog extends VolumeCatalog<ClusterSession<OperatorClient>> {
  async findAgent(reference: string, use: NameUse): Promise<Agent | undefined> {
    return (await findAgents([reference], this.cluster, use))[0];
  }
}
