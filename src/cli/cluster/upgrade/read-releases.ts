/** Fetches the input of an upgrade check from the masters. */
import { isUnknownCall, MesoError } from '../../../base/error.js';
import { AgentVersionGroups } from '../../../base/release-groups.js';
import type { OperatorClient } from '../../../client/operator-client.js';
import { findServicesClient, type ServicesLookupOptions } from '../../../services/api/connection/find-client.js';
import { NON_DESTRUCTIVE } from '../../../views/operations/deleted-names.js';
import type * as api from '../../../wire/gen/mesoctl-api.js';
import { AGENT_REFERENCE_KIND, resolveReference } from '../../shared/sessions/resolve-reference.js';
import { withinTimeout } from '../../shared/sessions/session.js';
import { fetchMemberRowsWithVersions } from '../master/member-releases.js';
import type { AgentReleases, ClusterReleases, SelectedMasterOrAgent } from './cluster-releases.js';

export type ReleasesClient = Pick<OperatorClient, 'find' | 'getReleases' | 'members' | 'memberVersions' | 'watch'>;

/** Timeout for querying the scheduler, so that an unresponsive one cannot block the upgrade of the masters. */
const SCHEDULER_TIMEOUT_MS = 10_000;
const UNAVAILABLE_STATES: ReadonlySet<api.Agent_State> = new Set(['DISCONNECTED', 'RECOVERED', 'UNREACHABLE'] as const);

/** Rejects if no master responds. A cluster without a leader gives a partial result. */
export async function fetchClusterReleases(client: ReleasesClient, signal: AbortSignal): Promise<ClusterReleases> {
  const first = await client.members({ signal });
  const led = first.isLeader ? await readFromLeader(client, signal) : undefined;
  // Read the members again, because the user will stop a master based on this result. Counting agents can be slow, and
  // a new leader would be waiting for all of them.
  const seen = await client.members({ signal });
  const masters = await fetchMemberRowsWithVersions(client, seen, signal);
  const isSameLeader = seen.isLeader && seen.members.term === first.members.term;
  return isSameLeader && led !== undefined ? { masters, ...led } : { masters, agents: undefined, registry: undefined };
}

/** Fetches the features of stored apps and jobs, which the registry format does not reflect. */
export async function fetchUsedFeatures(
  session: ServicesLookupOptions,
  signal: AbortSignal,
): Promise<ClusterReleases['definitions']> {
  try {
    return await withinTimeout(SCHEDULER_TIMEOUT_MS, 'the features of apps and jobs', async (deadline) => {
      const either = AbortSignal.any([signal, deadline]);
      return (await (await findServicesClient(session, either))?.usedFeatures(either)) ?? 'unknown';
    });
  } catch (error) {
    if (error instanceof MesoError && !signal.aborted) return 'unknown';
    throw error;
  }
}

/** Fetches the agents' releases and the registry format. Returns undefined if there is no longer a leader. */
async function readFromLeader(
  client: ReleasesClient,
  signal: AbortSignal,
): Promise<Omit<ClusterReleases, 'masters'> | undefined> {
  try {
    const { agents = [], registry_contents: contents = [], ...response } = await client.getReleases({ signal });
    const groups = agents.map(({ hostnames = [], ...group }) => ({ ...group, hostnames }));
    return {
      agents: { groups, awaited: response.awaited_agents, unreachable: response.unreachable_agents },
      registry: { format: response.registry_format, contents },
    };
  } catch (error) {
    if (!(error instanceof MesoError)) throw error;
    if (isUnknownCall(error)) return { agents: await countAgents(client, signal), registry: undefined };
    if (error.code === 'NO_LEADER') return undefined;
    throw error;
  }
}

/** Counts agents by release from a snapshot, for a leader that lacks GET_RELEASES. */
async function countAgents(client: ReleasesClient, signal: AbortSignal): Promise<AgentReleases> {
  const agents = new Map<string, api.Agent>();
  for await (const event of client.watch({ kinds: ['AGENTS'], snapshot_only: true }, signal)) {
    if (event.type === 'SUBSCRIBED') agents.clear();
    if (event.type === 'SNAPSHOT')
      for (const agent of event.snapshot?.agents ?? []) agents.set(agent.agent_id.value, agent);
  }
  signal.throwIfAborted();
  const groups = new AgentVersionGroups<string | undefined>();
  const absent = { RECOVERED: 0, UNREACHABLE: 0 };
  for (const { state, hostname = '', mesoctl_version: version } of agents.values()) {
    if (state === 'RECOVERED' || state === 'UNREACHABLE') absent[state]++;
    else groups.add(version, hostname, state !== 'DISCONNECTED');
  }
  return {
    groups: groups.list(),
    awaited: absent.RECOVERED,
    unreachable: absent.UNREACHABLE,
  };
}

/**
 * Finds a master, or otherwise an agent, by name. Returns undefined if the lookup needs a leader and there is none.
 * Rejects with NOT_FOUND or AMBIGUOUS.
 */
export async function findMasterOrAgent(
  client: ReleasesClient,
  name: string,
  { cluster, signal }: { readonly cluster: ClusterReleases; readonly signal: AbortSignal },
): Promise<SelectedMasterOrAgent | undefined> {
  const masters = cluster.masters.map(({ member }) => member.name);
  if (masters.includes(name)) return { kind: 'master', name };
  if (cluster.agents === undefined) return undefined;
  try {
    const { agent } = await resolveReference(client, AGENT_REFERENCE_KIND, name, { ...NON_DESTRUCTIVE, signal });
    const isDisconnected = agent === undefined || UNAVAILABLE_STATES.has(agent.state);
    return { kind: 'agent', name: agent?.hostname ?? name, version: agent?.mesoctl_version, isDisconnected };
  } catch (error) {
    if (!(error instanceof MesoError) || error.code !== 'NOT_FOUND') throw error;
    throw new MesoError(
      'NOT_FOUND',
      `${error.message.replace(/([^.?])$/, '$1.')} The masters are ${masters.join(', ')}.`,
      {
        details: { ...error.details, masters },
        suggestions: error.suggestions,
      },
    );
  }
}
