/** Finds volumes. The services scheduler reports those of apps, and the masters those of other frameworks. */
import { MesoError } from '../../base/error.js';
import type { OperatorClient } from '../../client/operator-client.js';
import type { ServicesClient } from '../../services/client/services-client.js';
import type { VolumesReport } from '../../services/http/reports.js';
import { reservingFrameworkOf } from '../../services/placement/reserved-resources.js';
import type * as master from '../../wire/gen/master.js';
import type * as mesos from '../../wire/gen/mesos.js';
import { type ClusterSession, withinTimeout, withSession } from '../cluster/session.js';
import { findAgents } from '../image/call-agents.js';
import { findServicesSession, type ServicesSessionFlags } from '../services/services-session.js';
import { matchVolumes } from './volume-reference.js';
import { toVolumeRows, type VolumeRow } from './volume-rows.js';

export interface VolumeFlags extends ServicesSessionFlags {
  readonly agent?: string | undefined;
  readonly json: boolean;
}

export function withVolumeCatalog<T>(flags: VolumeFlags, run: (catalog: VolumeCatalog) => Promise<T>): Promise<T> {
  return withSession(flags, async (cluster) =>
    run(new VolumeCatalog(cluster, (await findServicesSession(flags, cluster))?.services)),
  );
}

export class VolumeCatalog {
  readonly cluster: ClusterSession<OperatorClient>;
  /** Undefined if the cluster has no services scheduler, and thus only other frameworks' volumes. */
  readonly #services: ServicesClient | undefined;

  constructor(cluster: ClusterSession<OperatorClient>, services: ServicesClient | undefined) {
    this.cluster = cluster;
    this.#services = services;
  }

  /** Sends a request to the scheduler within `--timeout`. Throws NOT_FOUND if there is no scheduler. */
  async callServices<T>(request: (services: ServicesClient, signal: AbortSignal) => Promise<T>): Promise<T> {
    const services = this.#services;
    if (services === undefined)
      throw new MesoError('NOT_FOUND', 'this cluster has no apps, because its masters run without --services');
    return withinTimeout(this.cluster.timeoutMs, 'the services scheduler', (signal) => request(services, signal));
  }

  /** Returns the volumes that match, or all volumes without a reference. `agent` restricts them to one agent. */
  async find(reference: string | undefined, agent?: string): Promise<readonly VolumeRow[]> {
    const select = (rows: readonly VolumeRow[]) => (reference === undefined ? rows : matchVolumes(rows, reference));
    const report = this.#services && (await this.callServices((services, signal) => services.volumes(signal)));
    const ofApps = select(toVolumeRows(report?.volumes ?? []));
    // Listing all agents is expensive in a large cluster.
    const needsOthers = reference === undefined || ofApps.length === 0;
    const others = needsOthers ? select(await this.#ofOtherFrameworks(report)) : [];
    return this.#onAgent([...ofApps, ...others], agent);
  }

  async ofApp(id: string): Promise<readonly VolumeRow[]> {
    const { volumes } = await this.callServices((services, signal) => services.volumes(signal));
    return toVolumeRows(volumes.filter(({ appId }) => appId === id));
  }

  async #ofOtherFrameworks(report: VolumesReport | undefined): Promise<readonly VolumeRow[]> {
    const { client, timeoutMs } = this.cluster;
    const agents = await withinTimeout(timeoutMs, 'the list of agents', (signal) => client.getAgents({ signal }));
    const reported = new Set(report?.volumes.map(({ agentId, id }) => `${agentId} ${id}`));
    const rows = agents.flatMap(volumesOfAgent).filter(({ agentId, id }) => !reported.has(`${agentId} ${id}`));
    const frameworkOf = ({ resource }: VolumeRow) => resource && reservingFrameworkOf(resource);
    // A volume that the scheduler has created since its report must not appear as unused.
    return rows.filter((row) => report?.frameworkId === undefined || frameworkOf(row) !== report.frameworkId);
  }

  async #onAgent(rows: readonly VolumeRow[], reference: string | undefined): Promise<readonly VolumeRow[]> {
    if (reference === undefined) return rows;
    // The masters cannot resolve the agent of a lost volume.
    const exact = rows.filter(({ agentId, host }) => reference === agentId || reference === host);
    if (exact.length > 0) return exact;
    const [agent] = await findAgents([reference], this.cluster);
    return rows.filter(({ agentId }) => agentId === agent?.agent_id.value);
  }
}

function volumesOfAgent({
  agent_info,
  allocated_resources = [],
  total_resources = [],
}: master.Response_GetAgents_Agent): readonly VolumeRow[] {
  const roleOf = ({ reservations, role = '*' }: mesos.Resource) => reservations?.at(-1)?.role ?? role;
  return total_resources.flatMap((resource): readonly VolumeRow[] => {
    const id = resource.disk?.persistence?.id;
    if (id === undefined) return [];
    const [role, path] = [roleOf(resource), resource.disk?.volume?.container_path ?? ''];
    const isUsed = allocated_resources.some((used) => used.disk?.persistence?.id === id && roleOf(used) === role);
    const location = { agentId: agent_info.id?.value ?? '', host: agent_info.hostname, name: path, path };
    const state = isUsed ? 'in-use' : 'unused';
    return [
      { ...location, id, reference: id, role, size: resource.scalar?.value, state, resource, severity: 'normal' },
    ];
  });
}
